//! The hosts that the leader chose for a step over a narrowed target set.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Run;
use super::tasks::TaskStatus;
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

impl Run {
    /// Those of `items` that a retry may repeat at once. A host may have left the step's narrowed set, or may leave it
    /// when the tasks in `again` have their new results. If its task never reached it, the task is made anew once the
    /// set is known. Any other such task keeps its outcome until the next retry.
    pub(super) fn items_still_chosen(
        &mut self,
        step: u16,
        items: &[u32],
        again: &[(u16, Vec<u32>)],
    ) -> Vec<u32> {
        if self.declared(step).narrowing.is_none() {
            return items.to_vec();
        }
        let (mut is_in_doubt, mut asked_again) =
            (self.steps[usize::from(step)].must_choose_again(), BTreeSet::new());
        for (earlier, by_host) in self.before(step) {
            if let Some((_, items)) = again.iter().find(|(other, _)| *other == earlier) {
                is_in_doubt |= !by_host;
                asked_again.extend(items.iter().map(|&item| self.task(earlier, item).host));
            }
        }
        let (state, mut chosen) = (&mut self.steps[usize::from(step)], Vec::new());
        for &item in items {
            let (host, token) = (state.tasks[item as usize].host, state.tasks[item as usize].token);
            if !is_in_doubt && !asked_again.contains(&host) && !state.excludes(host) {
                chosen.push(item);
            } else if token == 0 {
                state.set_status(item, TaskStatus::Skipped);
                state.tasks[item as usize].error = None;
                if !state.excludes(host) {
                    state.anew.insert(item);
                }
            }
        }
        chosen
    }
}
