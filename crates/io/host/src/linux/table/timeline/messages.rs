//! Reads the journal and the logs of syslog. A message that both have gives one row.

use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::path::Path;

use catalogue::table::timeline::{EventKind, Record};
use rulesets::logs::Line;

use super::Selection;
use super::logins::Logged;
use super::logs::{Log, begins_later};
use crate::formats::journal;
use crate::formats::records::mentions;
use crate::formats::records::messages::{self, Message, PROGRAMS, WORDS};
use crate::formats::sshd::LOGOUT;
use crate::table::system::disk::{present, shown};
use crate::table::system::text_log::{self, Prefilter};
use crate::table::system::users;
use crate::table::{Gaps, journal_files, text};

const KINDS: [EventKind; 9] = [
    EventKind::Account,
    EventKind::FailedLogin,
    EventKind::Job,
    EventKind::LogCleared,
    EventKind::Login,
    EventKind::Service,
    EventKind::Source,
    EventKind::Su,
    EventKind::Sudo,
];
/// A login that began this long before the wanted time, and still lasted then, has its details.
const LOGIN_MS_MAX: i64 = 86_400_000;
/// The most messages of the journal that are recognised in a text log.
const KNOWN_MAX: usize = 2_000_000;
const JOURNAL_STOPPED: &str = "Journal stopped";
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
        let filter = prefilter(reader.selection);
        reader.read_journals(&filter);
        reader.read_texts(&filter);
    }
    reader.logged
}

/// Passes the messages of the wanted kinds. A search narrows only the failed logins, which come in floods: a job also
/// mentions what its script names, and logins are matched with sessions in their order.
fn prefilter(selection: &Selection<'_>) -> Prefilter {
    let seeks_cleared = selection.wants(EventKind::LogCleared);
    let mut all = Vec::from_iter(seeks_cleared.then(|| JOURNAL_STOPPED.to_owned()));
    for (kind, words) in WORDS {
        if selection.wants(kind) || (kind == EventKind::Login && seeks_cleared) {
            match selection
                .sought("mentions")
                .filter(|_| kind == EventKind::FailedLogin)
            {
                Some(terms) => all.extend(terms.into_iter().flat_map(mentions::spellings)),
                None => all.extend(words.iter().map(|word| (*word).to_owned())),
            }
        }
    }
    Prefilter::any_of(all)
}

impl Reader<'_, '_> {
    fn since_ms(&self) -> i64 {
        self.selection.since_ms().saturating_sub(LOGIN_MS_MAX)
    }

    /// A file that begins after the wanted time can only say when a login of that time ended.
    fn later_prefilter(&self) -> Prefilter {
        let before_ms = self.selection.query.changed_before_ms;
        Prefilter::any_of(
            before_ms
                .filter(|before_ms| self.logged.has_open_login(*before_ms))
                .map(|_| LOGOUT),
        )
    }

