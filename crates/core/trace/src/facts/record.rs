//! Joins the rows of a host's recorder with those of its logs and disks, so that each event is one fact.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::table::timeline::{Event, EventKind, File, Login, Peer, Record};
use values::path::is_temporary;

use super::WRITES;
use super::files::file_name;
use crate::{MINUTE, SECOND};

/// How far the time of a file on disk may be from the moment at which it was opened.
const WRITING_MS: i64 = 5 * SECOND;
/// Resolvers connect to these ports to look names up and to sort addresses.
const LOOKUP_PORTS: [u16; 3] = [0, 53, u16::MAX];

/// `logged_since_ms` is how far back the host's log of logins reaches. None: the host was not asked yet. `named` are the
/// files that leads are about.
pub(super) fn join(rows: Vec<Record>, logged_since_ms: Option<i64>, named: &BTreeSet<&str>) -> Vec<Record> {
    let (mut recorded, mut logged): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|row| row.recorded.is_some());
    if !recorded.is_empty() {
        recorded.retain(|row| !matches!(row.event, Event::Connection { port: Some(port), .. } if LOOKUP_PORTS.contains(&port)));
        complete_renames(&mut recorded);
        drop_scratch_files(&mut recorded, named);
        drop_audited(&recorded, &mut logged);
        take_file_contents(&mut recorded, &mut logged);
        complete_logins(&recorded, &mut logged, logged_since_ms);
    }
    logged.extend(recorded);
    logged
}

/// An older agent tells a rename as a deletion and a write without a mode, by one process at one moment.
fn complete_renames(recorded: &mut [Record]) {
    let mut deleted = BTreeMap::<_, Vec<_>>::new();
    for row in recorded.iter().filter(|row| row.kind() == EventKind::FileDeleted) {
        deleted
            .entry((row.pid, row.time_ms))
            .or_default()
            .push(row.text.clone());
    }
    for row in recorded {
        if let (Event::FileChanged(File { mode: None, .. }), Some(seen)) = (&row.event, &mut row.recorded) {
            // If the old name is not certain, the file counts as rewritten in its place.
            let source = deleted.get(&(row.pid, row.time_ms)).and_then(crate::only);
            seen.moved_from
                .get_or_insert_with(|| source.unwrap_or(&row.text).clone());
        }
    }
}

/// Editors, package managers and servers write a file under another name first.
fn drop_scratch_files(recorded: &mut Vec<Record>, named: &BTreeSet<&str>) {
    let identity = |row: &Record| (row.pid, row.text.clone());
    let created = recorded.iter().filter(|row| {
        matches!(
            row.event,
            Event::FileCreated(_) | Event::FileChanged(File { mode: None, .. })
        )
    });
    let created = BTreeMap::from_iter(created.rev().map(|row| (identity(row), row.time_ms)));
    let deleted = recorded.iter().filter(|row| row.kind() == EventKind::FileDeleted);
    let mut scratch = BTreeMap::from_iter(deleted.map(|row| (identity(row), row.time_ms)));
    scratch.retain(|file, deleted_ms| {
        created
            .get(file)
            .is_some_and(|created_ms| created_ms <= deleted_ms)
    });
    // A file that was run in between is no scratch file, and a lead must find its file.
    let programs = BTreeSet::from_iter(
        recorded
            .iter()
            .filter(|row| row.kind() == EventKind::Command)
            .filter_map(|row| row.event.path()),
    );
    scratch.retain(|(_, path), _| !programs.contains(path.as_str()) && !named.contains(path.as_str()));
    recorded.retain(|row| {
        scratch
            .get(&identity(row))
            .is_none_or(|deleted_ms| *deleted_ms < row.time_ms)
    });
}

/// auditd records programs and connections too, and knows less about them.
fn drop_audited(recorded: &[Record], logged: &mut Vec<Record>) {
    let known = BTreeSet::from_iter(recorded.iter().map(|row| (row.kind(), row.pid, row.time_ms)));
    logged.retain(|row| {
        let [first, last] = [-SECOND, SECOND].map(|shift_ms| (row.kind(), row.pid, row.time_ms + shift_ms));
        known.range(first..=last).next().is_none()
    });
}

