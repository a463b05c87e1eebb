//! Reads the journal and the logs of syslog. A message that both have gives one row.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::path::Path;

use catalogue::table::timeline::{Event, EventKind, Failure, Method, Record};

use super::Selection;
use super::calendar::Calendar;
use super::logins::{LOGIN_MS_MAX, Logged};
use super::logs::{Log, begins_later};
use super::senders::{Sender, Trust};
use super::unread::Unread;
use crate::formats::journal;
use crate::formats::records::mentions;
use crate::formats::records::messages::{self, CRONTAB, LOGOUT_WORDS, Message, PROGRAMS, WORDS};
use crate::formats::records::sessions::Stage;
use crate::table::system::disk::{present, shown};
use crate::table::system::text_log::Prefilter;
use crate::table::system::users;
use crate::table::{Gaps, journal_files, text};

/// The most records of su that are compared, and how far two records of one su may lie apart.
const SWITCHES_MAX: usize = 100_000;
const SWITCH_MS_MAX: i64 = 2_000;
/// The most messages of the journal that are recognised in a text log.
const KNOWN_MAX: usize = 2_000_000;
const JOURNAL_STOPPED: &str = "Journal stopped";
/// journald says one of these when it begins a file for another reason than size or age.
const JOURNAL_RENEWED: [&str; 3] = [
    "Journal started",
    "Journal file has been deleted",
    "request to rotate",
];
const AUTH_LOG: &str = "auth log";
/// The logs of syslog, by the name of their source.
const LOGS: [(&str, &[&str]); 3] = [
    (AUTH_LOG, &["var/log/auth.log*", "var/log/secure*"]),
    ("cron log", &["var/log/cron*"]),
    ("syslog", &["var/log/syslog*", "var/log/messages*"]),
];

/// A message with what its log says about it.
struct Logging<'a> {
    time_ms: i64,
    program: &'a str,
    message: &'a str,
    pid: Option<i32>,
    /// Set if the log records the sender, and that is not root.
    sender: Option<Sender<'a>>,
    /// Whether it has one of syslog's two facilities for authentication.
    is_auth: bool,
    unit: Option<String>,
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
    /// The hashes and the seconds of the messages that the journal shows to be forged.
    forged: HashSet<(u64, i64)>,
    hasher: RandomState,
    /// The names of accounts, by their ids.
    names: &'a HashMap<String, String>,
    unread: Unread<'b>,
    /// The process of sshd whose last failure came from PAM's dialogue.
    dialogue: Option<i32>,
    /// The target and the time of each su that su itself has logged.
    switches: BTreeSet<(String, i64)>,
    /// PAM's records of su. They wait for the end, because su's own may be in another file.
    switches_of_pam: Vec<Record>,
}

/// Adds all rows but those of logins, which it returns.
pub(super) fn read(selection: &mut Selection<'_>) -> Logged {
    let words = wanted_words(selection);
    if words.is_empty() && !selection.wants(EventKind::Source) {
        return Logged::default();
    }
    let unread = match selection.wants_any(&[EventKind::Login, EventKind::FailedLogin]) {
        true => Unread::new(selection),
        false => Unread::default(),
    };
    let filter = Prefilter::any_of(&words);
    let auth_filter = Prefilter::any_of(BTreeSet::from_iter(words.into_iter().chain(unread.words())));
    let accounts = users::users(selection.query, &mut Gaps::default())
        .into_iter()
        .rev();
    let mut reader = Reader {
        selection,
        logged: Logged::default(),
        sudo: None,
        known: HashMap::new(),
        forged: HashSet::new(),
        hasher: RandomState::new(),
        names: &accounts.map(|user| (user.uid.to_string(), user.name)).collect(),
        unread,
        dialogue: None,
        switches: BTreeSet::new(),
        switches_of_pam: Vec::new(),
    };
    reader.read_journals(&auth_filter);
    for (name, patterns) in LOGS {
        reader.read_texts(
            name,
            patterns,
            if name == AUTH_LOG { &auth_filter } else { &filter },
        );
    }
    reader.finish()
}

/// The words of the wanted kinds of messages. A search narrows only the failed logins, which come in floods: a job also
/// mentions what its script names, and logins are matched with sessions in their order.
fn wanted_words(selection: &Selection<'_>) -> Vec<String> {
    let seeks_cleared = selection.wants(EventKind::LogCleared);
    let mut all = Vec::new();
    for (kind, words) in WORDS {
        let can_fit = match kind {
            EventKind::Command => {
                selection.query.wants("path", CRONTAB) && selection.sought("mentions").is_none()
            }
            EventKind::Service => selection.sought("status").is_none(),
            _ => true,
        };
        if (selection.wants(kind) && can_fit) || (kind == EventKind::Login && seeks_cleared) {
            match selection
                .sought("mentions")
                .filter(|_| kind == EventKind::FailedLogin)
            {
                Some(terms) => all.extend(terms.into_iter().flat_map(mentions::spellings)),
                None => all.extend(words.iter().map(|word| (*word).to_owned())),
            }
        }
    }
    if seeks_cleared {
        all.extend(
            JOURNAL_RENEWED
                .into_iter()
                .chain([JOURNAL_STOPPED])
                .map(str::to_owned),
        );
    }
    all
}

