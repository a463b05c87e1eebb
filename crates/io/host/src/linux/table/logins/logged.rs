//! The logins that sshd and PAM wrote to the journal or to a text log. wtmp has none that came without a terminal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::table::logins::Login;
use catalogue::table::timeline::Failure;
use rulesets::logs::Line;

use super::histories;
use crate::Refusal;
use crate::confined::RegularFile;
use crate::formats::journal::{self, Selection};
use crate::formats::sshd;
use crate::table::system::disk::{is_recent, present, required, shown};
use crate::table::system::text_log;
use crate::table::{Gaps, Query, journal_files, text};
use crate::times::changed_ms;

/// The most messages of each kind. A flood of failures hides no login.
const MESSAGES_MAX: usize = 100_000;
/// The most rows for one line about repeats, so that a forged count cannot fill the table.
const REPEATS_MAX: usize = 100;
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

/// The messages of one source.
#[derive(Default)]
struct Messages {
    by_kind: BTreeMap<&'static str, Vec<Login>>,
    /// The connections that failed. Each counts once, with the row here, unless `by_kind` has its wrong passwords.
    connections: BTreeMap<Connection, Option<Login>>,
    /// The connections that logged in. Their declined keys are no failures.
    accepted: BTreeSet<Connection>,
}

/// The process of sshd, and the client's address and port.
type Connection = (Option<i32>, String, Option<u16>);

/// What sshd's message about a login says besides its row.
struct Attempt {
    connection: Connection,
    outcome: Outcome,
}

enum Outcome {
    Accepted,
    /// One line can stand for several wrong passwords.
    WrongPasswords(usize),
    /// An unknown account, a declined key, or the end of the connection.
    NotAccepted,
}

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
        let zone = text_log::time_zone(query, || None).unwrap_or(jiff::tz::TimeZone::UTC);
        let written = text_log::written(changed_ms(&opened.stat), &zone);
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
        let Some((mut login, attempt)) = parse(line).filter(|(login, _)| query.wants("user", &*login.user))
        else {
            return;
        };
        if let Some(Attempt {
            connection,
            outcome: Outcome::Accepted,
        }) = &attempt
            && self.accepted.len() < MESSAGES_MAX
        {
            self.accepted.insert(connection.clone());
        }
        if !is_wanted(&login) {
            return;
        }
        let of_kind = self.by_kind.entry(login.kind).or_default();
        let room = MESSAGES_MAX - of_kind.len();
        if room == 0 || (login.kind == "failed" && self.connections.len() >= MESSAGES_MAX) {
            return gaps.add(path, "too_many");
        }
        login.path = shown(path);
        let Some(Attempt { connection, outcome }) = attempt else {
            return of_kind.push(login);
        };
        // Newer files are read first, so the messages of a connection come in any order.
        match outcome {
            Outcome::Accepted => of_kind.push(login),
            Outcome::WrongPasswords(count) => {
                self.connections.insert(connection, None);
                let listed = count.min(room).min(REPEATS_MAX);
                of_kind.extend(std::iter::repeat_n(login, listed));
                if listed < count {
                    gaps.add(path, "too_many");
                }
            }
            Outcome::NotAccepted => {
                let time = login.time;
                if let Some(known) = self.connections.entry(connection).or_insert(Some(login)) {
                    // btmp has the time of the first message.
                    known.time = known.time.min(time);
                }
            }
        }
    }

    /// A session ends with the next logout of its process.
    fn into_logins(mut self) -> Vec<Login> {
        self.connections
            .retain(|connection, _| !self.accepted.contains(connection));
        let mut logins = Vec::from_iter(self.by_kind.into_values().flatten());
        logins.extend(self.connections.into_values().flatten());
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

fn parse(line: &Line<'_>) -> Option<(Login, Option<Attempt>)> {
    let time = i64::try_from(line.at_ms? / 1000).ok()?;
    let cell = |text| values::first_bytes(text, 256).to_owned();
    let row = |kind, service, user, origin| Login {
        kind,
        user: cell(user),
        remote_host: cell(origin),
        pid: line.pid,
        service: Some(cell(service)),
        time,
        ..Login::default()
    };
    if !line.program.is_some_and(sshd::is_program) {
        let (kind, service, user) = parse_pam(line.message)?;
        return Some((row(kind, service, user, ""), None));
    }
    let (count, message) = values::syslog::repeated(line.message).unwrap_or((1, line.message));
    let (kind, client, outcome) = match sshd::parse(message)? {
        sshd::Message::Accepted { client, .. } => ("login", client, Outcome::Accepted),
        sshd::Message::Failed {
            client,
            failure: Failure::Rejected(_),
            ..
        } => ("failed", client, Outcome::WrongPasswords(count)),
        sshd::Message::Failed { client, .. } | sshd::Message::OfferDeclined { client } => {
            ("failed", client, Outcome::NotAccepted)
        }
        sshd::Message::Logout { user } => return Some((row(LOGOUT, "sshd", user, ""), None)),
    };
    let login = row(kind, "sshd", client.user, client.address);
    let connection = (login.pid, login.remote_host.clone(), client.port);
    Some((login, Some(Attempt { connection, outcome })))
}

/// The kind, the service and the account of a message that opens or closes a session of one of the [`SERVICES`].
fn parse_pam(message: &str) -> Option<(&'static str, &str, &str)> {
    let (service, rest) = message
        .strip_prefix("pam_unix(")?
        .split_once(":session): session ")?;
    let (kind, rest) = match rest.split_once(" for user ")? {
        ("opened", rest) => ("login", rest),
        ("closed", rest) => (LOGOUT, rest),
        _ => return None,
    };
    let user = rest.split(" by ").next()?.split("(uid=").next()?;
    let is_login = SERVICES.iter().any(|known| service.starts_with(known)) && !service.ends_with("greeter");
    is_login.then_some((kind, service, user))
}
