//! Decides a step's outcome and when to stop it early, from its failure rule, its canary and its unknown tasks.

use std::collections::BTreeSet;

use playbook::manifest::Need;
use serde_json::Value;
use values::shorten;

use super::RunPlanner;
use crate::sources::Sources;
use crate::state::runs::tasks::{TaskCounts, TaskStatus};
use crate::state::{RunStatus, StepStatus};
use crate::stored_reasons::{ALL_RULED_OUT, DONE_BY_OTHERS, NO_HOSTS, OUT_OF_TIME};

/// The prefix of a reason that concerns a step's first group.
const CANARY: &str = "the canary: ";

impl RunPlanner<'_> {
    /// Why the step must stop assigning tasks. None: it may continue, or no tasks remain.
    pub(super) fn stop_reason(&self, step: u16, counts: &TaskCounts) -> Option<String> {
        let complete = self.is_complete(step);
        // An undo is attempted on every host, even if it fails on some.
        let undoes = self.run.undoes(step).is_some();
        if undoes || (complete && counts.waiting + counts.gated == 0) {
            return None;
        }
        let counts = &self.since_retry(step, counts);
        if let Some(why) = self.failure_by_rule_or_canary(step, counts, self.must_fail(step, counts)) {
            return Some(why);
        }
        // People must review unknown outcomes before more tasks start.
        let canary = self.run.groups_of(step).in_canary();
        // An operator who retried the step has reviewed them.
        let is_new = !complete && self.run.steps[usize::from(step)].anew.is_empty();
        let doubt = || self.is_in_doubt(counts, step, |counts| self.must_fail(step, counts));
        (counts.unknown > 0 && (canary || (is_new && doubt()))).then(|| {
            let of = if canary { CANARY } else { "" };
            format!("{of}{}", in_doubt(counts))
        })
    }

    /// The counts without failures that predate an operator's retry. The operator knows of those, so they block only
    /// new tasks.
    fn since_retry(&self, step: u16, counts: &TaskCounts) -> TaskCounts {
        let mut since = *counts;
        let state = &self.run.steps[usize::from(step)];
        if let Some(at) = state.retried_at.filter(|_| counts.open() > 0) {
            let before = state
                .tasks
                .iter()
                .filter(|task| task.ended_at.is_some_and(|ended| ended <= at));
            for task in
                before.filter(|task| !matches!(task.status, TaskStatus::Succeeded | TaskStatus::Skipped))
            {
                *since.of_mut(task.status) -= 1;
            }
        }
        since
    }

    /// Why the failed tasks fail the step: its failure rule holds, or its canary failed.
    fn failure_by_rule_or_canary(
        &self,
        step: u16,
        counts: &TaskCounts,
        rule: Result<bool, String>,
    ) -> Option<String> {
        match rule {
            Err(why) => return Some(why),
            Ok(true) => return Some(self.failure(step, counts)),
            Ok(false) => {}
        }
        let failed = counts.failed + counts.expired + counts.cancelled;
        let canary = failed > 0 && self.run.undoes(step).is_none() && self.run.groups_of(step).in_canary();
        canary.then(|| format!("{CANARY}{}", self.failure(step, counts)))
    }

    /// The outcome of a step whose tasks have all ended.
    pub(super) fn outcome(&self, step: u16, counts: &TaskCounts) -> (StepStatus, String) {
        let state = &self.run.steps[usize::from(step)];
        if state.stopped && state.reason == OUT_OF_TIME {
            return (StepStatus::Failed, OUT_OF_TIME.into());
        }
        if self.run.status == RunStatus::Cancelling && !self.run.is_finally(step) && state.stopped {
            return match counts.unknown > 0 {
                true => (StepStatus::Unknown, in_doubt(counts)),
                false => (StepStatus::Cancelled, "the run was cancelled".into()),
            };
        }
        if state.stopped && counts.failed + counts.expired == 0 {
            return (StepStatus::Failed, state.reason.clone());
        }
        if counts.total() == 0 && state.chosen().is_some() {
            return match state.is_complete() {
                true => (StepStatus::Skipped, NO_HOSTS.into()),
                false => (
                    StepStatus::Skipped,
                    "no host of its target set has met its needs".into(),
                ),
            };
        }
        let rule = |counts: &TaskCounts| self.has_failed(step, counts, self.total(step, counts));
        if let Some(why) = self.failure_by_rule_or_canary(step, counts, rule(counts)) {
            return (StepStatus::Failed, why);
        }
        if state.stopped {
            return (StepStatus::Failed, state.reason.clone());
        }
        if self.is_in_doubt(counts, step, rule) {
            return (StepStatus::Unknown, in_doubt(counts));
        }
        if counts.unknown > 0 && self.run.undoes(step).is_none() && self.run.groups_of(step).in_canary() {
            return (StepStatus::Failed, format!("{CANARY}{}", in_doubt(counts)));
        }
        if self.failed && self.is_cut_short(step) {
            return (StepStatus::Cancelled, "the run has failed".into());
        }
        if counts.total() > 0 && counts.skipped == counts.total() {
            let mut tasks = self.run.tasks(step, 0);
            let has_duplicate = tasks.any(|task| {
                task.error()
                    .is_some_and(|why| why.code == crate::codes::DUPLICATE)
            });
            return (
                StepStatus::Skipped,
                if has_duplicate {
                    DONE_BY_OTHERS
                } else if self.run.undoes(step).is_some() {
                    let why = self.run.task(step, 0).error.as_deref();
                    why.map_or(crate::compat::measures::SUPERSEDED, |why| &why.message)
                } else {
                    ALL_RULED_OUT
                }
                .into(),
            );
        }
        (StepStatus::Succeeded, String::new())
    }

    /// Whether unknown tasks put the step's outcome in doubt. Without `fail_when`, any does. If `fail_when` does not
    /// mention `unknown`, they do when `rule` would hold with them counted as failed.
    pub(super) fn is_in_doubt(
        &self,
        counts: &TaskCounts,
        step: u16,
        rule: impl Fn(&TaskCounts) -> Result<bool, String>,
    ) -> bool {
        let fail_when = &self.run.declared(step).strategy.fail_when;
        counts.unknown > 0
            && fail_when.as_ref().is_none_or(|fail_when| {
                let mut as_failed = *counts;
                as_failed.failed += std::mem::take(&mut as_failed.unknown);
                !Sources::of([fail_when]).has("unknown") && !matches!(rule(&as_failed), Ok(false))
            })
    }

    /// Whether a host-by-host step is ending while more hosts could still have reached it.
    fn is_cut_short(&self, step: u16) -> bool {
        let state = &self.run.steps[usize::from(step)];
        let more = |need: &Need| !self.run.steps[usize::from(need.step)].status.is_end();
        self.run.declared(step).follows()
            && !state.is_complete()
            && (!state.free.is_empty() || self.run.followed(step).any(more))
    }

    /// How many tasks the step has, those included that are still to come.
    fn total(&self, step: u16, counts: &TaskCounts) -> u32 {
        match self.run.has_followed(step) {
            // Hosts that never reached the step no longer count.
            true => counts.total(),
            false => self.run.groups_of(step).total,
        }
    }

    /// Whether the step's failure rule holds however its open tasks end. It is tested on the current counts, and with
    /// all open tasks failed, succeeded or unknown.
    pub(super) fn must_fail(&self, step: u16, counts: &TaskCounts) -> Result<bool, String> {
        let total = self.total(step, counts);
        let now = self.has_failed(step, counts, total);
        if matches!(now, Ok(false)) || self.run.declared(step).strategy.fail_when.is_none() {
            return now;
        }
        // In a host-by-host step, future hosts may end in any way or never arrive. A staged rollout is judged on its
        // groups so far alone, because stopping early is its purpose.
        let declared = self.run.declared(step);
        let to_come = match declared.follows() && !declared.strategy.barrier {
            true => total.saturating_sub(counts.total()),
            false => 0,
        };
        for (total, open) in
            BTreeSet::from([(counts.total(), counts.open()), (total, counts.open() + to_come)])
        {
            for status in [TaskStatus::Failed, TaskStatus::Succeeded, TaskStatus::Unknown] {
                let mut then = *counts;
                *then.of_mut(status) += open;
                if matches!(self.has_failed(step, &then, total), Ok(false)) {
                    return Ok(false);
                }
            }
        }
        now
    }

    /// Whether the step's failure rule holds. Tasks cancelled in a run that was not cancelled count as failed.
    fn has_failed(&self, step: u16, counts: &TaskCounts, total: u32) -> Result<bool, String> {
        let failed = counts.failed + counts.expired + counts.cancelled;
        let Some(rule) = &self.run.declared(step).strategy.fail_when else {
            return Ok(failed > 0);
        };
        let mut scope = self.scope(&Sources::of([rule]));
        for (name, count) in [
            ("failed", failed),
            ("ok", counts.succeeded),
            ("unknown", counts.unknown),
            ("total", total),
        ] {
            scope.bind(name, &Value::from(count));
        }
        scope.test(rule).map_err(|e| format!("expression: {e}"))
    }

    /// Describes a step's failure by the number of failed tasks and the first one. Unknown tasks may also be the cause.
    fn failure(&self, step: u16, counts: &TaskCounts) -> String {
        // Tasks cancelled because of other failures are not counted.
        let (among, count, how): (&[TaskStatus], u32, &str) =
            match (counts.failed + counts.expired, counts.unknown) {
                (0, 0) => (&[TaskStatus::Cancelled], counts.cancelled, "failed"),
                (0, unknown) => (&[TaskStatus::Unknown], unknown, "may have been done"),
                (failed, _) => (&[TaskStatus::Failed, TaskStatus::Expired], failed, "failed"),
            };
        let first = (0..self.run.steps[usize::from(step)].tasks.len() as u32).find_map(|item| {
            let (status, error) = self.task_result(step, item);
            let error = error.filter(|_| among.contains(&status))?;
            let place = match (self.run.agent_of(step, item), &self.run.task(step, item).item) {
                (Some(agent), _) => agent.to_string(),
                (None, Some(item)) => shorten(item, 60).into_owned(),
                (None, None) => return Some(format!("{}: {}", error.code, error.message)),
            };
            Some(format!("{place}: {}: {}", error.code, error.message))
        });
        let total = counts.total();
        match first {
            Some(first) if total == 1 && self.run.steps[usize::from(step)].is_call() => first,
            Some(first) => format!("{count} of {total} tasks {how}, the first on {first}"),
            None => format!("{count} of {total} tasks {how}"),
        }
    }
}

fn in_doubt(counts: &TaskCounts) -> String {
    format!(
        "{} of {} tasks may have been done",
        counts.unknown,
        counts.total()
    )
}
