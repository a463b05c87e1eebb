//! Operator commands for active and finished runs: pause, resume, retry and settle.
//!
//! - **Pause** stops the run's clock. Nothing is opened, assigned or ended. Tasks already on agents continue, with
//!   their deadlines. All other timers are frozen: queue time, retry backoff, delays, soaks, approvals and the run's
//!   timeout. **Resume** extends each by the time paused, and asks again where an approval or an open request is over
//!   an hour old.
//! - **Retry** gives unsuccessful tasks another attempt with an unused number, plus the attempts left in the playbook's
//!   own `retry`. A task whose approval is missing or too old needs approval again. Steps decided by the old outcome
//!   are reset: skipped steps, steps that only compute values, and `finally`. Completed work is kept.
//! - **Settle** replaces `unknown` with an outcome given by a person, or reported late by the task's agent. It only
//!   records the outcome; a retry acts on it.
//!
//! A decision made before a retry or a settlement may depend on an outcome that has since changed. The run's
//! `reopened_at` fences off such decisions.

use catalogue::Impact;
use playbook::manifest::ComputedDelay;
use serde_json::json;

use super::children::Cascade;
use super::steps::{StepState, StepStatus};
use super::task_lifecycle::error;
use super::tasks::{Task, TaskStatus};
use super::undo::TaskEffect;
use super::{Run, RunStatus};
use crate::codes::{ALLOW_LISTED, DONE_BEFORE, PROTECTED};
use crate::command::TaskError;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::{AgentId, RunId, TaskKey};
use crate::limits::{ACTIVE_RUNS_MAX, MESSAGE_BYTES_MAX};
use crate::state::fleet::agents::Agents;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::outbox::RunContext;
use crate::state::timers::Timer;
use crate::state::{ApplyContext, State};
use crate::stored_reasons::RUN_TIMED_OUT;
use playbook::manifest::FanOut;

impl State {
    pub(in crate::state) fn pause_run(
        &mut self,
        id: RunId,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        within("bytes of the reason", reason.len(), MESSAGE_BYTES_MAX)?;
        let run = self.known_run(id)?;
        if !matches!(run.status, RunStatus::Running | RunStatus::RollingBack) {
            return Err(Refusal::State(format!(
                "run {id} is {}: there is nothing to pause",
                run.status_name()
            )));
        }
        let goes_on = run.paused_at.is_none();
        if goes_on {
            self.with_run(id, ctx, Run::pause);
        }
        if goes_on || self.keep_paused_after_stop(id) {
            self.record(ctx, "run.pause", id.to_string(), &json!({"reason": reason}));
        }
        Ok(Reply::Done)
    }

    pub(in crate::state) fn resume_run(
        &mut self,
        id: RunId,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let run = self.known_run(id)?;
        if run.status.is_end() {
            return Err(Refusal::State(format!("run {id} is over: {}", run.status_name())));
        }
        if let Some(since) = run.paused_at {
            self.with_run(id, ctx, Run::resume);
            let paused_ms = self.now.0 - since.0;
            self.record(
                ctx,
                "run.resume",
                id.to_string(),
                &json!({"paused_ms": paused_ms}),
            );
        }
        Ok(Reply::Done)
    }

