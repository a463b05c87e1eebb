//! The logins that sshd and PAM wrote to the journal or to a text log. wtmp has none that came without a terminal.

use std::collections::BTreeMap;
use std::path::Path;

use catalogue::table::logins::Login;
use rulesets::logs::Line;

use super::histories;
use crate::Refusal;
use crate::confined::RegularFile;
use crate::formats::journal::{self, Selection};
use crate::table::system::disk::{is_recent, present, required, shown};
use crate::table::system::text_log;
use crate::table::{Gaps, Query, journal_files, text};
use crate::times::changed_ms;

/// The most messages of each kind. A flood of failures hides no login.
const MESSAGES_MAX: usize = 100_000;
/// How many seconds two records of one login may lie apart.
const APART_S_MAX: i64 = 30;
/// The most logins among which a twin is sought. In a flood, some are then listed twice.
const NEAR_MAX: usize = 1_000;
/// The beginnings of the PAM services whose sessions are logins, besides sshd.
const SERVICES: [&str; 7] = [
    "login",
    "remote",
    "gdm-password",
    "lightdm",
    "sddm",
    "xrdp",
    "cockpit",
];
/// The kind of a message that ends a session.
const LOGOUT: &str = "logout";

/// Logins by their kind, account, origin and time.
#[derive(Default)]
pub(super) struct Logged(BTreeMap<(&'static str, String, String, i64), Vec<Candidate>>);

struct Candidate {
    login: Login,
    /// The last other file that has this login too. Both wtmp and wtmpdb may have it.
    twin_path: Option<String>,
}

/// The messages of one source, by their kind.
#[derive(Default)]
struct Messages(BTreeMap<&'static str, Vec<Login>>);

impl Logged {
    /// None: the system has no such log.
    pub fn read(query: &Query<'_>, gaps: &mut Gaps) -> Option<Logged> {
        let mut journals = journal_files(query, gaps);
        journals.retain(|(path, _)| !crate::journal::is_remote(path));
        let texts = histories(query, &["var/log/auth.log*", "var/log/secure*"], gaps);
        if journals.is_empty() && texts.is_empty() {
            return None;
        }
        let (mut of_journals, mut of_texts) = (Messages::default(), Messages::default());
        for (path, _) in journals
            .iter()
            .filter(|(_, changed_ms)| is_recent(query, *changed_ms))
        {
            let read = query
                .open(path)
                .and_then(|opened| of_journals.read_journal(query, path, &opened, gaps));
            present(read, path, gaps);
        }
        for (path, opened) in texts
            .iter()
            .filter(|(_, opened)| is_recent(query, changed_ms(&opened.stat)))
        {
            required(of_texts.read_text(query, path, opened, gaps), path, gaps);
        }
        let mut logged = Logged::default();
        for logins in [of_texts.into_logins(), of_journals.into_logins()] {
            logins.iter().for_each(|login| logged.mark_twin(login));
            logged
                .0
                .values_mut()
                .for_each(|known| known.retain(|one| one.twin_path.is_none()));
            for login in logins {
                logged
                    .0
                    .entry((
                        login.kind,
                        login.user.clone(),
                        login.remote_host.clone(),
                        login.time,
                    ))
                    .or_default()
                    .push(Candidate {
                        login,
                        twin_path: None,
                    });
            }
        }
        Some(logged)
    }

    /// Marks the one login, if any, of which this is another record.
    pub fn mark_twin(&mut self, row: &Login) {
        let key = |apart_s| {
            (
                row.kind,
                row.user.clone(),
                row.remote_host.clone(),
                row.time.saturating_add(apart_s),
            )
        };
        let near = self
            .0
            .range_mut(key(-APART_S_MAX)..=key(APART_S_MAX))
            .flat_map(|(_, known)| known)
            .take(NEAR_MAX);
        let free = near.filter(|one| one.twin_path.as_ref() != Some(&row.path));
        if let Some(twin) = free.min_by_key(|one| {
            (
                one.login.pid != row.pid,
                one.twin_path.is_none(),
                one.login.time.abs_diff(row.time),
            )
        }) {
            twin.twin_path = Some(row.path.clone());
        }
    }

    /// Takes the logins of one kind that no other file has, the newest first.
    pub fn take(&mut self, kind: &str) -> Vec<Login> {
        let of_kind = self.0.iter_mut().filter(|(key, _)| key.0 == kind);
        let taken = of_kind.flat_map(|(_, known)| std::mem::take(known));
        let mut logins = Vec::from_iter(taken.filter(|one| one.twin_path.is_none()).map(|one| one.login));
        logins.sort_by_key(|login| std::cmp::Reverse(login.time));
        logins
    }
}

impl Messages {
    fn read_journal(
        &mut self,
        query: &Query<'_>,
        path: &Path,
        opened: &RegularFile,
        gaps: &mut Gaps,
    ) -> Result<(), Refusal> {
        let wanted = Selection {
            fields: &["MESSAGE", "SYSLOG_IDENTIFIER", "SYSLOG_FACILITY", "_PID", "_UID"],
            any_of: &[
                "SYSLOG_FACILITY=4",
                "SYSLOG_FACILITY=10",
                "SYSLOG_IDENTIFIER=sshd",
                "SYSLOG_IDENTIFIER=sshd-session",
            ],
            message: None,
            since_ms: 0,
        };
        check_cancel(query)?;
        journal::entries(&opened.file, &wanted, |entry| {
            // Any account can log under sshd's name.
            if entry.get("_UID").as_deref() == Some("0") {
                let (program, message) = (entry.get("SYSLOG_IDENTIFIER"), entry.get("MESSAGE"));
                let line = Line {
                    at_ms: Some(entry.at_ms),
                    program: program.as_deref(),
                    pid: entry.get("_PID").and_then(|pid| pid.parse().ok()),
                    message: message.as_deref().unwrap_or_default(),
                };
                self.add(query, &line, path, gaps);
            }
            check_cancel(query)
        })
    }

    fn read_text(
        &mut self,
        query: &Query<'_>,
        path: &Path,
        opened: &RegularFile,
        gaps: &mut Gaps,
    ) -> Result<(), Refusal> {
        let written = text_log::written(changed_ms(&opened.stat), &text_log::time_zone(query));
        text_log::lines(query, opened, |bytes, _| {
            let whole = text(bytes);
            match Line::parse(&whole, &written) {
                // The log has a form of its own.
                Line { program: None, .. } if whole.contains("sshd") => gaps.add(path, "unsupported"),
                line => self.add(query, &line, path, gaps),
            }
            &text_log::Prefilter::All
        })
    }

    fn add(&mut self, query: &Query<'_>, line: &Line<'_>, path: &Path, gaps: &mut Gaps) {
        let is_wanted = |login: &Login| match login.kind {
            "failed" => query.wants("kind", "failed") && is_recent(query, login.time.saturating_mul(1000)),
            _ => query.wants("kind", "login"),
        };
        if let Some(login) = parse(line).filter(|login| is_wanted(login) && query.wants("user", &*login.user))
        {
            match self.0.entry(login.kind).or_default() {
                logins if logins.len() < MESSAGES_MAX => logins.push(Login {
                    path: shown(path),
                    ..login
                }),
                _ => gaps.add(path, "too_many"),
            }
        }
    }

    /// A session ends with the next logout of its process.
    fn into_logins(self) -> Vec<Login> {
        let mut logins = Vec::from_iter(self.0.into_values().flatten());
        logins.sort_by_key(|login| (std::cmp::Reverse(login.time), login.kind != LOGOUT));
        let mut logouts = BTreeMap::new();
        for login in &mut logins {
            let session = (login.pid, login.user.clone());
            if login.kind == LOGOUT && login.pid.is_some() {
                logouts.insert(session, login.time.saturating_mul(1000));
            } else if login.kind == "login" {
                login.ended_ms = logouts.remove(&session);
                login.ended_by = login.ended_ms.map(|_| LOGOUT);
            }
        }
        logins.retain(|login| login.kind != LOGOUT);
        logins
    }
}

fn check_cancel(query: &Query<'_>) -> Result<(), Refusal> {
    if query.cancel.is_cancelled() {
        Err("cancelled")
    } else {
        Ok(())
    }
}

fn parse(line: &Line<'_>) -> Option<Login> {
    let (kind, service, user, origin) = match line.message.strip_prefix("pam_unix(") {
        Some(rest) => {
            let (service, rest) = rest.split_once(":session): session ")?;
            let (verb, rest) = rest.split_once(" for user ")?;
            let is_login =
                SERVICES.iter().any(|known| service.starts_with(known)) && !service.ends_with("greeter");
            let kind = match verb {
                "opened" if is_login => "login",
                "closed" if is_login || service == "sshd" => LOGOUT,
                _ => return None,
            };
            (
                kind,
                service,
                rest.split(" by ").next()?.split("(uid=").next()?,
                "",
            )
        }
        None if line.program?.starts_with("sshd") => {
            let (kind, (user, rest)) = match line.message.split_once(' ')? {
                // A certificate's id follows the address, and may contain anything.
                ("Accepted", rest) => ("login", rest.split_once(" for ")?.1.split_once(" from ")?),
                // Here it is the name that may contain anything.
                ("Failed", rest) => ("failed", rest.split_once(" for ")?.1.rsplit_once(" from ")?),
                ("Invalid", rest) => ("failed", rest.strip_prefix("user ")?.rsplit_once(" from ")?),
                _ => return None,
            };
            (
                kind,
                "sshd",
                user.strip_prefix("invalid user ").unwrap_or(user),
                rest.split(' ').next()?,
            )
        }
        None => return None,
    };
    let cell = |text| values::first_bytes(text, 256).to_owned();
    Some(Login {
        kind,
        user: cell(user),
        remote_host: cell(origin),
        pid: line.pid,
        service: Some(cell(service)),
        time: i64::try_from(line.at_ms? / 1000).ok()?,
        ..Login::default()
    })
}
