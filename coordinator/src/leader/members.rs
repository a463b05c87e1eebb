//! Promotes learners that have caught up.

use super::MEMBERS_POLL;
use crate::control::Control;
use crate::raft::Change;

/// Promotes learners to voters. A lagging learner is refused and retried at the next tick. Never returns.
pub(super) async fn promote_learners(control: &Control) {
    let mut every = tokio::time::interval(MEMBERS_POLL);
    every.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        every.tick().await;
        let status = control.raft().status();
        let learners = status.peers.iter().filter(|peer| peer.is_learner);
        for peer in learners.filter(|peer| peer.recently_active) {
            let node = peer.id;
            match control.raft().change_membership(Change::Promote(node)).await {
                Ok(()) => tracing::info!(node, "a learner has caught up and votes from now on"),
                Err(reason) => tracing::debug!(node, %reason, "a learner does not vote yet"),
            }
        }
    }
}