impl Reader<'_, '_> {
    fn since_ms(&self) -> i64 {
        self.selection.since_ms().saturating_sub(LOGIN_MS_MAX)
    }

    /// A file that begins after the wanted time can only say when a login of that time ended.
    fn later_prefilter(&self) -> Prefilter {
        let before_ms = self.selection.query.changed_before_ms;
        match before_ms.is_some_and(|before_ms| self.logged.has_open_login(before_ms)) {
            true => Prefilter::any_of(LOGOUT_WORDS),
            false => Prefilter::Nothing,
        }
    }

    fn read_journals(&mut self, filter: &Prefilter) {
        let (query, names) = (self.selection.query, self.names);
        let marks = PROGRAMS.map(|program| format!("SYSLOG_IDENTIFIER={program}"));
        let marks = Vec::from_iter(marks.iter().map(String::as_str).chain([
            "SYSLOG_IDENTIFIER=systemd-journald",
            "SYSLOG_FACILITY=4",
            "SYSLOG_FACILITY=10",
        ]));
        let wanted = journal::Selection {
            fields: &[
                "MESSAGE",
                "SYSLOG_IDENTIFIER",
                "_PID",
                "_UID",
                "_COMM",
                "_EXE",
                "_SYSTEMD_UNIT",
                "SYSLOG_FACILITY",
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
                // journald logs through the kernel while it has no file, and such entries have no sender.
                if matches!(uid.as_str(), "0" | "") && program.as_deref() == Some("systemd-journald") {
                    self.note_journald(message.as_deref().unwrap_or_default(), time_ms);
                }
                let message = message.map(|message| with_unit(message, entry.get("UNIT")));
                self.add(Logging {
                    time_ms,
                    program: program
                        .as_deref()
                        .and_then(|path| path.rsplit('/').next())
                        .unwrap_or_default(),
                    message: message.as_deref().unwrap_or_default(),
                    pid: entry.get("_PID").and_then(|pid| pid.parse().ok()),
                    sender: (uid != "0").then(|| Sender {
                        account: names.get(&uid).map(String::as_str),
                        name: entry.get("_COMM"),
                        exe: entry.get("_EXE"),
                    }),
                    is_auth: matches!(entry.get("SYSLOG_FACILITY").as_deref(), Some("4" | "10")),
                    unit: entry
                        .get("_SYSTEMD_UNIT")
                        .filter(|unit| unit.ends_with(".service")),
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
    }

    fn note_journald(&mut self, message: &str, time_ms: i64) {
        let first_ms = match message {
            JOURNAL_STOPPED => &mut self.logged.journal_stopped_ms,
            _ if JOURNAL_RENEWED.iter().any(|words| message.contains(words)) => {
                &mut self.logged.journal_renewed_ms
            }
            _ => return,
        };
        *first_ms = Some(first_ms.unwrap_or(time_ms).min(time_ms));
    }

    fn read_texts(&mut self, name: &'static str, patterns: &[&str], filter: &Prefilter) {
        let (query, since_ms, is_auth) = (self.selection.query, self.since_ms(), name == AUTH_LOG);
        for log in Log::open(self.selection, patterns, since_ms) {
            let (path, later) = (&log.path, self.later_prefilter());
            let calendar = Calendar::read(self.selection, &log);
            let mut is_unread = false;
            let (first_ms, read) = log.read(query, filter, &later, |bytes, number| {
                let whole = text(bytes);
                let (line, basis) = calendar.parse(&whole, number);
                let Some((time_ms, program)) = line.at_ms.map(u64::cast_signed).zip(line.program) else {
                    is_unread |= whole.contains("sshd[");
                    if is_auth
                        && line
                            .at_ms
                            .is_none_or(|at_ms| self.selection.has_time(at_ms.cast_signed()))
                    {
                        self.unread.check_message(path, "", &whole);
                    }
                    return None;
                };
                let is_used = self.add(Logging {
                    time_ms,
                    program,
                    message: line.message,
                    pid: line.pid,
                    sender: None,
                    is_auth,
                    unit: None,
                    session: None,
                    leader: None,
                    path,
                    line: Some(number),
                });
                if is_used {
                    calendar.note_use(self.selection, basis);
                }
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

    /// Returns whether the message was used.
    fn add(&mut self, logging: Logging<'_>) -> bool {
        if logging.time_ms < self.since_ms() {
            return false;
        }
        let Some(mut message) = messages::parse(logging.program, logging.message) else {
            if logging.is_auth && self.selection.has_time(logging.time_ms) {
                self.unread
                    .check_message(logging.path, logging.program, logging.message);
            }
            return false;
        };
        if let Message::Opened(row) = &mut message
            && let Some(name) = row.user.as_ref().and_then(|uid| self.names.get(uid))
        {
            row.user = Some(name.clone());
        }
        let is_end = matches!(
            message,
            Message::Logout
                | Message::Staged {
                    stage: Stage::Ended,
                    ..
                }
        );
        let is_in_time = is_end || logging.time_ms <= self.selection.horizon_ms();
        if !is_in_time || !self.is_credible(&logging, &message) || self.is_copy(&logging) {
            return false;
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
            Message::Staged { id, stage } => match stage {
                Stage::Requested(row) => self.logged.note_request(id, logging.complete(*row)),
                Stage::Granted => self.logged.grant(id, &mut self.selection.gaps),
                Stage::Ended => self.logged.end(&id, logging.time_ms),
            },
            Message::Opened(row) if row.kind() == EventKind::Login => {
                self.logged
                    .add_of_pam(logging.complete(*row), &mut self.selection.gaps);
            }
            Message::Opened(row) if self.switches_of_pam.len() < SWITCHES_MAX => {
                self.switches_of_pam.push(logging.complete(*row));
            }
            Message::Opened(row) | Message::Row(row) => self.add_row(logging.complete(*row)),
        }
        true
    }

    fn add_row(&mut self, row: Record) {
        match &row.event {
            Event::Login(_) => return self.logged.add(row, &mut self.selection.gaps),
            Event::Sudo { .. } => {
                self.end_sudo();
                self.sudo = Some(row);
                return;
            }
            Event::Su { target, .. } if self.switches.len() < SWITCHES_MAX => {
                self.switches.insert((target.clone(), row.time_ms));
            }
            // sshd may log one wrong answer twice: first without the port, then with it.
            Event::FailedLogin {
                failure: Some(Failure::Rejected(Method::Other(_))),
                port,
                ..
            } => {
                if port.is_none() {
                    self.dialogue = row.pid;
                } else if self.dialogue.take_if(|pid| Some(*pid) == row.pid).is_some() {
                    return;
                }
            }
            _ => {}
        }
        self.selection.add(row);
    }

    fn finish(self) -> Logged {
        for row in self.switches_of_pam {
            let Event::Su { target, .. } = &row.event else {
                continue;
            };
            let near =
                (target.clone(), row.time_ms - SWITCH_MS_MAX)..=(target.clone(), row.time_ms + SWITCH_MS_MAX);
            if self.switches.range(near).next().is_none() {
                self.selection.add(row);
            }
        }
        self.unread.finish(&mut self.selection.gaps);
        self.logged
    }

    /// Refuses a forged message, and later its copy in a text log. A forger chooses the PID of the copy, so only the
    /// text and the time are compared.
    fn is_credible(&mut self, logging: &Logging<'_>, message: &Message) -> bool {
        let key = |apart_s: i64| {
            (
                self.hasher.hash_one(logging.message.trim()),
                logging.time_ms / 1000 + apart_s,
            )
        };
        match logging
            .sender
            .as_ref()
            .map(|sender| sender.judge(logging.program, message))
        {
            None if logging.line.is_none() || self.forged.is_empty() => true,
            None => !(-2..=2).any(|apart_s| self.forged.contains(&key(apart_s))),
            Some(Trust::Genuine) => true,
            Some(Trust::Unknown) => false,
            Some(Trust::Forged) => {
                if self.forged.len() < KNOWN_MAX {
                    self.forged.insert(key(0));
                } else {
                    self.selection.gaps.add(logging.path, "too_many");
                }
                false
            }
        }
    }

    /// Whether an earlier log has this message too. Their times can lie in neighbouring seconds.
    fn is_copy(&mut self, logging: &Logging<'_>) -> bool {
        let second = logging.time_ms / 1000;
        // These programs may name their process only to the journal.
        let is_unnamed =
            logging.program.starts_with("su") || matches!(logging.program, "doas" | "pkexec" | "login");
        let pid = logging.pid.filter(|_| !is_unnamed);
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

impl Logging<'_> {
    /// Adds what the log knows to the row of its message.
    fn complete(self, row: Record) -> Record {
        // sshd may have inherited the session of the admin who started it.
        let is_of_server = matches!(row.kind(), EventKind::Login | EventKind::FailedLogin);
        // systemd logs for run0, and is not the process that ran the command.
        let is_relayed = row.kind() == EventKind::Sudo && row.user.is_none();
        Record {
            time_ms: self.time_ms,
            pid: self.pid.filter(|_| !is_relayed),
            session: self.session.filter(|_| !is_of_server),
            unit: if is_of_server || row.kind() == EventKind::Service {
                row.unit
            } else {
                self.unit
            },
            source: shown(self.path),
            line: self.line,
            ..row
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
