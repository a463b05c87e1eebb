//! Validates and applies the planner's decisions. A decision's inputs are either final (the outcomes of finished steps)
//! or checked here. Reopening a step makes all earlier decisions stale. A stale decision changes nothing.

use std::sync::Arc;

use playbook::manifest::{DelayEnd, Gate};
use serde_json::json;

use super::duplicates::Duplicates;
use super::steps::{Shared, StepStatus};
use super::tasks::{Task, TaskStatus};
use super::{Run, RunStatus};
use crate::command::{Decision, Gated, InitialOutcome, NewTasks, Verdict};
use crate::effect::Reply;
use crate::id::RunId;
use crate::limits::STEP_TASKS_MAX;
use crate::state::outbox::RunContext;
use crate::state::timers::Timer;
use crate::state::{ApplyContext, State};
use crate::stored_reasons::failure_of;
use crate::time::Timestamp;

impl State {
    pub(in crate::state) fn decide(
        &mut self,
        seen_index: u64,
        decisions: &[Decision],
        ctx: &mut ApplyContext<'_>,
    ) -> Reply {
        let mut stale = 0;
        for decision in decisions {
            let id = decision.run();
            ctx.out.decided.insert(id);
            let duplicates = self.runs.duplicates(decision, self.now);
            let has_key = duplicates.is_some();
            let is_cancelled = self
                .run(&id)
                .is_some_and(|run| run.status == RunStatus::Cancelling);
            let took = self
                .with_run(id, ctx, |run, ctx| {
                    // A `Repeat` names its round, so several loops can repeat in one command.
                    let is_of_this_round =
                        run.repeats.began_at <= seen_index || matches!(decision, Decision::Repeat { .. });
                    let fresh = !run.status.is_end() && run.reopened_at <= seen_index && is_of_this_round;
                    let took = fresh && run.decide(decision, &duplicates.unwrap_or_default(), ctx);
                    if took {
                        run.touch(ctx);
                    }
                    took
                })
                .unwrap_or(false);
            if !took {
                stale += 1;
            } else if has_key {
                self.runs.index_duplicates(id);
            } else if matches!(decision, Decision::End { .. }) {
                self.run_ended(id, ctx);
                if is_cancelled {
                    self.hand_over_shared_work(id, ctx);
                }
            } else if let Decision::Close { step, .. } = decision {
                self.record_step_end(id, *step, ctx);
            } else if let Decision::Undo { steps, .. } = decision {
                self.record_undo(id, steps, ctx);
            } else if let Decision::Listen { .. } = decision {
                self.note_listeners_changed(ctx);
            }
        }
        Reply::Decided { stale }
    }

    fn record_step_end(&mut self, id: RunId, step: u16, ctx: &ApplyContext<'_>) {
        let Some(run) = self.runs.get(&id) else { return };
        let details = Vec::from_iter(run.ends_to_record(step).into_iter().map(|step| {
            let state = &run.steps[usize::from(step)];
            json!({"step": run.declared(step).name, "status": state.status.as_str(), "reason": state.reason})
        }));
        for detail in details {
            self.record(ctx, "step.end", id.to_string(), &detail);
        }
    }

    pub(in crate::state) fn run_ended(&mut self, id: RunId, ctx: &mut ApplyContext<'_>) {
        self.cover_files_of(id);
        let spares_held = self.feature_level() >= crate::level::SAFEKEEPING_LEVEL;
        let spares_changes = self.feature_level() >= crate::level::OUTBREAK_LEVEL;
        let trimmed = self.runs.finish(id, spares_changes, |run| {
            spares_held && self.holds.covers(crate::command::Kept::Run(run))
        });
        trimmed.into_iter().for_each(|run| self.measures.trim_run(run));
        let Some(run) = self.runs.get(&id) else { return };
        let mut detail = json!({"status": run.status.as_str(), "reason": run.reason});
        let rollback = run.rollback_status();
        if !rollback.is_empty() {
            detail["rollback"] = json!(rollback);
        }
        self.record(ctx, "run.end", id.to_string(), &detail);
        ctx.out.triggers |= self.release_claims_of(id);
        self.note_run_end(id);
        self.fire_run_ended(id);
        self.child_ended(id, ctx);
    }
}

