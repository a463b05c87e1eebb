//! Reads programs, connections and logins from the log of auditd.
//!
//! A system call has several records, and parsing them costs much. So they are first gathered as text, and only parsed
//! if the text has what the query seeks.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::path::PathBuf;

use catalogue::table::timeline::{Event, EventKind, Execution, Login, Peer, Record};
use rulesets::sigma;

use super::Selection;
use super::logins::{LOGIN_MS_MAX, LOGINS_MAX, end_no_later_than};
use super::logs::{self, Source};
use crate::formats::records::sessions::{self, Audited, NO_SESSION};
use crate::table::Gaps;
use crate::table::system::text_log::Prefilter;
use crate::table::system::users;

const OF_LOGINS: [&str; 3] = ["USER_LOGIN", "USER_START", "USER_END"];
/// The calls that are gathered at once. The records of calls on several processors are mixed.
const CALLS_MAX: usize = 64;
/// The most text of one call. A row has room for far less of a command line.
const CALL_BYTES_MAX: usize = 256 << 10;

/// The records of one system call so far, and where the first one stands.
struct Call {
    /// Its time and serial number.
    stamp: String,
    records: String,
    path: PathBuf,
    line: u32,
}

/// One row for each login, however many records it has.
#[derive(Default)]
struct Logins {
    rows: Vec<Record>,
    /// The place in `rows`, by process and session.
    places: BTreeMap<(i32, String), usize>,
}

impl Logins {
    fn add(
        &mut self,
        record: &Audited<'_>,
        time_ms: i64,
        names: &BTreeMap<u32, String>,
        source: &Source<'_>,
    ) {
        let key = (record.pid, record.session.to_owned());
        if record.is_end {
            if let Some(place) = self.places.remove(&key) {
                end_no_later_than(Some(time_ms), &mut self.rows[place]);
            }
        } else if *self.places.entry(key).or_insert(self.rows.len()) == self.rows.len() {
            let user = record.user.or(names.get(&record.uid).map(String::as_str));
            let login = Login {
                from: record.from.map(|address| Peer::Address(address.to_canonical())),
                ..Login::default()
            };
            self.rows.push(source.of(Record {
                user: Some(user.map_or_else(|| record.uid.to_string(), str::to_owned)),
                session: Some(record.session.to_owned()),
                pid: Some(record.pid),
                text: record.program.to_owned(),
                ..Record::new(time_ms, Event::Login(login))
            }));
        }
    }
}

/// Adds all rows but those of logins, which it returns.
pub(super) fn read(selection: &mut Selection<'_>) -> Vec<Record> {
    let (wants_logins, mut logins) = (selection.wants(EventKind::Login), Logins::default());
    let sought = prefilter(selection);
    let is_wanted = !matches!(sought, Prefilter::Nothing);
    let all = (is_wanted || wants_logins).then(|| users::users(selection.query, &mut Gaps::default()));
    let names = BTreeMap::from_iter(all.into_iter().flatten().rev().map(|user| (user.uid, user.name)));
    let now = jiff::Timestamp::now().to_zoned_datetime(selection.zone.clone());
    let add = |selection: &mut Selection<'_>, call: Call| {
        if sought.passes(call.records.as_bytes()) {
            let mut reader = rulesets::logs::Reader::new("audit.log", now.clone(), &names);
            for record in call.records.lines() {
                reader.read_line(record);
            }
            for row in reader.finish().iter().filter_map(row_of) {
                selection.add(Source(&call.path, call.line).of(row));
            }
        }
    };
    let mut calls = VecDeque::<Call>::new();
    let take = |selection: &mut Selection<'_>, line: &str, source: Source<'_>| {
        let (kind, stamp, time_ms) = header(line)?;
        if wants_logins
            && OF_LOGINS.contains(&kind)
            && time_ms >= selection.since_ms().saturating_sub(LOGIN_MS_MAX)
            && let Some(record) = sessions::of_audit(kind, line)
        {
            match logins.rows.len() < LOGINS_MAX {
                true => logins.add(&record, time_ms, &names, &source),
                false => selection.gaps.add(source.0, "too_many"),
            }
        }
        let ended = match (kind, calls.iter().rposition(|call| call.stamp == stamp)) {
            // The reader is not given these, so that it keeps the call's events for `finish`.
            ("PROCTITLE" | "EOE", Some(at)) => calls.remove(at),
            ("SYSCALL" | "EXECVE" | "CWD" | "PATH" | "SOCKADDR", known) if selection.has_time(time_ms) => {
                match known.map(|at| &mut calls[at].records) {
                    Some(records) if records.len() > CALL_BYTES_MAX => {}
                    Some(records) => records.extend(["\n", line]),
                    None => calls.push_back(Call {
                        stamp: stamp.to_owned(),
                        records: line.to_owned(),
                        path: source.0.to_owned(),
                        line: source.1,
                    }),
                }
                if calls.len() > CALLS_MAX {
                    calls.pop_front()
                } else {
                    None
                }
            }
            _ => None,
        };
        if let Some(call) = ended {
            add(selection, call);
        }
        Some(time_ms)
    };
    let lines = if is_wanted {
        Prefilter::All
    } else if wants_logins {
        Prefilter::any_of(OF_LOGINS)
    } else {
        Prefilter::Nothing
    };
    logs::read(
        selection,
        "audit log",
        &["var/log/audit/audit.log*"],
        &lines,
        take,
    );
    for call in calls {
        add(selection, call);
    }
    logins.rows
}

