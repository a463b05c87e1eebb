//! Steps that wait for an event. Each ends with the first matching event, or expires.

use playbook::manifest::Kind;
use serde_json::json;

use super::steps::StepStatus;
use super::{Run, RunStatus};
use crate::command::NewEvent;
use crate::id::RunId;
use crate::state::State;
use crate::state::outbox::RunContext;
use crate::state::timers::Timer;

impl State {
    /// The steps that wait for an event, by run and number.
    pub fn waits(&self) -> impl Iterator<Item = (RunId, u16)> {
        self.active_runs().flat_map(|run| {
            let steps = 0..run.steps.len() as u16;
            steps
                .filter(|&step| run.is_waiting_for_event(step))
                .map(|step| (run.id, step))
        })
    }
}

impl Run {
    /// Whether the step is waiting for an event and has not expired.
    pub(crate) fn is_waiting_for_event(&self, step: u16) -> bool {
        let state = &self.steps[usize::from(step)];
        state.status == StepStatus::Running && !state.due && self.is_wait(step)
    }

    /// The step is a `wait_event`.
    pub(crate) fn is_wait(&self, step: u16) -> bool {
        matches!(self.declared(step).kind, Kind::WaitEvent { .. })
    }

    /// Starts a step's wait. Returns false if the decision is stale.
    pub(super) fn listen(&mut self, step: u16, ctx: &mut RunContext<'_>) -> bool {
        let over = self.failed || self.status != RunStatus::Running;
        let Kind::WaitEvent { expires_ms, .. } = self.declared(step).kind else {
            return false;
        };
        let id = self.id;
        let finally = self.is_finally(step);
        let state = &mut self.steps[usize::from(step)];
        if state.status != StepStatus::Waiting || state.is_timed() || (over && !finally) {
            return false;
        }
        let due_at = ctx.now.plus_ms(expires_ms);
        state.status = StepStatus::Running;
        state.started_at = Some(ctx.now);
        (state.due_at, state.due) = (Some(due_at), false);
        ctx.timers.change(Timer::Step(id, step), None, Some(due_at));
        true
    }

    /// Ends a step with a matching event. Returns false if the step no longer waits.
    pub(in crate::state) fn deliver_event(
        &mut self,
        step: u16,
        event: &NewEvent,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        if usize::from(step) >= self.steps.len() || !self.is_waiting_for_event(step) {
            return false;
        }
        self.steps[usize::from(step)].output = Some(event.text.clone());
        self.end_step(step, StepStatus::Succeeded, "", ctx);
        let name = &self.declared(step).name;
        let detail = json!({"step": name, "status": "succeeded", "reason": "", "event": event.sha256});
        ctx.events.note("step.end", self.id, detail);
        self.touch(ctx);
        true
    }

    /// Cancels a step, if it is waiting for an event.
    pub(super) fn stop_waiting(&mut self, step: u16, reason: &str, ctx: &mut RunContext<'_>) {
        if self.steps[usize::from(step)].status != StepStatus::Running || !self.is_wait(step) {
            return;
        }
        self.end_step(step, StepStatus::Cancelled, reason, ctx);
        let name = &self.declared(step).name;
        let detail = json!({"step": name, "status": "cancelled", "reason": reason});
        ctx.events.note("step.end", self.id, detail);
    }
}
