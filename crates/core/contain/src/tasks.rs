//! What only people can do.

use std::collections::BTreeSet;

use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::{Access, Detail, Exposure, Indicator, IndicatorKind, Verdict};
use catalogue::trace::{arguments, derived};

use crate::draft::Draft;
use crate::files::WRITTEN;
use crate::{host_of, named, of_kinds, rows, short};

impl Draft<'_> {
    pub(crate) fn add_task(&mut self, text: String) {
        if !self.tasks.contains(&text) {
            self.tasks.push(text);
        }
    }

    /// It comes after all items.
    pub(crate) fn add_tasks(&mut self) {
        if self.story.verdict == Verdict::Intrusion {
            let all = [
                Vec::from_iter(self.close_entry()),
                self.replace_credentials(),
                self.review_changes(),
                self.log_refused_keys(),
            ];
            all.into_iter().flatten().for_each(|text| self.add_task(text));
        }
    }

    fn close_entry(&self) -> Option<String> {
        let (visit, entry) = self.story.visits.first().zip(self.story.entry.as_ref())?;
        let (host, account) = (&visit.host, short(visit.account.as_deref().unwrap_or_default()));
        // Tasks stand on the first page of a report, and go to the ticket system.
        let step = short(&arguments::hide_in_sentence(&entry.text));
        let intruder = match entry.certainty.min(visit.certainty) {
            Recorded => "the intruder",
            Inferred => "the intruder probably",
        };
        Some(match visit.access {
            Access::Request => format!(
                "Fix the flaw in the web application on {host} through which {intruder} got in: {step}."
            ),
            Access::Login => format!(
                "Find out how {intruder} got the credentials of {account} on {host}, and examine the computer that held them."
            ),
            Access::Job | Access::Service => format!(
                "Find out how {intruder} took over a job or a service on {host}, and fix that: {step}."
            ),
        })
    }

    fn replace_credentials(&self) -> Vec<String> {
        let (mut tasks, mut readable) = (Vec::new(), BTreeSet::new());
        for one in self.story.credentials.iter().filter(|one| self.exists(one)) {
            let (place, host) = (short(&one.place), &one.host);
            let read = if one.certainty == Recorded {
                "read"
            } else {
                "probably read"
            };
            match (one.exposure, &one.fingerprint, one.place.starts_with('/')) {
                (Exposure::Readable, ..) => drop(readable.insert(format!("{place} on {host}"))),
                (_, Some(_), true) => tasks.push(format!(
                    "Replace the SSH key {place} on {host}, also wherever Cordon has no agent."
                )),
                (_, Some(_), false) => {
                    tasks.push(format!("Replace {place}, also wherever Cordon has no agent."));
                }
                (_, None, true) if place.ends_with("shadow") => {
                    tasks.push(format!("Change the passwords of the accounts on {host}, because the intruder {read} their hashes."));
                }
                (_, None, true) => tasks.push(format!(
                    "Replace the passwords and tokens in {place} on {host}, which the intruder {read}."
                )),
                (Exposure::Read, None, false) => tasks.push(format!(
                    "Replace the passwords and tokens in {place} on {host}, which the intruder {read}."
                )),
                (_, None, false) => {
                    tasks.push(format!("Change {place} on {host}, and wherever else it is used."));
                }
            }
        }
        tasks.extend((!readable.is_empty()).then(|| {
            format!(
                "Decide whether to replace the secrets that the intruder could have read: {}.",
                named(&readable)
            )
        }));
        for (certainty, was) in [(Recorded, "was"), (Inferred, "was probably")] {
            let hosts = derived::hosts_with_root(self.story, certainty);
            tasks.extend((!hosts.is_empty()).then(|| {
                format!("Decide whether to reinstall {}. The intruder {was} root there, and root can hide from any check.", named(&hosts))
            }));
        }
        let collecting = (self.story.steps.iter()).filter(|step| step.collects_data());
        let hosts = BTreeSet::from_iter(collecting.map(|step| &step.host));
        tasks.extend((!hosts.is_empty()).then(|| {
            format!(
                "Find out which data the intruder copied on {}, and who must be told.",
                named(&hosts)
            )
        }));
        tasks
    }

    /// What the intruder has changed, and no item removes.
    fn review_changes(&self) -> Vec<String> {
        let is_unanswered = |file: &Indicator| {
            let (host, path) = (host_of(file), &file.value);
            let mut items = self.items_of_file(host, path);
            let has_item = items.any(|item| self.traced.contains(&item.id) || item.is_default());
            !has_item && self.row_of(host, path).is_some() && !self.is_mended(file)
        };
        let edited = self.files_by_host(|file| file.detail.is_none() && is_unanswered(file));
        let edited = edited.into_iter().map(|(host, paths)| {
            format!(
                "Compare {} on {host} with a good copy, because of changes while the intruder was there.",
                named(&paths)
            )
        });
        let moved = of_kinds(self.story, &WRITTEN).filter(|file| is_unanswered(file));
        let moved = moved.filter_map(|file| {
            let (path, home) = (short(&file.value), short(file.moved_from.as_ref()?));
            Some(format!(
                "Move {path} back to {home} on {}, because the intruder renamed it.",
                host_of(file)
            ))
        });
        let destroyed = self.files_by_host(|file| file.detail == Some(Detail::Destroyed));
        let destroyed = destroyed.into_iter().map(|(host, paths)| {
            format!(
                "Restore what the intruder deleted or overwrote on {host}: {}.",
                named(&paths)
            )
        });
        let wiping = self.story.steps.iter().filter(|step| step.destroys_data());
        let wiped = BTreeSet::from_iter(wiping.map(|step| &step.host)).into_iter();
        let wiped = wiped.map(|host| {
            format!("Check the databases and backups on {host}, where the intruder deleted data.")
        });
        let files = destroyed.chain(wiped).chain(moved).chain(edited);
        let accounts = of_kinds(self.story, &[IndicatorKind::ChangedAccount]).map(|account| {
            if account.detail == Some(Detail::NewPassword) {
                let (user, host) = (short(&account.value), host_of(account));
                return format!(
                    "Give {user} a new password on {host}, because the intruder has set the present one."
                );
            }
            format!(
                "Review the password, groups and shell of {} on {}, which the intruder changed.",
                short(&account.value),
                host_of(account)
            )
        });
        files.chain(accounts).collect()
    }

    /// Where strangers try an account all day, only a log with fingerprints shows a try with the revoked key.
    fn log_refused_keys(&self) -> Vec<String> {
        let watched = self.keys_to_watch();
        let blind = rows(&self.survey.keys).filter(|(host, key)| {
            let quiet = watched
                .get(&key.fingerprint)
                .and_then(|habits| habits.quiet.get(*host));
            !quiet
                .zip(key.user.as_ref())
                .is_some_and(|(quiet, user)| quiet.contains(user))
                && self.certainty_of_key(host, &key.fingerprint) == Some(Recorded)
        });
        let hosts = BTreeSet::from_iter(blind.map(|(host, _)| host));
        Vec::from_iter((!hosts.is_empty()).then(|| {
            format!("Set `LogLevel VERBOSE` for sshd on {}. Without it, Cordon cannot tell a try with a revoked key from those of scanners.", named(&hosts))
        }))
    }
}