impl Run {
    /// Applies a decision. Returns false, and changes nothing, if it is stale.
    fn decide(&mut self, decision: &Decision, duplicates: &Duplicates, ctx: &mut RunContext<'_>) -> bool {
        if let Some(step) = decision.step()
            && usize::from(step) >= self.steps.len()
        {
            return false;
        }
        if self.paused_at.is_some() && !matches!(decision, Decision::Judge { .. }) {
            return false;
        }
        match decision {
            Decision::Delay { step, end, .. } => self.delay(*step, *end, ctx),
            Decision::Soak { step, .. } => self.soak(*step, ctx),
            Decision::Open {
                step,
                shared,
                from,
                tasks,
                gated,
                ..
            } => self.open(
                *step,
                shared.as_ref(),
                (*from, tasks),
                gated.as_ref(),
                duplicates,
                ctx,
            ),
            Decision::Ask {
                step,
                text,
                defaults,
                dedupe,
                ..
            } => self.ask_question(*step, text, defaults, *dedupe, ctx),
            Decision::Listen { step, .. } => self.listen(*step, ctx),
            Decision::Assign { step, .. } => {
                let state = &self.steps[usize::from(*step)];
                state.status == StepStatus::Running && !state.stopped && self.assign_ready(*step, ctx)
            }
            Decision::Judge { step, verdicts, .. } => {
                let mut took = false;
                for (item, attempt, verdict) in verdicts {
                    took |= self.judge(*step, *item, *attempt, verdict, ctx);
                }
                took
            }
            Decision::Stop { step, reason, .. } => {
                let state = &mut self.steps[usize::from(*step)];
                if state.status != StepStatus::Running || state.stopped {
                    return false;
                }
                state.reason.clone_from(reason);
                self.stop_step(*step, "step_failed", ctx);
                true
            }
            Decision::Close {
                step,
                status,
                reason,
                output,
                ..
            } => self.close(*step, *status, reason, output.clone(), ctx),
            Decision::Repeat {
                step,
                round,
                collected,
                ..
            } => self.begin_round(*step, *round, collected, ctx),
            Decision::Undo { steps, .. } => self.append_undo(steps),
            Decision::End { outputs, problem, .. } => self.finish(outputs, problem, ctx),
        }
    }

    fn delay(&mut self, step: u16, end: Option<DelayEnd>, ctx: &mut RunContext<'_>) -> bool {
        let delay_ms = self.declared(step).delay_ms;
        let id = self.id;
        let state = &mut self.steps[usize::from(step)];
        if state.status != StepStatus::Waiting || state.due_at.is_some() {
            return false;
        }
        let due_at = match end {
            None => ctx.now.plus_ms(delay_ms),
            Some(DelayEnd::AfterMs(ms)) => ctx.now.plus_ms(ms),
            Some(DelayEnd::AtMs(ms)) => ctx.now.max(Timestamp(ms)),
        };
        state.due_at = Some(due_at);
        ctx.timers.change(Timer::Step(id, step), None, Some(due_at));
        true
    }

    fn soak(&mut self, step: u16, ctx: &mut RunContext<'_>) -> bool {
        let soak_ms = self.declared(step).strategy.soak_ms;
        let id = self.id;
        if !self.is_between_groups(step) {
            return false;
        }
        let state = &mut self.steps[usize::from(step)];
        if state.stopped || state.due_at.is_some() {
            return false;
        }
        let due_at = ctx.now.plus_ms(soak_ms);
        state.due_at = Some(due_at);
        ctx.timers.change(Timer::Step(id, step), None, Some(due_at));
        true
    }

    /// Whether all groups opened so far are complete and finished, and more will follow.
    fn is_between_groups(&self, step: u16) -> bool {
        let state = &self.steps[usize::from(step)];
        state.status == StepStatus::Running && state.counts.open() == 0 && self.groups_of(step).is_between()
    }

    /// Whether all tasks of the next group to be released have been opened.
    pub(crate) fn is_group_whole(&self, step: u16) -> bool {
        self.steps[usize::from(step)].is_complete() || self.groups_of(step).is_whole()
    }

