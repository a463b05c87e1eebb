//! The lifecycle of approval requests: opening, answers, escalation and closing. The apply that closes a request also
//! releases or ends its tasks, so no task is left waiting without a request.
//!
//! A denied task fails with the code `denied`, and one whose request expires with `approval_expired`. `fail_when` and
//! `on_failure` treat both like any failure. Neither is retried automatically.

mod answering;
mod open_request;
pub(in crate::state) mod sharing;
pub(in crate::state) mod signing;
mod voiding;
mod withdrawing;

use std::sync::Arc;

use expr::canonical::canonical_json;
use playbook::manifest::{Gate, OnExpiry};
use serde_json::json;
use values::first_chars;

use super::approvals::{Answer, Approval, ApprovalStatus, push_item};
use crate::command::AnswerContent;
use crate::error::Refusal;
use crate::id::ApprovalId;
use crate::limits::APPROVAL_MS_MAX;
use crate::state::fleet::enrolment::within;
use crate::state::history::audit::TaskEvent;
use crate::state::outbox::RunContext;
use crate::state::runs::Run;
use crate::state::runs::steps::StepStatus;
use crate::state::runs::task_lifecycle::error;
use crate::state::runs::tasks::{Task, TaskStatus};
use crate::state::timers::Timer;
use crate::state::{ApplyContext, State};
use crate::two_people::asks_approvers;

/// The maximum number of characters of a denial's reason that are copied into each task's error.
const REASON_SHOWN: usize = 200;

impl State {
    /// Escalates or expires an approval request whose deadline has passed.
    pub(in crate::state) fn approval_is_due(&mut self, id: ApprovalId, ctx: &mut ApplyContext<'_>) {
        let Some(approval) = self.approvals.get(id).filter(|approval| !approval.is_review()) else {
            return;
        };
        if approval.change.is_some() {
            return self.end_change(id, ApprovalStatus::Expired, ctx);
        }
        self.with_run(approval.run, ctx, |run, ctx| {
            run.approval_is_due(id, ctx);
            run.touch(ctx);
        });
    }
}

impl Run {
    /// The step's gate, unless a broken glass lets the tasks pass it.
    pub(in crate::state) fn gate_in_force(&self, step: u16, ctx: &RunContext<'_>) -> Option<&Gate> {
        let is_passed = |gate: &Gate| {
            self.breaks_glass(step, ctx)
                && ctx
                    .access
                    .policy()
                    .is_some_and(|policy| asks_approvers(gate, policy))
        };
        self.declared(step).gate.as_ref().filter(|gate| !is_passed(gate))
    }

    /// Selects the tasks that need approval before their next attempt: those never approved, and those whose approval
    /// is too old. Tasks exempted by the gate's condition need none.
    pub(in crate::state) fn items_needing_approval(
        &self,
        step: u16,
        items: &[u32],
        ctx: &RunContext<'_>,
    ) -> Vec<u32> {
        let state = &self.steps[usize::from(step)];
        let Some(gate) = self.gate_in_force(step, ctx) else {
            return Vec::new();
        };
        let mut requests = ctx.approvals.newest_of(self.id, step);
        requests.retain(|request| !request.needs_signatures);
        // If requests were evicted, it is unknown which tasks were gated, so assume that all were.
        let untold = gate.when.is_none() || !ctx.approvals.has_all_since(state.started_at);
        let must = |item: u32| match requests.iter().find(|request| request.is_about(item)) {
            Some(request) if request.status == ApprovalStatus::Approved => request
                .answers
                .first()
                .is_none_or(|first| first.at.plus_ms(APPROVAL_MS_MAX) <= ctx.now),
            Some(_) => true,
            None => untold,
        };
        items.iter().copied().filter(|&item| must(item)).collect()
    }

    /// Gates these tasks. Cancels the step's open requests, so that the next one covers all its gated tasks.
    pub(in crate::state) fn hold_back(&mut self, step: u16, items: &[u32], ctx: &mut RunContext<'_>) {
        if items.is_empty() {
            return;
        }
        for id in ctx.approvals.waiting_ids(self.id, step) {
            self.end_approval(id, ApprovalStatus::Cancelled, ctx);
        }
        for &item in items {
            self.steps[usize::from(step)].oversight.forget(item);
            self.steps[usize::from(step)].set_status(item, TaskStatus::Gated);
            self.wake_at(step, item, None, ctx);
        }
    }

