//! Counts the evidence that has too few copies, by the custody records and the members that answer.

use std::collections::BTreeSet;

use engine::State;
use engine::id::{Digest, NodeId};
use engine::state::evidence::FileGroup;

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
        let (mut short, mut lost) = (Vec::new(), Vec::new());
        self.inner.control.local(|state| {
            for (holders, files) in state
                .files_by_holders()
                .filter(|(holders, _)| !holders.contains(&NodeId::BUCKET))
            {
                let counts = |node: &&NodeId| state.is_staying_member(**node) && !unreachable.contains(node);
                if holders.iter().all(|node| state.node(*node).is_none()) {
                    lost.push(files.clone());
                } else if holders.iter().filter(counts).count() < copies_wanted(state) {
                    short.push(files.clone());
                }
            }
        });
        let list =
            |groups: Vec<FileGroup>| Vec::from_iter(BTreeSet::from_iter(groups.iter().flatten().copied()));
        let count = move || {
            Ok(Shortfall {
                short: list(short),
                lost: list(lost),
            })
        };
        blocking("count the copies of evidence", count).await
    }
}
