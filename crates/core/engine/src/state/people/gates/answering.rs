//! Checks an answer: who gives it, and whether it fits the request.

use crate::access::{Denial, Permission};
use crate::command::{Actor, AnswerContent, GiveAnswer};
use crate::effect::Reply;
use crate::error::{AnswerRefusal, Refusal};
use crate::id::ApprovalId;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::approvals::{Answer, Approval};
use crate::state::{ApplyContext, State};

impl State {
    /// Validates and applies a person's answer.
    pub(in crate::state) fn answer(
        &mut self,
        given: &GiveAnswer,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let Actor::Operator(operator) = ctx.actor else {
            return Err(Refusal::Invalid("only people answer".into()));
        };
        if given.said == AnswerContent::GoAhead {
            return self.let_stages_go_ahead(operator, given, ctx);
        }
        self.answer_as(operator, given, ctx)?;
        self.share_answer(operator, given, ctx);
        Ok(Reply::Done)
    }

    /// Whoever may answer a request may also let the rest of its plan go ahead, even after they have answered.
    ///
    /// # Errors
    /// Why this person may not.
    pub fn may_let_go_ahead(&self, operator: &str, id: ApprovalId) -> Result<(), Refusal> {
        match self.may_answer(operator, id) {
            Ok(_) | Err(Refusal::Answer(AnswerRefusal::Repeated { .. })) => Ok(()),
            Err(refusal) => Err(refusal),
        }
    }

    fn let_stages_go_ahead(
        &mut self,
        operator: &str,
        given: &GiveAnswer,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        self.may_let_go_ahead(operator, given.approval)?;
        self.check_answer(given)?;
        let approval = self.known_approval(given.approval)?;
        let (id, run) = (approval.id, approval.run);
        let steps = self
            .runs
            .get(&run)
            .filter(|_| approval.change.is_none())
            .map(|run| run.staged_with(approval.step))
            .unwrap_or_default();
        if steps.is_empty() {
            let what = "not a part of a plan with stages, so nothing else waits for it".to_owned();
            return Err(AnswerRefusal::Kind { id: id.0, what }.into());
        }
        self.with_run(run, ctx, |run, ctx| {
            for step in steps {
                run.steps[usize::from(step)].signing.lets_stages_go_ahead = true;
            }
            let detail = serde_json::json!({"approval": id, "reason": given.reason});
            ctx.events.note("approval.go_ahead", run.id, detail);
            run.touch(ctx);
        });
        Ok(Reply::Done)
    }

    /// Validates and applies the answer to one request.
    pub(super) fn answer_as(
        &mut self,
        operator: &str,
        given: &GiveAnswer,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let id = given.approval;
        let approval = self.known_approval(id)?;
        let (run, is_change) = (approval.run, approval.change.is_some());
        let stands_still = self.runs.get(&run).is_some_and(|run| run.paused_at.is_some());
        // The request may have expired before the leader proposed a tick.
        if !approval.status.is_end() && approval.expires_at <= self.now && !stands_still {
            self.approval_is_due(id, ctx);
        }
        if given.said == AnswerContent::Approve && self.adopter_of(self.known_approval(id)?) == Some(operator)
        {
            self.check_answer(given)?;
            self.adopt(given, ctx);
            return Ok(());
        }
        let (role, other_roles) = self.may_answer(operator, id)?;
        self.check_answer(given)?;
        self.check_signed(operator, given)?;
        let answer = Answer {
            operator: operator.to_owned(),
            role,
            other_roles,
            yes: given.said != AnswerContent::Deny,
            reason: given.reason.clone(),
            at: self.now,
            signature: given.signature.clone(),
        };
        if let AnswerContent::Fill(_) = given.said {
            self.add_requesters(run, self.chooser(&Actor::Operator(operator.to_owned())));
        }
        if is_change {
            self.answer_change(id, answer, ctx);
        } else {
            self.with_run(run, ctx, |run, ctx| {
                run.take_answer(id, answer, &given.said, ctx);
                run.touch(ctx);
            });
        }
        Ok(())
    }