    fn read_journals(&mut self, filter: &Prefilter) {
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
                "UNIT",
            ],
            any_of: &marks,
            message: None,
            since_ms: self.since_ms().try_into().unwrap_or(0),
        };
        let mut files = journal_files(query, &mut self.selection.gaps);
        files.retain(|(path, _)| !crate::journal::is_remote(path));
        let mut stops = BTreeMap::new();
        for (path, changed_ms) in files.iter().rev() {
            let Some(opened) = present(query.open(path), path, &mut self.selection.gaps) else {
                continue;
            };
            let first_ms = journal::first_entry_ms(&opened.file);
            if let Some(first_ms) = first_ms {
                self.logged.note_oldest("journal", path, first_ms);
            }
            let is_later =
                first_ms.is_some_and(|first_ms| begins_later(&opened, first_ms, self.selection.horizon_ms()));
            let filter = if is_later { &self.later_prefilter() } else { filter };
            // A copy has a new ctime, so the header counts too. journald updates it with each entry.
            let last_ms = journal::last_entry_ms(&opened.file).unwrap_or(i64::MAX);
            let written_ms = last_ms
                .max(opened.stat.st_mtime.saturating_mul(1000))
                .min(*changed_ms);
            if written_ms < self.since_ms() || matches!(filter, Prefilter::Nothing) {
                continue;
            }
            let passes = |message: &[u8]| filter.passes(message);
            let wanted = journal::Selection {
                message: Some(&passes),
                ..wanted
            };
            let read = journal::entries(&opened.file, &wanted, |entry| {
                let (program, message) = (entry.get("SYSLOG_IDENTIFIER"), entry.get("MESSAGE"));
                let (uid, time_ms) = (entry.get("_UID").unwrap_or_default(), entry.at_ms.cast_signed());
                if uid == "0" && message.as_deref() == Some(JOURNAL_STOPPED) {
                    stops.insert(time_ms, path);
                }
                let message = message.map(|message| with_unit(message, entry.get("UNIT")));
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

    fn read_texts(&mut self, filter: &Prefilter) {
        let (query, zone, since_ms) = (self.selection.query, self.selection.zone.clone(), self.since_ms());
        for (name, patterns) in LOGS {
            for log in Log::open(self.selection, patterns, since_ms) {
                let (path, later) = (&log.path, self.later_prefilter());
                let written = text_log::written(self.selection.changed_ms(&log.opened.stat), &zone);
                let mut is_unread = false;
                let (first_ms, read) = log.read(query, filter, &later, |bytes, number| {
                    let whole = text(bytes);
                    let line = Line::parse(&whole, &written);
                    let Some((time_ms, program)) = line.at_ms.map(u64::cast_signed).zip(line.program) else {
                        is_unread |= whole.contains("sshd[");
                        return None;
                    };
                    self.add(Logging {
                        time_ms,
                        program,
                        message: line.message,
                        pid: line.pid,
                        sender: None,
                        session: None,
                        leader: None,
                        path,
                        line: Some(number),
                    });
                    Some(time_ms)
                });
                if let Some(first_ms) = first_ms {
                    self.logged.note_oldest(name, path, first_ms);
                }
                // The log has a form of its own.
                let read = read.and(if is_unread { Err("unsupported") } else { Ok(()) });
                present(read, path, &mut self.selection.gaps);
                self.end_sudo();
            }
        }
    }

    fn add(&mut self, logging: Logging<'_>) {
        let is_in_time = logging.time_ms >= self.since_ms()
            && (logging.time_ms <= self.selection.horizon_ms() || logging.message.starts_with(LOGOUT));
        let Some(message) = is_in_time
            .then(|| messages::parse(logging.program, logging.message))
            .flatten()
        else {
            return;
        };
        // Any account can log under any name. Only sudo and cron log as the account that they are about.
        let is_genuine = logging.sender.is_none_or(|sender| match &message {
            Message::Row(row) => {
                matches!(row.kind(), EventKind::Sudo | EventKind::Su | EventKind::Job)
                    && row.user.as_deref() == Some(sender)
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
                    session: logging
                        .session
                        .filter(|_| !matches!(row.kind(), EventKind::Login | EventKind::FailedLogin)),
                    source: shown(logging.path),
                    line: logging.line,
                    ..*row
                };
                match row.kind() {
                    EventKind::Login => self.logged.add(row, &mut self.selection.gaps),
                    EventKind::Sudo => {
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
        let message =
            values::syslog::repeated(logging.message).map_or(logging.message, |(_, message)| message);
        // Only the journal may have the name of a unit before its description.
        let message = match logging.program {
            "systemd" => message
                .split_once(".service - ")
                .or(message.split_once(' '))
                .map_or(message, |(_, rest)| rest),
            _ => message,
        };
        let message = self.hasher.hash_one((pid, message.trim()));
        let hash = |second: i64| message.wrapping_add_signed(second);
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

/// On RHEL 9 and Ubuntu 22.04, systemd says `Started DESCRIPTION`, and only the journal has the unit's name.
fn with_unit(message: String, unit: Option<String>) -> String {
    match unit.zip(message.split_once(' ')) {
        Some((unit, (verb @ ("Started" | "Finished"), rest))) if !rest.starts_with(&unit) => {
            format!("{verb} {unit} - {rest}")
        }
        _ => message,
    }
}
