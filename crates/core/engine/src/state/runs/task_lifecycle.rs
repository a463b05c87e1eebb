//! The lifecycle of a task, with one function per status transition. Deadlines are in `deadlines`.

use std::sync::Arc;

use catalogue::Impact;
use expr::canonical::canonical_json;
use sha2::Digest as _;
use values::first_bytes;

use super::assignments::NO_TURN;
use super::children::Cascade;
use super::tasks::{Stop, Task, TaskStatus};
use super::undo::{TaskEffect, effect_of};
use super::{Run, RunStatus};
use crate::command::{Outcome, OutcomeStatus, TaskError};
use crate::id::{AgentId, TaskKey};
use crate::level::MEASURES_LEVEL;
use crate::limits::{MESSAGE_BYTES_MAX, OUTPUT_BYTES_MAX, RESTARTS_MAX, STOP_GRACE_MS};
use crate::state::fleet::agents::{Agent, Agents};
use crate::state::history::audit::TaskEvent;
use crate::state::outbox::RunContext;
use playbook::manifest::FanOut;

/// An error of a task.
pub(crate) fn error(code: &str, message: impl Into<String>) -> TaskError {
    TaskError {
        code: code.to_owned(),
        message: message.into(),
    }
}

impl Run {
    pub(crate) fn key(&self, step: u16, item: u32) -> TaskKey {
        TaskKey {
            run: self.id,
            step,
            item,
        }
    }

    pub(in crate::state) fn task_mut(&mut self, step: u16, item: u32) -> &mut Task {
        &mut self.steps[usize::from(step)].tasks[item as usize]
    }

    pub(crate) fn task(&self, step: u16, item: u32) -> &Task {
        &self.steps[usize::from(step)].tasks[item as usize]
    }

    /// Marks the run as changed.
    pub(crate) fn touch(&mut self, ctx: &mut RunContext<'_>) {
        self.revision = ctx.index;
        ctx.out.runs.insert(self.id);
    }

    /// Adds a task to a step, or replaces a skipped one that is to be recreated. The task may already have a final
    /// status.
    pub(crate) fn open_task(&mut self, step: u16, task: Task, ctx: &mut RunContext<'_>) {
        let born = task.status;
        let code = task.error.as_ref().map_or(String::new(), |e| e.code.clone());
        let host = task.host;
        let over_hosts = matches!(self.declared(step).over, FanOut::Targets(_));
        let before = match over_hosts {
            true => self.item_before(step, host),
            // Skipped items are interchangeable, so reuse the first.
            false => self.steps[usize::from(step)].anew.first().copied(),
        };
        if over_hosts && before.is_some() && self.item_on(step, host).is_some() {
            // The decision is stale: the host already has a task.
            return;
        }
        let item = before.unwrap_or(self.steps[usize::from(step)].tasks.len() as u32);
        if before.is_some() {
            self.replace_skipped_task(step, item, task);
        } else {
            self.steps[usize::from(step)].push(task);
        }
        let state = &mut self.steps[usize::from(step)];
        if over_hosts && host != item {
            state.items.insert(host, item);
        }
        if !born.is_end() {
            // The task's key may have had earlier attempts, and attempt numbers are never reused.
            state.tasks[item as usize].attempt = state.attempts_before;
        } else {
            self.task_mut(step, item).ended_at = Some(ctx.now);
            ctx.events.push(
                self.id,
                step,
                item,
                TaskEvent::End {
                    attempt: 0,
                    status: born,
                    code,
                },
            );
            self.host_has_moved(step, host);
            return;
        }
        let waits = born == TaskStatus::Waiting;
        if self.steps[usize::from(step)].is_call_at(item) {
            if waits {
                self.steps[usize::from(step)].ready.insert(item);
            }
            self.set_wake(step, item, ctx);
            return;
        }
        let (key, impact) = (self.key(step, item), self.impact_of(step, item));
        let agent = self
            .agent_of(step, item)
            .and_then(|id| ctx.agents.get_mut(id))
            .expect("a task's agent is in the frozen set, which held enrolled agents only");
        if agent.revoked.is_some() {
            self.end(
                step,
                item,
                TaskStatus::Cancelled,
                Some(error("revoked", "the agent is denied")),
                ctx,
            );
            return;
        }
        agent.open.insert(key);
        if waits && agent.takes(impact) {
            self.steps[usize::from(step)].ready.insert(item);
        }
        self.set_wake(step, item, ctx);
    }

