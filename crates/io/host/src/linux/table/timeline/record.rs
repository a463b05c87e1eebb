//! The rows of the host's record: its events, its gaps and its pieces.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

use catalogue::recorder::PLACE;
use catalogue::table::timeline::{
    Ancestor, Container, Event, EventKind, Execution, File, ProcessKey, RECORD, Record, Recorded,
};
use recording::{Action, ActionKind, Filter, Gap, Process, Reader};

use super::Selection;
use super::processes::session_and_unit;
use super::sandboxes::{Sandbox, Sandboxes};
use crate::confined::code_of_io;
use crate::containers::{self, Known};
use crate::table::system::disk::shown;
use crate::table::system::users;
use crate::table::{Gaps, Query};

/// The kinds of rows that each kind of event can give.
const KINDS: [(ActionKind, &[EventKind]); 7] = [
    (ActionKind::Execute, &[EventKind::Command]),
    (ActionKind::Connect, &[EventKind::Connection]),
    (ActionKind::Accept, &[EventKind::Incoming]),
    (
        ActionKind::Write,
        &[EventKind::FileChanged, EventKind::FileCreated],
    ),
    (
        ActionKind::Rename,
        &[EventKind::FileChanged, EventKind::FileDeleted],
    ),
    (ActionKind::Delete, &[EventKind::FileDeleted]),
    (ActionKind::Read, &[EventKind::FileRead]),
];

pub(super) fn read(selection: &mut Selection<'_>, now_ms: i64) {
    let reader = match selection.query.open_record() {
        Ok(Some(reader)) => reader,
        Ok(None) => return,
        Err(code) => return selection.gaps.add(PLACE, code),
    };
    if let Some(reach_ms) = reader.reach_ms() {
        selection.add_source(RECORD, RECORD, reach_ms);
    }
    if selection.wants(EventKind::Piece) {
        add_pieces(selection, &reader);
    }
    let gaps = match filter_of(selection) {
        Some(filter) => add_events(selection, &reader, &filter, now_ms),
        // Only its hash or its events show that a piece is damaged.
        None if selection.wants(EventKind::Piece) => reader.gaps(now_ms),
        None if selection.wants(EventKind::Gap) => {
            reader.read(&Filter::default(), now_ms, &mut |_| ControlFlow::Continue(()))
        }
        None => Vec::new(),
    };
    for gap in gaps {
        if selection.wants(EventKind::Gap) {
            let event = Event::Gap {
                ended_ms: gap.to_ms,
                code: gap.cause.code().to_owned(),
            };
            selection.add(row(gap.from_ms, event, gap.cause.words()));
        } else {
            let [from, to] = [gap.from_ms, gap.to_ms]
                .map(|time_ms| jiff::Timestamp::from_millisecond(time_ms).unwrap_or_default());
            selection
                .gaps
                .add(format!("{PLACE}/{from:.0}..{to:.0}"), gap.cause.code());
        }
    }
}

fn add_pieces(selection: &mut Selection<'_>, reader: &Reader) {
    for piece in reader.pieces().iter().filter(|piece| piece.is_finished) {
        match reader.sha256(piece) {
            Ok(hash) => {
                let event = Event::Piece {
                    ended_ms: piece.to_ms,
                    sha256: hex::encode(hash),
                    changed_s: piece.changed_ms / 1000,
                };
                selection.add(row(piece.from_ms, event, &piece.name));
            }
            Err(error) => selection.gaps.add(PLACE, code_of_io(&error)),
        }
    }
}

/// None: no event can give a wanted row.
fn filter_of(selection: &Selection<'_>) -> Option<Filter> {
    let kinds = KINDS.iter().filter(|(_, rows)| selection.wants_any(rows));
    // A file of a container has another path on its host, but the same name.
    let names = selection
        .sought("path")
        .into_iter()
        .flatten()
        .filter_map(|path| path.rsplit('/').next());
    let mut filter = Filter {
        since_ms: selection.query.changed_since_ms,
        before_ms: selection.query.changed_before_ms,
        kinds: kinds.map(|(kind, _)| *kind).collect(),
        paths: names.map(str::to_owned).collect(),
        ..Filter::default()
    };
    // The index does not have the addresses in arguments.
    if let Some(terms) = selection
        .sought("mentions")
        .filter(|_| !selection.wants(EventKind::Command))
    {
        filter.addresses = terms.iter().filter_map(|term| term.parse().ok()).collect();
        filter.addresses.first()?;
    }
    (!filter.kinds.is_empty()).then_some(filter)
}

/// Empty where the policy keeps the names away. Rows then have the numbers.
pub(super) fn account_names(query: &Query<'_>) -> BTreeMap<u32, String> {
    let users = users::users(query, &mut Gaps::default()).into_iter();
    users.rev().map(|user| (user.uid, user.name)).collect()
}

