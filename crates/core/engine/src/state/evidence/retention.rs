//! How long the cluster keeps things.

use crate::access::Retention;
use crate::command::RetentionCommand;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::state::people::access::check_not_person;
use crate::state::{ApplyContext, State};

impl State {
    /// The policy's retention times. With roles off they are the default.
    pub fn retention(&self) -> Retention {
        self.policy().map(|policy| policy.retention).unwrap_or_default()
    }

    pub(in crate::state) fn apply_retention(
        &mut self,
        command: &RetentionCommand,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if !command.is_by_person() {
            check_not_person(ctx)?;
        }
        match command {
            RetentionCommand::AddHold { on, covers, reason } => self.add_hold(*on, covers, reason, ctx),
            RetentionCommand::RemoveHold { on, reason } => self.ask_to_remove_hold(*on, reason, ctx),
            RetentionCommand::Delete { of, reason } => self.ask_to_delete(*of, reason, ctx),
            RetentionCommand::Resume { pause_index, reason } => {
                self.resume_retention(*pause_index, reason, ctx)
            }
            RetentionCommand::Heartbeat => Ok(Reply::Done),
            RetentionCommand::BackedUp(at) => {
                self.nodes.backed_up_at = self.nodes.backed_up_at.max(Some(*at));
                Ok(Reply::Done)
            }
            RetentionCommand::Expire(keys) => self.expire_evidence(keys, ctx),
            RetentionCommand::Return(returned) => self.return_custody(returned),
            RetentionCommand::Moved { files, stored_by } => Ok(self.moved_to_bucket(files, *stored_by, ctx)),
            RetentionCommand::Shared { pack, records } => Ok(self.take_shared(pack.as_ref(), records, ctx)),
            RetentionCommand::Copied { sha256, nodes } => Ok(self.copies_made(*sha256, nodes, ctx)),
            RetentionCommand::Removed {
                node,
                files,
                seen_index,
            } => Ok(self.copies_removed(*node, files, *seen_index)),
        }
    }
}
