//! Turns the records of one log into events for Sigma rules.
//!
//! A line belongs to the services that its program and its file name. Records of auditd and of Sysmon for Linux are
//! recognised in any log, and also give events of Sigma's categories.

mod audit;
mod audit_events;
mod audit_paths;
mod journal;
mod line;
mod sudo;
mod syscalls;
mod sysmon;
pub mod windows;

use std::collections::BTreeMap;

use jiff::ZonedDateTime;

use self::audit_events::AuditEvents;
pub use self::journal::JournalRecord;
pub use self::line::Line;
use crate::sigma::{ANY_LOG, AUDITD, CATEGORIES, Event};

/// Services that go by other names, with the names of their programs and logs.
const SERVICES: [(&str, &[&str]); 8] = [
    ("apache", &["apache2", "httpd"]),
    ("auth", &["secure"]),
    ("clamav", &["clamd", "clamonacc", "clamscan", "freshclam"]),
    ("cron", &["anacron", "crond", "crontab"]),
    ("guacamole", &["guacd"]),
    ("sshd", &["sshd-auth", "sshd-session"]),
    ("sudo", &["sudo-rs"]),
    ("syslog", &["messages"]),
];

/// The facilities `auth` and `authpriv`.
const AUTH_FACILITIES: [&str; 2] = ["4", "10"];

/// The fields of the journal that a [`Reader`] asks for.
pub const JOURNAL_FIELDS: &[&str] = &[
    "MESSAGE",
    "SYSLOG_FACILITY",
    "SYSLOG_IDENTIFIER",
    "_AUDIT_ID",
    "_BOOT_ID",
    "_COMM",
    "_PID",
    "_SOURCE_REALTIME_TIMESTAMP",
    "_TRANSPORT",
];

/// The host that wrote a log, as it is now.
pub trait Host {
    /// What the process with this id runs.
    fn program(&self, pid: i32) -> Option<Program>;
    /// The file or folder at this path.
    fn file_id(&self, path: &str) -> Option<FileId>;
}

/// What a process runs.
#[derive(Clone, Debug, Default)]
pub struct Program {
    /// From when on that is known.
    pub since_ms: u64,
    pub image: String,
    /// The link or script by which it was started.
    pub called: Option<String>,
    /// Its command line.
    pub line: Option<String>,
    pub uid: Option<u32>,
}

/// A file's device, and its number there.
#[derive(Clone, Copy, Debug)]
pub struct FileId {
    pub major: u32,
    pub minor: u32,
    pub inode: u64,
}

/// Reads one log from its start to its end, also across its rotated files.
pub struct Reader<'a> {
    /// The log's own name, and that of its folder.
    names: Vec<String>,
    written: ZonedDateTime,
    audit: AuditEvents<'a>,
    sudo: Option<sudo::Record>,
    /// The boot of the journal's last record.
    boot: Option<String>,
}

