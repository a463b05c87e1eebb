//! Seals the stored connections under the new CA during a rotation, so that they outlive the old one.

use std::time::Duration;

use engine::Command;
use engine::command::RotationStage;
use engine::command::connections::{ChangeConnection, ConnectionChange};

use crate::actions::Context;
use crate::stored_connections::{seal, unseal};

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Never returns.
pub(super) async fn follow_rotations(context: &Context) {
    let mut finished_revision = None;
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let (authorities, revision) = (
            context.authorities.get(),
            context.control.local(engine::State::connections_revision),
        );
        let is_active_here = context.control.local(|state| {
            let active = state
                .rotation()
                .filter(|rotation| rotation.stage == RotationStage::Active);
            active.is_some_and(|rotation| rotation.ca == authorities.pin())
        });
        if !is_active_here || finished_revision == Some((authorities.pin(), revision)) {
            continue;
        }
        finished_revision = Some((authorities.pin(), revision));
        for (name, stored) in context.control.local(|state| state.stored_connections().clone()) {
            let Some(old) = unseal(&authorities, &name, &stored.definition).filter(|old| !old.is_current)
            else {
                continue;
            };
            let change = ConnectionChange::Reseal {
                version: stored.version,
                sealed: seal(&authorities, &name, &old.definition).sealed,
            };
            if let Err(error) = context
                .submit(Command::Connection(ChangeConnection { name, change }))
                .await
            {
                tracing::info!(%error, "a connection is not sealed under the new CA yet");
                finished_revision = None;
            }
        }
    }
}
