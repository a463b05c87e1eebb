//! Raises the signals of a host's past, as its agent would have raised them.

use std::collections::BTreeSet;

use catalogue::signal::Signal;
use catalogue::table::timeline::{EventKind, RECORD, Record};

use super::Rules;

/// The kinds of rows that every host tests.
pub const FROM_LOGS: [EventKind; 4] = [
    EventKind::Account,
    EventKind::AuthorizedKey,
    EventKind::LogCleared,
    EventKind::Login,
];
/// The kinds of rows that a host tests if they come from its record.
pub const FROM_RECORD: [EventKind; 6] = [
    EventKind::Command,
    EventKind::Connection,
    EventKind::FileChanged,
    EventKind::FileCreated,
    EventKind::FileDeleted,
    EventKind::FileRead,
];
/// What stands in for the record on a host that has none.
pub const WITHOUT_RECORD: [EventKind; 4] = [
    EventKind::Command,
    EventKind::Connection,
    EventKind::Process,
    EventKind::Sudo,
];

impl Rules {
    /// The signals that the rows of one host raise from `since_ms` on. Earlier rows only teach what is not new.
    /// The rows and the signals are in the order of their times.
    pub fn replay(&self, rows: &[Record], since_ms: i64) -> Vec<Signal> {
        let recorded_since_ms = rows
            .iter()
            .find(|row| row.source == RECORD)
            .map(|row| row.time_ms);
        // The row of a key has the time of its file, so an old key looks as new as one that was added beside it.
        let earlier = rows.iter().filter(|row| row.time_ms < since_ms);
        let old_keys = BTreeSet::from_iter(earlier.filter_map(|row| row.event.fingerprint()));
        let is_tested = |row: &&Record| {
            let kind = row.kind();
            if kind == EventKind::AuthorizedKey {
                row.event.fingerprint().is_none_or(|key| !old_keys.contains(key))
            } else if recorded_since_ms.is_some_and(|began_ms| began_ms <= row.time_ms) {
                FROM_LOGS.contains(&kind) || (row.source == RECORD && FROM_RECORD.contains(&kind))
            } else {
                FROM_LOGS.contains(&kind) || (row.time_ms >= since_ms && WITHOUT_RECORD.contains(&kind))
            }
        };
        let (mut seen, mut signals) = (BTreeSet::new(), Vec::new());
        for row in rows.iter().filter(is_tested) {
            let watched_ms = row.time_ms.saturating_sub(recorded_since_ms.unwrap_or(since_ms));
            for sighting in self.test_row(row, watched_ms.max(0)) {
                if seen.insert(sighting.key) && row.time_ms >= since_ms {
                    signals.push(sighting.signal);
                }
            }
        }
        signals
    }
}
