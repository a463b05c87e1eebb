//! `net.block` and `net.unblock`. See [`crate::isolation::blocks`].

use catalogue::net::{Block, Unblock};
use host::ActionError;
use serde::Serialize;
use serde_json::Value;

use super::output;
use super::parameters;
use crate::context::{Context, IsolationMode};
use crate::isolation::blocks;
use crate::peer::Peer;

#[derive(Serialize)]
struct Output<T> {
    address: Peer,
    #[serde(flatten)]
    result: T,
}

pub(super) async fn block(context: Context) -> Result<Value, ActionError> {
    require_enforcing(&context)?;
    let Block::<Peer> { address, ttl, .. } = parameters::parse(context.parameters)?;
    let result = blocks::block(
        &context.environment,
        &context.key.run_id,
        address.net.trunc(),
        ttl.0,
    )
    .await?;
    output::to_json(Output { address, result })
}

pub(super) async fn unblock(context: Context) -> Result<Value, ActionError> {
    require_enforcing(&context)?;
    let Unblock::<Peer> { address, .. } = parameters::parse(context.parameters)?;
    let undone_run = context.is_undo.then_some(context.key.run_id.as_str());
    let result = blocks::unblock(&context.environment, undone_run, address.net.trunc()).await?;
    output::to_json(Output { address, result })
}

fn require_enforcing(context: &Context) -> Result<(), ActionError> {
    match context.environment.isolation {
        IsolationMode::Enforce => Ok(()),
        IsolationMode::Check => Err(ActionError::new(
            "not_applied",
            "this host's agent.toml has `mode = \"check\"` under [isolation]: it never changes the firewall. \
             Set it to \"enforce\"",
        )),
    }
}
