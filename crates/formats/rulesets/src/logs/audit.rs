//! One record of auditd: `type=KIND msg=audit(SECONDS.MS:SERIAL): name=value ...`.

use std::collections::BTreeMap;

use super::syscalls;
use crate::sigma::{ANY_LOG, AUDITD, Event};

/// The fields that are written in hex if they hold a space, a quote or a control character.
const ENCODED: [&str; 14] = [
    "acct",
    "cmd",
    "comm",
    "cwd",
    "data",
    "dir",
    "exe",
    "grp",
    "key",
    "name",
    "ocomm",
    "path",
    "proctitle",
    "watch",
];

/// Without auditd, the kernel writes records to its own log, with their kinds as numbers.
const KINDS: [(&str, &str); 7] = [
    ("1300", "SYSCALL"),
    ("1302", "PATH"),
    ("1306", "SOCKADDR"),
    ("1307", "CWD"),
    ("1309", "EXECVE"),
    ("1320", "EOE"),
    ("1327", "PROCTITLE"),
];

pub(super) struct Record {
    pub kind: String,
    /// The record names its host, which may be another one.
    pub has_node: bool,
    pub at_ms: u64,
    /// With the time, it names the event that the record is a part of.
    pub serial: u64,
    /// Decoded, in the order of the line.
    pub fields: Vec<(String, String)>,
}

impl Record {
    /// None: the text is not such a record.
    pub fn parse(text: &str) -> Option<Record> {
        let has_node = text.starts_with("node=");
        let text = match has_node {
            true => text.split_once(' ')?.1,
            false => text,
        };
        let (kind, rest) = text.strip_prefix("type=")?.split_once(' ')?;
        let rest = rest.strip_prefix("msg=").unwrap_or(rest).strip_prefix("audit(")?;
        let kind = KINDS
            .iter()
            .find(|(number, _)| *number == kind)
            .map_or(kind, |(_, name)| name);
        let (stamp, rest) = rest.split_once("):")?;
        let (time, serial) = stamp.split_once(':')?;
        let mut record = Record {
            kind: kind.to_owned(),
            has_node,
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

    /// What the call did with the file of a `PATH` record. Older kernels name the field `objtype`.
    pub fn name_type(&self) -> Option<&str> {
        self.get("nametype").or_else(|| self.get("objtype"))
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
        // An audit rule may have several keys.
        for key in self.get("key").into_iter().flat_map(|keys| keys.split('\x01')) {
            event.add_alias("key", key);
        }
        // Many rules are written for the output of `ausearch -i`.
        match self.get("SYSCALL") {
            Some(name) => event.add_alias("syscall", name),
            None if self.get("syscall").is_some() => event.mark_unknown("SYSCALL"),
            None => {}
        }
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
        let known = self
            .get("arch")
            .zip(number)
            .and_then(|(arch, number)| syscalls::name(arch, number));
        if let Some(name) = known.filter(|_| self.get("SYSCALL").is_none()) {
            self.fields.push(("SYSCALL".to_owned(), name.to_owned()));
        }
    }
}

/// `a1` and `a1[0]`, but neither `argc` nor `a1_len`.
pub(super) fn is_argument(name: &str) -> bool {
    let number = name.strip_prefix('a').and_then(|rest| rest.split('[').next());
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}
