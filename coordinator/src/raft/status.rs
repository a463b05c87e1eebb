//! What a replica knows about itself and the other members.

use std::collections::BTreeSet;

use engine::Timestamp;
use engine::id::{Digest, NodeId};
use engine::leader::Clocks;
use engine::level::FIRST_LEVEL;

use super::Replica;
use super::io::Problem;
use super::time::{ahead_ms, is_off};

/// A node's replication status.
#[derive(Clone, Debug, Default)]
pub struct RaftStatus {
    /// This node.
    pub id: u64,
    /// The current leader, if known.
    pub leader: Option<u64>,
    /// The present term.
    pub term: u64,
    /// The greatest index known to be committed.
    pub committed: u64,
    /// The greatest index applied here.
    pub applied: u64,
    /// The first index that the log still holds.
    pub first_index: u64,
    /// The index of the last durable checkpoint.
    pub checkpoint: u64,
    /// The latest state hash, with its log index.
    pub state_hash: Option<(u64, Digest)>,
    /// How far this node's clock is ahead of the majority's. `None` if no majority agrees.
    pub clock_ahead_ms: Option<i64>,
    /// How far the members' clocks are apart, where this node leads and no majority agrees.
    pub clock_disagreement_ms: Option<u64>,
    /// The reason why this node is unfit to lead, if any.
    pub problem: Option<Problem>,
    /// The disk hangs while the cluster advances, so local state is falling behind.
    pub is_stale: bool,
    /// The voters without disk space for new runs. Only the leader knows about other nodes.
    pub voters_with_full_disks: Vec<u64>,
    /// The highest feature level that all members offer. 0 unless this node leads and hears from all.
    pub lowest_offer: u32,
    /// Every member but this one.
    pub peers: Vec<PeerStatus>,
}

impl RaftStatus {
    /// The other members that this leader has not heard of lately.
    pub fn silent_members(&self) -> BTreeSet<NodeId> {
        let silent = self.peers.iter().filter(|peer| !peer.recently_active);
        silent.map(|peer| NodeId(peer.id)).collect()
    }

    /// Compares cluster time with the date and the members' clocks.
    pub fn clocks(&self, cluster_time: Timestamp, date: Timestamp) -> Clocks {
        Clocks {
            ahead_ms: ahead_ms(cluster_time, date),
            may_correct: self.clock_ahead_ms.is_some() && self.lowest_offer >= FIRST_LEVEL,
        }
    }

    /// The best successor to this leader.
    pub(crate) fn transfer_target(&self) -> Option<u64> {
        let candidates = self
            .peers
            .iter()
            .filter(|peer| peer.id != self.id && peer.is_voter && peer.recently_active)
            .filter(|peer| !self.voters_with_full_disks.contains(&peer.id) && !is_off(peer.clock_ahead_ms));
        candidates.max_by_key(|peer| peer.matched).map(|peer| peer.id)
    }
}

/// Another member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// Its raft id.
    pub id: u64,
    /// The greatest index it is known to hold durably. 0 unless this node leads.
    pub matched: u64,
    /// Whether the member votes.
    pub is_voter: bool,
    /// Whether the member replicates without voting.
    pub is_learner: bool,
    /// Heard of within an election timeout. False unless this node leads.
    pub recently_active: bool,
    /// As [`RaftStatus::clock_ahead_ms`].
    pub clock_ahead_ms: Option<i64>,
    /// The feature level that it offers, if it was heard lately. A follower hears only its leader.
    pub offered_level: Option<u32>,
}

impl Replica {
    /// The present status. It has no state hash, because the driver keeps that.
    pub fn status(&self) -> RaftStatus {
        let (conf, progress, role) = (self.conf(), self.peers(), self.role());
        let voters = conf.voters.iter().map(|id| (*id, true));
        let members = voters.chain(conf.learners.iter().map(|id| (*id, false)));
        let peers = members.filter(|(id, _)| *id != self.id()).map(|(id, is_voter)| {
            let known = progress.iter().find(|(peer, _, _)| *peer == id);
            PeerStatus {
                id,
                matched: known.map_or(0, |(_, matched, _)| *matched),
                is_voter,
                is_learner: !is_voter,
                recently_active: known.is_some_and(|(_, _, heard)| *heard),
                clock_ahead_ms: self.clocks().get(&id).copied(),
                offered_level: self.offer_of(id),
            }
        });
        RaftStatus {
            id: self.id(),
            leader: role.leader,
            term: role.term,
            committed: self.commit_index(),
            applied: self.applied_index(),
            first_index: self.first_index(),
            checkpoint: self.checkpoint().map_or(0, |checkpoint| checkpoint.index),
            state_hash: None,
            clock_ahead_ms: self.clocks().get(&self.id()).copied(),
            clock_disagreement_ms: self.clock_disagreement_ms().filter(|_| role.is_leader),
            problem: self.problem(),
            is_stale: self.is_stale(),
            voters_with_full_disks: self.voters_with_full_disks(),
            lowest_offer: self.lowest_offer(),
            peers: peers.collect(),
        }
    }
}
