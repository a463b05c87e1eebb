//! Reads the journal and the logs of syslog. A message that both have gives one row.

use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::path::Path;

use catalogue::table::timeline::Record;
use rulesets::logs::Line;

use super::Selection;
use super::logins::Logged;
use super::logs::Log;
use crate::formats::journal;
use crate::formats::records::messages::{self, Message, PROGRAMS};
use crate::table::system::disk::{present, shown};
use crate::table::system::{text_log, users};
use crate::table::{Gaps, journal_files, text};

const KINDS: [&str; 9] = [
    "account",
    "failed_login",
    "job",
    "log_cleared",
    "login",
    "service",
    "source",
    "su",
    "sudo",
];
/// A login that began this long before the wanted time, and still lasted then, has its details.
const LOGIN_MS_MAX: i64 = 86_400_000;
/// The most messages of the journal that are recognised in a text log.
const KNOWN_MAX: usize = 2_000_000;
/// The logs of syslog, by the name of their source.
const LOGS: [(&str, &[&str]); 3] = [
    ("auth log", &["var/log/auth.log*", "var/log/secure*"]),
    ("cron log", &["var/log/cron*"]),
    ("syslog", &["var/log/syslog*", "var/log/messages*"]),
];

/// A message with what its log says about it.
struct Logging<'a> {
    time_ms: i64,
    program: &'a str,
    message: &'a str,
    pid: Option<i32>,
    /// The name of the account that sent it, if the log records that and it is not root.
    sender: Option<&'a str>,
    session: Option<String>,
    /// The first process of the session that it is about.
    leader: Option<i32>,
    path: &'a Path,
    line: Option<u32>,
}

struct Reader<'a, 'b> {
    selection: &'a mut Selection<'b>,
    logged: Logged,
    /// The last row of sudo, which the next message may continue.
    sudo: Option<Record>,
    /// The hashes of the messages so far with their seconds, and the hash of the file that has each.
    known: HashMap<u64, u64>,
    hasher: RandomState,
}

/// Adds all rows but those of logins, which it returns.
pub(super) fn read(selection: &mut Selection<'_>) -> Logged {
    let is_wanted = selection.wants_any(&KINDS);
    let mut reader = Reader {
        selection,
        logged: Logged::default(),
        sudo: None,
        known: HashMap::new(),
        hasher: RandomState::new(),
    };
    if is_wanted {
        reader.read_journals();
        reader.read_texts();
    }
    reader.logged
}

impl Reader<'_, '_> {
    fn since_ms(&self) -> i64 {
        self.selection.since_ms().saturating_sub(LOGIN_MS_MAX)
    }

    fn read_journals(&mut self) {
        let query = self.selection.query;
        let names = users::users(query, &mut Gaps::default()).into_iter();
        let names = HashMap::<_, _>::from_iter(names.map(|user| (user.uid.to_string(), user.name)));
        let marks = PROGRAMS.map(|program| format!("SYSLOG_IDENTIFIER={program}"));
        let marks = Vec::from_iter(
            marks
                .iter()
                .map(String::as_str)
                .chain(["SYSLOG_IDENTIFIER=systemd-journald"]),
        );
        let wanted = journal::Selection {
            fields: &[
                "MESSAGE",
                "SYSLOG_IDENTIFIER",
                "_PID",
                "_UID",
                "_SYSTEMD_SESSION",
                "_AUDIT_SESSION",
                "LEADER",
            ],
            any_of: &marks,
            since_ms: self.since_ms().try_into().unwrap_or(0),
        };
        let mut files = journal_files(query, &mut self.selection.gaps);
        files.retain(|(path, _)| !crate::journal::is_remote(path));
        let mut stops = BTreeMap::new();
        for (path, changed_ms) in files.iter().rev() {
            let Some(opened) = present(query.open(path), path, &mut self.selection.gaps) else {
                continue;
            };
            if let Some(first_ms) = journal::first_entry_ms(&opened.file) {
                self.logged.note_oldest("journal", path, first_ms);
            }
            if *changed_ms < self.since_ms() {
                continue;
            }
            let read = journal::entries(&opened.file, &wanted, |entry| {
                let (program, message) = (entry.get("SYSLOG_IDENTIFIER"), entry.get("MESSAGE"));
                let (uid, time_ms) = (entry.get("_UID").unwrap_or_default(), entry.at_ms.cast_signed());
                if uid == "0" && message.as_deref() == Some("Journal stopped") {
                    stops.insert(time_ms, path);
                }
                self.add(Logging {
                    time_ms,
                    program: program.as_deref().unwrap_or_default(),
                    message: message.as_deref().unwrap_or_default(),
                    pid: entry.get("_PID").and_then(|pid| pid.parse().ok()),
                    sender: (uid != "0").then(|| names.get(&uid).map_or("", String::as_str)),
                    session: entry
                        .get("_SYSTEMD_SESSION")
                        .or_else(|| entry.get("_AUDIT_SESSION")),
                    leader: entry.get("LEADER").and_then(|pid| pid.parse().ok()),
                    path,
                    line: None,
                });
                if query.cancel.is_cancelled() {
                    Err("cancelled")
                } else {
                    Ok(())
                }
            });
            present(read, path, &mut self.selection.gaps);
            self.end_sudo();
        }
        self.logged.journal_stopped_ms = stops.first_key_value().map(|(time_ms, _)| *time_ms);
    }

