//! Opens approval requests: their approvers, their tasks and their binding.

use playbook::manifest::Gate;
use serde_json::json;

use crate::hash::FieldHasher;
use crate::id::Digest;
use crate::limits::APPROVAL_MS_MAX;
use crate::state::history::audit::TaskEvent;
use crate::state::outbox::RunContext;
use crate::state::people::approvals::{Approval, ApprovalStatus, Question, push_item};
use crate::state::runs::Run;
use crate::state::runs::tasks::TaskStatus;
use crate::state::timers::Timer;
use crate::two_people::{GateRule, two_person_reason_for_rollback, two_person_reason_for_run};

impl Run {
    /// Requests approval of a step's gated tasks. A step's own gate waits until the group is complete, then replaces
    /// any open request with one that covers all of them.
    pub(in crate::state) fn ask_approval(&mut self, step: u16, ctx: &mut RunContext<'_>) {
        let state = &self.steps[usize::from(step)];
        let asked = ctx.approvals.waiting_ids(self.id, step);
        let about: u32 = asked
            .iter()
            .filter_map(|&id| ctx.approvals.get(id))
            .map(Approval::tasks)
            .sum();
        if state.counts.gated <= about || state.stopped {
            return;
        }
        if self.declared(step).gate.is_none() {
            return self.gather_held(step, ctx);
        }
        if self.is_group_whole(step) {
            for id in asked {
                self.end_approval(id, ApprovalStatus::Cancelled, ctx);
            }
            self.ask_about(step, &self.items_with(step, TaskStatus::Gated), ctx);
        }
    }

    /// Opens one request for these gated tasks, addressed to the approvers of the gate, the policy, or both.
    pub(in crate::state) fn ask_about(&self, step: u16, items: &[u32], ctx: &mut RunContext<'_>) {
        let items = &self.ask_for_signatures(step, items, ctx)[..];
        if items.is_empty() {
            return;
        }
        let held = &self.steps[usize::from(step)].oversight.held;
        let gate = self
            .declared(step)
            .gate
            .as_ref()
            .filter(|_| items.iter().any(|item| !held.contains(item)));
        let expires_ms = gate
            .map(|gate| gate.expires_ms)
            .or(ctx.access.policy().map(|policy| policy.expires_ms));
        let mut ranges = Vec::new();
        for &item in items {
            push_item(&mut ranges, item);
            ctx.events.push(self.id, step, item, TaskEvent::Gate);
        }
        let mut approval = self.new_request(step, ranges, None, expires_ms.unwrap_or(APPROVAL_MS_MAX), ctx);
        if let Some(gate) = gate {
            let (rule, barred, note) = self.approver_rules(step, gate, ctx);
            (approval.roles, approval.quorum) = (rule.roles, rule.quorum);
            (approval.barred, approval.note) = (barred, note);
        }
        self.add_policy(&mut approval, ctx);
        self.put(approval, ctx);
    }

    /// Adds the policy's approvers to a request, if its tasks need them.
    pub(super) fn add_policy(&self, approval: &mut Approval, ctx: &RunContext<'_>) {
        let items: Vec<u32> = approval.each_item().collect();
        if let Some((why, policy)) = self
            .why_policy_asks(approval.step, &items, ctx)
            .zip(ctx.access.policy())
        {
            approval.require_policy(policy, self.asked_by(approval.step));
            approval.add_note(&why);
            let retried_by = ctx
                .access
                .retried_by
                .get(&ctx.root)
                .filter(|_| policy.approvers > 0);
            if let Some(person) = retried_by.filter(|person| *person != self.asked_by(approval.step)) {
                approval.add_note(&format!(
                    "{person} had the run tried again, and cannot be one of them"
                ));
                approval.retried_by = Some(person.clone());
                // No adoption lets this person answer.
                approval.requesters.remove(person);
            }
        }
    }

