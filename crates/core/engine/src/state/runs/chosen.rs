//! The hosts that the leader chose for a step over a narrowed target set.

use serde::{Deserialize, Serialize};

use crate::id::AgentId;

/// Some hosts of a step's frozen set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ChosenHosts {
    /// One bit for each position in the frozen set, so that 100,000 hosts fit into a small log entry.
    bits: Vec<u64>,
    /// The hosts that the playbook named, but that are not in the frozen set. They get no task. Sorted.
    pub outside: Vec<AgentId>,
    /// A person has retried or settled an earlier step, so the leader must choose again.
    pub is_stale: bool,
}

impl ChosenHosts {
    pub(crate) fn insert(&mut self, host: u32) {
        let word = host as usize / 64;
        self.bits.resize(self.bits.len().max(word + 1), 0);
        self.bits[word] |= 1 << (host % 64);
    }

    /// Whether the host at this position of the frozen set is chosen.
    pub fn contains(&self, host: u32) -> bool {
        let word = self.bits.get(host as usize / 64);
        word.is_some_and(|word| word & (1 << (host % 64)) != 0)
    }

    pub(crate) fn count(&self) -> usize {
        self.bits.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// An upper bound of its size in a log entry.
    pub(crate) fn size_bytes(&self) -> usize {
        48 + 9 * self.bits.len() + 66 * self.outside.len()
    }
}