    /// Hands a ready task to its agent: a new attempt, fenced by this log index.
    pub(crate) fn assign(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        self.defer_timeouts(step, item, ctx.now);
        self.steps[usize::from(step)].set_status(item, TaskStatus::Assigned);
        let task = self.task_mut(step, item);
        task.attempt += 1;
        task.token = ctx.index;
        task.queued_at = ctx.now;
        task.started_at = None;
        task.stop = None;
        task.reported = false;
        task.output = None;
        let attempt = task.attempt;
        if let Some(probes) = self.steps[usize::from(step)].probes.get_mut(&item) {
            probes.made += u32::from(probes.about.is_some());
        }
        if self.steps[usize::from(step)].is_call_at(item) {
            // The leader makes the call itself, so it starts with this log entry.
            self.start(step, item, ctx);
            self.store_measures(step, item, ctx);
            return;
        }
        self.set_wake(step, item, ctx);
        self.tell_agent(step, item, ctx);
        ctx.events
            .push(self.id, step, item, TaskEvent::Assign { attempt });
    }

    /// Records that the agent, or the leader, started the attempt.
    pub(crate) fn start(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        self.steps[usize::from(step)].set_status(item, TaskStatus::Started);
        let task = self.task_mut(step, item);
        task.started_at = Some(ctx.now);
        let attempt = task.attempt;
        self.set_wake(step, item, ctx);
        if self.undoes_runs(step) {
            ctx.out.cascade.push(Cascade::Undo(self.attempt(step, item)));
        }
        ctx.events.push(self.id, step, item, TaskEvent::Start { attempt });
    }

    /// Applies the reported outcome of the current attempt.
    pub(crate) fn conclude(&mut self, step: u16, item: u32, outcome: &Outcome, ctx: &mut RunContext<'_>) {
        let judged = self.declared(step).expect.is_some() || self.probing(step, item).is_some();
        let now = ctx.now;
        let task = self.task_mut(step, item);
        task.reported = true;
        task.started_at.get_or_insert(now);
        let (output, said) = kept(outcome);
        task.output = output;
        let stop = task.stop;
        match outcome.status {
            OutcomeStatus::Succeeded if judged => {
                task.error = None;
                self.judge_later(step, item, ctx);
            }
            OutcomeStatus::Succeeded => self.end(step, item, TaskStatus::Succeeded, said, ctx),
            OutcomeStatus::Unknown => {
                let why =
                    said.unwrap_or_else(|| error("unknown", "the agent cannot tell whether it was done"));
                self.end(step, item, TaskStatus::Unknown, Some(why), ctx);
            }
            OutcomeStatus::Failed => {
                let why = said.unwrap_or_else(|| error("failed", ""));
                match why.code == "interrupted" && self.count_restart(step, item, ctx.level) {
                    true => self.repeat(step, item, why, ctx),
                    false => self.fail(step, item, why, None, ctx),
                }
            }
            OutcomeStatus::Cancelled => match stop {
                Some(Stop::AttemptTimeout | Stop::TotalTimeout) => {
                    let said = said.filter(|said| said.code == NO_TURN);
                    let why = said.unwrap_or_else(|| error("timeout", stop.map_or("", Stop::reason)));
                    self.fail(step, item, why, None, ctx);
                }
                Some(Stop::Emergency) => self.end_interrupted(step, item, TaskStatus::Failed, ctx),
                Some(Stop::Cancelled) | None => {
                    self.end(step, item, TaskStatus::Cancelled, said, ctx);
                }
            },
        }
    }

