//! Steps that follow others host by host ([`playbook::manifest::Need::by_host`]): a host goes on as soon as it is through
//! with what the step needs, whatever the other hosts are at.
//!
//! Such a step's tasks are made in the order in which their hosts come, so a task's item says nothing of its host. Which
//! hosts may go on and have not is derived, and kept by whatever ends a task or a step.
//!
//! What comes before a step has ended when it begins. Once people have something tried again, that goes for no step behind it
//! any more: those that go on then wait for all that is before them ([`Run::before`]), and what they had skipped because of
//! it is made anew.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use playbook::manifest::{Need, NeedState, Over};

use crate::state::runs::Run;
use crate::state::steps::{StepState, StepStatus};
use crate::state::tasks::{Task, TaskStatus};
use crate::time::Timestamp;

impl Run {
    /// The needs of a step that are asked host by host.
    pub(crate) fn followed(&self, step: u16) -> impl Iterator<Item = &Need> {
        self.declared(step).needs.iter().filter(|need| need.by_host)
    }

    /// All that the step follows has ended: whichever hosts will come have, and went on with it or may.
    pub(crate) fn has_all_hosts(&self, step: u16) -> bool {
        self.followed(step)
            .all(|need| self.steps[usize::from(need.step)].status.is_end())
            && self.has_all_before(step)
    }

    /// Nothing before the step goes on again.
    pub(crate) fn has_all_before(&self, step: u16) -> bool {
        let (mut seen, mut next) = (
            BTreeSet::new(),
            Vec::from_iter((self.reopened_at > 0).then_some(step)),
        );
        while let Some(step) = next.pop() {
            let needs = self.declared(step).needs.iter().map(|need| need.step);
            for other in needs.filter(|&other| seen.insert(other)) {
                if !self.steps[usize::from(other)].status.is_end() {
                    return false;
                }
                next.push(other);
            }
        }
        true
    }

    /// The steps before this one, however far, each with whether it follows them host by host; none where nothing was tried
    /// again: they have ended.
    pub(crate) fn before(&self, step: u16) -> BTreeSet<(u16, bool)> {
        let mut all = BTreeSet::new();
        let mut next = Vec::from_iter((self.reopened_at > 0).then_some((step, true)));
        while let Some((step, by_host)) = next.pop() {
            let needs = self.declared(step).needs.iter();
            let needs = needs.map(|need| (need.step, by_host && need.by_host));
            next.extend(needs.filter(|&need| all.insert(need)));
        }
        all
    }

    /// A step that is before another one has ended, on this host where that follows it so.
    fn is_through(&self, (step, by_host): (u16, bool), host: u32) -> bool {
        let item = self.item_on(step, host).filter(|_| by_host);
        item.map_or(self.steps[usize::from(step)].status.is_end(), |item| {
            self.task(step, item).status.is_end()
        })
    }

