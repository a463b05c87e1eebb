//! Turns the records of one log into events for Sigma rules.
//!
//! A line belongs to the services that its program and its file name. Records of auditd and of Sysmon for Linux are
//! recognised in any log, and also give events of Sigma's categories.

mod audit;
mod audit_events;
mod journal;
mod line;
mod sysmon;

use std::collections::BTreeMap;

use jiff::ZonedDateTime;

use self::audit_events::AuditEvents;
pub use self::journal::JournalRecord;
use self::line::Line;
use crate::sigma::{ANY_LOG, AUDITD, CATEGORIES, Event};

/// Services that go by other names, with the names of their programs and logs.
const SERVICES: [(&str, &[&str]); 7] = [
    ("apache", &["apache2", "httpd"]),
    ("auth", &["secure"]),
    ("clamav", &["clamd", "clamonacc", "clamscan", "freshclam"]),
    ("cron", &["anacron", "crond", "crontab"]),
    ("guacamole", &["guacd"]),
    ("sshd", &["sshd-auth", "sshd-session"]),
    ("syslog", &["messages"]),
];

/// The facilities `auth` and `authpriv`.
const AUTH_FACILITIES: [&str; 2] = ["4", "10"];

/// Reads one log from its start to its end.
pub struct Reader<'a> {
    /// The log's own name, and that of its folder.
    names: Vec<String>,
    written: ZonedDateTime,
    audit: AuditEvents<'a>,
}

impl<'a> Reader<'a> {
    /// `written` is when the log was last written, in the host's time zone: old syslog lines have neither year nor zone.
    /// `users` has the names of accounts by their ids.
    pub fn new(path: &str, written: ZonedDateTime, users: &'a BTreeMap<u32, String>) -> Reader<'a> {
        // `/var/log/nginx/error.log.1` is called `error` and `nginx`, and `secure-20260131` is `secure`.
        let names = path.rsplit('/').take(2).map(|name| {
            let stem = name.split('.').next().unwrap_or(name);
            let undated = stem.trim_end_matches(|c: char| c.is_ascii_digit());
            undated.strip_suffix('-').unwrap_or(stem).to_owned()
        });
        Reader {
            names: names.collect(),
            written,
            audit: AuditEvents::new(users),
        }
    }

    /// Reads a line of a text log.
    pub fn read_line(&mut self, text: &str) -> Vec<Event> {
        let line = Line::parse(text, &self.written);
        let services: &[&str] = if line.program.is_some() { &["syslog"] } else { &[] };
        self.events(text, &line, services)
    }

    /// Reads a line of `journalctl --output=json`. None: it is not such a line.
    pub fn read_journal_record(&mut self, json: &str) -> Option<Vec<Event>> {
        let record = JournalRecord::parse(json.as_bytes())?;
        let field = |name: &str| record.joined(name);
        let at_ms = field("__REALTIME_TIMESTAMP")?.parse::<u64>().ok()? / 1000;
        let message = field("MESSAGE").unwrap_or_default();
        if field("_TRANSPORT").as_deref() == Some("audit")
            && let Some((kind, rest)) = message.split_once(' ')
        {
            let at_us = field("_SOURCE_REALTIME_TIMESTAMP").and_then(|at| at.parse::<u64>().ok());
            let at_ms = at_us.map_or(at_ms, |at_us| at_us / 1000);
            let (seconds, ms, serial) = (at_ms / 1000, at_ms % 1000, field("_AUDIT_ID").unwrap_or_default());
            return Some(self.read_line(&format!(
                "type={kind} msg=audit({seconds}.{ms:03}:{serial}): {rest}"
            )));
        }
        let program = field("SYSLOG_IDENTIFIER").or_else(|| field("_COMM"));
        let pid = field("_PID").map(|pid| format!("[{pid}]")).unwrap_or_default();
        let text = format!("{}{pid}: {message}", program.as_deref().unwrap_or("unknown"));
        let line = Line {
            at_ms: Some(at_ms),
            program: program.as_deref(),
            message: &message,
        };
        let is_auth = field("SYSLOG_FACILITY").is_some_and(|own| AUTH_FACILITIES.contains(&own.as_str()));
        let services: &[&str] = if is_auth { &["syslog", "auth"] } else { &["syslog"] };
        Some(self.events(&text, &line, services))
    }

    /// The events whose records were still being gathered at the end of the log.
    pub fn finish(mut self) -> Vec<Event> {
        self.audit.finish()
    }

    fn events(&mut self, text: &str, line: &Line<'_>, services: &[&str]) -> Vec<Event> {
        if let Some(record) = audit::Record::parse(line.message) {
            let mut events = vec![record.event()];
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
        if line.program == Some("sudo") {
            add_sudo_fields(&mut event, line.message);
        }
        let mut events = vec![event];
        if line.program == Some("sysmon") {
            events.extend(sysmon::event(line.message, line.at_ms));
        }
        events
    }
}

/// Reads `ann : TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/bin/sh`. The command is last, and may contain anything.
fn add_sudo_fields(event: &mut Event, message: &str) {
    let Some((before, command)) = message.split_once("COMMAND=") else {
        return;
    };
    let pairs = before.split_once(" : ").map_or(before, |(_, pairs)| pairs);
    event.add("COMMAND", command);
    for (name, value) in pairs.split(" ; ").filter_map(|pair| pair.split_once('=')) {
        event.add(name, value);
    }
}