    pub(in crate::state) fn retry_run(
        &mut self,
        id: RunId,
        step: Option<u16>,
        unknown: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let run = self.known_run(id)?;
        if run.trimmed {
            return Err(Refusal::State(format!(
                "the tasks of run {id} were dropped to make room: start a new run"
            )));
        }
        if let Some(next) = run.continued_by.filter(|_| !run.undoes_something()) {
            return Err(Refusal::State(format!(
                "run {next} continues run {id}: retry that one, so that nothing is done twice"
            )));
        }
        self.check_retry_after_restore(run)?;
        if run.undo.wanted {
            return Err(Refusal::State(format!(
                "run {id} is about to be rolled back: try again what undoes it, if that fails"
            )));
        }
        if let Some(above) = self.ancestor_that_may_retry(run) {
            return Err(Refusal::State(format!(
                "run {above} goes on with the step that began run {id}, and may begin it anew by itself: wait for its end, or cancel it, so that nothing is done twice"
            )));
        }
        // Once a run has undo steps, only those can be retried.
        let undoing = run.undoes_something();
        let by_people = run.status == RunStatus::Cancelled && run.reason != RUN_TIMED_OUT;
        if run.status == RunStatus::Cancelling || (by_people && !undoing) {
            return Err(Refusal::State(format!(
                "run {id} is {} ({}): what was stopped with its run is not tried again, start a new run",
                run.status_name(),
                run.reason
            )));
        }
        let declared = run.steps.iter().take(usize::from(run.manifest().step_count()));
        let mut finally = declared.skip(run.manifest().steps.len());
        let rolling_back = run.status == RunStatus::RollingBack;
        if !run.status.is_end() && !rolling_back && finally.any(|step| step.status != StepStatus::Waiting) {
            return Err(Refusal::State(format!(
                "the `finally` of run {id} goes on: retry when the run is over"
            )));
        }
        if step.is_some_and(|step| !run.tried_again().contains(&step)) {
            return Err(Refusal::Invalid(if undoing {
                format!("run {id} was rolled back: only what undoes its steps is tried again")
            } else {
                "only the run's steps are tried again: `finally` runs again by itself".into()
            }));
        }
        let again = run.to_retry(step, unknown, &self.agents);
        if again.is_empty() {
            let open: usize = run.tried_again().map(|step| run.tasks_in_doubt(step)).sum();
            let is_settled = |step: u16| {
                let tasks = 0..run.steps[usize::from(step)].tasks.len() as u32;
                tasks
                    .into_iter()
                    .all(|item| run.has_done(step, item) != TaskEffect::Perhaps)
            };
            let hint = match open {
                0 if !run.not_undone().is_empty() => {
                    format!("; what is not undone yet, `cordon run rollback {id}` undoes")
                }
                0 => String::new(),
                1 if run.tried_again().all(is_settled) => {
                    "; 1 had done its work all the same: if it does no harm to do it again, give `--unknown`"
                        .to_owned()
                }
                n if run.tried_again().all(is_settled) => format!(
                    "; {n} had done their work all the same: if it does no harm to do them again, give `--unknown`"
                ),
                n => format!(
                    "; {n} may have been done: say what became of them with `cordon run settle`, or, if it does no harm to do them again, give `--unknown`"
                ),
            };
            return Err(Refusal::State(format!(
                "nothing of run {id} is to be tried again{hint}"
            )));
        }
        let tasks = again
            .iter()
            .flat_map(|(step, items)| items.iter().map(|item| run.key(*step, *item)));
        let goes_on = |child: &&Run| !child.status.is_end();
        if let Some(child) = tasks.flat_map(|task| self.children_of_task(task)).find(goes_on) {
            return Err(Refusal::State(format!(
                "run {}, which run {id} began, is {}: try again when it is over, so that nothing is done twice",
                child.id,
                child.status_name()
            )));
        }
        if run.status.is_end() {
            within("active runs", self.runs.active().len() + 1, ACTIVE_RUNS_MAX)?;
            self.check_claims_again(id)?;
            self.runs.reopen(id);
        }
        let names: Vec<_> = again
            .iter()
            .map(|(step, items)| (run_step_name(&self.runs, id, *step), items.len()))
            .collect();
        self.note_retry(id, ctx.actor);
        self.with_run(id, ctx, |run, ctx| run.retry(&again, ctx));
        self.record(
            ctx,
            "run.retry",
            id.to_string(),
            &json!({"steps": names, "unknown": unknown}),
        );
        Ok(Reply::Done)
    }