    /// After a pause, asks again where a request or an approval has exceeded its maximum age. Questions are exempt:
    /// they may live longer, and take only one answer.
    pub(in crate::state) fn ask_after_pause(&mut self, ctx: &mut RunContext<'_>) {
        for step in 0..self.steps.len() as u16 {
            let state = &self.steps[usize::from(step)];
            if state.status != StepStatus::Running || state.stopped {
                continue;
            }
            let begins = |task: &Task| matches!(task.status, TaskStatus::Waiting | TaskStatus::Backoff);
            let waiting = (0u32..).zip(&state.tasks).filter(|(_, task)| begins(task));
            let waiting: Vec<u32> = waiting.map(|(item, _)| item).collect();
            let again = self.items_needing_approval(step, &waiting, ctx);
            for id in ctx.approvals.waiting_ids(self.id, step) {
                let old = |approval: &Approval| approval.question.is_none() && approval.is_too_old(ctx.now);
                if ctx.approvals.get(id).is_some_and(old) {
                    self.end_approval(id, ApprovalStatus::Expired, ctx);
                }
            }
            self.steps[usize::from(step)].oversight.forget_old(ctx.now);
            self.hold_back(step, &again, ctx);
            self.ask_approval(step, ctx);
        }
    }

    fn take_answer(
        &mut self,
        id: ApprovalId,
        answer: Answer,
        said: &AnswerContent,
        ctx: &mut RunContext<'_>,
    ) {
        let Some(approval) = ctx.approvals.get_mut(id) else {
            return;
        };
        let verb = match said {
            AnswerContent::Approve => "approval.approve",
            AnswerContent::Deny => "approval.deny",
            AnswerContent::Fill(_) => "approval.answer",
            AnswerContent::GoAhead => unreachable!("it does not count as an answer"),
        };
        let mut detail = approval.audit_detail(&answer);
        if let AnswerContent::Fill(output) = said {
            detail["answer"] = output.clone();
        }
        let no = (!answer.yes).then(|| {
            let reason = first_chars(&answer.reason, REASON_SHOWN);
            format!("by {}: {reason}", answer.operator)
        });
        approval.take(answer);
        let by_policy = approval.needs.is_some();
        if by_policy && approval.missing() == 0 {
            let approvers = approval.answers.iter().map(|answer| answer.operator.clone());
            self.steps[usize::from(approval.step)]
                .oversight
                .approvers
                .extend(approvers);
        }
        let (step, missing) = (approval.step, approval.missing());
        let is_still_capped = self.lifts_only_run_limits(approval);
        ctx.events.note(verb, self.id, detail);
        ctx.out.approvals = true;
        match (said, no) {
            (AnswerContent::Fill(output), _) => {
                let output: Arc<str> = canonical_json(output).into();
                self.end_approval(id, ApprovalStatus::Answered, ctx);
                self.end_question(step, StepStatus::Succeeded, "", Some(output), ctx);
            }
            (_, Some(why)) => self.end_unapproved(id, ApprovalStatus::Denied, "denied", &why, ctx),
            (_, None) if missing == 0 => {
                if let Some(approval) = ctx.approvals.get(id) {
                    self.keep_signatures(approval);
                }
                let items = self.end_approval(id, ApprovalStatus::Approved, ctx);
                for &item in &items {
                    if by_policy {
                        self.steps[usize::from(step)]
                            .oversight
                            .agree(item, is_still_capped, ctx.now);
                    }
                    self.release(step, item, ctx);
                }
                self.hold_for_signatures(step, items, ctx);
            }
            (_, None) => {}
        }
    }

    fn approval_is_due(&mut self, id: ApprovalId, ctx: &mut RunContext<'_>) {
        let Some(approval) = ctx.approvals.get_mut(id).filter(|a| !a.status.is_end()) else {
            return;
        };
        let gate = self
            .declared(approval.step)
            .gate
            .as_ref()
            .filter(|_| approval.is_of_gate());
        match gate {
            Some(gate) if gate.on_expiry == OnExpiry::Escalate && !approval.escalated => {
                let before = approval.expires_at;
                approval.escalate_to(&gate.escalate_to);
                approval.expires_at = ctx.now.plus_ms(gate.expires_ms);
                let detail = json!({
                    "approval": id, "roles": approval.roles, "expires_at_ms": approval.expires_at.0,
                });
                ctx.timers
                    .change(Timer::Approval(id), Some(before), Some(approval.expires_at));
                ctx.events.note("approval.escalate", self.id, detail);
                ctx.out.approvals = true;
            }
            _ => {
                let why = match approval.question {
                    Some(_) => "nobody answered in time".to_owned(),
                    None => format!(
                        "{} of {} approvals were missing when its time was over",
                        approval.missing(),
                        approval.quorum
                    ),
                };
                self.end_unapproved(id, ApprovalStatus::Expired, "approval_expired", &why, ctx);
            }
        }
    }

