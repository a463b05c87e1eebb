//! What an actor has done that speaks for an intruder.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Columns, EventKind};
use values::path::is_temporary;

use crate::actors::{Actor, Who};
use crate::classify::{is_code, is_odd_for_service, is_public};
use crate::fleet::Fleet;
use crate::host::{RowId, file_name, mentions, words};

/// So many failures before a login mean that its password was guessed.
const GUESSES: u64 = 8;

const DUMPERS: [&str; 7] = [
    ".dump",
    "mariadb-dump",
    "mongodump",
    "mysqldump",
    "pg_dump",
    "pg_dumpall",
    "zip",
];

/// The strong ones come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sign {
    ClearsLogs,
    RunsImplant,
    GuessesPassword,
    ControlsService,
    LeavesContainer,
    /// The first of those that are an admin's work too.
    AddsAccess,
    AddsStartup,
    /// It is not in the image of its container.
    BringsProgram,
    ReadsSecrets,
    CollectsData,
    CallsOutside,
    /// The account of a program came from elsewhere, and did other work.
    MisusesAccount,
    /// None of these logins was a habit.
    UsesSeveralAccounts,
    /// The account was in use from its usual place at the same time.
    IsInTwoPlaces,
}

impl Sign {
    /// Whether hardly anybody but an intruder does it.
    pub fn is_strong(self) -> bool {
        self < Sign::AddsAccess
    }

    /// Whether an alert with this title, in lower case, is about such a deed.
    pub fn is_topic_of(self, title: &str) -> bool {
        let stems: &[&str] = match self {
            Sign::AddsAccess => &["account", "group", "key", "password", "sudo", "user"],
            Sign::AddsStartup => &["cron", "persist", "service", "startup", "systemd"],
            Sign::ReadsSecrets => &["credential", "key", "password", "secret", "shadow"],
            Sign::CollectsData => &["archive", "dump"],
            Sign::CallsOutside => &["connect", "download", "outbound", "upload"],
            _ => &[],
        };
        words(title).any(|word| stems.iter().any(|stem| word.starts_with(stem)))
    }

    /// Its name in the output.
    pub fn code(self) -> &'static str {
        match self {
            Sign::ClearsLogs => catalogue::trace::CLEARS_LOGS,
            Sign::RunsImplant => "runs_implant",
            Sign::GuessesPassword => "guesses_password",
            Sign::ControlsService => "controls_service",
            Sign::LeavesContainer => "leaves_container",
            Sign::BringsProgram => "brings_program",
            Sign::AddsAccess => "adds_access",
            Sign::AddsStartup => "adds_startup",
            Sign::ReadsSecrets => "reads_secrets",
            Sign::CollectsData => catalogue::trace::COLLECTS_DATA,
            Sign::CallsOutside => "calls_outside",
            Sign::MisusesAccount => "misuses_account",
            Sign::UsesSeveralAccounts => "uses_several_accounts",
            Sign::IsInTwoPlaces => "is_in_two_places",
        }
    }

    pub fn words(self) -> &'static str {
        match self {
            Sign::ClearsLogs => "cleared a log or a history",
            Sign::RunsImplant => "ran or left a program as implants do",
            Sign::GuessesPassword => "guessed a password",
            Sign::ControlsService => "made a service run their commands",
            Sign::LeavesContainer => "left a container for its host",
            Sign::BringsProgram => "brought a program into a container",
            Sign::AddsAccess => "added an account, a key or a privilege",
            Sign::AddsStartup => "made something start by itself",
            Sign::ReadsSecrets => "read or looked for secrets",
            Sign::CollectsData => "packed files or dumped a database",
            Sign::MisusesAccount => "used the account of a program for other work",
            Sign::UsesSeveralAccounts => "logged in to several accounts in unusual ways",
            Sign::CallsOutside => "connected to an outside address",
            Sign::IsInTwoPlaces => "used an account while its owner worked elsewhere",
        }
    }
}