    pub(in crate::state) fn settle_task(
        &mut self,
        key: TaskKey,
        succeeded: bool,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        within("bytes of the reason", reason.len(), MESSAGE_BYTES_MAX)?;
        if reason.is_empty() {
            return Err(Refusal::Invalid("say by what it was found out".into()));
        }
        let run = self.known_run(key.run)?;
        let task = run
            .steps
            .get(usize::from(key.step))
            .and_then(|step| step.tasks.get(key.item as usize));
        let Some(task) = task else {
            let known = usize::from(key.step) < run.steps.len();
            let step = known.then(|| run.declared(key.step).name.as_str());
            return Err(not_found(
                "task",
                &format!("{}/{}", step.unwrap_or("?"), key.item),
            ));
        };
        let in_doubt = task.status.is_end() && run.has_done(key.step, key.item) == TaskEffect::Perhaps;
        if !in_doubt {
            return Err(Refusal::State(format!(
                "the task is {}: only what is unknown is settled",
                task.status.as_str()
            )));
        }
        if run.rollback_status() == "running" {
            return Err(Refusal::State(format!(
                "run {} is being rolled back, by what is known now: settle when that is over",
                key.run
            )));
        }
        let agent: Option<AgentId> = run.agent_of(key.step, key.item).cloned();
        let name = run.declared(key.step).name.clone();
        let said = if succeeded { "succeeded" } else { "failed" };
        self.with_task(key, ctx, |run, ctx| {
            run.settle(key.step, key.item, succeeded, reason, ctx);
        });

        let detail = json!({"step": name, "item": key.item, "agent": agent, "as": said, "reason": reason});
        self.record(ctx, "task.settle", key.run.to_string(), &detail);
        Ok(Reply::Done)
    }

    /// The nearest ancestor of a finished run whose task for this branch is still open, and so may retry it.
    pub(super) fn ancestor_that_may_retry(&self, run: &Run) -> Option<RunId> {
        let mut run = run;
        while let Some(parent) = run.parent.filter(|_| run.status.is_end()) {
            let task = parent.attempt.task;
            let above = self.runs.get(&task.run)?;
            let began = above
                .steps
                .get(usize::from(task.step))?
                .tasks
                .get(task.item as usize);
            if began.is_some_and(|task| !task.status.is_end()) {
                return Some(above.id);
            }
            run = above;
        }
        None
    }

    pub(in crate::state) fn known_run(&self, id: RunId) -> Result<&Run, Refusal> {
        self.runs
            .get(&id)
            .ok_or_else(|| not_found("run", &id.to_string()))
    }
}

fn run_step_name(runs: &crate::state::runs::Runs, id: RunId, step: u16) -> String {
    runs.get(&id)
        .map_or(String::new(), |run| run.declared(step).name.clone())
}

