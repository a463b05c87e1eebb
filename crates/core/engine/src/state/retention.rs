//! How long the cluster keeps things.

use crate::access::Retention;
use crate::command::RetentionCommand;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::state::{ApplyContext, State};

impl State {
    /// The policy's retention times. With roles off they are the default.
    pub fn retention(&self) -> Retention {
        self.policy().map(|policy| policy.retention).unwrap_or_default()
    }

    pub(super) fn apply_retention(
        &mut self,
        command: &RetentionCommand,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        match command {
            RetentionCommand::AddHold { on, covers, reason } => self.add_hold(*on, covers, reason, ctx),
            RetentionCommand::RemoveHold { on, reason } => self.ask_to_remove_hold(*on, reason, ctx),
        }
    }
}