    fn open(
        &mut self,
        step: u16,
        shared: Option<&Shared>,
        (from, tasks): (u32, &NewTasks),
        gated: Option<&Gated>,
        duplicates: &Duplicates,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        let over = self.status == RunStatus::Cancelling || self.failed;
        let follows = self.declared(step).follows();
        let by_itself = follows && !self.declared(step).strategy.barrier;
        let begins = self.steps[usize::from(step)].status == StepStatus::Waiting;
        // A failed run lets started steps continue, but no further host advances to them. A cancelled run stops them.
        let refused = over && !self.is_finally(step) && (begins || by_itself || !self.failed);
        let too_early = self.groups_of(step).is_between() && !self.is_between_groups(step);
        let state = &mut self.steps[usize::from(step)];
        match (state.status, shared) {
            _ if refused || state.stopped || state.is_timed() => return false,
            // In a step that follows host by host, hosts arrive in any order.
            _ if follows && matches!(tasks, NewTasks::Hosts { .. }) => return false,
            (StepStatus::Waiting, Some(shared)) if from == 0 => {
                let has_set = shared.is_call() || self.targets.contains_key(&shared.set);
                if shared.total as usize > STEP_TASKS_MAX || !has_set {
                    return false;
                }
                state.shared = Some(shared.clone());
                state.status = StepStatus::Running;
                state.started_at = Some(ctx.now);
            }
            (StepStatus::Running, shared) if from as usize == state.tasks.len() && !too_early => {
                // A retry may have changed the step's list.
                if let (Some(own), Some(shared)) = (&mut state.shared, shared) {
                    if shared.total < from || shared.total as usize > STEP_TASKS_MAX {
                        return false;
                    }
                    own.total = shared.total;
                    own.chosen.clone_from(&shared.chosen);
                }
            }
            _ => return false,
        }
        (state.due_at, state.due) = (None, false);
        if shared.is_some_and(|shared| shared.chosen.is_some()) {
            self.update_free_hosts(step);
            // The hosts that were not chosen need not wait for this step.
            self.step_has_moved(step);
        }
        let groups = self.groups_of(step);
        let shared = self.steps[usize::from(step)]
            .shared
            .as_ref()
            .expect("an open step has what its tasks share");
        let hosts = match shared.is_call() {
            true => shared.total,
            false => self.targets[&shared.set].len() as u32,
        };
        let gate = self.gate_in_force(step, ctx).cloned();
        let is_gated = gated_items(gate.as_ref(), gated);
        let now = ctx.now;
        let make = |host: u32, item: u32| Task {
            status: if is_gated(item) {
                TaskStatus::Gated
            } else {
                TaskStatus::Waiting
            },
            ..Task::new(host, now)
        };
        match tasks {
            NewTasks::Hosts { count } => {
                for host in (from..hosts).take((*count).min(groups.free_slots()) as usize) {
                    let task = self.take_earlier_result(step, make(host, host));
                    self.open_task(step, duplicates.skip(self, step, task), ctx);
                }
            }
            NewTasks::Each(tasks) => {
                for (item, new) in (from..).zip(groups.fill(tasks.iter()).collect::<Vec<_>>()) {
                    let came = !follows || self.steps[usize::from(step)].free.remove(&new.host);
                    if new.host >= hosts || !came {
                        continue;
                    }
                    let mut task = make(new.host, item);
                    task.item.clone_from(&new.item);
                    task.parameters.clone_from(&new.parameters);
                    match &new.born {
                        None => {}
                        Some(InitialOutcome::Skipped) => task.status = TaskStatus::Skipped,
                        Some(InitialOutcome::Failed(why)) => {
                            task.status = TaskStatus::Failed;
                            task.error = Some(Box::new(why.clone()));
                        }
                    }
                    let task = self.take_earlier_result(step, task);
                    self.open_task(step, duplicates.skip(self, step, task), ctx);
                }
            }
        }
        let problem = gated.and_then(|gated| gated.problem.clone());
        self.steps[usize::from(step)].gate_problem = problem.unwrap_or_default();
        self.oversee_opened(step, from, ctx);
        self.hold_for_signatures(step, from..self.steps[usize::from(step)].tasks.len() as u32, ctx);
        self.ask_approval(step, ctx);
        self.assign_ready(step, ctx);
        true
    }

    /// Hands out the next tasks, unless the policy holds them back. This is the only way for a task to reach a host.
    /// Returns whether anything changed.
    fn assign_ready(&mut self, step: u16, ctx: &mut RunContext<'_>) -> bool {
        let mut next = self.next_to_assign(step);
        let is_changed = !next.is_empty();
        // Refused and held tasks leave room for others. Each pass removes at least one more, so the loop ends.
        while self.refuse_allow_listed(step, &next, ctx)
            || self.refuse_protected(step, &next, ctx)
            || self.hold_for_policy(step, &next, ctx)
            || self.hold_for_signatures(step, next.iter().copied(), ctx)
            || self.spare_held_measures(step, &next, ctx)
        {
            next = self.next_to_assign(step);
        }
        self.count_for_caps(step, &next, ctx);
        for item in next {
            self.assign(step, item, ctx);
        }
        is_changed
    }

