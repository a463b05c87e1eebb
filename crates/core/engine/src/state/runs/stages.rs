//! Steps with a `stage`: people approve them together, and then each host does them in order.
//!
//! With `needs`, a later step would ask for approval only after the earlier one has acted, and has warned the intruder.

use std::collections::BTreeSet;

use super::Run;
use super::steps::StepStatus;
use crate::id::{AgentId, ApprovalId};
use crate::state::{Approval, State};

impl Run {
    /// Whether the run carries out the plan of an incident.
    pub(in crate::state) fn is_containment(&self) -> bool {
        let mut actions = self.manifest().steps.iter().filter_map(|step| step.action());
        actions.any(|action| action.name == catalogue::CONTAIN_VERIFY.name)
    }

    /// The steps that have a stage and the needs of this step, including this step. Empty if it has no stage.
    pub(in crate::state) fn staged_with(&self, step: u16) -> Vec<u16> {
        let steps = &self.manifest().steps;
        let needs = |step: u16| {
            let staged = steps
                .get(usize::from(step))
                .filter(|one| one.strategy.stage.is_some())?;
            Some(BTreeSet::from_iter(staged.needs.iter().map(|need| need.step)))
        };
        match needs(step) {
            None => Vec::new(),
            own => (0..steps.len() as u16)
                .filter(|other| needs(*other) == own)
                .collect(),
        }
    }

    /// The ready items of a step that must wait for the steps that are staged with it.
    pub(super) fn held_staged_items(&self, step: u16) -> BTreeSet<u32> {
        let (staged, ready) = (
            self.staged_with(step),
            self.steps[usize::from(step)].ready.iter().copied(),
        );
        if staged.is_empty() {
            return BTreeSet::new();
        }
        if staged.iter().any(|other| self.is_unapproved(*other)) {
            return ready.collect();
        }
        let stage = |step: u16| self.declared(step).strategy.stage;
        let earlier = staged.into_iter().filter(|other| stage(*other) < stage(step));
        let open = earlier
            .flat_map(|other| self.tasks(other, 0))
            .filter(|view| !view.task.status.is_end());
        let busy: BTreeSet<Option<&AgentId>> = open.map(|view| view.agent).collect();
        ready
            .filter(|item| busy.contains(&self.agent_of(step, *item)))
            .collect()
    }

    /// Why a ready task of a staged step has not begun, in words.
    pub(crate) fn wait_of_stage(&self, step: u16, item: u32) -> Option<&'static str> {
        let is_unapproved = self
            .staged_with(step)
            .into_iter()
            .any(|other| self.is_unapproved(other));
        self.held_staged_items(step)
            .contains(&item)
            .then_some(match is_unapproved {
                true => "waits until all stages are approved",
                false => "waits for an earlier stage on its host",
            })
    }

    /// Whether a step waits for people, or may still come to ask them.
    fn is_unapproved(&self, step: u16) -> bool {
        let state = &self.steps[usize::from(step)];
        let has_all_tasks = state.stopped || state.is_complete() || self.has_followed(step);
        // The order on each host still holds, so that no file goes before the line that refers to it.
        let excused = if state.signing.lets_stages_go_ahead {
            state.signing.held.len()
        } else {
            0
        };
        state.status == StepStatus::Waiting
            || (state.status == StepStatus::Running
                && (state.counts.gated as usize > excused || !has_all_tasks))
    }
}

impl State {
    /// The other open requests that people answer together with this one.
    pub fn requests_staged_with(&self, approval: &Approval) -> Vec<ApprovalId> {
        let steps = self
            .run(&approval.run)
            .map(|run| run.staged_with(approval.step))
            .unwrap_or_default();
        let open = steps
            .into_iter()
            .flat_map(|step| self.approvals.waiting_ids(approval.run, step));
        open.filter(|id| *id != approval.id).collect()
    }

    /// Whether the request was opened together with the one before it, so that one message tells people of both.
    pub fn follows_staged_request(&self, approval: &Approval) -> bool {
        let before = self.approval(ApprovalId(approval.id.0.saturating_sub(1)));
        before.zip(self.run(&approval.run)).is_some_and(|(before, run)| {
            (before.run, before.created_at) == (approval.run, approval.created_at)
                && run.staged_with(approval.step).contains(&before.step)
        })
    }
}
