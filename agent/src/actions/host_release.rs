//! `host.release`: lets the host back onto the network. See [`crate::isolation`].
//!
//! When run as an undo, it withdraws only its own run's isolation.

use catalogue::host::Released;
use host::ActionError;

use super::container::Keeper;
use super::host_isolate::isolation_environment;
use super::parameters;
use crate::context::Context;
use crate::isolation::release;

type Parameters = catalogue::host::Release;

/// Runs the action.
pub async fn run(context: Context) -> Result<Released, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let environment = isolation_environment(&context.environment, parameters.dry_run)?;
    let undone_run = context.is_undo.then_some(context.key.run_id.as_str());
    // Once the kubelet hears of the evictions, it deletes the pods. A release on the host itself has no cluster to send to.
    let is_due = !parameters.dry_run && environment.status.to_wire().isolation.is_some();
    let kept = Keeper::of_node(&context, is_due).await.finish().await;
    let released = release(&environment, undone_run).await?;
    Ok(Released {
        released: released.released,
        was_isolated: released.was_isolated,
        foreign_edits: released.foreign_edits,
        isolated_by: Some(released.isolated_by).filter(|runs| !runs.is_empty()),
        kept,
        ..Released::default()
    })
}