    /// The role by which a person may answer a request, and the further roles for which the answer counts.
    ///
    /// # Errors
    /// Why the person may not answer.
    pub fn may_answer(&self, operator: &str, id: ApprovalId) -> Result<(String, Vec<String>), Refusal> {
        if self.roles.program(operator).is_some() {
            return Err(Denial::Program(operator.to_owned()).into());
        }
        let approval = self.open_approval(operator, id)?;
        let (id, operator) = (id.0, operator.to_owned());
        let mut held = approval.roles.clone();
        // While roles are off, the mark in the certificate alone says who signs.
        let needs_role = !approval.needs_signatures || self.policy().is_some();
        held.retain(|role| !needs_role || self.roles.holds(&operator, role));
        let Some((role, others)) = held.split_first() else {
            let roles = approval.roles.join(" or ");
            return Err(AnswerRefusal::Foreign { id, operator, roles }.into());
        };
        if approval
            .barred
            .iter()
            .chain(&approval.retried_by)
            .any(|id| self.acts_as(&operator, id))
        {
            return Err(AnswerRefusal::Requester { id, operator }.into());
        }
        if approval
            .barred_publishers()
            .any(|publisher| self.acts_as(&operator, publisher))
        {
            return Err(AnswerRefusal::Publisher { id, operator }.into());
        }
        if approval
            .barred_requesters()
            .any(|requester| self.acts_as(&operator, requester))
        {
            return Err(AnswerRefusal::Chooser { id, operator }.into());
        }
        let others = if approval.needs.is_some() { others } else { &[] };
        // Somebody who was granted a further role may answer again. The new answer replaces the old one.
        let is_repeated =
            |earlier: &Answer| earlier.operator == operator && earlier.other_roles.len() >= others.len();
        if approval.answers.iter().any(is_repeated) {
            return Err(AnswerRefusal::Repeated { id, operator }.into());
        }
        Ok((role.clone(), others.to_vec()))
    }

    /// The people who can still answer a request, sorted.
    pub fn who_can_answer(&self, approval: &Approval) -> Vec<String> {
        let mut people = self.roles.holders(&approval.roles, None);
        people.retain(|person| {
            self.permits(person, Permission::Answer).is_ok() && self.may_answer(person, approval.id).is_ok()
        });
        people
    }

    /// A request that is open and within the person's scope.
    pub(super) fn open_approval(&self, operator: &str, id: ApprovalId) -> Result<&Approval, Refusal> {
        self.view_of(operator).check_approval(id)?;
        let approval = self.known_approval(id)?;
        if approval.status.is_end() {
            let status = approval.status.as_str().to_owned();
            return Err(AnswerRefusal::Late { id: id.0, status }.into());
        }
        Ok(approval)
    }

    fn check_answer(&self, given: &GiveAnswer) -> Result<(), Refusal> {
        let (approval, id) = (self.known_approval(given.approval)?, given.approval.0);
        if given.reason.trim().is_empty() {
            return Err(AnswerRefusal::Unreasoned.into());
        }
        within("bytes of the reason", given.reason.len(), MESSAGE_BYTES_MAX)?;
        let wrong_kind = |what: &str| {
            Err(AnswerRefusal::Kind {
                id,
                what: what.to_owned(),
            }
            .into())
        };
        match (&given.said, &approval.question) {
            (AnswerContent::Approve, Some(_)) => {
                return wrong_kind("a question, which is answered with its fields");
            }
            (AnswerContent::Fill(_), None) => return wrong_kind("no question: it is approved or denied"),
            _ => {}
        }
        if approval.binding != given.binding {
            return Err(AnswerRefusal::Changed { id }.into());
        }
        if let (AnswerContent::Fill(output), Some(run)) = (&given.said, self.runs.get(&approval.run)) {
            run.check_form(approval.step, output)?;
        }
        Ok(())
    }

    fn check_signed(&self, operator: &str, given: &GiveAnswer) -> Result<(), Refusal> {
        let is_unsigned = given.said == AnswerContent::Approve && given.signature.is_none();
        if is_unsigned && self.known_approval(given.approval)?.needs_signatures {
            let (id, operator) = (given.approval.0, operator.to_owned());
            return Err(AnswerRefusal::Unsigned { id, operator }.into());
        }
        Ok(())
    }

    fn known_approval(&self, id: ApprovalId) -> Result<&Approval, Refusal> {
        self.approvals
            .get(id)
            .ok_or_else(|| not_found("approval", &id.to_string()))
    }
}