impl Run {
    /// The run's status, for display.
    pub fn status_name(&self) -> &'static str {
        match self.status {
            RunStatus::Running | RunStatus::RollingBack if self.paused_at.is_some() => "paused",
            status => status.as_str(),
        }
    }

    /// Whether any part of the run was retried or settled.
    pub(crate) fn was_tried_again(&self) -> bool {
        self.reopened_at > 0
    }

    /// Whether the task's timer is frozen: the run is paused, and no agent holds the task.
    pub(crate) fn stands_still(&self, step: u16, item: u32) -> bool {
        let status = self.task(step, item).status;
        // A child run that the task started or rolls back is paused too.
        let runs = self.begins_run(step) || self.undoes_runs(step);
        let in_a_run = status == TaskStatus::Started && runs;
        self.paused_at.is_some() && (in_a_run || matches!(status, TaskStatus::Waiting | TaskStatus::Backoff))
    }

    pub(in crate::state) fn pause(&mut self, ctx: &mut RunContext<'_>) {
        self.paused_at = Some(ctx.now);
        ctx.out.cascade.push(Cascade::Pause(self.id));
        for (timer, at) in self.frozen_timers() {
            ctx.timers.change(timer, Some(at), None);
        }
        for approval in ctx.approvals.waiting_of(self.id) {
            let timer = Timer::Approval(approval.id);
            ctx.timers.change(timer, Some(approval.expires_at), None);
        }
        self.touch(ctx);
    }

    /// Resumes the run, if it is paused.
    pub(super) fn resume(&mut self, ctx: &mut RunContext<'_>) {
        if self.paused_at.is_some() {
            self.restart_clock(ctx);
            self.ask_after_pause(ctx);
        }
    }

    /// Restarts the run's clock, if it is paused, and extends the frozen deadlines.
    pub(super) fn restart_clock(&mut self, ctx: &mut RunContext<'_>) {
        let Some(since) = self.paused_at else { return };
        ctx.out.cascade.push(Cascade::Resume(self.id, since));
        let lost_ms = ctx.now.0 - since.0;
        for step in 0..self.steps.len() as u16 {
            let has_date = matches!(self.declared(step).computed_delay, Some(ComputedDelay::Until(_)));
            let state = &mut self.steps[usize::from(step)];
            // A pause does not move a date.
            if state.is_timed() && !(has_date && state.status == StepStatus::Waiting) {
                state.due_at = state.due_at.map(|at| at.plus_ms(lost_ms));
            }
            for item in 0..state.tasks.len() as u32 {
                if !self.stands_still(step, item) {
                    continue;
                }
                let task = self.task_mut(step, item);
                // A task queued during the pause lost only the time since then.
                let lost_ms = ctx.now.0 - since.max(task.queued_at).0;
                task.queued_at = task.queued_at.plus_ms(lost_ms);
                task.opened_at = task.opened_at.plus_ms(lost_ms);
                task.wake = task.wake.map(|at| at.plus_ms(lost_ms));
            }
        }
        self.deadline = self.deadline.map(|at| at.plus_ms(lost_ms));
        let still = self.frozen_timers();
        self.paused_at = None;
        for (timer, at) in still {
            ctx.timers.change(timer, None, Some(at));
        }
        let asked: Vec<_> = ctx.approvals.waiting_of(self.id).map(|a| a.id).collect();
        for id in asked {
            if let Some(approval) = ctx.approvals.get_mut(id) {
                let lost_ms = ctx.now.0 - since.max(approval.created_at).0;
                approval.expires_at = approval.expires_at.plus_ms(lost_ms);
                let timer = Timer::Approval(id);
                ctx.timers.change(timer, None, Some(approval.expires_at));
                ctx.out.approvals = true;
            }
        }
        self.touch(ctx);
    }

    /// The deadlines that are frozen while the run is paused.
    fn frozen_timers(&self) -> Vec<(Timer, crate::time::Timestamp)> {
        let mut all: Vec<_> = self
            .deadline
            .map(|at| (Timer::Run(self.id), at))
            .into_iter()
            .collect();
        for step in 0..self.steps.len() as u16 {
            let state = &self.steps[usize::from(step)];
            if let Some(at) = state.due_at.filter(|_| state.is_timed()) {
                all.push((Timer::Step(self.id, step), at));
            }
            for (item, task) in (0u32..).zip(&state.tasks) {
                if let Some(at) = task.wake.filter(|_| self.stands_still(step, item)) {
                    all.push((Timer::Task(self.key(step, item)), at));
                }
            }
        }
        all
    }

    /// The steps whose tasks a person may retry.
    fn tried_again(&self) -> std::ops::Range<u16> {
        match self.undoes_something() {
            false => 0..self.manifest().steps.len() as u16,
            true => self.manifest().step_count()..self.steps.len() as u16,
        }
    }

    /// The steps that a retry reopens, each with the tasks that get another attempt. A step is listed without tasks if
    /// its recorded status no longer matches its tasks, or if it failed before it had any.
    fn to_retry(&self, only: Option<u16>, unknown: bool, agents: &Agents) -> Vec<(u16, Vec<u32>)> {
        let mut all = Vec::new();
        for step in self.tried_again() {
            let state = &self.steps[usize::from(step)];
            let missed = self.has_missed_hosts(step);
            let undecided = matches!(state.status, StepStatus::Waiting | StepStatus::Skipped);
            if only.is_some_and(|only| only != step) || (undecided && !missed) || self.is_past(step) {
                continue;
            }
            let items: Vec<u32> = (0..state.tasks.len() as u32)
                .filter(|&item| {
                    let agent = agents.get_of(self, step, item);
                    let denied = !state.is_call_at(item) && agent.is_none_or(|agent| agent.revoked.is_some());
                    !denied
                        && may_be_tried_again(self.task(step, item), unknown)
                        && (unknown || !self.is_done(step, item))
                })
                .collect();
            let counts = &state.counts;
            let clean = counts.failed + counts.expired + counts.cancelled + counts.unknown == 0;
            // The step was still waiting when the run timed out.
            let cut_short = state.status == StepStatus::Cancelled
                && state.tasks.is_empty()
                && self.reason == RUN_TIMED_OUT;
            let unfounded =
                cut_short || (matches!(state.status, StepStatus::Failed | StepStatus::Unknown) && clean);
            if !items.is_empty() || unfounded || missed {
                all.push((step, items));
            }
        }
        // If the run stays failed anyway, only tasks are retried: no step starts.
        if !self.undoes_something() && self.fails_without(&all) {
            all.retain(|(_, items)| !items.is_empty());
        }
        all
    }

    /// How many tasks only `--unknown` tries again.
    fn tasks_in_doubt(&self, step: u16) -> usize {
        let tasks = (0u32..).zip(&self.steps[usize::from(step)].tasks);
        let doubtful = |&(item, task): &(u32, &Task)| {
            may_be_tried_again(task, true) && (task.status == TaskStatus::Unknown || self.is_done(step, item))
        };
        tasks.filter(doubtful).count()
    }

    /// Whether a task with impact above `collect` took effect, or may have. Retrying it requires `--unknown`.
    fn is_done(&self, step: u16, item: u32) -> bool {
        let shared = self.steps[usize::from(step)].shared.as_ref();
        shared.is_some_and(|shared| shared.impact > Impact::Collect)
            && self.has_done(step, item) != TaskEffect::Nothing
    }

    /// Whether a step outside `again` has ended in a way that fails the run.
    fn fails_without(&self, again: &[(u16, Vec<u32>)]) -> bool {
        (0..self.manifest.steps.len() as u16).any(|step| {
            let status = self.steps[usize::from(step)].status;
            matches!(status, StepStatus::Failed | StepStatus::Unknown)
                && self.must_not_fail(step)
                && again.iter().all(|(other, _)| *other != step)
        })
    }

    /// Reopens these steps, and resets the steps that were decided by their outcomes.
    pub(super) fn retry(&mut self, again: &[(u16, Vec<u32>)], ctx: &mut RunContext<'_>) {
        self.reopened_at = ctx.index;
        let steps = self.manifest.steps.len();
        for (step, items) in again {
            let state = &mut self.steps[usize::from(*step)];
            if state.tasks.is_empty() || state.status == StepStatus::Skipped {
                state.begin_again();
                continue;
            }
            self.stop_timer(*step, ctx);
            let state = &mut self.steps[usize::from(*step)];
            state.reopen();
            state.retried_at = Some(ctx.now);
            if matches!(self.declared(*step).over, FanOut::ForEach { .. }) {
                // The step's list may have changed since the step stopped.
                self.steps[usize::from(*step)].may_grow();
            }
            let items = &self.items_still_chosen(*step, items, again);
            let asked = self.items_needing_approval(*step, items, ctx);
            for &item in items {
                self.try_again(*step, item, ctx);
            }
            self.hold_back(*step, &asked, ctx);
            self.hold_for_policy(*step, items, ctx);
            self.ask_approval(*step, ctx);
        }
        if self.undoes_something() {
            if self.status.is_end() {
                self.roll_back(ctx);
            }
            self.touch(ctx);
            return;
        }
        let finally = steps..usize::from(self.manifest.step_count());
        for number in 0..self.steps.len() {
            if self.is_past(number as u16) {
                continue;
            }
            let state = &mut self.steps[number];
            // The run's failure cancelled this step: a run cancelled by a person is never retried.
            let cut_short = state.status == StepStatus::Cancelled;
            if state.status == StepStatus::Skipped
                || (state.status.is_end() && finally.contains(&number))
                || (cut_short && state.tasks.is_empty())
            {
                state.begin_again();
            } else if cut_short {
                state.reopen();
            }
        }
        let main = 0..steps as u16;
        let thought: Vec<u16> = main.filter(|&step| self.depends_on_reopened_step(step)).collect();
        for step in thought {
            self.steps[usize::from(step)].begin_again();
        }
        self.reopen_downstream();
        // Other steps may be retried first, so keep the flag until every step reflects the settlement.
        self.settled = (0..steps as u16).any(|step| self.has_missed_hosts(step));
        let ended_badly =
            |state: &StepState| matches!(state.status, StepStatus::Failed | StepStatus::Unknown);
        self.failed = (0..steps as u16)
            .any(|step| ended_badly(&self.steps[usize::from(step)]) && self.must_not_fail(step));
        if !self.failed {
            self.reason.clear();
        }
        let was_over = self.status.is_end();
        if was_over {
            self.status = RunStatus::Running;
            self.ended_at = None;
            self.outputs = None;
        }
        if was_over || self.deadline.is_none() {
            self.deadline = self.manifest.limits.timeout_ms.map(|ms| ctx.now.plus_ms(ms));
            let ticks = self.paused_at.is_none();
            let timer = self.deadline.filter(|_| ticks);
            ctx.timers.change(Timer::Run(self.id), None, timer);
        }
        self.touch(ctx);
    }

    /// Whether the step ended without tasks (it only computed values, or had no items) and an earlier step was
    /// reopened.
    fn depends_on_reopened_step(&self, step: u16) -> bool {
        let state = &self.steps[usize::from(step)];
        state.status.is_end()
            && state.tasks.is_empty()
            && !self.is_question(step)
            && !self.is_wait(step)
            && !self.is_past(step)
            && !self.predecessors_ended(step)
    }

    /// Queues a finished task again. Its attempt numbers continue.
    fn try_again(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        let key = self.key(step, item);
        self.remember_effect(step, item, self.has_done(step, item));
        // A two-person approval does not carry over to a manual retry.
        self.steps[usize::from(step)].oversight.forget(item);
        let task = self.task_mut(step, item);
        (task.opened_at, task.queued_at) = (ctx.now, ctx.now);
        (task.started_at, task.ended_at) = (None, None);
        task.stop = None;
        task.late = false;
        let attempt = task.attempt;
        if let Some(agent) = self
            .acting_agent(step, item)
            .and_then(|id| ctx.agents.get_mut(id))
        {
            agent.open.insert(key);
        }
        let code = "retried".to_owned();
        ctx.events.push(
            self.id,
            step,
            item,
            crate::state::history::audit::TaskEvent::Retry { attempt, code },
        );
        self.wait_again(step, item, ctx);
    }

    fn settle(&mut self, step: u16, item: u32, succeeded: bool, reason: &str, ctx: &mut RunContext<'_>) {
        if succeeded {
            self.settle_as(step, item, TaskStatus::Succeeded, None, ctx);
        } else {
            let why = error("settled", reason);
            self.settle_as(step, item, TaskStatus::Failed, Some(why), ctx);
        }
    }

    /// Records the actual outcome of a task that was `unknown`.
    pub(in crate::state) fn settle_as(
        &mut self,
        step: u16,
        item: u32,
        status: TaskStatus,
        why: Option<TaskError>,
        ctx: &mut RunContext<'_>,
    ) {
        self.reopened_at = ctx.index;
        let has_ended_order = self.has_ended_order(step, item, ctx.measures);
        let state = &mut self.steps[usize::from(step)];
        state.set_status(item, status);
        if let Some(probes) = state.probes.get_mut(&item) {
            probes.done_before = false;
        }
        self.task_mut(step, item).error = why.map(Box::new);
        if !has_ended_order {
            self.store_measures(step, item, ctx);
        }
        // Other steps are updated by a retry. An undo step whose tasks all succeeded has nothing to retry, so update it
        // here.
        let undoes = self.undoes(step).is_some();
        let state = &mut self.steps[usize::from(step)];
        if undoes && state.status == StepStatus::Unknown && state.counts.succeeded == state.counts.total() {
            state.status = StepStatus::Succeeded;
            state.reason.clear();
        }
        self.reset_skipped_downstream(step, self.task(step, item).host);
        (0..self.manifest.steps.len() as u16).for_each(|step| self.update_free_hosts(step));
        self.touch(ctx);
    }
}

/// Whether a person may retry a finished task. One whose parameters could not be rendered cannot be retried.
pub(super) fn may_be_tried_again(task: &Task, unknown: bool) -> bool {
    let code = task.error.as_ref().map_or("", |error| error.code.as_str());
    match task.status {
        TaskStatus::Failed => {
            task.token > 0
                || matches!(
                    code,
                    "denied" | "approval_expired" | ALLOW_LISTED | DONE_BEFORE | PROTECTED
                )
        }
        // Callers have already excluded runs that a person cancelled.
        TaskStatus::Cancelled => task.token > 0 || matches!(code, "step_failed" | "cancelled"),
        TaskStatus::Expired => true,
        TaskStatus::Unknown => unknown,
        _ => false,
    }
}
