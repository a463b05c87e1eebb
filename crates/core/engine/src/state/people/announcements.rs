//! Records who was told about an approval request.

use serde_json::json;

use crate::command::Actor;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::ApprovalId;
use crate::state::{ApplyContext, State};

impl State {
    /// Records a delivered message. A repeat changes nothing, nor does a message from before an escalation.
    pub(in crate::state) fn approval_announced(
        &mut self,
        id: ApprovalId,
        escalated: bool,
        to: &str,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if *ctx.actor != Actor::Leader {
            return Err(Refusal::Invalid(
                "only the leader announces approval requests".into(),
            ));
        }
        if let Some(approval) = self.approvals.get_mut(id)
            && approval.escalated == escalated
            && approval.announced_to.insert(to.to_owned())
        {
            let subject = approval.subject();
            self.record(
                ctx,
                "approval.announce",
                subject,
                &json!({"approval": id, "to": to}),
            );
        }
        Ok(Reply::Done)
    }
}
