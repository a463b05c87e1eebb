//! How far the watch has read each host's records, and what keeps it from reading on.

use std::collections::BTreeSet;

use catalogue::host::Disk;
use catalogue::table::timeline::{EventKind, Record};
use engine::Timestamp;
use engine::command::attack::{Blindness, Positions, Response};
use engine::id::AgentId;
use engine::state::incidents::Attack;

use crate::{Gaps, Rows, rows_on};

/// The most hosts with a position of their own. Beyond it, the position of the whole fleet waits.
const BEHIND_MAX: usize = 2_000;
/// The logs that have every login, by their names in rows of the kind `source`.
const LOGIN_LOGS: [&str; 2] = ["auth log", "journal"];
const LOG_FOLDER: &str = "/var/log";
/// With less room, a disk counts as full.
const FREE_BYTES_MIN: u64 = 1 << 20;
/// Reading the same time again would give these gaps again, so they hold no position back.
const LASTING_GAPS: [&str; 6] = [
    "assumed_zone",
    "emptied",
    "not_found",
    "not_understood",
    "too_many",
    "unsupported",
];

/// A host that the watch covers, in one look.
pub struct Reading<'a> {
    pub host: &'a AgentId,
    pub is_asked: bool,
    /// Whether one of its queries has failed as a whole.
    pub has_failed: bool,
    /// Whether its agent was connected during the whole look.
    pub is_online: bool,
    pub disks: &'a [Disk],
}

/// The positions after a look.
pub fn advance<'a>(
    attack: &Attack,
    response: &Response,
    hosts: impl Iterator<Item = Reading<'a>>,
    answers: &Rows<Record>,
    gaps: &Gaps,
    began: Timestamp,
) -> Positions {
    let (before, exposed) = (current(attack, response), attack.exposed_hosts());
    let passing = gaps
        .0
        .iter()
        .filter(|((_, code), _)| !LASTING_GAPS.contains(&code.as_str()));
    let partly_read = BTreeSet::from_iter(passing.flat_map(|(_, hosts)| hosts).map(String::as_str));
    let mut after = Positions {
        read_to: began,
        providers: before.providers.clone(),
        with_log: before.with_log.clone(),
        ..Positions::default()
    };
    for reading in hosts {
        let (host, rows) = (reading.host, rows_on(answers, reading.host.as_str()));
        let is_read = reading.is_asked && !reading.has_failed && !partly_read.contains(host.as_str());
        if !is_read {
            let at = before.behind.get(host).copied().unwrap_or(before.read_to);
            if after.behind.len() < BEHIND_MAX || exposed.contains(host) {
                after.behind.insert(host.clone(), at);
            } else {
                after.read_to = after.read_to.min(at);
            }
        }
        if !exposed.contains(host) {
            continue;
        }
        let has_log = start_of_logs(rows).is_some();
        after.with_log.extend(has_log.then(|| host.clone()));
        // The question about the logs also asks for the clock, so that its answer is never empty.
        let has_listed_logs = rows.iter().any(|row| row.kind() == EventKind::Clock);
        let obstacle = if is_log_disk_full(reading.disks) {
            Some(Blindness::DiskFull)
        } else if is_read {
            (has_listed_logs && !has_log && before.with_log.contains(host)).then_some(Blindness::LogMissing)
        } else if reading.is_asked && reading.is_online && before.behind.contains_key(host) {
            Some(Blindness::Unreadable)
        } else {
            before.obstacles.get(host).copied()
        };
        after.obstacles.extend(obstacle.map(|why| (host.clone(), why)));
    }
    after
}

/// A watch without positions begins at its last look without a gap.
pub(super) fn current(attack: &Attack, response: &Response) -> Positions {
    let seen = &attack.sightings;
    seen.positions.clone().unwrap_or_else(|| Positions {
        read_to: seen.complete_at.unwrap_or(response.watch.from),
        ..Positions::default()
    })
}

/// The row that says how far back a host's logins are known.
pub(super) fn start_of_logs(rows: &[Record]) -> Option<&Record> {
    let logs = rows
        .iter()
        .filter(|row| row.kind() == EventKind::Source && LOGIN_LOGS.contains(&row.text.as_str()));
    logs.min_by_key(|row| row.time_ms)
}

fn is_log_disk_full(disks: &[Disk]) -> bool {
    let above = disks
        .iter()
        .filter(|disk| std::path::Path::new(LOG_FOLDER).starts_with(&disk.mount));
    above
        .max_by_key(|disk| disk.mount.len())
        .is_some_and(|disk| disk.free_bytes < FREE_BYTES_MIN)
}