impl Fleet {
    pub(crate) fn signs(&self, actor: &Actor) -> BTreeSet<Sign> {
        if self.is_innocent(actor) {
            return BTreeSet::new();
        }
        let (host, deeds) = (&self.hosts[actor.host], self.deeds(actor));
        let mut signs = BTreeSet::from_iter(deeds.iter().flat_map(|id| self.signs_of_row(actor, *id)));
        match actor.who {
            Who::Session(id) => {
                let login = &host.rows[id];
                let is_guessed = login.status.as_deref() != Some("publickey")
                    && host
                        .failures_before(login)
                        .is_some_and(|(_, count)| count >= GUESSES);
                signs.extend(is_guessed.then_some(Sign::GuessesPassword));
                let (from_ms, to_ms) = self.span(actor);
                let mut others = self.everywhere(EventKind::Login).filter(|(.., other)| {
                    (other.user == login.user
                        && other.remote_address != login.remote_address
                        && other.tty.is_some())
                        && (other.time_ms <= to_ms
                            && other.ended_ms.is_some_and(|ended_ms| ended_ms >= from_ms))
                });
                if !self.is_of_fleet(login) && !self.is_habit(actor.host, id) {
                    let is_twice =
                        others.any(|(host, id, other)| !self.is_of_fleet(other) && self.is_habit(host, id));
                    signs.extend(is_twice.then_some(Sign::IsInTwoPlaces));
                    signs.extend(
                        self.breaks_routine(actor.host, id)
                            .then_some(Sign::MisusesAccount),
                    );
                }
            }
            Who::Job(first) => signs.extend(self.signs_of_row(actor, first)),
            Who::Client(_) => {
                let is_controlled = deeds.iter().any(|id| is_odd_for_service(&host.rows[*id]));
                signs.extend(is_controlled.then_some(Sign::ControlsService));
            }
            Who::Service(_) => {}
        }
        signs
    }

    pub(crate) fn signs_of_row(&self, actor: &Actor, id: RowId) -> BTreeSet<Sign> {
        let row = &self.hosts[actor.host].rows[id];
        let mut signs =
            BTreeSet::from_iter(row.behaviour.iter().flatten().filter_map(|one| of_behaviour(one)));
        let is_file = row.kind.is_file_activity();
        // A command that only looks at such a file gets no sign for it, but the change of the file does.
        let changes = |parts: &[&str]| is_file && parts.iter().any(|part| row.text.contains(part));
        let is_implant = row.path.as_deref().is_some_and(is_temporary)
            && (row.status.is_some() || (is_file && is_hidden_program(row)));
        let tests = [
            (Sign::ClearsLogs, row.kind == EventKind::LogCleared),
            (Sign::RunsImplant, is_implant),
            (Sign::LeavesContainer, row.escaped.is_some()),
            (
                Sign::BringsProgram,
                row.container.is_some() && (row.status.is_some() || (is_file && is_code(row))),
            ),
            (
                Sign::AddsAccess,
                row.kind == EventKind::Account
                    || changes(&["/authorized_keys", "/etc/sudoers", "/etc/pam.d/"]),
            ),
            (
                Sign::AddsStartup,
                changes(&[
                    "/etc/cron",
                    "/var/spool/cron",
                    "/systemd/",
                    "/etc/profile",
                    "/ld.so.preload",
                ]),
            ),
            (Sign::CollectsData, !is_file && collects(&row.text)),
            (Sign::ReadsSecrets, !is_file && self.names_secret(actor, row)),
            (
                Sign::CallsOutside,
                mentions(row).any(|word| is_public(word) && !self.has_address(word)),
            ),
        ];
        signs.extend(
            tests
                .into_iter()
                .filter_map(|(sign, holds)| holds.then_some(sign)),
        );
        signs
    }

    fn names_secret(&self, actor: &Actor, row: &Columns) -> bool {
        let mut secrets = self.hosts[actor.host].all(EventKind::SecretFile);
        words(&row.text)
            .any(|word| word.ends_with("/etc/shadow") || word.starts_with("id_") || word == "PRIVATE")
            || secrets.any(|(_, secret)| crate::credentials::reads(&row.text, &secret.text))
    }
}

fn of_behaviour(name: &str) -> Option<Sign> {
    Some(match name {
        "covers_tracks" | "weakens_defence" => Sign::ClearsLogs,
        "remote_shell" | "runs_encoded" | "miner" | "runs_impostor" | "obfuscated" => Sign::RunsImplant,
        "grants_access" => Sign::AddsAccess,
        "installs_startup" => Sign::AddsStartup,
        "steals_secrets" => Sign::ReadsSecrets,
        "runs_download" | "tunnel" => Sign::CallsOutside,
        _ => return None,
    })
}

/// Whether a command makes an archive or a dump.
fn collects(command: &str) -> bool {
    let words = Vec::from_iter(words(command).map(file_name));
    let creates = |flags: &str| {
        flags == "--create" || (flags.trim_start_matches('-').starts_with('c') && flags.len() < 7)
    };
    words.windows(2).any(|pair| pair[0] == "tar" && creates(pair[1]))
        || words.iter().any(|word| DUMPERS.contains(word))
}

/// Whether signs show an intruder, given that the way in was an unusual one.
pub(crate) fn are_convincing(signs: &BTreeSet<Sign>) -> bool {
    signs.len() >= 2 || signs.iter().any(|sign| sign.is_strong())
}

fn is_hidden_program(file: &Columns) -> bool {
    file.text.contains("/.") && is_code(file)
}