    /// Closes a denied, withdrawn or expired request, and fails its tasks or its question.
    fn end_unapproved(
        &mut self,
        id: ApprovalId,
        status: ApprovalStatus,
        code: &str,
        why: &str,
        ctx: &mut RunContext<'_>,
    ) {
        let Some(approval) = ctx.approvals.get(id) else {
            return;
        };
        let (step, is_question) = (approval.step, approval.question.is_some());
        for item in self.end_approval(id, status, ctx) {
            self.end(step, item, TaskStatus::Failed, Some(error(code, why)), ctx);
        }
        self.end_staged_with(step, status, code, why, ctx);
        if is_question {
            let word = if status == ApprovalStatus::Expired {
                "expired"
            } else {
                code
            };
            self.end_question(step, StepStatus::Failed, &format!("{word}: {why}"), None, ctx);
        }
    }

    /// Without its approval, no stage is carried out: a part of the plan would only warn the intruder.
    fn end_staged_with(
        &mut self,
        step: u16,
        status: ApprovalStatus,
        code: &str,
        why: &str,
        ctx: &mut RunContext<'_>,
    ) {
        for other in self.staged_with(step) {
            for id in ctx.approvals.waiting_ids(self.id, other) {
                self.end_approval(id, status, ctx);
            }
            for item in [
                self.items_with(other, TaskStatus::Gated),
                self.items_with(other, TaskStatus::Waiting),
            ]
            .concat()
            {
                self.end(other, item, TaskStatus::Failed, Some(error(code, why)), ctx);
            }
        }
    }

    /// Closes a request. Returns the items that waited for it.
    pub(in crate::state) fn end_approval(
        &mut self,
        id: ApprovalId,
        status: ApprovalStatus,
        ctx: &mut RunContext<'_>,
    ) -> Vec<u32> {
        let Some(approval) = ctx.approvals.get(id) else {
            return Vec::new();
        };
        let items = approval.each_item().collect();
        ctx.timers
            .change(Timer::Approval(id), Some(approval.expires_at), None);
        let detail = json!({
            "approval": id, "step": self.declared(approval.step).name, "status": status.as_str(),
        });
        ctx.events.note("approval.end", self.id, detail);
        ctx.out.approvals = true;
        ctx.approvals.close(id, status, ctx.now);
        items
    }

    /// Queues an approved task. Its timeouts count from now.
    fn release(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        self.steps[usize::from(step)].set_status(item, TaskStatus::Waiting);
        let now = ctx.now;
        let task = self.task_mut(step, item);
        task.opened_at = now;
        task.queued_at = now;
        let (agent, impact) = (ctx.agents.get_of(self, step, item), self.impact_of(step, item));
        if self.steps[usize::from(step)].is_call_at(item) || agent.is_some_and(|agent| agent.takes(impact)) {
            self.steps[usize::from(step)].ready.insert(item);
        }
        self.set_wake(step, item, ctx);
        ctx.events.push(self.id, step, item, TaskEvent::Release);
    }

    /// Removes a gated task that has ended from its request. The remaining tasks need fresh answers.
    pub(in crate::state) fn left_gate(&mut self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        for id in ctx.approvals.waiting_ids(self.id, step) {
            let Some(approval) = ctx
                .approvals
                .get(id)
                .filter(|a| a.items.iter().any(|&(a, b)| (a..=b).contains(&item)))
            else {
                continue;
            };
            let mut items = Vec::new();
            for other in approval.each_item().filter(|&other| other != item) {
                push_item(&mut items, other);
            }
            if items.is_empty() {
                self.end_approval(id, ApprovalStatus::Cancelled, ctx);
                continue;
            }
            let binding = self.binding(step, &items, None);
            if let Some(approval) = ctx.approvals.get_mut(id) {
                approval.items = items;
                voiding::void(approval, binding, "what it is for has changed", ctx.events);
                ctx.out.approvals = true;
            }
        }
    }

    /// Cancels a step's open requests. An `ask` step is cancelled with them.
    pub(in crate::state) fn drop_approvals(&mut self, step: u16, reason: &str, ctx: &mut RunContext<'_>) {
        for id in ctx.approvals.waiting_ids(self.id, step) {
            self.end_approval(id, ApprovalStatus::Cancelled, ctx);
        }
        if self.is_question(step) && self.steps[usize::from(step)].status == StepStatus::Running {
            self.end_question(step, StepStatus::Cancelled, reason, None, ctx);
        }
    }
}

/// Checks that no gate's `expires` exceeds the limit.
pub(in crate::state) fn check_expiry(manifest: &playbook::manifest::Manifest) -> Result<(), Refusal> {
    for step in manifest.steps.iter().chain(&manifest.finally) {
        if let Some(gate) = &step.gate {
            let what = format!("ms of `expires` of the gate of step {}", step.name);
            within(&what, gate.expires_ms as usize, APPROVAL_MS_MAX as usize)?;
        }
    }
    Ok(())
}
