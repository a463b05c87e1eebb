//! Joins the records of one system call into events of Sigma's categories, with Sysmon's names of fields.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::audit::{Record, is_argument};
use super::{Host, Program, audit_paths};
use crate::sigma::{Event, FILE_EVENT, NETWORK_CONNECTION, PROCESS_CREATION, UNKNOWN_FOLDER};

/// Calls that are gathered at once. The records of calls on several processors are mixed.
const OPEN_MAX: usize = 64;
/// The records of one call. The longest command line needs about 600.
const RECORDS_MAX: usize = 1024;
/// Programs that are remembered as possible parents, and the bytes kept of each one's command line.
/// A parent beyond these limits is unknown.
const PARENTS_MAX: usize = 16_384;
const PARENT_LINE_BYTES_MAX: usize = 1024;

const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;

type Fields<'a> = Vec<(&'a str, String)>;

pub(super) struct AuditEvents<'a> {
    users: &'a BTreeMap<u32, String>,
    /// By time and serial number.
    open: BTreeMap<(u64, u64), Vec<Record>>,
    /// The program that each process id was last seen with.
    started: BTreeMap<i32, Program>,
    pub host: Option<&'a dyn Host>,
}

impl<'a> AuditEvents<'a> {
    pub fn new(users: &'a BTreeMap<u32, String>) -> AuditEvents<'a> {
        AuditEvents {
            users,
            open: BTreeMap::new(),
            started: BTreeMap::new(),
            host: None,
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
            "PROCTITLE" | "EOE" => self.open.remove(&key).map(|mut records| {
                records.push(record);
                records
            }),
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
            ("TerminalSessionId", call.get("ses")),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?.to_owned())))
        .collect();

        let event_of = |source: &str, own: Fields<'static>| {
            let identity = format!("{source}:{}:{}", call.serial, own[0].1);
            let mut event = Event::of_fields(source, Some(call.at_ms), &[own, common.clone()].concat());
            event.identity = identity;
            event
        };
        let host = self.host.filter(|_| !call.has_node);
        let resolve = |path: &Record| {
            let name = || format!("{UNKNOWN_FOLDER}/{}", path.get("name").unwrap_or_default());
            audit_paths::resolve(call, path, records, host).ok_or_else(name)
        };

        let mut events = Vec::new();
        let line = command_line(of_kind("EXECVE"));
        // The first path of an `execve` is the link or script that was asked for.
        let asked = of_kind("PATH").find(|path| line.is_some() && path.get("item") == Some("0"));
        let called = self.remember(
            call,
            line.as_deref(),
            asked.map(|path| resolve(path).unwrap_or_else(|name| name)),
        );
        if let Some(line) = line {
            let parent = self.parent(call, host);
            let fields = [
                ("CommandLine", Some(&*line)),
                ("CurrentDirectory", folder),
                ("ParentProcessId", call.get("ppid")),
                ("ParentImage", parent.as_ref().map(|parent| &*parent.image)),
                (
                    "ParentCommandLine",
                    parent.as_ref().and_then(|parent| parent.line.as_deref()),
                ),
            ];
            let known = fields
                .into_iter()
                .filter_map(|(name, value)| Some((name, value?.to_owned())));
            let mut event = event_of(PROCESS_CREATION, known.collect());
            if let Some(parent) = parent {
                self.describe_parent(&mut event, &parent);
            }
            events.push(event);
        }
        let has_failed = call.get("success") == Some("no");
        for path in of_kind("PATH").filter(|path| path.name_type() == Some("CREATE") && !has_failed) {
            let resolved = resolve(path);
            let (Ok(name) | Err(name)) = &resolved;
            let mut event = event_of(FILE_EVENT, vec![("TargetFilename", name.clone())]);
            if resolved.is_err() {
                event.mark_unknown("TargetFilename");
            }
            events.push(event);
        }
        // 32-bit programs may connect through `socketcall`.
        if let (Some("connect"), _) | (Some("socketcall"), Some("3")) = (call.get("SYSCALL"), call.get("a0"))
        {
            let peer = of_kind("SOCKADDR").find_map(|record| destination(record.get("saddr")?));
            events.extend(peer.map(|fields| event_of(NETWORK_CONNECTION, fields)));
        }
        for event in &mut events {
            called.iter().for_each(|called| event.add_alias("Image", called));
            event.mark_absent_unknown();
        }
        events
    }

    /// Notes the caller's program. A forked worker has no `execve`, but its other calls name its program too.
    /// Returns the name by which the program was started.
    fn remember(&mut self, call: &Record, line: Option<&str>, called: Option<String>) -> Option<String> {
        let (pid, image) = (call.get("pid")?.parse().ok()?, call.get("exe")?);
        if let Some(known) = self
            .started
            .get(&pid)
            .filter(|known| line.is_none() && known.image == image)
        {
            return known.called.clone();
        }
        if self.started.len() == PARENTS_MAX {
            self.started.clear();
        }
        let program = Program {
            since_ms: call.at_ms,
            image: image.to_owned(),
            called: called.clone(),
            line: line.map(|line| line[..line.ceil_char_boundary(PARENT_LINE_BYTES_MAX)].to_owned()),
            uid: call.get("euid").and_then(|uid| uid.parse().ok()),
        };
        self.started.insert(pid, program);
        called
    }

    /// Ids are used again, so the parent is the last process that had the id before the call.
    fn parent(&self, call: &Record, host: Option<&dyn Host>) -> Option<Program> {
        let pid = call.get("ppid")?.parse().ok()?;
        let known = [
            host.and_then(|host| host.program(pid)),
            self.started.get(&pid).cloned(),
        ];
        let earlier = known
            .into_iter()
            .flatten()
            .filter(|program| program.since_ms <= call.at_ms);
        earlier.max_by_key(|program| program.since_ms)
    }

    fn describe_parent(&self, event: &mut Event, parent: &Program) {
        if let Some(called) = &parent.called {
            event.add_alias("ParentImage", called);
        }
        if let Some(uid) = parent.uid {
            event.add("ParentUser", self.users.get(&uid).unwrap_or(&uid.to_string()));
        }
        if parent
            .line
            .as_ref()
            .is_some_and(|line| line.len() >= PARENT_LINE_BYTES_MAX)
        {
            event.mark_unknown("ParentCommandLine");
        }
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
