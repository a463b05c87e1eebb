//! `net.block` and `net.unblock`. See [`crate::isolation::blocks`].

use catalogue::net::{Block, Blocked, Unblock, Unblocked};
use host::ActionError;

use super::parameters;
use crate::context::{Context, IsolationMode};
use crate::isolation::blocks;
use crate::peer::Peer;

pub(super) async fn block(context: Context) -> Result<Blocked, ActionError> {
    require_enforcing(&context)?;
    let Block::<Peer> { address, ttl, .. } = parameters::parse(context.parameters)?;
    blocks::block(&context.environment, &context.key.run_id, &address, ttl.0).await
}

pub(super) async fn unblock(context: Context) -> Result<Unblocked, ActionError> {
    require_enforcing(&context)?;
    let Unblock::<Peer> { address, .. } = parameters::parse(context.parameters)?;
    let undone_run = context.is_undo.then_some(context.key.run_id.as_str());
    blocks::unblock(&context.environment, undone_run, &address).await
}

pub(super) fn require_enforcing(context: &Context) -> Result<(), ActionError> {
    match context.environment.isolation {
        IsolationMode::Enforce => Ok(()),
        IsolationMode::Check => Err(ActionError::new(
            "not_applied",
            "this host's agent.toml has `mode = \"check\"` under [isolation]: it never changes the firewall. \
             Set it to \"enforce\"",
        )),
    }
}