    /// Counts an attempt that failed because its agent stopped, and returns whether it is repeated. That is safe: an
    /// agent reports an attempt that may have changed the host as `unknown`.
    fn count_restart(&mut self, step: u16, item: u32, level: u32) -> bool {
        let is_stopping = self.task(step, item).stop.is_some();
        let state = &mut self.steps[usize::from(step)];
        if level < MEASURES_LEVEL || is_stopping || state.stopped || state.is_call_at(item) {
            return false;
        }
        let probes = state.probes.entry(item).or_default();
        if probes.about.is_some() {
            return probes.made <= RESTARTS_MAX;
        }
        let is_repeated = probes.restarts < RESTARTS_MAX;
        probes.restarts += u32::from(is_repeated);
        is_repeated
    }

    /// Queues a task again, whatever its step says about retries.
    pub(in crate::state) fn repeat(
        &mut self,
        step: u16,
        item: u32,
        why: TaskError,
        ctx: &mut RunContext<'_>,
    ) {
        let task = self.task_mut(step, item);
        let (attempt, code) = (task.attempt, why.code.clone());
        (task.stop, task.output, task.error) = (None, None, Some(Box::new(why)));
        ctx.events
            .push(self.id, step, item, TaskEvent::Retry { attempt, code });
        self.wait_again(step, item, ctx);
        self.tell_agent(step, item, ctx);
    }

    /// Retries or ends a task whose attempt failed. `again` is the planner's result for `retry.when`, if evaluated.
    pub(crate) fn fail(
        &mut self,
        step: u16,
        item: u32,
        why: TaskError,
        again: Option<bool>,
        ctx: &mut RunContext<'_>,
    ) {
        self.forget_call_wait(step, item);
        if !self.may_retry(step, item, ctx.agents) || again == Some(false) {
            self.end(step, item, TaskStatus::Failed, Some(why), ctx);
            return;
        }
        let retry = self.declared(step).retry.clone().expect("it may be tried again");
        if retry.when.is_some() && again.is_none() {
            self.task_mut(step, item).error = Some(Box::new(why));
            self.judge_later(step, item, ctx);
            return;
        }
        self.remember_effect(step, item, effect_of(TaskStatus::Failed, &why.code));
        let pause = pause_ms(self.key(step, item), self.task(step, item).attempt, &retry);
        self.steps[usize::from(step)].set_status(item, TaskStatus::Backoff);
        let task = self.task_mut(step, item);
        let attempt = task.attempt;
        let code = why.code.clone();
        task.error = Some(Box::new(why));
        task.stop = None;
        task.queued_at = ctx.now;
        let not_before = self.call_retry(step, item).not_before.unwrap_or(ctx.now);
        let retry_at = ctx.now.plus_ms(pause).max(not_before);
        let total = self.total_deadline(step, item);
        self.wake_at(
            step,
            item,
            Some(total.map_or(retry_at, |total| total.min(retry_at))),
            ctx,
        );
        ctx.events
            .push(self.id, step, item, TaskEvent::Retry { attempt, code });
    }

    /// Whether a failed attempt may be retried. A probe is never retried.
    pub(crate) fn may_retry(&self, step: u16, item: u32, agents: &Agents) -> bool {
        self.probing(step, item).is_none() && self.has_retries(step, item, agents)
    }