/// The disk says what a file contains, and the recorder says who wrote it.
fn take_file_contents(recorded: &mut [Record], logged: &mut Vec<Record>) {
    let mut writes = BTreeMap::<_, Vec<_>>::new();
    for (at, row) in recorded
        .iter()
        .enumerate()
        .filter(|(_, row)| WRITES.contains(&row.kind()))
    {
        writes
            .entry(row.host_path().unwrap_or_default().to_owned())
            .or_default()
            .push(at);
    }
    logged.retain(|on_disk| {
        let (Event::FileChanged(file) | Event::FileCreated(file)) = &on_disk.event else {
            return true;
        };
        let of_file = writes.get(&on_disk.text).map_or(&[][..], Vec::as_slice);
        let distance_ms = |at: &usize| recorded[*at].time_ms.abs_diff(on_disk.time_ms);
        let near = of_file
            .iter()
            .copied()
            .filter(|at| distance_ms(at) <= WRITING_MS as u64);
        let Some(last) = near.min_by_key(distance_ms) else {
            return true;
        };
        let author = author_of_contents(recorded, of_file, last, on_disk);
        let write = &mut recorded[last];
        let file = File {
            path: write.text.clone(),
            ..file.clone()
        };
        match &mut write.event {
            // A rename has no mode, and does not say whether the name is new.
            Event::FileChanged(own) if own.mode.is_none() && on_disk.kind() == EventKind::FileCreated => {
                write.event = Event::FileCreated(file);
            }
            Event::FileChanged(own) | Event::FileCreated(own) => *own = file,
            _ => {}
        }
        recorded[author].mentions.extend_from_slice(&on_disk.mentions);
        recorded[author].behaviour.extend_from_slice(&on_disk.behaviour);
        false
    });
}

/// The write that has put the addresses and the behaviour into a file. A colleague may have edited it after the intruder.
/// So it is that of whoever has used one of those addresses, or temporary or hidden files, and only otherwise the last one.
fn author_of_contents(recorded: &[Record], writes: &[usize], last: usize, on_disk: &Record) -> usize {
    let is_same_actor =
        |one: &Record, other: &Record| (&one.session, &one.unit) == (&other.session, &other.unit);
    let is_mark = |word: &&String| {
        word.parse::<IpAddr>().is_ok()
            || is_temporary(word)
            || (word.starts_with('/') && file_name(word).starts_with('.'))
    };
    let marks = Vec::from_iter(on_disk.mentions.iter().filter(is_mark));
    if marks.is_empty()
        || writes
            .iter()
            .all(|at| is_same_actor(&recorded[*at], &recorded[last]))
    {
        return last;
    }
    let has_mark = |row: &&Record| match row.kind() {
        EventKind::Command | EventKind::Connection => marks.iter().any(|mark| row.mentions.contains(mark)),
        EventKind::FileCreated => marks.contains(&&row.text),
        _ => false,
    };
    let users = Vec::from_iter(recorded.iter().filter(has_mark));
    let earlier = writes
        .iter()
        .copied()
        .filter(|at| recorded[*at].time_ms <= recorded[last].time_ms);
    let by_users = earlier.filter(|at| users.iter().any(|user| is_same_actor(user, &recorded[*at])));
    by_users.max_by_key(|at| recorded[*at].time_ms).unwrap_or(last)
}

/// The processes that sshd starts have the session, the address and the port of their login. wtmp lacks two of these,
/// and a log that was erased lacks the whole login.
fn complete_logins(recorded: &[Record], logged: &mut Vec<Record>, logged_since_ms: Option<i64>) {
    let is_sshd = |program: &str| matches!(file_name(program), "dropbear" | "sshd" | "sshd-session");
    let (mut shells, mut last_ms) = (BTreeMap::new(), BTreeMap::new());
    for row in recorded {
        let Some((session, seen)) = row.session.as_ref().zip(row.recorded.as_ref()) else {
            continue;
        };
        let Some(client) = seen.client else { continue };
        last_ms.insert((session, client), row.time_ms);
        // PAM's own programs come first, and run as root.
        if row.kind() == EventKind::Command
            && seen.lineage.get(1).is_some_and(|parent| is_sshd(&parent.program))
        {
            let known = shells.entry((session, client)).or_insert((row, seen));
            if known.0.user.as_deref() == Some("root") && known.0.pid != row.pid {
                *known = (row, seen);
            }
        }
    }
    for ((session, client), (shell, seen)) in shells {
        let from = Some(Peer::Address(client.ip()));
        let is_same = |row: &&mut Record| {
            let is_ancestor = || {
                seen.lineage.iter().any(|process| {
                    row.pid == Some(process.key.pid)
                        && process.key.start_ms.abs_diff(row.time_ms) <= 3 * MINUTE as u64
                })
            };
            row.kind() == EventKind::Login
                && (is_ancestor() || (row.session == shell.session && row.event.peer() == from))
        };
        match logged.iter_mut().find(is_same) {
            Some(Record {
                event: Event::Login(login),
                session: own,
                ..
            }) => {
                own.get_or_insert_with(|| session.clone());
                login.port.get_or_insert(client.port());
            }
            _ if logged_since_ms.is_some_and(|since_ms| shell.time_ms < since_ms) => {
                let login = Login {
                    from,
                    port: Some(client.port()),
                    ended_ms: Some(last_ms[&(session, client)]),
                    ..Login::default()
                };
                logged.push(Record {
                    user: shell.user.clone(),
                    session: shell.session.clone(),
                    mentions: vec![client.ip().to_string()],
                    source: shell.source.clone(),
                    line: shell.line,
                    ..Record::new(shell.time_ms - 1, Event::Login(login))
                });
            }
            _ => {}
        }
    }
}
