//! Voids answers to open requests when their basis changes: labels, roles, scopes, certificates or the policy.

use serde_json::json;

use crate::access::Policy;
use crate::hash::FieldHasher;
use crate::id::{AgentId, ApprovalId, Digest};
use crate::state::history::audit::TaskEvents;
use crate::state::outbox::RunContext;
use crate::state::people::approvals::{Answer, Approval};
use crate::state::runs::Run;
use crate::state::runs::tasks::TaskStatus;
use crate::state::{ApplyContext, State};

impl State {
    /// Re-evaluates the requests about a host whose labels have changed, and voids their answers.
    pub(in crate::state) fn judge_approvals(&mut self, agent: &AgentId, ctx: &mut ApplyContext<'_>) {
        let waiting: Vec<_> = self
            .approvals
            .iter()
            .filter(|approval| !approval.status.is_end() && approval.question.is_none())
            .map(|approval| (approval.id, approval.run))
            .collect();
        for (id, run) in waiting {
            self.with_run(run, ctx, |run, ctx| {
                if run.judge_approval(id, agent, ctx) {
                    run.touch(ctx);
                }
            });
        }
        // Waiting tasks that passed a gate by the old labels are asked about too.
        let open: Vec<_> = self
            .agents
            .get(agent)
            .into_iter()
            .flat_map(|agent| &agent.open)
            .copied()
            .collect();
        for key in open {
            self.with_run(key.run, ctx, |run, ctx| {
                if run.passed_gate_by_labels(key.step, key.item) {
                    run.hold_back(key.step, &[key.item], ctx);
                    run.ask_approval(key.step, ctx);
                    run.touch(ctx);
                }
            });
        }
    }

    /// Voids the answers that a person gave under a lost role, unless the person holds another eligible role.
    pub(in crate::state) fn forget_answers(
        &mut self,
        operator: &str,
        role: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        let by_role =
            |answer: &Answer| answer.operator == operator && answer.each_role().any(|held| held == role);
        for id in self.open_requests(|approval| approval.answers.iter().any(by_role)) {
            let Some(approval) = self.approvals.get_mut(id) else {
                continue;
            };
            // With two quorums, another role could count for more than the person answered for.
            let other = self
                .roles
                .first_held(operator, &approval.roles)
                .filter(|_| approval.needs.is_none());
            match other.zip(approval.answers.iter_mut().find(|answer| by_role(answer))) {
                Some((other, answer)) => {
                    other.clone_into(&mut answer.role);
                    self.announce(id, ctx);
                }
                None => self.void_answer(id, operator, "the role was revoked", ctx),
            }
        }
    }

    /// None of a person's answers to open requests counts any more.
    pub(in crate::state) fn void_answers_of(
        &mut self,
        operator: &str,
        why: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        self.access
            .shared_requests
            .end_standing_answers(|person| person == operator);
        for id in
            self.open_requests(|approval| approval.answers.iter().any(|answer| answer.operator == operator))
        {
            self.void_answer(id, operator, why, ctx);
        }
    }

    /// Open requests go to the approvers of a new policy, if it names other roles.
    pub(in crate::state) fn ask_other_approvers(&mut self, policy: &Policy, ctx: &mut ApplyContext<'_>) {
        let is_outdated = |approval: &Approval| {
            approval
                .needs
                .as_ref()
                .is_some_and(|needs| needs.policy.roles != policy.answering_roles())
        };
        for id in self.open_requests(is_outdated) {
            let Some(approval) = self.approvals.get_mut(id) else {
                continue;
            };
            let requester = approval.barred.clone().unwrap_or_default();
            approval.require_policy(policy, &requester);
            for answer in approval.answers.clone() {
                self.void_answer(id, &answer.operator, "the policy names other approvers", ctx);
            }
            self.announce(id, ctx);
        }
    }