    /// Like `may_retry`, but during a probe it answers for the probed attempt.
    pub(crate) fn has_retries(&self, step: u16, item: u32, agents: &Agents) -> bool {
        let task = self.task(step, item);
        let state = &self.steps[usize::from(step)];
        let agent = self.agent_of(step, item).and_then(|id| agents.get(id));
        let denied = !state.is_call_at(item) && agent.is_none_or(|agent| agent.revoked.is_some());
        let retries = self.declared(step).retry.as_ref().map_or(0, |retry| retry.max);
        let cancelled = self.status == RunStatus::Cancelling && !self.is_finally(step);
        let attempts = task.attempt - state.attempts_before - self.probes_made(step, item);
        let restarts = state.probes.get(&item).map_or(0, |probes| probes.restarts);
        attempts <= retries + restarts
            && !cancelled
            && !state.stopped
            && !denied
            && matches!(task.stop, None | Some(Stop::AttemptTimeout | Stop::Emergency))
    }

    pub(super) fn judge_later(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        self.steps[usize::from(step)].set_status(item, TaskStatus::Judging);
        self.wake_at(step, item, None, ctx);
    }

    /// Ends a task, or starts a probe if its outcome is unknown and it may be probed.
    pub(crate) fn end(
        &mut self,
        step: u16,
        item: u32,
        status: TaskStatus,
        why: Option<TaskError>,
        ctx: &mut RunContext<'_>,
    ) {
        let is_resend = self.call_wait(step, item).is_some_and(|wait| wait.is_resend);
        let status = match is_resend && self.is_unsafe_to_repeat(step) {
            true => TaskStatus::Unknown,
            false => status,
        };
        self.forget_call_wait(step, item);
        let probed = self.probing(step, item).is_some();
        let (status, why) = match self.end_inconclusive_probe(step, item, why.as_ref()) {
            Some(unknown) => (TaskStatus::Unknown, Some(unknown)),
            None => (status, why),
        };
        let (status, why) = match self.stays_in_doubt(step, item, status, why.as_ref()) {
            true => (
                TaskStatus::Unknown,
                self.task(step, item).error.as_deref().cloned().or(why),
            ),
            false => (status, why),
        };
        let asked = why.as_ref().filter(|_| status == TaskStatus::Unknown && !probed);
        if asked.is_some_and(|why| self.begin_probe(step, item, why, ctx)) {
            return;
        }
        let (status, why) = self.end_gone_measure(step, item, (status, why), ctx);
        let gated = self.task(step, item).status == TaskStatus::Gated;
        self.steps[usize::from(step)].set_status(item, status);
        if gated {
            self.left_gate(step, item, ctx);
        }
        let key = self.key(step, item);
        if let Some(agent) = self.agent_of(step, item).and_then(|id| ctx.agents.get_mut(id)) {
            agent.open.remove(&key);
        }
        self.note_measures(step, item, ctx);
        let code = why.as_ref().map_or(String::new(), |e| e.code.clone());
        let now = ctx.now;
        let task = self.task_mut(step, item);
        task.ended_at = Some(now);
        task.error = why.map(Box::new);
        let (attempt, token, reported, host) = (task.attempt, task.token, task.reported, task.host);
        self.store_measures(step, item, ctx);
        self.host_has_moved(step, host);
        self.wake_at(step, item, None, ctx);
        if token > 0 && !reported {
            self.note_unanswered(step, item, ctx);
            self.tell_agent(step, item, ctx);
        }
        ctx.events.push(
            self.id,
            step,
            item,
            TaskEvent::End {
                attempt,
                status,
                code,
            },
        );
    }

    /// Whether a manually retried task stays in doubt: an earlier attempt may have taken effect, and the new one never
    /// started.
    fn stays_in_doubt(&self, step: u16, item: u32, to: TaskStatus, why: Option<&TaskError>) -> bool {
        let task = self.task(step, item);
        let never_began =
            matches!(task.status, TaskStatus::Waiting | TaskStatus::Gated) && task.started_at.is_none();
        let code = why.map_or("", |why| why.code.as_str());
        never_began
            && matches!(
                to,
                TaskStatus::Failed | TaskStatus::Cancelled | TaskStatus::Expired
            )
            && effect_of(to, code) == TaskEffect::Nothing
            && self.has_done(step, item) == TaskEffect::Perhaps
    }