/// The kind, the stamp and the time of `type=KIND msg=audit(SECONDS.MS:SERIAL): ...`.
fn header(line: &str) -> Option<(&str, &str, i64)> {
    let (start, rest) = line.split_once('(')?;
    let (_, kind) = start.strip_suffix(" msg=audit")?.rsplit_once('=')?;
    let (stamp, _) = rest.split_once(')')?;
    let (seconds, rest) = stamp.split_once('.')?;
    let time_ms = seconds.parse::<i64>().ok()?.checked_mul(1000)?;
    Some((kind, stamp, time_ms.checked_add(rest.get(..3)?.parse().ok()?)?))
}

/// What the records of a wanted call contain. auditd writes addresses in hex, and so names with unusual letters.
fn prefilter(selection: &Selection<'_>) -> Prefilter {
    let kinds = [
        (EventKind::Command, "type=EXECVE"),
        (EventKind::Connection, "type=SOCKADDR"),
    ];
    let kinds = Vec::from_iter(
        kinds
            .iter()
            .filter(|(kind, _)| selection.wants(*kind))
            .map(|(_, word)| word),
    );
    if kinds.is_empty() {
        Prefilter::Nothing
    } else if let Some(sessions) = selection.sought("session") {
        Prefilter::any_of(sessions.iter().map(|number| format!(" ses={number} ")))
    } else if let Some(paths) = selection
        .sought("path")
        .filter(|paths| paths.iter().all(|path| path.is_ascii()))
    {
        Prefilter::any_of(
            paths
                .into_iter()
                .map(file_name)
                .flat_map(|name| [format!("{name}\""), hex::encode_upper(name)]),
        )
    } else if let Some(terms) = selection
        .sought("mentions")
        .filter(|_| !selection.wants(EventKind::Command))
    {
        Prefilter::any_of(terms.iter().filter_map(|term| match term.parse().ok()? {
            IpAddr::V4(address) => Some(hex::encode_upper(address.octets())),
            IpAddr::V6(address) => Some(hex::encode_upper(address.octets())),
        }))
    } else {
        Prefilter::any_of(kinds)
    }
}

fn row_of(event: &sigma::Event) -> Option<Record> {
    let cell = |name: &str| event.get(name).map(str::to_owned);
    let execution = Execution {
        program: script(event).or_else(|| cell("Image")),
        parent: cell("ParentProcessId").and_then(|pid| pid.parse().ok()),
    };
    let (call, text) = match event.get("DestinationIp") {
        Some(address) => {
            let connection = Event::Connection {
                by: execution,
                to: address.parse().ok()?,
                port: cell("DestinationPort").and_then(|port| port.parse().ok()),
                local_port: None,
            };
            (connection, cell("Image")?)
        }
        None => (Event::Command(execution), cell("CommandLine")?),
    };
    Some(Record {
        text,
        user: cell("User"),
        session: cell("TerminalSessionId").filter(|number| number != NO_SESSION),
        pid: cell("ProcessId").and_then(|pid| pid.parse().ok()),
        ..Record::new(event.at_ms?.cast_signed(), call)
    })
}

/// The script that was started by its own name. The kernel names the interpreter as the program, and puts the script
/// after it and its one option.
fn script(event: &sigma::Event) -> Option<String> {
    let called = event.alias("Image").filter(|path| path.starts_with('/'))?;
    let mut words = event.get("CommandLine")?.split(' ').take(3);
    (words.position(|word| file_name(word) == file_name(called))? > 0).then(|| called.to_owned())
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
