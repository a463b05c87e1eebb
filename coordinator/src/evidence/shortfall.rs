//! Counts the evidence that has too few copies, by the custody records and the members that answer.

use std::collections::{BTreeMap, BTreeSet};

use engine::State;
use engine::id::{Digest, NodeId};

use super::{Evidence, EvidenceError, blocking};

/// How many copies evidence has, in a cluster with that many members.
const COPIES: usize = 2;

/// The evidence with too few copies. Only its holder knows whether a copy is damaged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shortfall {
    /// Too few of its holders answer and stay in the cluster.
    pub short: Vec<Digest>,
    /// All its holders were removed.
    pub lost: Vec<Digest>,
}

/// How many copies each file should have.
pub(super) fn copies_wanted(state: &State) -> usize {
    let staying = state.nodes().filter(|node| state.is_staying_member(node.node));
    staying.count().clamp(1, COPIES)
}

impl Evidence {
    /// The evidence with too few copies while these members do not answer. It needs no leader.
    pub async fn shortfall(&self, unreachable: &BTreeSet<NodeId>) -> Result<Shortfall, EvidenceError> {
        // Sets of members are bit masks, so that the state is held only for a plain copy, even of a million records.
        let (wanted, counting, records) = self.inner.control.local(|state| {
            let members: Vec<NodeId> = state.nodes().map(|node| node.node).collect();
            let mask_of = |nodes: &[NodeId]| {
                let bits = members.iter().zip(0..u64::BITS);
                bits.fold(0u64, |mask, (node, bit)| {
                    mask | (u64::from(nodes.contains(node)) << bit)
                })
            };
            let counts = |node: &NodeId| state.is_staying_member(*node) && !unreachable.contains(node);
            let counting = mask_of(&Vec::from_iter(members.iter().copied().filter(counts)));
            let wanted = copies_wanted(state) as u32;
            let records = || state.held().map(|(digest, _, nodes)| (*digest, mask_of(nodes)));
            let is_any_short = records().any(|(_, holders)| (holders & counting).count_ones() < wanted);
            (wanted, counting, is_any_short.then(|| Vec::from_iter(records())))
        });
        let Some(records) = records else {
            return Ok(Shortfall::default());
        };
        let count = move || {
            // Several records may name the same content, each with other holders.
            let mut by_content: BTreeMap<Digest, u64> = BTreeMap::new();
            for (digest, holders) in records {
                *by_content.entry(digest).or_default() |= holders;
            }
            let mut shortfall = Shortfall::default();
            for (digest, holders) in by_content {
                if holders == 0 {
                    shortfall.lost.push(digest);
                } else if (holders & counting).count_ones() < wanted {
                    shortfall.short.push(digest);
                }
            }
            Ok(shortfall)
        };
        blocking("count the copies of evidence", count).await
    }
}