    /// Asks the agent to stop; a deadline ends the task if it does not answer.
    pub(crate) fn ask_to_stop(&mut self, step: u16, item: u32, stop: Stop, ctx: &mut RunContext<'_>) {
        let task = self.task_mut(step, item);
        if task.stop.is_some() {
            // A stop is already pending, so keep its deadline. Still record a cancellation, which prevents retries.
            if stop == Stop::Cancelled {
                task.stop = Some(stop);
            }
            return;
        }
        task.stop = Some(stop);
        let attempt = task.attempt;
        let by = match self.begins_run(step) {
            // The task ends with its child run, which has its own deadlines.
            true => {
                let attempt = self.attempt(step, item);
                ctx.out.cascade.push(Cascade::Stop(attempt, stop));
                None
            }
            false => Some(ctx.now.plus_ms(STOP_GRACE_MS)),
        };
        self.wake_at(step, item, by, ctx);
        self.tell_agent(step, item, ctx);
        ctx.events.push(
            self.id,
            step,
            item,
            TaskEvent::Stop {
                attempt,
                reason: stop.reason(),
            },
        );
    }

    /// Cancels a task because its run or its step is stopping.
    pub(crate) fn cancel_task(&mut self, step: u16, item: u32, code: &str, ctx: &mut RunContext<'_>) {
        let task = self.task(step, item);
        let failed_before = task.started_at.is_some() && self.keeps_failure_on_cancel();
        match task.status {
            // The last attempt failed and will not be retried, so the task ends as failed.
            TaskStatus::Waiting | TaskStatus::Backoff if failed_before => {
                let why = task.error.as_deref().cloned();
                self.end(step, item, TaskStatus::Failed, why, ctx);
            }
            TaskStatus::Waiting | TaskStatus::Gated | TaskStatus::Backoff => {
                let why = error(code, "it was not begun");
                self.end(step, item, TaskStatus::Cancelled, Some(why), ctx);
            }
            TaskStatus::Assigned | TaskStatus::Started => {
                self.ask_to_stop(step, item, Stop::Cancelled, ctx);
            }
            _ => {}
        }
    }

    /// Ends a task whose agent was revoked and will never report.
    pub(crate) fn agent_is_gone(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        self.end_without_agent(step, item, error("revoked", "the agent is denied"), ctx);
    }

    /// Ends a task that was meant for the predecessor of a rebuilt host.
    pub(crate) fn host_is_replaced(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        let why = error(
            "replaced",
            "the host was rebuilt, and the task was meant for its predecessor",
        );
        self.end_without_agent(step, item, why, ctx);
    }

    fn end_without_agent(&mut self, step: u16, item: u32, why: TaskError, ctx: &mut RunContext<'_>) {
        let careful = self.is_unsafe_to_repeat(step);
        let status = match self.task(step, item).status {
            TaskStatus::Waiting | TaskStatus::Gated | TaskStatus::Backoff => TaskStatus::Cancelled,
            TaskStatus::Assigned | TaskStatus::Started if careful => TaskStatus::Unknown,
            TaskStatus::Assigned => TaskStatus::Cancelled,
            TaskStatus::Started => TaskStatus::Failed,
            // The outcome has arrived, and the planner's verdict will end the task.
            _ => return,
        };
        self.end(step, item, status, Some(why), ctx);
    }

    /// Handles the replacement of the task's machine. A waiting task runs on the new one. A task of impact `contain` or
    /// above that may have run on the old one is not repeated.
    pub(crate) fn machine_is_gone(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        let why = error(
            "replaced",
            "another machine has taken the place of the one that had it",
        );
        match self.task(step, item).status {
            TaskStatus::Assigned | TaskStatus::Started if self.is_unsafe_to_repeat(step) => {
                self.end(step, item, TaskStatus::Unknown, Some(why), ctx);
            }
            TaskStatus::Assigned | TaskStatus::Started => self.fail(step, item, why, None, ctx),
            _ => {}
        }
    }

