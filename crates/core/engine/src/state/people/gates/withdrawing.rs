//! The requester takes an open request back.

use serde_json::json;
use values::first_chars;

use super::REASON_SHOWN;
use crate::error::{AnswerRefusal, Refusal};
use crate::id::ApprovalId;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::state::fleet::enrolment::within;
use crate::state::people::approvals::{Approval, ApprovalStatus};
use crate::state::{ApplyContext, State};

impl State {
    /// Ends a request as cancelled. Its tasks fail as if they were denied, so the playbook needs no further branch.
    pub(in crate::state) fn withdraw_request(
        &mut self,
        id: ApprovalId,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let person = ctx.actor.person().unwrap_or_default();
        let approval = self.may_withdraw(&person, id)?;
        within("bytes of the reason", reason.len(), MESSAGE_BYTES_MAX)?;
        let (run, is_change, subject) = (approval.run, approval.change.is_some(), approval.subject());
        let why = match reason.trim() {
            "" => format!("withdrawn by {person}"),
            reason => format!("withdrawn by {person}: {}", first_chars(reason, REASON_SHOWN)),
        };
        self.record(
            ctx,
            "approval.withdraw",
            subject,
            &json!({"approval": id, "reason": reason}),
        );
        if let Some(approval) = self.approvals.get_mut(id) {
            approval.add_note(&why);
        }
        if is_change {
            self.end_change(id, ApprovalStatus::Cancelled, ctx);
        } else {
            self.with_run(run, ctx, |run, ctx| {
                run.end_unapproved(id, ApprovalStatus::Cancelled, "denied", &why, ctx);
                run.touch(ctx);
            });
        }
        Ok(())
    }

    /// The request, if this person may withdraw it.
    ///
    /// # Errors
    /// It is over, somebody else's, or a review.
    pub fn may_withdraw(&self, person: &str, id: ApprovalId) -> Result<&Approval, Refusal> {
        let approval = self.open_approval(person, id)?;
        if approval.is_review() {
            let what = "a review of what was done already, and cannot be withdrawn".to_owned();
            return Err(AnswerRefusal::Kind { id: id.0, what }.into());
        }
        let requester = self.requester_of(approval);
        let mut others = approval.retried_by.iter().chain(&approval.requesters);
        if person != requester && !others.any(|other| other == person) {
            let requester = requester.to_owned();
            return Err(AnswerRefusal::NotOwn { id: id.0, requester }.into());
        }
        Ok(approval)
    }

    /// Who asked for the change, the run, or its rollback.
    pub(crate) fn requester_of<'a>(&'a self, approval: &'a Approval) -> &'a str {
        match (&approval.change, self.runs.get(&approval.run)) {
            (Some(request), _) => &request.requester,
            (None, Some(run)) => run.asked_by(approval.step),
            (None, None) => "",
        }
    }
}
