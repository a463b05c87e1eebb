//! One record of auditd: `type=KIND msg=audit(SECONDS.MS:SERIAL): name=value ...`.

use std::collections::BTreeMap;

use crate::sigma::{ANY_LOG, AUDITD, Event};

/// The fields that are written in hex if they hold a space, a quote or a control character.
const ENCODED: [&str; 9] = [
    "acct",
    "cmd",
    "comm",
    "cwd",
    "data",
    "exe",
    "key",
    "name",
    "proctitle",
];

const X86_64: &str = "c000003e";
const AARCH64: &str = "c00000b7";

/// The system calls that rules ask for, with their numbers on x86-64 and on AArch64. A log in the format `ENRICHED`
/// names all calls by itself.
const SYSCALLS: [(&str, u16, Option<u16>); 25] = [
    ("accept", 43, Some(202)),
    ("accept4", 288, Some(242)),
    ("bind", 49, Some(200)),
    ("bpf", 321, Some(280)),
    ("connect", 42, Some(203)),
    ("delete_module", 176, Some(106)),
    ("execve", 59, Some(221)),
    ("execveat", 322, Some(281)),
    ("finit_module", 313, Some(273)),
    ("init_module", 175, Some(105)),
    ("kill", 62, Some(129)),
    ("memfd_create", 319, Some(279)),
    ("mknod", 133, None),
    ("mknodat", 259, Some(33)),
    ("mount", 165, Some(40)),
    ("open", 2, None),
    ("openat", 257, Some(56)),
    ("personality", 135, Some(92)),
    ("ptrace", 101, Some(117)),
    ("setuid", 105, Some(146)),
    ("socket", 41, Some(198)),
    ("splice", 275, Some(76)),
    ("sysinfo", 99, Some(179)),
    ("syslog", 103, Some(116)),
    ("unshare", 272, Some(97)),
];

pub(super) struct Record {
    pub kind: String,
    pub at_ms: u64,
    /// With the time, it names the event that the record is a part of.
    pub serial: u64,
    /// Decoded, in the order of the line.
    pub fields: Vec<(String, String)>,
}

impl Record {
    /// None: the text is not such a record.
    pub fn parse(text: &str) -> Option<Record> {
        let text = match text.starts_with("node=") {
            true => text.split_once(' ')?.1,
            false => text,
        };
        let (kind, rest) = text.strip_prefix("type=")?.split_once(" msg=audit(")?;
        let (stamp, rest) = rest.split_once("):")?;
        let (time, serial) = stamp.split_once(':')?;
        let mut record = Record {
            kind: kind.to_owned(),
            at_ms: time.replace('.', "").parse().ok()?,
            serial: serial.parse().ok()?,
            fields: Vec::new(),
        };
        record.read_fields(rest);
        record.name_syscall();
        Some(record)
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        let found = self.fields.iter().find(|(own, _)| own == name);
        found.map(|(_, value)| value.as_str())
    }

    /// The record for rules of the service `auditd`. Keywords see the decoded values.
    pub fn event(&self) -> Event {
        let (kind, serial) = (&self.kind, self.serial);
        let (seconds, ms) = (self.at_ms / 1000, self.at_ms % 1000);
        let mut text = format!("type={kind} msg=audit({seconds}.{ms:03}:{serial}):");
        for (name, value) in &self.fields {
            text.extend([" ", name, "=", value]);
        }
        let mut event = Event::new(AUDITD, Some(self.at_ms), &text);
        event.sources.push(ANY_LOG.to_owned());
        event.identity = format!("{kind}:{serial}:{}", self.get("item").unwrap_or_default());
        event.add("type", kind);
        self.fields
            .iter()
            .for_each(|(name, value)| event.add(name, value));
        event
    }

    fn read_fields(&mut self, mut text: &str) {
        // The fields of `ENRICHED` follow the byte 0x1d. Programs put theirs within `msg='...'`.
        let is_separator = |c: char| c == ' ' || c == '\x1d' || c == '\'';
        let mut places = BTreeMap::new();
        while let Some((before, rest)) = text.split_once('=') {
            let name = before.rsplit(is_separator).next().unwrap_or(before);
            let value;
            (value, text) = match rest.strip_prefix('"') {
                Some(quoted) => {
                    let (value, rest) = quoted.split_once('"').unwrap_or((quoted, ""));
                    (value.to_owned(), rest)
                }
                None => {
                    let (value, rest) = rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
                    (self.decode(name, value), rest)
                }
            };
            // A long argument comes in pieces: `a1[0]`, `a1[1]`.
            let whole_name = name.split('[').next().unwrap_or(name);
            if name == "msg" && value.is_empty() {
                continue;
            }
            let place = *places.entry(whole_name).or_insert(self.fields.len());
            match self.fields.get_mut(place) {
                Some((_, start)) if whole_name != name => start.push_str(&value),
                _ => self.fields.push((whole_name.to_owned(), value)),
            }
        }
    }

    fn decode(&self, name: &str, value: &str) -> String {
        let is_encoded = ENCODED.contains(&name) || (self.kind == "EXECVE" && is_argument(name));
        match is_encoded.then(|| hex::decode(value)) {
            Some(Ok(bytes)) => String::from_utf8_lossy(&bytes).replace('\0', " "),
            _ => value.to_owned(),
        }
    }

    fn name_syscall(&mut self) {
        let number = self.get("syscall").and_then(|number| number.parse().ok());
        let known = SYSCALLS
            .iter()
            .find(|(_, x86_64, aarch64)| match self.get("arch") {
                Some(X86_64) => number == Some(*x86_64),
                Some(AARCH64) => number.is_some() && number == *aarch64,
                _ => false,
            });
        if let Some((name, ..)) = known.filter(|_| self.get("SYSCALL").is_none()) {
            self.fields.push(("SYSCALL".to_owned(), (*name).to_owned()));
        }
    }
}

/// `a1` and `a1[0]`, but neither `argc` nor `a1_len`.
pub(super) fn is_argument(name: &str) -> bool {
    let number = name.strip_prefix('a').and_then(|rest| rest.split('[').next());
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}
