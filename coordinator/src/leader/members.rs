//! Reads the members' liveness and clocks, and promotes learners that have caught up.

use std::collections::BTreeSet;

use engine::id::NodeId;
use engine::leader::Clocks;

use super::MEMBERS_POLL;
use crate::control::Control;
use crate::raft::Change;

/// The other members that this node has not heard of lately.
pub(super) fn silent(control: &Control) -> BTreeSet<NodeId> {
    let status = control.raft().status();
    let others = status.peers.iter().filter(|peer| peer.id != control.node().0);
    others
        .filter(|peer| !peer.recently_active)
        .map(|peer| NodeId(peer.id))
        .collect()
}

/// Compares cluster time with the members' clocks.
pub(super) fn clocks(control: &Control) -> Clocks {
    let status = control.raft().status();
    let mut peers = status.peers.iter();
    Clocks {
        ahead_ms: control.raft().ahead_ms(),
        are_all_known: status.clock_ahead_ms.is_some() && peers.all(|peer| peer.clock_ahead_ms.is_some()),
    }
}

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