    /// Returns the gate's rule, the person barred from approving, and the note for approvers.
    pub(super) fn approver_rules(
        &self,
        step: u16,
        gate: &Gate,
        ctx: &RunContext<'_>,
    ) -> (GateRule, Option<String>, String) {
        let rule = GateRule::of(gate, self.needs_two(step, ctx), ctx.access.policy());
        let barred = rule.bars_requester.then(|| self.asked_by(step).to_owned());
        let note = match (self.steps[usize::from(step)].gate_problem.as_str(), &rule.why) {
            (problem, None) => problem.to_owned(),
            ("", Some(why)) => why.clone(),
            (problem, Some(why)) => format!("{problem}; {why}"),
        };
        (rule, barred, note)
    }

    /// Creates a request for tasks or a question, with no approver roles yet.
    pub(in crate::state) fn new_request(
        &self,
        step: u16,
        items: Vec<(u32, u32)>,
        question: Option<Question>,
        expires_ms: u64,
        ctx: &mut RunContext<'_>,
    ) -> Approval {
        let binding = self.binding(step, &items, question.as_ref());
        let open = Approval::new(
            ctx.approvals.next_id(),
            (self.id, step),
            binding,
            ctx.now,
            expires_ms,
        );
        let mut publishers = ctx.access.publishers.get(&ctx.root).cloned().unwrap_or_default();
        publishers.remove(self.asked_by(step));
        Approval {
            items,
            publishers,
            requesters: self.further_requesters(step, ctx),
            question,
            ..open
        }
    }

    /// Records a request and starts its timer.
    pub(in crate::state) fn put(&self, approval: Approval, ctx: &mut RunContext<'_>) {
        let mut detail = json!({
            "approval": approval.id, "step": self.declared(approval.step).name, "items": approval.items,
            "roles": approval.roles, "quorum": approval.quorum, "expires_at_ms": approval.expires_at.0,
            "binding": approval.binding, "note": approval.note,
        });
        if approval.barred_publishers().next().is_some() {
            detail["publishers"] = json!(approval.publishers);
        }
        if approval.barred_requesters().next().is_some() {
            detail["requesters"] = json!(approval.requesters);
        }
        ctx.events.note("approval.ask", self.id, detail);
        let due = Some(approval.expires_at).filter(|_| self.paused_at.is_none());
        ctx.timers.change(Timer::Approval(approval.id), None, due);
        ctx.out.approvals = true;
        ctx.approvals.insert(approval);
    }

    /// The reason why this step needs two approvers, if it does.
    fn needs_two(&self, step: u16, ctx: &RunContext<'_>) -> Option<String> {
        let impact = self.steps[usize::from(step)].shared.as_ref()?.impact;
        if self.begins_run(step) {
            return two_person_reason_for_run(impact);
        }
        if self.undoes_runs(step) {
            return two_person_reason_for_rollback(impact);
        }
        let applies = ctx.access.rules().has_fixed_two_person_rule;
        applies.then(|| self.fixed_two_person_reason(step, ctx.agents))?
    }

    /// A hash over everything that an approval is for.
    pub(super) fn binding(&self, step: u16, items: &[(u32, u32)], question: Option<&Question>) -> Digest {
        let mut hash = match &self.plan_hash {
            Some(plan) => {
                let mut hash = FieldHasher::new("cordon approval 2");
                hash.text(&self.id.to_string());
                hash.text(&plan.to_string());
                hash
            }
            None => self.unplanned_binding(),
        };
        hash.text(&self.declared(step).name);
        if let Some(question) = question {
            hash.text(&question.text);
            hash.text(&question.defaults);
        }
        let shared = self.steps[usize::from(step)].shared.as_ref();
        for item in items.iter().flat_map(|&(first, last)| first..=last) {
            let task = self.task(step, item);
            let parameters = task
                .parameters
                .as_ref()
                .or(shared.and_then(|s| s.parameters.as_ref()));
            hash.number(u64::from(item));
            hash.text(self.agent_of(step, item).map_or("", |agent| agent.as_str()));
            hash.text(task.item.as_deref().unwrap_or(""));
            hash.text(parameters.map_or("", |text| &**text));
        }
        hash.finish()
    }
}
