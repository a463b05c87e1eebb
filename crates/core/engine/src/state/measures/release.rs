//! Decides whether an undo ends a measure, or only lets go of it.
//!
//! `apply` decides this when it hands the undo out. The leader could not: two rollbacks that it plans at once would each
//! leave the measure to the other.

use super::{Key, Measures, Place, Progress};
use crate::codes::{ALREADY_ENDED, GONE, HELD, NOT_FOUND};
use crate::command::TaskError;
use crate::command::incidents::IncidentId;
use crate::id::{RunId, TaskKey};
use crate::level::HOLDERS_LEVEL;
use crate::limits::RENEWAL_MS_MIN;
use crate::state::incidents::Incidents;
use crate::state::outbox::RunContext;
use crate::state::runs::task_lifecycle::error;
use crate::state::{Run, TaskStatus};
use crate::time::Timestamp;

/// What the undo of a task does to one of its measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Release {
    /// The last holder lets go.
    Ends,
    /// It was lifted, or its subject is gone.
    AlreadyEnded,
    /// This run still holds it.
    StaysFor(RunId),
    /// The undo fails, because an incident relies on the order since this run of its plan.
    RefusedFor(IncidentId, RunId),
    /// The undo fails, because this run is ordering the measure, and may or may not become a holder.
    Undecided(RunId),
}

impl Release {
    /// Why the inverse does not end the measure.
    pub(crate) fn reason(self) -> Option<TaskError> {
        Some(match self {
            Release::Ends => return None,
            Release::AlreadyEnded => error(ALREADY_ENDED, "its measure has ended already"),
            Release::StaysFor(run) => error(HELD, format!("run {run} holds it too")),
            Release::RefusedFor(incident, run) => error(
                HELD,
                format!(
                    "{incident} relies on it: roll back run {run} first, or end the measure with `cordon lift`"
                ),
            ),
            Release::Undecided(run) => error(
                HELD,
                format!("run {run} is ordering it too: roll back again when that task has ended"),
            ),
        })
    }
}

impl Measures {
    /// What undoing `task` now would do to the measure `key`.
    pub(crate) fn release(&self, key: &Key, task: TaskKey, incidents: &Incidents, now: Timestamp) -> Release {
        let is_on_host = matches!(key.place, Place::Host(_));
        let is_ordered = self.of_task(task).any(|own| own == key);
        if !is_ordered || self.get(key).is_none_or(|measure| measure.is_gone()) {
            return Release::AlreadyEnded;
        }
        let spellings = self.spellings(key, None);
        let orders = spellings
            .iter()
            .filter_map(|key| self.get(key))
            .flat_map(|measure| &measure.orders);
        // An agent knows runs, and not their tasks.
        let others = Vec::from_iter(
            orders.filter(|order| order.task != task && !(is_on_host && order.task.run == task.run)),
        );
        let holders = || {
            others
                .iter()
                .filter(|order| order.holds(now))
                .map(|order| order.task.run)
        };
        // A host's other holders may be undone at this moment, so an incident is safe only with an order of its own.
        // That order must last long enough to be renewed.
        let renewed_by = now.plus_ms(RENEWAL_MS_MIN);
        let is_covered = |run: RunId| match is_on_host {
            true => others
                .iter()
                .any(|order| order.task.run == run && order.is_kept_at(renewed_by)),
            false => holders().next().is_some(),
        };
        let mut holds = self.live_holds(key, incidents, now);
        if let Some((run, incident)) = holds.find(|(run, _)| *run != task.run && !is_covered(*run)) {
            return Release::RefusedFor(incident.id, run);
        }
        // A call in doubt has changed nothing if an earlier one had found the change in place, made outside Cordon.
        let mut own = self.get(key).into_iter().flat_map(|measure| &measure.orders);
        let in_doubt = own.find(|order| order.task == task && order.progress == Progress::InDoubt);
        let found_before = others.iter().find(|order| {
            order.progress == Progress::Foreign
                && order.lasts(now)
                && in_doubt.is_some_and(|own| !is_on_host && order.at <= own.at)
        });
        match (
            holders().next().or(found_before.map(|order| order.task.run)),
            others.iter().find(|order| order.progress == Progress::Pending),
        ) {
            (Some(run), _) => Release::StaysFor(run),
            (None, Some(pending)) => Release::Undecided(pending.task.run),
            (None, None) => Release::Ends,
        }
    }
}

impl Run {
    /// Ends those of these undo tasks that must not run their inverse. Returns whether there were any.
    pub(in crate::state) fn spare_held_measures(
        &mut self,
        step: u16,
        items: &[u32],
        ctx: &mut RunContext<'_>,
    ) -> bool {
        if ctx.level < HOLDERS_LEVEL
            || self.undoes(step).is_none()
            || self.measure_of(step).is_none_or(|(_, begins)| begins)
        {
            return false;
        }
        let mut any = false;
        for &item in items {
            if let Some((status, release)) = self.let_go(step, item, ctx) {
                self.end(step, item, status, release.reason(), ctx);
                any = true;
            }
        }
        any
    }

    /// None: the inverse runs.
    fn let_go(&self, step: u16, item: u32, ctx: &mut RunContext<'_>) -> Option<(TaskStatus, Release)> {
        let is_call = self.steps[usize::from(step)].is_call_at(item);
        if !is_call && ctx.measures.holds.is_empty() {
            return None;
        }
        let undone = self.undone_task(step, item)?;
        // A `compensate` may name something else than its step has changed.
        let ordered = self.measure_keys(undone.step, undone.item);
        for key in self
            .measure_keys(step, item)
            .iter()
            .filter(|key| ordered.contains(key))
        {
            match ctx.measures.release(key, undone, ctx.incidents, ctx.now) {
                refusal @ (Release::RefusedFor(..) | Release::Undecided(_)) => {
                    return Some((TaskStatus::Failed, refusal));
                }
                // An agent must hear that the run lets go. Another system knows no holders.
                release @ (Release::StaysFor(_) | Release::AlreadyEnded) if is_call => {
                    ctx.measures.take_orders(key, |order| order.task == undone);
                    return Some((TaskStatus::Skipped, release));
                }
                _ => {}
            }
        }
        None
    }

    /// If the call of an inverse has not found its subject, ends the measure as gone. Returns the task's end.
    pub(in crate::state) fn end_gone_measure(
        &self,
        step: u16,
        item: u32,
        (status, why): (TaskStatus, Option<TaskError>),
        ctx: &mut RunContext<'_>,
    ) -> (TaskStatus, Option<TaskError>) {
        if let (TaskStatus::Failed, Some(said)) = (status, &why)
            && said.code == NOT_FOUND
            && self.steps[usize::from(step)].is_call_at(item)
            && self.measure_of(step).is_some_and(|(_, begins)| !begins)
            && let [key] = &self.measure_keys(step, item)[..]
            && ctx.measures.end_as_gone(key, &mut ctx.out.measures)
        {
            let message = format!("{}; so its measure has ended as gone", said.message);
            return match self.undoes(step) {
                Some(_) => (TaskStatus::Skipped, Some(error(GONE, message))),
                None => (status, Some(error(NOT_FOUND, message))),
            };
        }
        (status, why)
    }
}
