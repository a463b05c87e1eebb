//! A summary of all work that waits, for `status` and the metrics.

use std::collections::BTreeMap;

use super::State;
use crate::time::Timestamp;

/// A firing that is younger is on its usual way to a run, unless it waits for a claim.
const USUAL_START_MS: u64 = 10_000;

/// What waits in a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum QueueKind {
    /// Triggered runs of one playbook that have not started.
    Runs,
    /// Calls to one connection.
    Calls,
}

impl QueueKind {
    /// Every kind.
    pub const ALL: [QueueKind; 2] = [QueueKind::Runs, QueueKind::Calls];

    /// The name in the operators' API and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            QueueKind::Runs => "runs",
            QueueKind::Calls => "calls",
        }
    }
}

/// A queue that is not empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    /// What waits.
    pub kind: QueueKind,
    /// The playbook or the connection.
    pub name: String,
    /// How many wait.
    pub waiting: u32,
    /// Since when the oldest has waited.
    pub since: Timestamp,
}

impl State {
    /// The queues, by kind and name. The cost is linear in the waiting work.
    pub fn queues(&self, now: Timestamp) -> Vec<Queue> {
        let runs = (self.triggers.firings())
            .filter(|firing| firing.queued.is_some() || firing.at.plus_ms(USUAL_START_MS) <= now)
            .map(|firing| (QueueKind::Runs, firing.trigger.playbook.as_str(), firing.at));
        let calls = self
            .queued_calls()
            .map(|call| (QueueKind::Calls, call.connection, call.since));
        let mut all = BTreeMap::new();
        for (kind, name, since) in runs.chain(calls) {
            let queue = all.entry((kind, name)).or_insert_with(|| Queue {
                kind,
                name: name.to_owned(),
                waiting: 0,
                since,
            });
            queue.waiting += 1;
            queue.since = queue.since.min(since);
        }
        all.into_values().collect()
    }
}
