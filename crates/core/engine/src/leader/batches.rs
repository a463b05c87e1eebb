//! Decides when the tasks that wait at a step with `batch` start their shared run.
//!
//! The tasks wait in the state. Only the time of the last batch is lost with the leader, so the next may start early.

use std::collections::{BTreeMap, BTreeSet};

use expr::canonical::canonical_json;
use playbook::manifest::DEPTH_MAX;
use serde_json::Value;

use crate::id::{AttemptKey, Digest};
use crate::limits::BATCHED_TASKS_MAX;
use crate::sources::parsed;
use crate::state::runs::assignments::assignment_of;
use crate::state::{Run, State, StepStatus};

/// A batch waits for runs that have not reached the step yet, but only for this part of the step's interval.
const PATIENCE_DIVISOR: u64 = 4;
/// How often it looks whether they have.
const LOOK_EVERY_MS: u64 = 250;

/// The queues, by all that their tasks have in common.
#[derive(Debug, Default)]
pub(super) struct Batches(BTreeMap<Digest, Queue>);

#[derive(Debug, Default)]
struct Queue {
    interval_ms: u64,
    /// Each with the time of its arrival. None: it was due with an earlier batch, and is not held back again.
    waiting: BTreeMap<AttemptKey, Option<u64>>,
    /// The end of the interval after the last batch.
    next_batch_ms: u64,
    look_at_ms: u64,
    /// The first attempt of the batch that is being drafted or proposed.
    under_way: Option<AttemptKey>,
}

impl Batches {
    /// Queues an attempt. Returns false if it starts a run of its own.
    pub fn add(&mut self, state: &State, attempt: AttemptKey, arrived_ms: Option<u64>) -> bool {
        let Some((key, interval_ms)) = queue_of(state, attempt) else {
            return false;
        };
        let queue = self.0.entry(key).or_default();
        queue.interval_ms = interval_ms;
        queue.waiting.insert(attempt, arrived_ms);
        if arrived_ms.is_none() {
            queue.look_at_ms = 0;
        }
        true
    }

    /// The batches that are due, each as its first attempt and the others. The others stay in their queue until the state
    /// shows that they have a run. `known` has all attempts that the leader handles.
    pub fn take_due(
        &mut self,
        state: &State,
        now_ms: u64,
        known: &mut BTreeSet<AttemptKey>,
    ) -> Vec<(AttemptKey, Vec<AttemptKey>)> {
        (self.0).retain(|_, queue| {
            !queue.waiting.is_empty() || queue.under_way.is_some() || now_ms < queue.next_batch_ms
        });
        let idle = self
            .0
            .values_mut()
            .filter(|queue| queue.under_way.is_none() && queue.look_at_ms <= now_ms);
        idle.filter_map(|queue| queue.take_due(state, now_ms, known))
            .collect()
    }

    /// Notes that the batch which begins with this attempt has started, or will not.
    pub fn finish(&mut self, first: AttemptKey) {
        for queue in self.0.values_mut() {
            queue.under_way.take_if(|attempt| *attempt == first);
        }
    }

    pub fn next_wake_ms(&self) -> Option<u64> {
        let idle = self
            .0
            .values()
            .filter(|queue| queue.under_way.is_none() && !queue.waiting.is_empty());
        idle.map(|queue| queue.look_at_ms).min()
    }
}

impl Queue {
    fn take_due(
        &mut self,
        state: &State,
        now_ms: u64,
        known: &mut BTreeSet<AttemptKey>,
    ) -> Option<(AttemptKey, Vec<AttemptKey>)> {
        for (gone, _) in self
            .waiting
            .extract_if(.., |attempt, _| state.wants_child(attempt).is_err())
        {
            known.remove(&gone);
        }
        let (oldest, arrived_ms) = self.waiting.iter().min_by_key(|(_, arrived_ms)| **arrived_ms)?;
        if let Some(arrived_ms) = arrived_ms {
            let is_patient = now_ms < arrived_ms + self.interval_ms / PATIENCE_DIVISOR;
            if now_ms < self.next_batch_ms || (is_patient && are_more_coming(state, *oldest, known)) {
                self.look_at_ms = self.next_batch_ms.max(now_ms + LOOK_EVERY_MS);
                return None;
            }
        }
        self.waiting
            .values_mut()
            .for_each(|arrived_ms| *arrived_ms = None);
        // The shared run is nested as deep as its first attempt, and no task may lose levels to another.
        let depth = |attempt: &AttemptKey| Some(state.run(&attempt.task.run)?.origin()?.depth);
        let first = self.waiting.keys().copied().min_by_key(depth)?;
        self.waiting.remove(&first);
        (self.under_way, self.next_batch_ms) = (Some(first), now_ms + self.interval_ms);
        Some((
            first,
            self.waiting.keys().copied().take(BATCHED_TASKS_MAX - 1).collect(),
        ))
    }
}

/// The key of an attempt's queue, and its interval. Tasks share a run if their inputs differ only in lists.
fn queue_of(state: &State, attempt: AttemptKey) -> Option<(Digest, u64)> {
    let (run, step) = (state.wants_child(&attempt).ok()?, attempt.task.step);
    let interval_ms = run.declared(step).batch_ms.filter(|_| state.is_unattended(run))?;
    let mut inputs = parsed(&assignment_of(run, attempt.task, run.task(step, attempt.task.item))?.parameters);
    let values = inputs.as_object_mut()?.values_mut();
    values.filter_map(Value::as_array_mut).for_each(Vec::clear);
    let mut key = run.sharing_key(step);
    key.text(&canonical_json(&inputs));
    key.text(&canonical_json(&run.config));
    key.number(run.version_begun(step).map_or(0, u64::from));
    key.number(run.parent_of_child(&attempt, DEPTH_MAX)?.from_results.into());
    Some((key.finish(), interval_ms))
}

/// Whether another run of an attempt's playbook may still reach its step.
fn are_more_coming(state: &State, attempt: AttemptKey, known: &BTreeSet<AttemptKey>) -> bool {
    let Some(own) = state.run(&attempt.task.run) else {
        return false;
    };
    let (playbook, step) = (&own.manifest().playbook, attempt.task.step);
    let is_coming = |run: &Run| {
        let there = &run.steps[usize::from(step)];
        // The state may be ahead of what the leader has been told.
        let is_new = |key: AttemptKey| !known.contains(&key) && state.wants_child(&key).is_ok();
        there.status == StepStatus::Waiting || there.calls.iter().any(|item| is_new(run.attempt(step, *item)))
    };
    state
        .triggers()
        .firings()
        .any(|firing| firing.trigger.playbook == *playbook)
        || (state.runs.active_of(playbook))
            .any(|run| run.manifest_hash == own.manifest_hash && is_coming(run))
}
