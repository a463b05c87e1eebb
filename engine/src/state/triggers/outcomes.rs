//! The outcomes of the firings of recent requests, kept for replies to their senders.
//!
//! This is a cache beside the state: no snapshot has it, no comparison sees it, and no command depends on it.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use super::Triggers;
use crate::id::{Digest, RequestId, TriggerId};
use crate::limits::FIRINGS_MAX;

/// The number of firings remembered: as many as can be pending, and as many finished ones.
const REMEMBERED_MAX: usize = 2 * FIRINGS_MAX;

/// The event of a request that set a run off. For a threshold it is the event that completed the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cause {
    /// SHA-256 of the event as it came in.
    pub sha256: Digest,
    /// The number of identical events before it in the request.
    pub occurrence: u32,
}

/// A run that was set off and will never start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotStarted {
    /// The trigger that asked for the run.
    pub trigger: TriggerId,
    /// The reason, for people.
    pub reason: String,
    /// The playbook asks for this, with `on_conflict: drop`.
    pub is_dropped: bool,
}

/// The runs of one request that have not started.
#[derive(Debug)]
pub struct RequestOutcome<'a> {
    /// The number of firings that the leader has yet to decide.
    pub waiting: usize,
    /// The runs that will never start, in the order of their events.
    pub not_started: Vec<(Cause, &'a NotStarted)>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Outcomes {
    firings: BTreeMap<u64, (Cause, Option<NotStarted>)>,
    requests: BTreeMap<RequestId, Range<u64>>,
    /// The keys of `requests`, the oldest first.
    order: VecDeque<RequestId>,
}

/// A replica that started from a snapshot remembers less, and has the same state.
impl PartialEq for Outcomes {
    fn eq(&self, _: &Outcomes) -> bool {
        true
    }
}

impl Outcomes {
    pub(super) fn set_off(&mut self, firing: u64, cause: Cause) {
        self.firings.insert(firing, (cause, None));
        if self.firings.len() > REMEMBERED_MAX {
            self.firings.pop_first();
        }
    }

    pub(super) fn not_started(&mut self, firing: u64, why: NotStarted) {
        if let Some((_, outcome)) = self.firings.get_mut(&firing) {
            *outcome = Some(why);
        }
    }
}

impl Triggers {
    /// What became of the runs of a request. None if it set off none, or this replica does not remember them.
    pub fn outcome_of(&self, request: &RequestId) -> Option<RequestOutcome<'_>> {
        let Outcomes {
            firings, requests, ..
        } = &self.outcomes;
        let ids = requests
            .get(request)
            .filter(|ids| firings.contains_key(&ids.start))?;
        Some(RequestOutcome {
            waiting: self.firings.range(ids.clone()).count(),
            not_started: firings
                .range(ids.clone())
                .filter_map(|(_, (cause, why))| Some((*cause, why.as_ref()?)))
                .collect(),
        })
    }

    /// Records that a request set off the newest `fired` firings.
    pub(crate) fn attribute_to(&mut self, request: RequestId, fired: u32) {
        let Outcomes { requests, order, .. } = &mut self.outcomes;
        let end = self.last + 1;
        requests.insert(request, end - u64::from(fired)..end);
        order.push_back(request);
        if order.len() > REMEMBERED_MAX
            && let Some(oldest) = order.pop_front()
        {
            requests.remove(&oldest);
        }
    }
}
