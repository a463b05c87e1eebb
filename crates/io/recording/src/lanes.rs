//! Keeps noise apart from the events that should outlive it.
//!
//! Each lane has its own pieces. The writer evicts from the largest lane, so each lane can keep a third of the budget.
//! A login or a service has an hourly allowance in its lane, and its further events are [`Lane::Bulk`].

use std::collections::HashMap;
use std::hash::BuildHasher as _;

use serde::{Deserialize, Serialize};

use crate::Event;

const HOUR_MS: i64 = 3_600_000;
/// For so long after it was first seen, a pattern counts as new.
const NEW_FOR_MS: i64 = 600_000;
/// Further sources within an hour get no allowance in a lane.
const SOURCES_MAX: usize = 8192;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Lane {
    Logins,
    Rare,
    Bulk,
}

impl Lane {
    pub const ALL: [Lane; 3] = [Lane::Logins, Lane::Rare, Lane::Bulk];

    pub fn code(self) -> &'static str {
        match self {
            Lane::Logins => "logins",
            Lane::Rare => "rare",
            Lane::Bulk => "bulk",
        }
    }
}

/// The owner of an allowance. A service has two, so that its routine cannot use up the room for its first shell.
#[derive(Hash)]
enum Source<'a> {
    Login(Option<u32>),
    NewIn(&'a str),
    UsualIn(&'a str),
}

/// The bytes that each source has stored in this hour, before compression.
#[derive(Default)]
pub(crate) struct Allowances {
    hour: i64,
    logins: HashMap<u64, u64>,
    services: HashMap<u64, u64>,
}

impl Allowances {
    /// Returns the event's lane, and the counter to which the caller adds the event's size.
    pub fn choose(&mut self, event: &Event, budget_bytes: u64) -> (Lane, Option<&mut u64>) {
        let hour = event.time_ms / HOUR_MS;
        // Counts of repeats arrive late, and may belong to the hour before.
        if !(self.hour - 1..=self.hour).contains(&hour) {
            *self = Allowances {
                hour,
                ..Allowances::default()
            };
        }
        // All instances of a template, such as one for each connection, are one service.
        let cgroup = &*event.process.cgroup;
        let service = cgroup
            .rsplit_once('@')
            .filter(|(_, instance)| !instance.contains('/'))
            .map_or(cgroup, |(template, _)| template);
        // With the default budget, the allowances are 1 MiB, 128 KiB and 8 KiB.
        let (lane, used, source, share) = if event.is_of_login() {
            (
                Lane::Logins,
                &mut self.logins,
                Source::Login(event.process.session),
                256,
            )
        } else if event.time_ms.saturating_sub(event.first_seen_ms) < NEW_FOR_MS {
            (Lane::Rare, &mut self.services, Source::NewIn(service), 2048)
        } else {
            (Lane::Rare, &mut self.services, Source::UsualIn(service), 32_768)
        };
        let key = used.hasher().hash_one(source);
        if used.len() >= SOURCES_MAX && !used.contains_key(&key) {
            return (Lane::Bulk, None);
        }
        match used.entry(key).or_default() {
            used_bytes if *used_bytes <= budget_bytes / share => (lane, Some(used_bytes)),
            _ => (Lane::Bulk, None),
        }
    }
}
