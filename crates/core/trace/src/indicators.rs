//! The intruder's addresses, and what they have added, changed or started.
//!
//! A response removes a `recorded` indicator unless a person objects. So a thing is only `recorded` if a log shows that
//! the intruder made it.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::{Indicator, IndicatorKind};

use crate::actors::{Actor, COMMANDS, Who};
use crate::classify::{is_code, is_odd_for_service, is_public, requested_name};
use crate::fleet::Fleet;
use crate::host::{RowId, file_name, mentions, names_file, words};
use crate::spread::Intrusion;
use crate::story::sentence;
use crate::{MINUTE, SECOND};

/// After these programs, all of a file with a new time of birth is their work.
const CREATORS: [&str; 7] = ["cp", "curl", "dd", "install", "tee", "touch", "wget"];
/// These replace the file that they edit, so a file of the team gets a new time of birth.
const EDITORS: [&str; 8] = ["crontab", "emacs", "mv", "nano", "perl", "sed", "vi", "vim"];
/// Parts of the paths of files that are no programs, and can still let somebody in.
const SETTINGS: [&str; 6] = [
    "/.bashrc",
    "/.bash_profile",
    "/.profile",
    "/.zshrc",
    "/.ssh/rc",
    "/sshd_config",
];
/// How far the birth of a file may be from the command that created it.
const CREATION_MS: i64 = 5 * SECOND;

impl Fleet {
    /// Each once, by kind.
    pub(crate) fn indicators(&self, intrusion: &Intrusion) -> Vec<Indicator> {
        let mut all = Vec::new();
        for (actor, certainty) in &intrusion.actors {
            let own = [
                self.addresses_of(actor),
                self.planted_keys(actor),
                self.touched_accounts(actor),
                self.written_files(actor),
                self.running_processes(actor),
            ];
            all.extend(own.into_iter().flatten().map(|one| Indicator {
                certainty: one.certainty.min(*certainty),
                ..one
            }));
        }
        distinct(all)
    }

    /// The public addresses that an actor has come from or has named. Anybody may ping a well-known server, so a
    /// command alone does not make an address the intruder's.
    fn addresses_of(&self, actor: &Actor) -> Vec<Indicator> {
        let named = self.rows_of(actor).flat_map(|(_, row)| mentions(row));
        let named = named.map(|word| (word, certain_if(self.suspects.contains(word))));
        (named.chain(self.address_of(actor).map(|own| (own, Recorded))))
            .filter(|(address, _)| is_public(address) && !self.has_address(address))
            .map(|(address, certainty)| Indicator {
                host: None,
                ..self.indicator(actor, IndicatorKind::Address, address, certainty)
            })
            .collect()
    }

    /// Nothing says which key of a changed file is the new one, but that one was never used before.
    pub(crate) fn planted_keys(&self, actor: &Actor) -> Vec<Indicator> {
        let mut found = Vec::new();
        for (_, file) in self.rows_of(actor).filter(|(_, row)| row.kind.is_file_activity()) {
            let keys = self.hosts[actor.host]
                .all(EventKind::AuthorizedKey)
                .map(|(_, key)| key);
            for key in keys.filter(|key| key.path == file.path) {
                let mut uses = (self.everywhere(EventKind::Login))
                    .filter(|(.., login)| login.fingerprint == key.fingerprint);
                let is_new = uses.all(|(.., login)| login.time_ms >= file.time_ms);
                let Some(fingerprint) = key.fingerprint.as_deref().filter(|_| is_new) else {
                    continue;
                };
                let is_typed =
                    (self.rows_of(actor)).any(|(_, row)| mentions(row).any(|word| word == fingerprint));
                let certainty = certain_if(is_typed || self.has_created(actor, file));
                found.push(Indicator {
                    account: key.user.as_deref().map(sentence),
                    ..self.indicator(actor, IndicatorKind::Key, fingerprint, certainty)
                });
            }
        }
        found
    }

    fn touched_accounts(&self, actor: &Actor) -> Vec<Indicator> {
        let added = self.added_accounts(actor);
        let changes = self
            .rows_of(actor)
            .filter(|(_, row)| row.kind == EventKind::Account);
        let of_change = |(_, change): (RowId, &Columns)| {
            let name = change.target.as_deref()?;
            let kind = if added.contains(name) {
                IndicatorKind::Account
            } else {
                IndicatorKind::ChangedAccount
            };
            let is_named = (self.recorded_commands(actor, change.time_ms))
                .any(|command| words(command).any(|word| word == name));
            Some(self.indicator(actor, kind, name, certain_if(is_named)))
        };
        changes.filter_map(of_change).collect()
    }

    /// The files that run, start something or give rights. Keys are followed one by one instead.
    fn written_files(&self, actor: &Actor) -> Vec<Indicator> {
        let new_homes = Vec::from_iter(
            self.added_accounts(actor)
                .iter()
                .map(|name| format!("/home/{name}/")),
        );
        let is_way_back = |(id, file): &(RowId, &Columns)| {
            let is_setting = SETTINGS.iter().any(|part| file.text.contains(part))
                && !new_homes.iter().any(|home| file.text.starts_with(home));
            is_setting
                || (!file.text.contains("/.ssh/")
                    && (is_code(file) || !self.signs_of_row(actor, *id).is_empty()))
        };
        let files = self.rows_of(actor).filter(|(_, row)| row.kind.is_file_activity());
        let of_file = |(_, file): (RowId, &Columns)| {
            let kind = if file.kind == EventKind::FileCreated {
                IndicatorKind::File
            } else {
                IndicatorKind::ChangedFile
            };
            self.indicator(actor, kind, &file.text, certain_if(self.has_created(actor, file)))
        };
        files.filter(is_way_back).map(of_file).collect()
    }

