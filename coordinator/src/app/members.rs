//! Follows the replicated list of members: their addresses, and their revocation.

use std::time::Duration;

use engine::access;
use engine::command::NodeInfo;

use crate::control::Control;
use crate::raft::{PeerDirectory, RaftHandle};

/// How often the address book is compared with the replicated one.
const ADDRESS_BOOK_POLL: Duration = Duration::from_millis(500);

/// Keeps the peer clients in sync with the replicated address book.
pub(super) async fn sync_address_book(control: Control, directory: PeerDirectory) {
    let mut known: Vec<NodeInfo> = Vec::new();
    let mut every = tokio::time::interval(ADDRESS_BOOK_POLL);
    every.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        every.tick().await;
        // A revoked member is sent neither the log nor evidence.
        let book: Vec<NodeInfo> = control.local(|state| {
            state
                .nodes()
                .filter(|node| !is_revoked(state, &node.name))
                .cloned()
                .collect()
        });
        // An empty address book has not been replicated yet, so keep the configured one.
        if !book.is_empty() && book != known {
            control.peers().replace_book(book.iter().cloned());
            directory.set(raft_members(&book));
            known = book;
        }
    }
}

fn is_revoked(state: &engine::State, name: &str) -> bool {
    state.is_revoked_for_good(access::Party::Coordinator, name)
}

/// Completes once this node is revoked and has had time to reply to the revocation request.
pub(super) async fn revoked(raft: &RaftHandle, name: &str) {
    loop {
        let is_revoked = raft.with_state(|state| is_revoked(state, name));
        tokio::time::sleep(ADDRESS_BOOK_POLL).await;
        if is_revoked {
            return;
        }
    }
}

pub(super) fn raft_members(members: &[NodeInfo]) -> Vec<(u64, String, String)> {
    members
        .iter()
        .map(|member| (member.node.0, member.name.clone(), member.peer_endpoint.clone()))
        .collect()
}
