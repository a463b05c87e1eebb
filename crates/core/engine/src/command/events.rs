//! Events that triggers and waiting steps listen to, and the times of schedules.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{EventBlock, SourceProgress};
use crate::id::{Digest, RunId, TriggerId};
use crate::time::Timestamp;

/// Events that the receiving node has matched against the listeners.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakeEvents {
    /// The listeners' revision at the time of matching: [`crate::state::events::triggers::Triggers::revision`].
    pub listeners: u64,
    /// The events that matched a listener, in arrival order.
    pub events: Vec<NewEvent>,
    /// Per trigger, the number of matches dropped as duplicates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deduplicated: Vec<(TriggerId, u32)>,
    /// The duplicates whose key belongs to a pending firing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_duplicates: Vec<Duplicates>,
    /// How many events had no key for a trigger, and why the last had none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub broken: Vec<(TriggerId, u32, String)>,
    /// All OCSF events of the batch, matched or not, for the event store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub block: Option<EventBlock>,
    /// The cursor of the log source that the events come from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<SourceProgress>,
    /// The poll that the events come from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub poll: Option<super::polls::PollProgress>,
    /// The request to a hook that brought the events.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery: Option<super::Delivery>,
    /// The people behind events that the cluster has made itself.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub people: BTreeSet<String>,
}

/// Identifies an event in its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// SHA-256 of the event as it came in.
    pub sha256: Digest,
    /// The number of identical events before it in the request.
    pub occurrence: u32,
}

impl Cause {
    /// The event with this hash, which follows the events with the hashes `before`.
    pub(crate) fn after(before: impl Iterator<Item = Digest>, sha256: Digest) -> Cause {
        let occurrence = before.filter(|other| *other == sha256).count() as u32;
        Cause { sha256, occurrence }
    }
}

/// The events of a request that have the deduplication key of a pending firing. If the firing starts no run, nothing
/// acts on them, and their sender must be told.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Duplicates {
    /// The firing's number.
    pub firing: u64,
    /// The first of the events.
    pub first: Cause,
    /// The number of the events.
    pub count: u32,
}

impl Duplicates {
    /// Counts an event in a list that is sorted by firing.
    pub(crate) fn add(all: &mut Vec<Duplicates>, firing: u64, event: impl FnOnce() -> Cause) {
        match all.binary_search_by_key(&firing, |duplicates| duplicates.firing) {
            Ok(at) => all[at].count += 1,
            Err(at) => all.insert(
                at,
                Duplicates {
                    firing,
                    first: event(),
                    count: 1,
                },
            ),
        }
    }
}

/// An event that something listens to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewEvent {
    /// As expressions see it: JSON.
    pub text: Arc<str>,
    /// SHA-256 of the event as received.
    pub sha256: Digest,
    /// The listeners that it matched.
    pub hits: Vec<Hit>,
}

/// A listener that an event matched.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Hit {
    /// A trigger whose condition holds.
    Trigger {
        /// The trigger's id.
        of: TriggerId,
        /// The key under which a threshold counts it, JSON.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        by: Option<String>,
        /// The hash of the deduplication key.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        dedupe: Option<Digest>,
    },
    /// A step that waits for it.
    Wait {
        /// The run.
        run: RunId,
        /// The step's number.
        step: u16,
    },
}

/// Times of a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// The schedule's trigger.
    pub trigger: TriggerId,
    /// The playbook version for which the times were computed. They are stale for any other version.
    pub version: u32,
    /// The time now due. None: the schedule had no time yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<Timestamp>,
    /// The next time at which the schedule is due. None: never again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<Timestamp>,
}