    fn void_answer(&mut self, id: ApprovalId, operator: &str, why: &str, ctx: &mut ApplyContext<'_>) {
        let Some(approval) = self.approvals.get_mut(id) else {
            return;
        };
        approval.answers.retain(|answer| answer.operator != operator);
        let subject = approval.subject();
        self.record(
            ctx,
            "approval.void",
            subject,
            &json!({"approval": id, "operator": operator, "why": why}),
        );
        self.announce(id, ctx);
    }

    /// Tells the watchers of a request and of its run that it has changed.
    fn announce(&mut self, id: ApprovalId, ctx: &mut ApplyContext<'_>) {
        ctx.out.approvals = true;
        if let Some(approval) = self.approvals.get(id) {
            self.with_run(approval.run, ctx, Run::touch);
        }
    }

    fn open_requests(&self, is_wanted: impl Fn(&Approval) -> bool) -> Vec<ApprovalId> {
        let open = self.approvals.iter().filter(|approval| !approval.status.is_end());
        open.filter(|approval| is_wanted(approval))
            .map(|approval| approval.id)
            .collect()
    }
}

impl Run {
    /// The task has passed its step's gate by a condition that reads labels, and has not begun.
    fn passed_gate_by_labels(&self, step: u16, item: u32) -> bool {
        let gate = self.declared(step).gate.as_ref();
        let reads_labels = gate
            .and_then(|gate| gate.when.as_ref())
            .is_some_and(|when| when.0.contains("labels"));
        let waits = match self.task(step, item).status {
            TaskStatus::Waiting | TaskStatus::Backoff => true,
            TaskStatus::Gated => {
                let state = &self.steps[usize::from(step)];
                state.oversight.held.contains(&item) || state.signing.held.contains(&item)
            }
            _ => false,
        };
        reads_labels && waits
    }

    /// Judges a request again after a host's labels have changed. False: it does not depend on them.
    fn judge_approval(&self, id: ApprovalId, agent: &AgentId, ctx: &mut RunContext<'_>) -> bool {
        let Some(before) = ctx.approvals.get(id) else {
            return false;
        };
        let mut approval = before.clone();
        if approval.needs.is_none() && !approval.needs_signatures {
            self.tighten(&mut approval, ctx);
        }
        let is_about_host = approval
            .each_item()
            .any(|item| self.agent_of(approval.step, item) == Some(agent));
        if !is_about_host && approval.quorum == before.quorum && approval.barred == before.barred {
            return false;
        }
        let mut hash = FieldHasher::new("cordon approval relabelled");
        hash.text(&approval.binding.to_string());
        hash.text(agent.as_str());
        let labels = ctx.agents.get(agent).map(|agent| &agent.labels);
        for (name, value) in labels.into_iter().flatten() {
            hash.text(name);
            hash.text(value);
        }
        void(
            &mut approval,
            hash.finish(),
            &format!("the labels of {agent} have changed"),
            ctx.events,
        );
        ctx.approvals.insert(approval);
        ctx.out.approvals = true;
        true
    }

    /// Asks more people if the labels call for it. It never asks fewer, so removing a label is no way around anybody.
    fn tighten(&self, approval: &mut Approval, ctx: &RunContext<'_>) {
        let step = approval.step;
        if let Some(gate) = &self.declared(step).gate {
            let (rule, barred, note) = self.approver_rules(step, gate, ctx);
            if rule.quorum >= approval.quorum {
                (approval.quorum, approval.note) = (rule.quorum, note);
            }
            approval.barred = barred.or(approval.barred.take());
        }
        self.add_policy(approval, ctx);
    }
}

/// Gives a request a new binding, and drops its answers. It is no longer like those of other runs.
pub(super) fn void(approval: &mut Approval, binding: Digest, why: &str, events: &mut TaskEvents) {
    (approval.binding, approval.shared) = (binding, None);
    let operators: Vec<String> = approval.answers.drain(..).map(|answer| answer.operator).collect();
    let detail = json!({
        "approval": approval.id, "operators": operators, "binding": binding, "quorum": approval.quorum, "why": why,
    });
    events.note("approval.void", approval.run, detail);
}
