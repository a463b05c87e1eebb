//! Joins the records of one system call into events of Sigma's categories, with Sysmon's names of fields.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::audit::{Record, is_argument};
use crate::sigma::{Event, FILE_EVENT, NETWORK_CONNECTION, PROCESS_CREATION};

/// Calls that are gathered at once. The records of calls on several processors are mixed.
const OPEN_MAX: usize = 64;
/// The records of one call. The longest command line needs about 600.
const RECORDS_MAX: usize = 1024;
/// Programs that are remembered as possible parents, and the bytes kept of each one's command line.
const PARENTS_MAX: usize = 16_384;
const PARENT_LINE_BYTES_MAX: usize = 1024;

const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;

type Fields<'a> = Vec<(&'a str, String)>;

pub(super) struct AuditEvents<'a> {
    users: &'a BTreeMap<u32, String>,
    /// By time and serial number.
    open: BTreeMap<(u64, u64), Vec<Record>>,
    /// The program and the command line that each process id started last.
    started: BTreeMap<String, (String, String)>,
}

impl<'a> AuditEvents<'a> {
    pub fn new(users: &'a BTreeMap<u32, String>) -> AuditEvents<'a> {
        AuditEvents {
            users,
            open: BTreeMap::new(),
            started: BTreeMap::new(),
        }
    }

    /// Returns the events that are complete with this record.
    pub fn add(&mut self, record: Record) -> Vec<Event> {
        let key = (record.at_ms, record.serial);
        let ended = match record.kind.as_str() {
            "SYSCALL" | "EXECVE" | "CWD" | "PATH" | "SOCKADDR" => {
                let records = self.open.entry(key).or_default();
                if records.len() < RECORDS_MAX {
                    records.push(record);
                }
                let is_full = self.open.len() > OPEN_MAX;
                let oldest = is_full.then(|| self.open.pop_first()).flatten();
                oldest.map(|(_, records)| records)
            }
            "PROCTITLE" | "EOE" => self.open.remove(&key),
            "SYSTEM_BOOT" => return self.finish(),
            _ => None,
        };
        ended.map_or_else(Vec::new, |records| self.events(&records))
    }

    /// Ends all calls, and forgets the processes.
    pub fn finish(&mut self) -> Vec<Event> {
        let open = std::mem::take(&mut self.open);
        let events = open.values().flat_map(|records| self.events(records)).collect();
        self.started.clear();
        events
    }

    fn events(&mut self, records: &[Record]) -> Vec<Event> {
        let of_kind = |kind: &'static str| records.iter().filter(move |record| record.kind == kind);
        let Some(call) = of_kind("SYSCALL").next() else {
            return Vec::new();
        };
        let folder = of_kind("CWD").find_map(|record| record.get("cwd"));
        let local_user = || Some(self.users.get(&call.get("euid")?.parse().ok()?)?.as_str());
        let common: Fields<'_> = [
            ("Image", call.get("exe")),
            ("User", call.get("EUID").or_else(local_user).or(call.get("euid"))),
            ("ProcessId", call.get("pid")),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?.to_owned())))
        .collect();

        let mut found = Vec::new();
        if let Some(line) = command_line(of_kind("EXECVE")) {
            found.push((PROCESS_CREATION, self.start_process(call, line, folder)));
        }
        for path in of_kind("PATH").filter(|path| path.get("nametype") == Some("CREATE")) {
            let name = path.get("name").map(|name| match folder {
                Some(folder) if !name.starts_with('/') => {
                    format!(
                        "{}/{}",
                        folder.trim_end_matches('/'),
                        name.trim_start_matches("./")
                    )
                }
                _ => name.to_owned(),
            });
            found.extend(name.map(|name| (FILE_EVENT, vec![("TargetFilename", name)])));
        }
        if call.get("SYSCALL") == Some("connect") {
            let peer = of_kind("SOCKADDR").find_map(|record| destination(record.get("saddr")?));
            found.extend(peer.map(|fields| (NETWORK_CONNECTION, fields)));
        }
        let event = |(source, own): (&str, Fields<'static>)| {
            Event::of_fields(source, Some(call.at_ms), &[own, common.clone()].concat())
        };
        found.into_iter().map(event).collect()
    }

    /// The parent's fields are known only if the same log has its start.
    fn start_process(&mut self, call: &Record, line: String, folder: Option<&str>) -> Fields<'static> {
        let kept_line = values::first_bytes(&line, PARENT_LINE_BYTES_MAX).to_owned();
        let mut fields = vec![("CommandLine", line)];
        fields.extend(folder.map(|folder| ("CurrentDirectory", folder.to_owned())));
        if let Some(parent) = call.get("ppid") {
            fields.push(("ParentProcessId", parent.to_owned()));
            if let Some((image, line)) = self.started.get(parent).cloned() {
                fields.extend([("ParentImage", image), ("ParentCommandLine", line)]);
            }
        }
        if let (Some(pid), Some(image)) = (call.get("pid"), call.get("exe")) {
            if self.started.len() == PARENTS_MAX {
                self.started.clear();
            }
            self.started.insert(pid.to_owned(), (image.to_owned(), kept_line));
        }
        fields
    }
}

/// An argument may continue in the next record.
fn command_line<'a>(records: impl Iterator<Item = &'a Record>) -> Option<String> {
    let (mut line, mut last) = (String::new(), None);
    let fields = records.flat_map(|record| &record.fields);
    for (name, value) in fields.filter(|(name, _)| is_argument(name)) {
        if last.is_some_and(|last| last != name) {
            line.push(' ');
        }
        line.push_str(value);
        last = Some(name);
    }
    last.map(|_| line)
}

/// Reads a `struct sockaddr` in hex, as a little-endian host writes it.
fn destination(saddr: &str) -> Option<Fields<'static>> {
    let bytes = hex::decode(saddr).ok()?;
    let ([family, 0, port @ ..], rest) = bytes.split_first_chunk::<4>()? else {
        return None;
    };
    let address = match *family {
        AF_INET => IpAddr::from(*rest.first_chunk::<4>()?),
        AF_INET6 => IpAddr::from(*rest.get(4..)?.first_chunk::<16>()?).to_canonical(),
        _ => return None,
    };
    Some(vec![
        ("DestinationIp", address.to_string()),
        ("DestinationPort", u16::from_be_bytes(*port).to_string()),
        ("Initiated", "true".to_owned()),
    ])
}