    fn read_texts(&mut self) {
        let (query, zone, since_ms) = (self.selection.query, self.selection.zone.clone(), self.since_ms());
        for (name, patterns) in LOGS {
            for (log, path, opened) in Log::open(self.selection, patterns, since_ms) {
                let written = text_log::written(&opened, &zone);
                let mut is_unread = false;
                let read = text_log::lines(query, &opened, |bytes, number| {
                    let whole = text(bytes);
                    let line = Line::parse(&whole, &written);
                    let Some((time_ms, program)) = line.at_ms.map(u64::cast_signed).zip(line.program) else {
                        is_unread |= whole.contains("sshd[");
                        return true;
                    };
                    self.logged.note_oldest(name, &path, time_ms);
                    self.add(Logging {
                        time_ms,
                        program,
                        message: line.message,
                        pid: line.pid,
                        sender: None,
                        session: None,
                        leader: None,
                        path: &path,
                        line: Some(number),
                    });
                    log == Log::Whole
                });
                // The log has a form of its own.
                let read = read.and(if is_unread { Err("unsupported") } else { Ok(()) });
                present(read, &path, &mut self.selection.gaps);
                self.end_sudo();
            }
        }
    }

    fn add(&mut self, logging: Logging<'_>) {
        let is_in_time = logging.time_ms >= self.since_ms();
        let Some(message) = is_in_time
            .then(|| messages::parse(logging.program, logging.message))
            .flatten()
        else {
            return;
        };
        // Any account can log under any name. Only sudo and cron log as the account that they are about.
        let is_genuine = logging.sender.is_none_or(|sender| match &message {
            Message::Row(row) => {
                matches!(row.kind, "sudo" | "su" | "job") && row.user.as_deref() == Some(sender)
            }
            Message::Continued(_) => true,
            Message::Logout | Message::Session { .. } => false,
        });
        if !is_genuine || self.is_copy(&logging) {
            return;
        }
        match message {
            Message::Continued(more) => {
                if let Some(row) = self.sudo.as_mut().filter(|row| row.pid == logging.pid) {
                    row.text
                        .extend([" ", &more].into_iter().filter(|_| more.len() < 4_096));
                    row.text
                        .truncate(row.text.floor_char_boundary(catalogue::table::TEXT_BYTES_MAX));
                }
            }
            Message::Logout => self.logged.note_logout(logging.pid, logging.time_ms),
            Message::Session { number, user } => {
                self.logged
                    .note_session(number, user, logging.leader, logging.time_ms);
            }
            Message::Row(row) => {
                let row = Record {
                    time_ms: logging.time_ms,
                    pid: logging.pid,
                    // sshd may have inherited the session of the admin who started it.
                    session: logging.session.filter(|_| !row.kind.ends_with("login")),
                    source: shown(logging.path),
                    line: logging.line,
                    ..*row
                };
                match row.kind {
                    "login" => self.logged.add(row, &mut self.selection.gaps),
                    "sudo" => {
                        self.end_sudo();
                        self.sudo = Some(row);
                    }
                    _ => self.selection.add(row),
                }
            }
        }
    }

    /// Whether an earlier log has this message too. Their times can lie in neighbouring seconds.
    fn is_copy(&mut self, logging: &Logging<'_>) -> bool {
        let second = logging.time_ms / 1000;
        // sudo names its process only to the journal.
        let pid = logging.pid.filter(|_| !logging.program.starts_with("su"));
        let hash = |second: i64| self.hasher.hash_one((second, pid, logging.message.trim()));
        let file = self.hasher.hash_one(logging.path);
        let is_elsewhere = |second: i64| self.known.get(&hash(second)).is_some_and(|other| *other != file);
        let is_copy = logging.line.is_some() && (second - 1..=second + 1).any(is_elsewhere);
        if !is_copy && self.known.len() < KNOWN_MAX {
            self.known.insert(hash(second), file);
        }
        is_copy
    }

    fn end_sudo(&mut self) {
        if let Some(row) = self.sudo.take() {
            self.selection.add(row);
        }
    }
}
