//! Weighs the evidence for each item against what it will break.
//!
//! | in the plan by default | harmless | unknown or limited harm | an outage |
//! |---|---|---|---|
//! | recorded | yes | yes | no |
//! | inferred by the trace of an intrusion | yes | no | no |
//! | other | no | no | no |

use std::collections::BTreeSet;
use std::path::Path;

use catalogue::contain::{Change, Item};
use catalogue::trace::Certainty::Recorded;
use catalogue::trace::{Indicator, IndicatorKind, Verdict};

use crate::draft::Draft;
use crate::files::WRITTEN;
use crate::grounds::Grounds;
use crate::{host_of, named, of_kinds, rows_on, short};

/// What the team loses. The texts are for the line `BREAKS`.
enum Harm {
    /// The hosts' answers show that nobody else needs the object.
    None,
    Unknown,
    Limited(String),
    Outage(String),
}

impl<'a> Draft<'a> {
    pub(crate) fn weigh_items(&mut self) {
        let harms = Vec::from_iter(self.items.iter().map(|item| self.harm_of(item)));
        for (item, harm) in self.items.iter_mut().zip(harms) {
            let is_proven = item.certainty == Recorded;
            let is_likely = self.story.verdict == Verdict::Intrusion && self.traced.contains(&item.id);
            (item.by_default, item.breaks) = match harm {
                Harm::None if is_likely && !is_proven => {
                    item.why += " Nobody else is known to need it.";
                    (Some(true), None)
                }
                Harm::None | Harm::Unknown => (Some(is_proven), None),
                Harm::Limited(breaks) => (Some(is_proven), Some(breaks)),
                Harm::Outage(breaks) => (Some(false), Some(breaks)),
            };
        }
    }

    fn harm_of(&self, item: &Item) -> Harm {
        if let Some(known) = &item.breaks {
            return Harm::Outage(known.clone());
        }
        let host = item.hosts[0].as_str();
        match &item.change {
            // A customer who came only once has left no habit.
            Change::Addresses { address } => self
                .other_users_of_address(address)
                .map_or(Harm::Unknown, Harm::Outage),
            Change::Isolations {} => Harm::Outage(
                "Only Cordon will reach the host. It serves nobody, and nobody can log in.".to_owned(),
            ),
            Change::Keys { user, fingerprint } => self.harm_of_key(item, user, fingerprint),
            Change::Accounts { user } if self.indicator(&[IndicatorKind::Account], host, user).is_some() => {
                Harm::None
            }
            Change::Accounts { .. } => {
                let own = "Nobody can log in to this account, not even with a key, and its cron jobs stop.";
                Harm::Limited(
                    self.lockout(item)
                        .map_or(own.to_owned(), |last| format!("{last} {own}")),
                )
            }
            Change::Passwords { user, .. } => {
                let own = format!(
                    "The password stops working, also for sudo, until you run `passwd {}`.",
                    short(user)
                );
                Harm::Limited(
                    self.lockout(item)
                        .map_or(own.clone(), |last| format!("{last} {own}")),
                )
            }
            Change::Moves { .. } => Harm::None,
            Change::Units { unit } => match self.file_of_unit(host, unit) {
                Some(path) if self.traced.contains(&item.id) => self.harm_of_file(host, path),
                _ if item.certainty == Recorded => Harm::Unknown,
                _ => Harm::Outage("All that needs this unit will fail.".to_owned()),
            },
            Change::Files { path, .. } | Change::Links { path, .. } => {
                self.harm_of_file(host, path.as_text())
            }
            // The trace names a line only if the intruder typed it, or if it names something of theirs.
            Change::Lines { .. } if self.traced.contains(&item.id) => Harm::None,
            Change::Processes { processes: [key], .. } if self.serves_only_intruder(host, key.pid) => {
                Harm::None
            }
            Change::Lines { .. } | Change::Processes { .. } | Change::Traits { .. } => Harm::Unknown,
            // `providers` weighs its own items.
            Change::DisabledAccess(_)
            | Change::DeletedAccess(_)
            | Change::ProviderAccounts(_)
            | Change::Sessions(_) => Harm::Unknown,
            Change::AccessKeys { key_id, .. }
                if let Some(own) = self.survey.providers.own_credentials.get(key_id) =>
            {
                Harm::Outage(crate::providers::locks_cordon_out(own))
            }
            Change::AccessKeys { connection, key_id } => Harm::Limited(format!(
                "All that uses the key will fail. To see what does: cordon do aws.key_activity -- connection={connection} key_id={key_id}"
            )),
        }
    }