impl<'a> Reader<'a> {
    /// `written` is when the log was last written, in the host's time zone: old syslog lines have neither year nor zone.
    /// `users` has the names of accounts by their ids.
    pub fn new(path: &str, written: ZonedDateTime, users: &'a BTreeMap<u32, String>) -> Reader<'a> {
        let names = path.rsplit('/').take(2).map(|name| log_name(name).to_owned());
        Reader {
            names: names.collect(),
            written,
            audit: AuditEvents::new(users),
            sudo: None,
            boot: None,
        }
    }

    /// Lets the reader ask the host that wrote the log for what the records lack.
    pub fn set_host(&mut self, host: &'a dyn Host) {
        self.audit.host = Some(host);
    }

    /// Goes on with the next newer file of the same log.
    pub fn begin_file(&mut self, written: ZonedDateTime) {
        self.written = written;
    }

    /// The record that waited for a further line. Those of auditd may go on in the next file.
    pub fn end_file(&mut self) -> Vec<Event> {
        Vec::from_iter(self.sudo.take().map(sudo::Record::into_event))
    }

    /// Reads a line of a text log, which may be an export of the journal.
    pub fn read_line(&mut self, text: &str) -> Vec<Event> {
        let is_exported = text.starts_with('{') && text.contains("\"__CURSOR\"");
        if is_exported && let Some(events) = self.read_journal_record(text) {
            return events;
        }
        let line = Line::parse(text, &self.written);
        let services: &[&str] = if line.program.is_some() { &["syslog"] } else { &[] };
        self.events(text, &line, services)
    }

    /// Reads a line of `journalctl --output=json`. None: it is not such a line.
    pub fn read_journal_record(&mut self, json: &str) -> Option<Vec<Event>> {
        let record = JournalRecord::parse(json.as_bytes())?;
        let at_ms = record.first("__REALTIME_TIMESTAMP")?.parse::<u64>().ok()? / 1000;
        Some(self.read_journal_entry(at_ms, &|name| record.joined(name)))
    }

    /// Reads a record of the journal. `field` gives those of [`JOURNAL_FIELDS`].
    pub fn read_journal_entry(&mut self, at_ms: u64, field: &dyn Fn(&str) -> Option<String>) -> Vec<Event> {
        let last_boot = std::mem::replace(&mut self.boot, field("_BOOT_ID"));
        let mut events = if last_boot == self.boot {
            Vec::new()
        } else {
            self.audit.finish()
        };
        events.extend(self.journal_events(at_ms, field));
        events
    }

    fn journal_events(&mut self, at_ms: u64, field: &dyn Fn(&str) -> Option<String>) -> Vec<Event> {
        let message = field("MESSAGE").unwrap_or_default();
        if field("_TRANSPORT").as_deref() == Some("audit")
            && let Some((kind, rest)) = message.split_once(' ')
        {
            let at_us = field("_SOURCE_REALTIME_TIMESTAMP").and_then(|at| at.parse::<u64>().ok());
            let at_ms = at_us.map_or(at_ms, |at_us| at_us / 1000);
            let (seconds, ms, serial) = (at_ms / 1000, at_ms % 1000, field("_AUDIT_ID").unwrap_or_default());
            return self.read_line(&format!(
                "type={kind} msg=audit({seconds}.{ms:03}:{serial}): {rest}"
            ));
        }
        let program = field("SYSLOG_IDENTIFIER").or_else(|| field("_COMM"));
        let pid = field("_PID").map(|pid| format!("[{pid}]")).unwrap_or_default();
        let text = format!("{}{pid}: {message}", program.as_deref().unwrap_or("unknown"));
        let line = Line {
            at_ms: Some(at_ms),
            program: program.as_deref(),
            pid: field("_PID").and_then(|pid| pid.parse().ok()),
            message: &message,
        };
        let is_auth = field("SYSLOG_FACILITY").is_some_and(|own| AUTH_FACILITIES.contains(&own.as_str()));
        let services: &[&str] = if is_auth { &["syslog", "auth"] } else { &["syslog"] };
        self.events(&text, &line, services)
    }

    /// The events whose records were still being gathered at the end of the log.
    pub fn finish(mut self) -> Vec<Event> {
        [self.end_file(), self.audit.finish()].concat()
    }

    fn events(&mut self, text: &str, line: &Line<'_>, services: &[&str]) -> Vec<Event> {
        if self.sudo.as_mut().is_some_and(|record| record.take(line)) {
            return Vec::new();
        }
        let mut events = self.end_file();
        if let Some(record) = audit::Record::parse(line.message) {
            events.push(record.event());
            events.extend(self.audit.add(record));
            return events;
        }
        let mut event = Event::new(ANY_LOG, line.at_ms, text);
        line.message.trim().clone_into(&mut event.identity);
        let own = self.names.iter().map(String::as_str);
        for name in services.iter().copied().chain(line.program).chain(own) {
            let name = name.to_ascii_lowercase();
            let service = SERVICES.iter().find(|(_, names)| names.contains(&name.as_str()));
            for source in service
                .map(|(service, _)| (*service).to_owned())
                .into_iter()
                .chain([name])
            {
                // What the daemon `auditd` says about itself is not the audit log.
                let is_reserved = source == AUDITD || CATEGORIES.contains(&source.as_str());
                if !is_reserved && !event.sources.contains(&source) {
                    event.sources.push(source);
                }
            }
        }
        match line.program {
            Some("sudo" | "sudo-rs") => self.sudo = Some(sudo::Record::new(event, line)),
            Some("sysmon") => {
                events.extend([event].into_iter().chain(sysmon::event(line.message, line.at_ms)));
            }
            Some("kernel") => {
                events.push(event);
                if let Some(record) = line
                    .message
                    .split_once("audit: ")
                    .and_then(|(_, rest)| audit::Record::parse(rest))
                {
                    let mut event = record.event();
                    event.sources.retain(|source| source != ANY_LOG);
                    events.push(event);
                    events.extend(self.audit.add(record));
                }
            }
            _ => events.push(event),
        }
        events
    }
}

/// The name that a file shares with its rotated copies: `error` for `error.log.1`, `secure` for `secure-20260131`.
pub fn log_name(file: &str) -> &str {
    let stem = file.split(['.', '@']).next().unwrap_or(file);
    let undated = stem.trim_end_matches(|c: char| c.is_ascii_digit());
    undated.strip_suffix('-').unwrap_or(stem)
}
