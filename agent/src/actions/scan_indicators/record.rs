//! Searches the host's record: who was connected, which programs ran with which domains, and which files were written.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use catalogue::indicators::{FoundIn, Match};
use catalogue::recorder::PLACE;
use indicators::{Indicator, Kind, Set};
use recording::{Action, ActionKind, Connection, Event, Filter};

use super::results::{Results, new_match};
use super::{MATCHES_MAX, Search};
use crate::actions::record;

/// With more indicators, asking the index of each piece saves nothing.
const INDEXED_MAX: usize = 100;
const COMMAND_BYTES_MAX: usize = 512;

/// Adds one match for each indicator that the record has, with its latest event.
pub(super) fn search(search: &Search, results: &mut Results) {
    if search.set.kinds().all(Kind::is_hash) {
        return;
    }
    let reader = match record::open(search.record_folder.clone(), &search.fence, &search.secrets) {
        Ok(Some(reader)) => reader,
        Ok(None) => return,
        Err(code) => return results.skip(PLACE.as_bytes(), code),
    };
    let mut found = BTreeMap::<Indicator, (Event, u64)>::new();
    let searched = record::search(&reader, &filter_for(&search.set), |event| {
        for indicator in indicators_in(search, event) {
            let (latest, times) = found.entry(indicator).or_insert_with(|| (event.clone(), 0));
            *times += 1 + u64::from(event.repeats);
            if event.time_ms > latest.time_ms {
                latest.clone_from(event);
            }
        }
        // One more than the list takes, so that the answer says that a limit ended the search.
        match search.cancel.is_cancelled() || found.len() > MATCHES_MAX {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    });
    for (indicator, (event, times)) in found {
        results.add(Match {
            socket: socket_of(&event.action),
            times: Some(times),
            at_ms: u64::try_from(event.time_ms).ok(),
            command: Some(values::first_bytes(&event.process.arguments, COMMAND_BYTES_MAX).to_owned()),
            ..new_match(indicator, FoundIn::Log, PLACE.as_bytes(), None)
        });
    }
    for code in searched.gaps {
        results.skip(PLACE.as_bytes(), code);
    }
    results.record_since_ms = Some(searched.since_ms);
    results.kinds_not_searched.retain(|kind| kind.is_hash());
}

fn filter_for(set: &Set) -> Filter {
    let mut filter = Filter::default();
    if set.kinds().any(Kind::is_address) {
        filter.kinds.extend([ActionKind::Connect, ActionKind::Accept]);
    }
    if set.kinds().any(|kind| !kind.is_address() && !kind.is_hash()) {
        filter
            .kinds
            .extend([ActionKind::Execute, ActionKind::Write, ActionKind::Rename]);
    }
    let names = || set.paths().chain(set.filenames());
    let is_indexed = |kind: Kind| kind.is_hash() || matches!(kind, Kind::Ip | Kind::Path | Kind::Filename);
    if set.kinds().all(is_indexed) && set.addresses().count() + names().count() <= INDEXED_MAX {
        filter.addresses = set.addresses().collect();
        filter.paths = names()
            .map(|name| String::from_utf8_lossy(name).into_owned())
            .collect();
    }
    filter
}

fn indicators_in(search: &Search, event: &Event) -> Vec<Indicator> {
    let by_name = |path: &str| {
        let found = [
            search.find_name(Kind::Path, path.as_bytes()),
            search.find_filename(path.as_bytes()),
        ];
        found.into_iter().flatten()
    };
    match &event.action {
        Action::Connect(connection) | Action::Accept(connection) => {
            search.set.find_address(connection.remote.ip())
        }
        Action::Execute => {
            let process = &event.process;
            // The index has no addresses of command lines, and the answer must not depend on whether it is used.
            let named = search.set.find_in_text(process.arguments.as_bytes()).into_iter();
            let named = named.filter(|indicator| !indicator.kind.is_address());
            let programs = process.script.iter().chain([&process.program]);
            programs.flat_map(|path| by_name(path)).chain(named).collect()
        }
        Action::Write { path, .. } | Action::Rename { to: path, .. } => by_name(path).collect(),
        Action::Delete { .. } | Action::Read { .. } => Vec::new(),
    }
}

fn socket_of(action: &Action) -> Option<String> {
    let (
        Connection {
            protocol,
            local,
            remote,
        },
        arrow,
    ) = match action {
        Action::Connect(connection) => (connection, "->"),
        Action::Accept(connection) => (connection, "<-"),
        _ => return None,
    };
    Some(format!(
        "{} {local} {arrow} {remote}",
        record::protocol_name(*protocol)
    ))
}