    fn harm_of_key(&self, item: &Item, user: &str, fingerprint: &str) -> Harm {
        let uses = self.team_logins(&self.survey.uses, |row| {
            row.event.fingerprint() == Some(fingerprint) && row.user.as_deref() == Some(user)
        });
        let all = self
            .lockout(item)
            .into_iter()
            .chain(uses.in_words("The key was used", "the last 30 days"))
            .chain(self.may_be_spare_key(fingerprint).then(|| {
                "It may be a spare key of your team, because the intruder's change of its file may have added another key.".to_owned()
            }));
        let has_whole_logs = |host: &String| {
            self.survey.with_whole_logs.contains(host)
                && !self
                    .story
                    .steps
                    .iter()
                    .any(|step| step.host == *host && step.clears_logs())
        };
        match all.reduce(|first, next| format!("{first} {next}")) {
            Some(breaks) => Harm::Limited(breaks),
            None if item.hosts.iter().all(has_whole_logs) => Harm::None,
            None => Harm::Unknown,
        }
    }

    /// That nobody has used a key makes it the intruder's only if no other key explains why they wrote its file.
    fn may_be_spare_key(&self, fingerprint: &str) -> bool {
        let planted = || of_kinds(self.story, &[IndicatorKind::Key]);
        let has_rival = |key: &Indicator| {
            planted().any(|other| {
                (&other.host, &other.account) == (&key.host, &key.account) && other.value != key.value
            })
        };
        let mut own = planted().filter(|key| key.value == fingerprint).peekable();
        own.peek().is_some()
            && own.all(|key| Grounds::of_indicator(key).last_link != Recorded && has_rival(key))
    }

    fn harm_of_file(&self, host: &str, path: &str) -> Harm {
        let Some(file) = self.indicator(&WRITTEN, host, path) else {
            return Harm::Unknown;
        };
        // A timer starts the service of its name, and the link that enables a unit has that unit's name.
        let namesakes = of_kinds(self.story, &[IndicatorKind::File]).filter(|other| {
            file.kind == IndicatorKind::File
                && host_of(other) == host
                && [path, &other.value].iter().all(|one| one.contains("/systemd/"))
                && Path::new(&other.value).file_stem() == Path::new(path).file_stem()
        });
        if namesakes.chain([file]).any(|one| self.is_wholly_intruders(one)) {
            return Harm::None;
        }
        let (_, others) = self.command_lines(file);
        Harm::Limited(match (others.is_empty(), file.kind) {
            (false, _) => format!(
                "The commands in these lines of the file may be yours, and will no longer run: {}.",
                named(&others)
            ),
            (true, IndicatorKind::File) => {
                "If the intruder has only edited a file of yours, whatever needs that file will fail."
                    .to_owned()
            }
            (true, _) => "The file is older than the intrusion, and whatever needs it will fail.".to_owned(),
        })
    }

    /// A new file may also be one of the team that an editor has written anew.
    fn is_wholly_intruders(&self, file: &Indicator) -> bool {
        let (suspicious, others) = self.command_lines(file);
        file.kind == IndicatorKind::File
            && self.is_same_file(file)
            && (self.trusted(Grounds::of_indicator(file).last_link) == Recorded
                || values::path::is_temporary(&file.value)
                || (suspicious > 0 && others.is_empty()))
    }

    /// How many of a file's commands are the intruder's, and the line numbers of the others.
    fn command_lines(&self, file: &Indicator) -> (usize, BTreeSet<String>) {
        let rows = rows_on(&self.survey.startup, host_of(file)).iter();
        let commands = rows.filter(|row| row.path == file.value && row.command.is_some());
        let (suspicious, others): (Vec<_>, Vec<_>) = commands
            .filter_map(|row| row.line.zip(row.text.as_ref()))
            .partition(|(_, text)| self.suspicion_of_line(file, text).is_some());
        (
            suspicious.len(),
            others.iter().map(|(number, _)| number.to_string()).collect(),
        )
    }

    /// Whether a process runs a file of the intruder, or is the child of a process that records tie to them.
    fn serves_only_intruder(&self, host: &str, pid: i32) -> bool {
        let own = rows_on(&self.survey.processes, host)
            .iter()
            .find(|process| process.pid == pid);
        own.is_some_and(|process| {
            let parent = self.indicator(&[IndicatorKind::Process], host, &process.parent.to_string());
            parent.is_some_and(|parent| Grounds::of_indicator(parent).last_link == Recorded)
                || self
                    .indicator(&WRITTEN, host, &process.exe)
                    .is_some_and(|file| self.is_wholly_intruders(file))
        })
    }

    /// The unit's file, if the intruder has written it.
    pub(crate) fn file_of_unit(&self, host: &str, unit: &str) -> Option<&'a str> {
        let mut rows = rows_on(&self.survey.startup, host).iter();
        rows.find(|row| row.name == unit && matches!(row.kind, "systemd_timer" | "systemd_unit"))
            .map(|row| row.path.as_str())
    }

    pub(crate) fn indicator(
        &self,
        kinds: &'static [IndicatorKind],
        host: &str,
        value: &str,
    ) -> Option<&'a Indicator> {
        of_kinds(self.story, kinds).find(|one| host_of(one) == host && one.value == value)
    }
}