    /// Ready tasks, in order, as many as the step's `max_parallel` leaves room for.
    fn next_to_assign(&self, step: u16) -> Vec<u32> {
        let max = self.parallel_max(step);
        let state = &self.steps[usize::from(step)];
        let room = max.saturating_sub(state.counts.in_flight()) as usize;
        let ready = self.ready(step);
        match state.retried_at {
            None => ready.take(room).collect(),
            Some(_) => {
                // Fewest attempts first, so that tasks blocked by the failure of others are not blocked again.
                let mut ready: Vec<u32> = ready.collect();
                ready.sort_by_key(|&item| state.tasks[item as usize].attempt);
                ready.truncate(room);
                ready
            }
        }
    }

    fn judge(
        &mut self,
        step: u16,
        item: u32,
        attempt: u32,
        verdict: &Verdict,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        let Some(task) = self.steps[usize::from(step)].tasks.get(item as usize) else {
            return false;
        };
        if task.status != TaskStatus::Judging || task.attempt != attempt {
            return false;
        }
        let known = task.error.as_deref().cloned();
        match verdict {
            Verdict::Probe(look) => return self.probe(step, item, look, ctx),
            Verdict::Unknown { error } => {
                self.end(step, item, TaskStatus::Unknown, Some(error.clone()), ctx);
            }
            Verdict::Succeeded => {
                if self.end_probe(step, item).is_some() {
                    // The probe's output is not the task's output.
                    self.task_mut(step, item).output = None;
                }
                self.end(step, item, TaskStatus::Succeeded, None, ctx);
            }
            Verdict::Failed { error, again } => {
                if self.end_probe(step, item).is_some() {
                    self.task_mut(step, item).output = None;
                }
                let why = error
                    .clone()
                    .or(known)
                    .unwrap_or_else(|| crate::state::runs::task_lifecycle::error("failed", ""));
                self.fail(step, item, why, Some(*again), ctx);
            }
        }
        true
    }

    /// Ends a step whose tasks have all ended. Returns false if it cannot end yet, or has already ended.
    pub(in crate::state) fn close(
        &mut self,
        step: u16,
        status: StepStatus,
        reason: &str,
        output: Option<Arc<str>>,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        let question = self.is_question(step);
        let state = &self.steps[usize::from(step)];
        let ready = match state.status {
            StepStatus::Waiting => true,
            StepStatus::Running if self.is_wait(step) => state.due,
            StepStatus::Running if question => ctx.approvals.waiting_ids(self.id, step).is_empty(),
            StepStatus::Running => {
                state.counts.open() == 0 && (state.is_complete() || self.has_followed(step))
            }
            _ => false,
        };
        if !ready || !status.is_end() {
            return false;
        }
        let state = &mut self.steps[usize::from(step)];
        state.signing = crate::state::Signing::default();
        state.started_at.get_or_insert(ctx.now);
        state.output = output;
        self.end_step(step, status, reason, ctx);
        if matches!(status, StepStatus::Failed | StepStatus::Unknown)
            && self.must_not_fail(step)
            && !self.failed
        {
            self.failed = true;
            self.drop_questions(ctx);
            if self.reason.is_empty() {
                self.reason = failure_of(&self.declared(step).name, status, reason);
            }
        }
        true
    }

    fn finish(&mut self, outputs: &Arc<str>, problem: &Option<String>, ctx: &mut RunContext<'_>) -> bool {
        if self.undo.wanted || !self.steps.iter().all(|step| step.status.is_end()) {
            return false;
        }
        if let Some(then) = self.undo.then.take() {
            self.status = then;
            self.ended_at = Some(ctx.now);
            return true;
        }
        self.status = match self.status {
            RunStatus::Cancelling => RunStatus::Cancelled,
            _ if self.failed => RunStatus::Failed,
            _ => match problem {
                Some(problem) => {
                    self.reason.clone_from(problem);
                    RunStatus::Failed
                }
                None => RunStatus::Succeeded,
            },
        };
        // The leader rendered it from JSON values: it parses.
        self.outputs = serde_json::from_str(outputs).ok().map(Arc::new);
        self.ended_at = Some(ctx.now);
        ctx.timers.change(Timer::Run(self.id), self.deadline, None);
        self.deadline = None;
        true
    }
}

/// Which new tasks wait for people. A gate without a condition holds all of them back, whatever the leader says.
fn gated_items<'a>(gate: Option<&'a Gate>, gated: Option<&'a Gated>) -> impl Fn(u32) -> bool + 'a {
    move |item| match gate {
        None => false,
        Some(gate) if gate.when.is_none() => true,
        // The ranges are in order: the last that begins at or before the item holds it, or none does.
        Some(_) => gated.is_some_and(|gated| {
            let after = gated.items.partition_point(|&(first, _)| first <= item);
            gated.items[..after].last().is_some_and(|&(_, last)| item <= last)
        }),
    }
}