fn add_events(selection: &mut Selection<'_>, reader: &Reader, filter: &Filter, now_ms: i64) -> Vec<Gap> {
    let query = selection.query;
    let names = account_names(query);
    // Most searches find no event, and then need no look at the processes.
    let sandboxes = LazyCell::new(|| Sandboxes::read(query));
    let ancestors = selection
        .sought("lineage")
        .map(|keys| Vec::from_iter(keys.into_iter().filter_map(ProcessKey::parse)));
    reader.read(filter, now_ms, &mut |event| {
        if query.cancel.is_cancelled() {
            selection.gaps.add(PLACE, "cancelled");
            return ControlFlow::Break(());
        }
        // A question about one process reads days of events, so it builds no rows for the others.
        let process = &event.process;
        if ancestors
            .as_ref()
            .is_none_or(|keys| process.lineage().any(|own| keys.contains(&key_of(own))))
        {
            let cgroups = format!("0::{}", process.cgroup);
            let id = containers::short_id(&cgroups);
            let known = query
                .fence
                .is_of_host()
                .then(|| query.fence.container_with_id(id))
                .flatten();
            let is_in_container = !id.is_empty() && !known.is_some_and(|known| known.is_own);
            let (session, unit) = session_and_unit(&process.cgroup, is_in_container, || {
                process.session.map(|id| id.to_string())
            });
            let sandbox = sandboxes.get(&process.cgroup);
            let name = match sandbox.and_then(|sandbox| sandbox.account(process.uid, &names)) {
                _ if is_in_container => None,
                None => names.get(&process.uid).cloned(),
                own => own,
            };
            let user = name.unwrap_or_else(|| process.uid.to_string());
            for own in rows_of(event, known.filter(|_| is_in_container), sandbox) {
                selection.add(Record {
                    user: Some(user.clone()),
                    session: session.clone(),
                    unit: unit.clone(),
                    // Only a container that still runs has a name.
                    container: is_in_container.then(|| Container {
                        id: id.to_owned(),
                        name: known.map_or_else(|| id.to_owned(), Known::name),
                    }),
                    ..own
                });
            }
        }
        ControlFlow::Continue(())
    })
}

/// A rename gives two rows.
fn rows_of(
    event: &recording::Event,
    container: Option<&Known>,
    sandbox: Option<&Sandbox>,
) -> impl Iterator<Item = Record> {
    let process = &event.process;
    let execution = || Execution {
        program: Some(process.script.as_ref().unwrap_or(&process.program).to_string()),
        parent: process.parent.as_ref().map(|parent| parent.pid),
    };
    let of_process = |kind| row(event.time_ms, kind, &process.arguments);
    let shown_path =
        |path: &str| container.map_or_else(|| path.to_owned(), |known| shown(known.path_of(path.as_ref())));
    let of_file = |kind: fn(File) -> Event, path: &str, mode: Option<u32>| {
        let path = shown_path(path);
        let file = File {
            path: path.clone(),
            mode,
            mtime: mode.map(|_| event.time_ms / 1000),
        };
        row(event.time_ms, kind(file), &path)
    };
    let rows = match &event.action {
        Action::Execute => vec![of_process(Event::Command(execution()))],
        Action::Connect(ends) => vec![of_process(Event::Connection {
            by: execution(),
            to: ends.remote.ip(),
            port: Some(ends.remote.port()),
            local_port: Some(ends.local.port()),
        })],
        Action::Accept(ends) => vec![of_process(Event::Incoming {
            by: execution(),
            from: ends.remote.ip(),
            port: ends.remote.port(),
            local_port: ends.local.port(),
        })],
        Action::Write {
            path,
            mode,
            is_new: true,
        } => vec![of_file(Event::FileCreated, path, Some(*mode))],
        Action::Write {
            path,
            mode,
            is_new: false,
        } => vec![of_file(Event::FileChanged, path, Some(*mode))],
        Action::Rename { from, to } => vec![
            of_file(Event::FileDeleted, from, None),
            of_file(Event::FileChanged, to, None),
        ],
        Action::Delete { path } => vec![of_file(Event::FileDeleted, path, None)],
        Action::Read { path } => vec![of_file(Event::FileRead, path, None)],
    };
    let moved_from = match &event.action {
        Action::Rename { from, .. } => Some(shown_path(from)),
        _ => None,
    };
    rows.into_iter().map(move |row| {
        let host_path = match &row.event {
            Event::FileChanged(file)
            | Event::FileCreated(file)
            | Event::FileDeleted(file)
            | Event::FileRead(file) => sandbox.and_then(|sandbox| sandbox.host_path(&file.path)),
            _ => None,
        };
        let is_new_name = row.kind() == EventKind::FileChanged;
        let lineage = process.lineage().map(|own| Ancestor {
            key: key_of(own),
            program: own.program.to_string(),
        });
        Record {
            pid: Some(process.pid),
            count: Some(event.repeats).filter(|repeats| *repeats > 0),
            recorded: Some(Box::new(Recorded {
                lineage: lineage.collect(),
                client: event.client,
                first_seen_ms: event.first_seen_ms,
                is_configured: false,
                host_path,
                moved_from: if is_new_name { moved_from.clone() } else { None },
            })),
            ..row
        }
    })
}

fn key_of(process: &Process) -> ProcessKey {
    ProcessKey {
        pid: process.pid,
        start_ms: process.start_ms,
    }
}

fn row(time_ms: i64, event: Event, text: &str) -> Record {
    Record {
        text: text.to_owned(),
        source: RECORD.to_owned(),
        ..Record::new(time_ms, event)
    }
}
