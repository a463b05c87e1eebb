//! The groups in which a step's tasks are released: `canary`, then `waves`, then the rest.
//!
//! A group is opened when the previous one has ended and the step may continue. Tasks of later groups do not exist yet,
//! so their deadlines do not run. A skipped task tests nothing, so it takes no slot in a group.

use std::borrow::Borrow;

use playbook::manifest::{Strategy, Wave};

use crate::command::{InitialOutcome, NewTask};
use crate::state::Run;

/// A step's progress through its groups.
pub(crate) struct Groups<'a> {
    strategy: &'a Strategy,
    /// The currently expected number of tasks.
    pub total: u32,
    /// The number of tasks opened so far.
    opened: u32,
    /// The number of opened tasks that take no slot.
    skipped: u32,
    /// Whether skipped tasks take no slot.
    frees_skipped_slots: bool,
}

impl Run {
    /// The groups of a step that is opened with `planned` tasks.
    pub(crate) fn groups(&self, step: u16, planned: u32) -> Groups<'_> {
        let state = &self.steps[usize::from(step)];
        let declared = self.declared(step);
        let anew = state.anew.len() as u32;
        let opened = state.counts.total() - anew;
        let frees_skipped_slots = self.frees_skipped_slots();
        Groups {
            strategy: &declared.strategy,
            total: match declared.follows_together() && self.has_all_hosts(step) {
                true => opened + state.free.len() as u32,
                false => planned,
            },
            opened,
            skipped: match frees_skipped_slots {
                true => state.counts.skipped - anew,
                false => 0,
            },
            frees_skipped_slots,
        }
    }

    /// The groups of a step that is already open.
    pub(crate) fn groups_of(&self, step: u16) -> Groups<'_> {
        let shared = self.steps[usize::from(step)].shared.as_ref();
        self.groups(step, shared.map_or(0, |shared| shared.total))
    }
}

impl Groups<'_> {
    /// The free slots in the current or next group. Without groups, the number of all remaining tasks.
    pub fn free_slots(&self) -> u32 {
        let filled = self.opened - self.skipped;
        let left = self.total.saturating_sub(self.opened);
        let end = self.ends().find(|&end| end > filled);
        end.map_or(left, |end| left.min(end - filled))
    }

    /// Whether the opened tasks end at a group boundary, with more to come.
    pub fn is_between(&self) -> bool {
        let filled = self.opened - self.skipped;
        filled > 0 && self.opened < self.total && self.ends().any(|end| end == filled)
    }

    /// Whether all tasks of the latest group have been opened.
    pub fn is_whole(&self) -> bool {
        self.opened >= self.total || self.is_between()
    }

    /// Whether all tasks opened so far belong to the canary.
    pub(crate) fn in_canary(&self) -> bool {
        let filled = self.opened - self.skipped;
        self.strategy.canary.is_some_and(|canary| filled <= canary)
    }

    /// Takes as many of the next tasks as fit in the group.
    pub fn fill<T: Borrow<NewTask>>(&self, tasks: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
        let frees_skipped_slots = self.frees_skipped_slots;
        let left = self.total.saturating_sub(self.opened);
        tasks
            .take(left as usize)
            .scan(self.free_slots(), move |room, task| {
                let fills = !(frees_skipped_slots && task.borrow().born == Some(InitialOutcome::Skipped));
                *room = room.checked_sub(u32::from(fills))?;
                Some(task)
            })
    }

    /// The cumulative end positions of the groups. Tasks after the last one form a final group.
    fn ends(&self) -> impl Iterator<Item = u32> + '_ {
        let total = self.total;
        let waves = self.strategy.waves.iter().map(move |wave| match *wave {
            Wave::Count(count) => count,
            Wave::Percent(share) => (f64::from(total) * share / 100.0).ceil() as u32,
        });
        let sizes = self.strategy.canary.into_iter().chain(waves);
        sizes.scan(0u32, |end, size| {
            *end = end.saturating_add(size.max(1));
            Some(*end)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The group sizes for `total` tasks.
    fn sizes(canary: Option<u32>, waves: &[Wave], total: u32) -> Vec<u32> {
        let strategy = Strategy {
            canary,
            waves: waves.to_vec(),
            ..Strategy::default()
        };
        let mut groups = Groups {
            strategy: &strategy,
            total,
            opened: 0,
            skipped: 0,
            frees_skipped_slots: true,
        };
        let mut sizes = Vec::new();
        while groups.opened < total {
            assert_eq!(groups.is_between(), groups.opened > 0);
            sizes.push(groups.free_slots());
            groups.opened += groups.free_slots();
        }
        assert!(!groups.is_between());
        sizes
    }

    #[test]
    fn the_groups_are_as_large_as_declared_and_the_rest_is_the_last() {
        use Wave::{Count, Percent};
        assert_eq!(sizes(None, &[], 7), [7]);
        assert_eq!(sizes(Some(2), &[], 7), [2, 5]);
        assert_eq!(
            sizes(None, &[Count(1), Percent(1.0), Percent(10.0)], 250),
            [1, 3, 25, 221]
        );
        assert_eq!(sizes(Some(1), &[Percent(50.0)], 4), [1, 2, 1]);
    }

    #[test]
    fn groups_end_with_the_tasks() {
        use Wave::{Count, Percent};
        assert_eq!(sizes(Some(10), &[], 3), [3]);
        assert_eq!(sizes(None, &[Percent(100.0)], 3), [3]);
        assert_eq!(
            sizes(None, &[Count(2), Count(u32::MAX), Count(u32::MAX)], 3),
            [2, 1]
        );
        assert_eq!(sizes(Some(3), &[Count(1)], 0), [0; 0]);
    }

    #[test]
    fn a_task_that_is_skipped_fills_no_place() {
        let strategy = Strategy {
            canary: Some(2),
            ..Strategy::default()
        };
        let task = |host| NewTask {
            host,
            item: None,
            parameters: None,
            born: (host % 2 == 0).then_some(InitialOutcome::Skipped),
        };
        let (total, opened) = (9, 1);
        for (frees_skipped_slots, skipped, last) in [(true, 1, 4), (false, 0, 1)] {
            let groups = Groups {
                strategy: &strategy,
                total,
                opened,
                skipped,
                frees_skipped_slots,
            };
            let next = groups.fill((opened..total).map(task)).last();
            assert_eq!(next.map(|task| task.host), Some(last));
        }
    }
}
