//! The order of undo steps. Each host is undone in order, but a host that waits does not hold up the others.

use std::collections::BTreeSet;

use crate::id::AgentId;
use crate::state::runs::Run;
use crate::state::runs::steps::StepStatus;

impl Run {
    /// Whether `step` may go on while the `earlier` undo step has not ended.
    pub(crate) fn may_overtake(&self, step: u16, earlier: u16) -> bool {
        let (Some((of, set)), Some((earlier_of, earlier_set))) =
            (self.undone_set(step), self.undone_set(earlier))
        else {
            return false;
        };
        let state = &self.steps[usize::from(earlier)];
        let has_all_tasks = state.status == StepStatus::Running && state.is_complete();
        let is_stalled = || state.counts.in_flight() == 0 && self.ready(earlier).next().is_none();
        let has_begun = self.steps[usize::from(step)].status == StepStatus::Running;
        // A dependency between two sets of hosts orders whole steps.
        has_all_tasks
            && (has_begun || is_stalled())
            && (set == earlier_set || !self.depends_on(earlier_of, of))
    }

    /// The items of an undo step whose host has an open task in an earlier undo step.
    pub(in crate::state) fn held_undo_items(&self, step: u16) -> BTreeSet<u32> {
        let earlier = self.manifest.step_count()..step;
        let busy: BTreeSet<&AgentId> = earlier
            .flat_map(|other| self.open_undo_tasks(other))
            .map(|(_, host)| host)
            .collect();
        if busy.is_empty() {
            return BTreeSet::new();
        }
        self.open_undo_tasks(step)
            .filter(|(_, host)| busy.contains(host))
            .map(|(item, _)| item)
            .collect()
    }

    /// The earlier undo step for which this undo task waits.
    pub(in crate::state) fn earlier_undo(&self, step: u16, item: u32) -> Option<u16> {
        let (_, host) = self.open_undo_tasks(step).find(|(open, _)| *open == item)?;
        (self.manifest.step_count()..step)
            .find(|&earlier| self.open_undo_tasks(earlier).any(|(_, other)| other == host))
    }

    /// The items of an undo step's open tasks, each with the host of the task that it undoes.
    fn open_undo_tasks(&self, step: u16) -> impl Iterator<Item = (u32, &AgentId)> {
        let state = &self.steps[usize::from(step)];
        let undo = self.undo_step(step).filter(|_| state.counts.open() > 0);
        undo.into_iter().flat_map(move |undo| {
            let tasks = (0u32..).zip(&state.tasks).zip(undo.each_item());
            tasks
                .filter(|((_, task), _)| !task.status.is_end())
                .filter_map(move |((item, _), undone)| Some((item, self.agent_of(undo.of, undone)?)))
        })
    }

    /// The step that this step undoes, and its target set. None: that step did not run on hosts.
    fn undone_set(&self, step: u16) -> Option<(u16, &str)> {
        let of = self.undoes(step)?;
        let shared = self.steps[usize::from(of)].shared.as_ref()?;
        (!shared.is_call()).then_some((of, shared.set.as_str()))
    }

    /// Whether `step` needs `other`, directly or through further steps.
    fn depends_on(&self, step: u16, other: u16) -> bool {
        let (mut seen, mut next) = (BTreeSet::new(), vec![step]);
        while let Some(step) = next.pop() {
            let needs = self.declared(step).needs.iter().map(|need| need.step);
            next.extend(needs.filter(|&need| seen.insert(need)));
        }
        seen.contains(&other)
    }
}
