//! Hands the unfinished tasks of a cancelled run to the runs that have skipped theirs because of `dedupe`.

use std::collections::BTreeSet;

use serde_json::json;

use super::duplicates::subject;
use super::steps::StepStatus;
use super::tasks::{Task, TaskStatus};
use super::{Run, RunStatus};
use crate::codes::DUPLICATE;
use crate::effect::Effect;
use crate::id::RunId;
use crate::level::HOLDERS_LEVEL;
use crate::limits::ACTIVE_RUNS_MAX;
use crate::state::{ApplyContext, State};

impl State {
    /// For each host or recipient that a cancelled run has left out, retries the step in one run that relied on it.
    pub(super) fn hand_over_shared_work(&mut self, cancelled: RunId, ctx: &mut ApplyContext<'_>) {
        let run = self
            .run(&cancelled)
            .filter(|_| self.feature_level() >= HOLDERS_LEVEL);
        for step in 0..run.map_or(0, |run| run.manifest().steps.len() as u16) {
            if let Some((left, heirs)) = self.shared_work_left(cancelled, step) {
                self.hand_over_step(cancelled, step, left, &heirs, ctx);
            }
        }
    }

    /// The hosts or recipients, and the runs that may rely on them. Active runs come first, then the oldest.
    fn shared_work_left(&self, cancelled: RunId, step: u16) -> Option<(BTreeSet<String>, Vec<RunId>)> {
        let run = self.run(&cancelled)?;
        let own = &run.steps[usize::from(step)];
        let key = own.shared.as_ref()?.dedupe.filter(|_| own.stopped)?;
        let unfinished = own
            .tasks
            .iter()
            .filter(|task| matches!(task.status, TaskStatus::Cancelled | TaskStatus::Failed));
        let left = unfinished.filter_map(|task| Some(subject(run, step, task)?.to_owned()));
        let window_ms = run.declared(step).dedupe.as_ref()?.window_ms;
        let relies = |other: &&Run| {
            let is_wanted = !matches!(other.status, RunStatus::Cancelling | RunStatus::Cancelled)
                && other.undo.asked_by.is_none();
            is_wanted
                && other.steps.get(usize::from(step)).is_some_and(|its| {
                    its.shared
                        .as_ref()
                        .is_some_and(|shared| shared.dedupe == Some(key))
                        && its.started_at.map(|at| at.plus_ms(window_ms)) > own.started_at
                })
        };
        let mut heirs = Vec::from_iter(self.runs.iter().filter(relies));
        heirs.sort_by_key(|heir| heir.status.is_end());
        Some((left.collect(), heirs.iter().map(|heir| heir.id).collect()))
    }

    fn hand_over_step(
        &mut self,
        from: RunId,
        step: u16,
        mut left: BTreeSet<String>,
        heirs: &[RunId],
        ctx: &mut ApplyContext<'_>,
    ) {
        let mut relied_on = BTreeSet::new();
        for &id in heirs {
            let Some(heir) = self.run(&id).filter(|_| !left.is_empty()) else {
                break;
            };
            let skipped = heir.tasks(step, 0).filter(|view| is_duplicate(view.task));
            let (items, subjects): (Vec<_>, BTreeSet<_>) = skipped
                .filter_map(|view| Some((view.item, left.get(subject(heir, step, view.task)?)?.clone())))
                .unzip();
            if items.is_empty() || !self.can_take_over(heir, step) {
                relied_on.extend(subjects);
                continue;
            }
            left.retain(|subject| !subjects.contains(subject));
            let detail = json!({"step": heir.declared(step).name, "from": from, "tasks": items.len()});
            if heir.status.is_end() {
                self.runs.reopen(id);
            }
            self.with_run(id, ctx, |run, ctx| run.retry(&[(step, items)], ctx));
            self.runs.index_duplicates(id);
            self.record(ctx, "run.take_over", id.to_string(), &detail);
        }
        let lost = left.intersection(&relied_on).count();
        if let Some(run) = self.run(&from).filter(|_| lost > 0) {
            let name = &run.declared(step).name;
            let alarm = format!(
                "other runs relied on step {name} of the cancelled run {from}, and none can take it over"
            );
            self.record(
                ctx,
                "run.alarm",
                from.to_string(),
                &json!({"alarm": alarm, "tasks": lost}),
            );
            ctx.out.others.push(Effect::Alarm(alarm));
        }
    }

    /// The conditions under which a person could retry the run.
    fn can_take_over(&self, heir: &Run, step: u16) -> bool {
        let mut finally = heir.steps.iter().skip(heir.manifest().steps.len());
        // A gate's condition is evaluated only if the whole step is opened again.
        let keeps_gate =
            heir.declared(step).gate.is_none() || heir.steps[usize::from(step)].status == StepStatus::Skipped;
        let can_go_on = match heir.status.is_end() {
            false => finally.all(|step| step.status == StepStatus::Waiting),
            true => {
                self.runs.active().len() < ACTIVE_RUNS_MAX
                    && self.check_claims_again(heir.id).is_ok()
                    && self.check_retry_after_restore(heir).is_ok()
                    && self.ancestor_that_may_retry(heir).is_none()
            }
        };
        keeps_gate && can_go_on && !heir.failed && heir.undo.is_nothing()
    }
}

fn is_duplicate(task: &Task) -> bool {
    task.status == TaskStatus::Skipped && task.error.as_ref().is_some_and(|why| why.code == DUPLICATE)
}
