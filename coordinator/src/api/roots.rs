//! Tells hosts and operators which CAs of coordinators to trust, and records how far they have caught up with a rotation.

use certs::Leaf;
use engine::command::{Follower, RotationCommand, RotationStage};
use engine::{Actor, Command, Envelope, Reply};
use proto::v1;

use crate::authorities::LiveAuthorities;
use crate::control::Control;
use crate::error::ApiError;

/// `leaf` is the certificate of the caller's connection.
pub(super) async fn sync(
    control: &Control,
    authorities: &LiveAuthorities,
    who: Follower,
    leaf: &Leaf,
    asked: &v1::SyncRootsRequest,
) -> Result<v1::SyncRootsReply, ApiError> {
    let progress = |state: &engine::State| {
        let rotation = state.rotation()?;
        Some((rotation.ca, rotation.stage, rotation.reached(&who)))
    };
    let (progress, authorities) = (control.query(progress).await?, authorities.get());
    let roots = &authorities.coordinator_roots;
    let mut reply = v1::SyncRootsReply {
        roots_der: roots.der().map(|der| der.to_vec().into()).collect(),
        renew: false,
    };
    let Some((ca, stage, recorded)) = progress else {
        return Ok(reply);
    };
    // A node that is behind would make the caller trust a retired CA again.
    let own = authorities.stage(ca).filter(|own| *own >= stage);
    let own = own.ok_or(ApiError::BehindRotation)?;
    // Only exactly these roots count. A further one may be a thief's.
    if !asked
        .trusted_sha256
        .iter()
        .map(AsRef::as_ref)
        .eq(roots.pins().iter().map(<[u8; 32]>::as_slice))
    {
        return Ok(reply);
    }
    reply.renew = !authorities.is_current(leaf);
    let reached = match who {
        _ if reply.renew => RotationStage::Prepared,
        // The offline CA stays, so its certificates need no renewal.
        Follower::Operator(_) if leaf.spiffe.role() == certs::Role::Operator => {
            own.max(RotationStage::Active)
        }
        Follower::Operator(_) | Follower::Host(_) => own,
    };
    // Only progress is recorded, so nobody can fill the log.
    if recorded < Some(reached) {
        let envelope = Envelope {
            request: None,
            actor: Actor::Node(control.node()),
            command: Command::Rotation(Box::new(RotationCommand::Reached {
                ca,
                who,
                stage: reached,
            })),
        };
        if let (_, Reply::Refused(refusal)) = control.submit(envelope).await? {
            return Err(refusal.into());
        }
    }
    Ok(reply)
}
