//! Ends the intruder's processes.

use std::collections::BTreeSet;

use catalogue::contain::{Change, Item};
use catalogue::table::processes::Process;
use catalogue::trace::IndicatorKind;
use checks::remedy::Row;

use crate::draft::Draft;
use crate::grounds::Grounds;
use crate::{host_of, named, rows, rows_on, short};

impl Draft<'_> {
    /// The sessions of an account are not ended as a whole, because the team's own may have started an application.
    pub(crate) fn end_processes(&mut self) {
        for (host, process) in rows(&self.survey.processes) {
            let suspicions = self
                .story
                .indicators
                .iter()
                .filter(|one| host_of(one) == host)
                .filter_map(|one| {
                    let why = match one.kind {
                        // The time of a boot, and so of each start, varies by a second from one reading to the next.
                        IndicatorKind::Process
                            if one.value == process.pid.to_string()
                                && one.start_time?.abs_diff(process.start_time) <= 1 =>
                        {
                            "It belongs to a session of the intruder, or they started it."
                        }
                        IndicatorKind::Account if one.value == process.user => {
                            "It runs under an account that the intruder created."
                        }
                        IndicatorKind::File
                            if (one.value == process.exe
                                || process.foreign_program.as_ref() == Some(&one.value))
                                && self.is_same_file(one) =>
                        {
                            "It runs a file that the intruder created."
                        }
                        _ => return None,
                    };
                    Some((Grounds::of_indicator(one), why))
                });
            if let Some((grounds, why)) = suspicions.max()
                && let Some(remedy) = Row::of_process(process).remedies().first()
                && let Some(item) = self.item_or_task(
                    host,
                    remedy,
                    self.trusted(grounds.last_link),
                    &grounds.qualify(why),
                )
            {
                // The story has the name of the account in the process's own root folder.
                let own = self.indicator(&[IndicatorKind::Process], host, &process.pid.to_string());
                let account = own.and_then(|own| own.account.as_ref()).unwrap_or(&process.user);
                self.add_traced(Item {
                    text: format!(
                        "End process {} ({}, as {})",
                        process.pid,
                        short(&process.name),
                        short(account)
                    ),
                    ..item
                });
            }
        }
    }

    /// A user's own systemd keeps a unit loaded after its file is gone, and starts its process again. No action stops such a
    /// unit, so that manager must end too. It starts anew at the account's next login.
    pub(crate) fn end_managers_of_users(&mut self) {
        for (host, manager) in rows(&self.survey.processes) {
            let Some(scope) = manager.cgroup_path.strip_suffix("/init.scope") else {
                continue;
            };
            if manager.parent != 1 || !scope.contains("/user@") {
                continue;
            }
            let certainty_of = |process: &Process| {
                let mut items = self.items.iter().filter(|item| item.hosts == [host]);
                let is_its = |item: &&Item| matches!(&item.change, Change::Processes { processes: [key], .. } if key.pid == process.pid);
                items.find(is_its).map(|item| item.certainty)
            };
            let started = rows_on(&self.survey.processes, host).iter().filter(|process| {
                process.cgroup_path.starts_with(scope) && process.cgroup_path.ends_with(".service")
            });
            let Some(certainty) = started.clone().filter_map(certainty_of).max() else {
                continue;
            };
            let others = started.filter(|process| {
                certainty_of(process).is_none() && !process.cgroup_path.contains("/session.slice/")
            });
            let others = BTreeSet::from_iter(others.map(|process| &process.name));
            let why = "It would start the intruder's process again.";
            let remedies = Row::of_process(manager).remedies();
            if let Some(item) = remedies
                .first()
                .and_then(|remedy| self.item_or_task(host, remedy, certainty, why))
            {
                self.add_traced(Item {
                    text: format!(
                        "End process {} (the systemd of {})",
                        manager.pid,
                        short(&manager.user)
                    ),
                    breaks: (!others.is_empty())
                        .then(|| format!("These programs of the account end with it: {}.", named(&others))),
                    ..item
                });
            }
        }
    }
}