    /// The task's impact, or its probe's during a probe. Defaults to the highest impact.
    pub(crate) fn impact_of(&self, step: u16, item: u32) -> Impact {
        let look = self.probing(step, item).and_then(|probes| probes.look.as_ref());
        let shared = self.steps[usize::from(step)].shared.as_ref();
        look.map(|look| look.impact)
            .or(shared.map(|shared| shared.impact))
            .unwrap_or(Impact::Configure)
    }

    /// Updates a task after its agent became available or unavailable.
    pub(crate) fn presence_changed(&mut self, step: u16, item: u32, online: bool, ctx: &mut RunContext<'_>) {
        let task = self.task(step, item);
        match task.status {
            TaskStatus::Waiting => {
                let ready = &mut self.steps[usize::from(step)].ready;
                if online {
                    ready.insert(item);
                    ctx.out.runs.insert(self.id);
                } else if ready.remove(&item) {
                    // The task now waits for its host, so its queue time starts here.
                    self.task_mut(step, item).queued_at = ctx.now;
                }
                self.set_wake(step, item, ctx);
            }
            TaskStatus::Started if task.stop.is_none() => self.set_wake(step, item, ctx),
            _ => {}
        }
    }

    pub(in crate::state) fn tell_agent(&self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        if let Some(agent) = self.acting_agent(step, item) {
            ctx.out.agents.insert(agent.clone());
        }
    }
}

impl Agents {
    /// The agent that carries a task out.
    pub(in crate::state) fn get_of(&self, run: &Run, step: u16, item: u32) -> Option<&Agent> {
        run.acting_agent(step, item).and_then(|id: &AgentId| self.get(id))
    }
}

/// The backoff after a failed attempt: exponential, up to the declared limit. Jitter spreads it over its upper half,
/// and is derived from the task's key so that every node computes the same value.
fn pause_ms(key: TaskKey, attempt: u32, retry: &playbook::manifest::Retry) -> u64 {
    let mut pause = retry.initial_ms as f64;
    // Floating-point multiplication gives the same result on every platform; powers do not.
    for _ in 1..attempt.min(64) {
        pause = (pause * retry.factor.max(1.0)).min(retry.delay_ms_max as f64);
    }
    let pause = (pause as u64).min(retry.delay_ms_max);
    if !retry.jitter || pause < 2 {
        return pause;
    }
    let mut hash = sha2::Sha256::new();
    hash.update(key.run.0.as_bytes());
    hash.update(key.step.to_be_bytes());
    hash.update(key.item.to_be_bytes());
    hash.update(attempt.to_be_bytes());
    let bytes: [u8; 32] = hash.finalize().into();
    let fraction = u64::from(u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]));
    let half = pause / 2;
    pause - half + ((half + 1).saturating_mul(fraction) >> 32).min(half)
}

/// What the state keeps of an outcome: its output as canonical JSON, and its error.
pub(super) fn kept(outcome: &Outcome) -> (Option<Arc<str>>, Option<TaskError>) {
    let said = outcome.error.clone().map(cut);
    if outcome.output.is_null() {
        return (None, said);
    }
    let text = canonical_json(&outcome.output);
    if text.len() <= OUTPUT_BYTES_MAX {
        return (Some(Arc::from(text)), said);
    }
    // The status stands; only the oversized output is dropped.
    let why = format!("{} bytes, of at most {OUTPUT_BYTES_MAX}", text.len());
    (None, said.or_else(|| Some(error("output_too_large", why))))
}

/// Truncates the code and message of an error to their limits.
pub(in crate::state) fn cut(error: TaskError) -> TaskError {
    TaskError {
        code: first_bytes(&error.code, 64).to_owned(),
        message: first_bytes(&error.message, MESSAGE_BYTES_MAX).to_owned(),
    }
}