    fn running_processes(&self, actor: &Actor) -> Vec<Indicator> {
        let host = &self.hosts[actor.host];
        let login = match actor.who {
            Who::Session(id) => Some(&host.rows[id]),
            _ => None,
        };
        let started = self.rows_of(actor).filter(|(_, row)| {
            row.kind == EventKind::Process
                && (is_odd_for_service(row) || (login.is_some() && row.service.is_none()))
        });
        let started = started.map(|(id, row)| (row, certain_if(self.is_recorded(actor, id))));
        // Without logind, only its id ties the process of sshd to an open login.
        let serving = login
            .filter(|login| login.ended_ms.is_none())
            .into_iter()
            .flat_map(|login| {
                let near = host.between(
                    EventKind::Process,
                    login.time_ms - 2 * MINUTE,
                    login.time_ms + 2 * SECOND,
                );
                near.filter(|(_, row)| row.pid == login.pid)
                    .map(|(_, row)| (row, Recorded))
            });
        let of_process = |(row, certainty): (&Columns, Certainty)| {
            Some(Indicator {
                start_time: u64::try_from((row.time_ms + host.clock_offset_ms) / SECOND).ok(),
                ..self.indicator(actor, IndicatorKind::Process, &row.pid?.to_string(), certainty)
            })
        };
        started.chain(serving).filter_map(of_process).collect()
    }

    /// Whether a record shows that the actor has made all of a file.
    fn has_created(&self, actor: &Actor, file: &Columns) -> bool {
        let has =
            |command: &str, programs: &[&str]| words(command).any(|word| programs.contains(&file_name(word)));
        let creates = |command: &str| {
            names_file(command, &file.text)
                && (command.contains('>') || has(command, &CREATORS))
                && !has(command, &EDITORS)
        };
        // Only whoever has uploaded a page knows its name. Visitors reach an index page without naming it.
        let is_uploaded = || {
            let name = file_name(&file.text);
            let requests = self.hosts[actor.host].all(EventKind::Request);
            let mut requests = requests
                .filter(|(_, request)| requested_name(request) == name)
                .peekable();
            !name.starts_with("index.")
                && requests.peek().is_some()
                && requests.all(|(id, request)| {
                    self.is_recorded(actor, id) && request.time_ms >= file.time_ms - CREATION_MS
                })
        };
        file.kind == EventKind::FileCreated
            && (self.recorded_commands(actor, file.time_ms).any(creates) || is_uploaded())
    }

    /// The command lines around a time that a record ties to the actor.
    fn recorded_commands<'a>(&'a self, actor: &'a Actor, time_ms: i64) -> impl Iterator<Item = &'a str> {
        let near = self.hosts[actor.host].timed(&COMMANDS, time_ms - CREATION_MS, time_ms + CREATION_MS);
        let own = near
            .into_iter()
            .filter(|(id, row)| row.status.is_none() && self.is_recorded(actor, *id));
        own.map(|(_, row)| row.text.as_str())
    }

    /// Whether a record ties a row to the actor.
    pub(crate) fn is_recorded(&self, actor: &Actor, id: RowId) -> bool {
        (self.author(actor.host, id)).is_some_and(|tie| tie.who == actor.who && tie.certainty == Recorded)
    }

    fn added_accounts(&self, actor: &Actor) -> BTreeSet<&str> {
        let added = (self.rows_of(actor))
            .filter(|(_, row)| row.kind == EventKind::Account && row.text.starts_with("new user"));
        added.filter_map(|(_, row)| row.target.as_deref()).collect()
    }

    fn rows_of(&self, actor: &Actor) -> impl Iterator<Item = (RowId, &Columns)> + use<'_> {
        let rows = &self.hosts[actor.host].rows;
        self.deeds(actor).into_iter().map(|id| (id, &rows[id]))
    }

    fn indicator(&self, actor: &Actor, kind: IndicatorKind, value: &str, certainty: Certainty) -> Indicator {
        Indicator {
            kind,
            value: sentence(value),
            host: Some(self.hosts[actor.host].id.clone()),
            account: None,
            start_time: None,
            last_link: None,
            certainty,
        }
    }
}

/// Sorts indicators, and keeps the most certain of those that are otherwise equal.
pub(crate) fn distinct(mut all: Vec<Indicator>) -> Vec<Indicator> {
    all.sort();
    all.dedup_by(|later, kept| {
        let surer = Indicator {
            certainty: later.certainty,
            ..kept.clone()
        };
        let is_same = surer == *later;
        if is_same {
            *kept = surer;
        }
        is_same
    });
    all
}

pub(crate) fn certain_if(is_recorded: bool) -> Certainty {
    if is_recorded { Recorded } else { Inferred }
}