    /// The tasks of a step that can be assigned. A task is left out while an earlier step is retried, or while its host has an
    /// open task in an earlier undo step.
    pub(crate) fn ready(&self, step: u16) -> impl Iterator<Item = u32> + '_ {
        let state = &self.steps[usize::from(step)];
        let before = match state.ready.is_empty() {
            true => BTreeSet::new(),
            false => self.before(step),
        };
        let held = self.held_undo_items(step);
        let may_begin = move |item: &u32| {
            let host = state.tasks[*item as usize].host;
            !held.contains(item) && before.iter().all(|&other| self.is_through(other, host))
        };
        state.ready.iter().copied().filter(may_begin)
    }

    /// The clocks of a task that waits stand still while something before it goes on again.
    pub(super) fn count_from_when_free(&mut self, step: u16, item: u32, now: Timestamp) {
        if self.reopened_at == 0 {
            return;
        }
        let host = self.task(step, item).host;
        let ended_at = |other: (u16, bool)| {
            let of_step = self.steps[usize::from(other.0)].ended_at;
            let item = self.item_on(other.0, host).filter(|_| other.1);
            let ended_at = item.map_or(of_step, |item| self.task(other.0, item).ended_at);
            self.is_through(other, host).then(|| ended_at.unwrap_or_default())
        };
        let all: Option<Vec<Timestamp>> = self.before(step).into_iter().map(ended_at).collect();
        let free_at = all.map_or(Some(now), |all| all.into_iter().max());
        if let Some(at) = free_at {
            let task = self.task_mut(step, item);
            task.opened_at = task.opened_at.max(at);
            task.queued_at = task.queued_at.max(at);
        }
    }

    /// The step for which a ready task waits: a retried step, or an earlier undo step.
    pub(crate) fn held_up_by(&self, step: u16, item: u32) -> Option<u16> {
        let host = self.task(step, item).host;
        let mut before = self.before(step).into_iter();
        before
            .find(|&other| !self.is_through(other, host))
            .map(|(other, _)| other)
            .or_else(|| self.earlier_undo(step, item))
    }

    /// No further host will come: all that the step follows has ended, or the run has failed. (One that waited for all hosts
    /// goes on with those that it began with, like any other step.)
    pub(crate) fn has_followed(&self, step: u16) -> bool {
        let declared = self.declared(step);
        let state = &self.steps[usize::from(step)];
        declared.follows()
            && ((self.failed && !declared.strategy.barrier)
                || (state.free.is_empty() && self.has_all_hosts(step)))
    }

    /// The item of the task that a step over hosts has on this one, unless it is made anew.
    pub(crate) fn item_on(&self, step: u16, host: u32) -> Option<u32> {
        let anew = &self.steps[usize::from(step)].anew;
        self.item_before(step, host).filter(|item| !anew.contains(item))
    }

    /// The same of one that is made anew, too.
    pub(super) fn item_before(&self, step: u16, host: u32) -> Option<u32> {
        let state = &self.steps[usize::from(step)];
        let in_order = state.tasks.get(host as usize);
        match in_order.is_some_and(|task| task.host == host) {
            true => Some(host),
            false => state.items.get(&host).copied(),
        }
    }

    /// A task of this step was made or has ended, or is open again: its host may go on, or not.
    pub(crate) fn host_has_moved(&mut self, step: u16, host: u32) {
        for follower in self.followers(step) {
            self.weigh_host(follower, host, &OnceCell::new());
        }
    }

    /// A step has ended, or goes on again: all of its hosts may go on, or not.
    pub(crate) fn step_has_moved(&mut self, step: u16) {
        for follower in self.followers(step) {
            self.weigh_hosts(follower);
        }
    }

    /// Finds again which hosts may go on with a step that follows others.
    pub(crate) fn weigh_hosts(&mut self, step: u16) {
        if !self.declared(step).follows() {
            return;
        }
        let hosts = match &self.declared(step).over {
            Over::Targets(set) => self.targets.get(set).map_or(0, Vec::len) as u32,
            _ => 0,
        };
        self.steps[usize::from(step)].free = BTreeSet::new();
        let before = OnceCell::new();
        for host in 0..hosts {
            self.weigh_host(step, host, &before);
        }
    }

    /// `before`: what comes before the step, found out when the first host has come that far.
    fn weigh_host(&mut self, step: u16, host: u32, before: &OnceCell<BTreeSet<(u16, bool)>>) {
        let is_through = || {
            let before = before.get_or_init(|| self.before(step));
            before.iter().all(|&other| self.is_through(other, host))
        };
        let goes_on =
            !self.steps[usize::from(step)].status.is_end() && self.may_come(step, host) && is_through();
        let free = &mut self.steps[usize::from(step)].free;
        match goes_on {
            true => free.insert(host),
            false => free.remove(&host),
        };
    }

    /// The step has no task on this host, and what it follows lets it have one.
    fn may_come(&self, step: u16, host: u32) -> bool {
        self.item_on(step, host).is_none() && self.followed(step).all(|need| self.lets_go(need, host))
    }

    /// People have said how a task of this step ended: what was skipped behind it on its host is made anew when the run is tried
    /// again.
    pub(super) fn undecide_behind(&mut self, step: u16, host: u32) {
        self.settled = true;
        for other in 0..self.manifest.steps.len() as u16 {
            if matches!(self.declared(other).over, Over::ForEach { .. })
                && self.steps[usize::from(other)].shared.is_some()
                && self.is_behind(other, step)
            {
                let state = &mut self.steps[usize::from(other)];
                let tasks = (0u32..).zip(&state.tasks);
                let skipped = tasks.filter(|(_, task)| task.status == TaskStatus::Skipped);
                state.anew = skipped.map(|(item, _)| item).collect();
                state.may_grow();
            }
            let is_skipped = |item: &u32| self.task(other, *item).status == TaskStatus::Skipped;
            if matches!(self.declared(other).over, Over::Targets(_))
                && self.before(other).contains(&(step, true))
                && let Some(item) = self.item_on(other, host).filter(is_skipped)
            {
                self.steps[usize::from(other)].anew.insert(item);
            }
        }
    }

    fn is_behind(&self, step: u16, other: u16) -> bool {
        self.before(step).iter().any(|&(before, _)| before == other)
    }

    /// The step has ended, and there are hosts now that may go on with it, or it may go over more: people have said since how what
    /// comes before it ended.
    pub(super) fn has_missed_hosts(&self, step: u16) -> bool {
        if !self.settled {
            return false;
        }
        let state = &self.steps[usize::from(step)];
        if state.status == StepStatus::Skipped && state.tasks.is_empty() {
            // Its condition may have asked for that.
            return !self.before(step).is_empty();
        }
        let set = match &self.declared(step).over {
            Over::Targets(set) => set,
            Over::ForEach { .. } => {
                return match state.tasks.is_empty() {
                    // There was nothing to go over.
                    true => state.status == StepStatus::Succeeded && !self.before(step).is_empty(),
                    false => ended_well(state) && !state.is_complete(),
                };
            }
            Over::Once => return false,
        };
        let hosts = self.targets.get(set).map_or(0, Vec::len) as u32;
        self.declared(step).follows()
            && ended_well(&self.steps[usize::from(step)])
            && (0..hosts).any(|host| self.may_come(step, host))
    }

    /// What a step needs holds for this host. Where the other step never came to it, its own end says whether.
    fn lets_go(&self, need: &Need, host: u32) -> bool {
        let other = &self.steps[usize::from(need.step)];
        let Some(item) = self.item_on(need.step, host) else {
            return other.status.is_end()
                && match need.state {
                    NeedState::Done => true,
                    NeedState::Succeeded => other.tasks.is_empty() && other.status == StepStatus::Succeeded,
                    NeedState::Failed => other.tasks.is_empty() && other.status == StepStatus::Failed,
                };
        };
        let status = other.tasks[item as usize].status;
        match need.state {
            NeedState::Done => status.is_end(),
            NeedState::Succeeded => status == TaskStatus::Succeeded,
            NeedState::Failed => matches!(status, TaskStatus::Failed | TaskStatus::Expired),
        }
    }

    /// The steps that follow this one host by host; once people had something tried again, all that follow any: they may be
    /// behind it all the same.
    pub(crate) fn followers(&self, step: u16) -> Vec<u16> {
        (0u16..)
            .zip(&self.manifest.steps)
            .filter(|(_, other)| {
                let mut needs = other.needs.iter().filter(|need| need.by_host);
                needs.any(|need| need.step == step || self.reopened_at > 0)
            })
            .map(|(number, _)| number)
            .collect()
    }

    /// After a retry: what was skipped because of what is tried again is made anew, and steps that had ended without some of
    /// their hosts go on, for these may come now.
    pub(crate) fn follow_again(&mut self) {
        let steps = 0..self.manifest.steps.len() as u16;
        // Those behind a step that goes on again may have to as well.
        let mut more = true;
        while more {
            more = false;
            for step in steps.clone() {
                let anew = self.skipped_before(step);
                let left = self.is_left_behind(step) || self.may_have_more_items(step);
                let state = &mut self.steps[usize::from(step)];
                let goes_on = ended_well(state) && (left || !anew.is_empty());
                state.anew.extend(anew);
                if goes_on {
                    state.go_on();
                    more = true;
                }
            }
        }
        for step in steps.clone() {
            if self.may_have_more_items(step) {
                self.steps[usize::from(step)].may_grow();
            }
        }
        steps.for_each(|step| self.weigh_hosts(step));
    }

    /// What the step goes over is what others gave, and one of them goes on again.
    fn may_have_more_items(&self, step: u16) -> bool {
        let state = &self.steps[usize::from(step)];
        matches!(self.declared(step).over, Over::ForEach { .. })
            && !state.tasks.is_empty()
            && !state.stopped
            && !self.has_all_before(step)
    }

    /// A task takes the place of the one that was skipped.
    pub(super) fn make_anew(&mut self, step: u16, item: u32, task: Task) {
        let state = &mut self.steps[usize::from(step)];
        state.anew.remove(&item);
        state.set_status(item, task.status);
        state.tasks[item as usize] = task;
    }

    /// The items of a step that were skipped before something ended that goes on again.
    fn skipped_before(&self, step: u16) -> Vec<u32> {
        if matches!(self.declared(step).over, Over::Once) || self.has_all_before(step) {
            return Vec::new();
        }
        let before = self.before(step);
        let tasks = (0u32..).zip(&self.steps[usize::from(step)].tasks);
        tasks
            .filter(|(_, task)| task.status == TaskStatus::Skipped)
            .filter(|(_, task)| !before.iter().all(|&other| self.is_through(other, task.host)))
            .map(|(item, _)| item)
            .collect()
    }

    /// The step has no task on hosts for which what it follows goes on again.
    fn is_left_behind(&self, step: u16) -> bool {
        let state = &self.steps[usize::from(step)];
        let Over::Targets(set) = &self.declared(step).over else {
            return false;
        };
        let hosts = self.targets.get(set).map_or(0, Vec::len);
        !state.tasks.is_empty()
            && state.tasks.len() < hosts
            && self.declared(step).follows()
            && !self.has_all_hosts(step)
    }
}

/// The step ended, and nothing speaks against further hosts.
fn ended_well(state: &StepState) -> bool {
    let well = matches!(
        state.status,
        StepStatus::Succeeded | StepStatus::Skipped | StepStatus::Cancelled
    );
    well && !state.stopped
}
