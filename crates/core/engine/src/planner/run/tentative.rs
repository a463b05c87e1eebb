//! Decisions that are taken back before they are proposed: those that lack a long list, and those too large for the log.

use super::RunPlanner;
use crate::command::{Decision, NewTasks};
use crate::limits::DECISION_BYTES_MAX;
use crate::lists::large_bytes;
use crate::planner::lists::Reader;
use crate::planner::too_large;
use crate::state::StepStatus;

impl RunPlanner<'_> {
    /// Decides about a step, and returns whether the step ended. None: the step waits for a list, and nothing is decided.
    pub(super) fn tentatively(
        &mut self,
        step: u16,
        reader: Reader,
        decide: impl FnOnce(&mut Self) -> bool,
    ) -> Option<bool> {
        let (decided, status, failed) = (self.decisions.len(), self.status(step), self.failed);
        let outer = self.lists.enter(reader);
        let ended = decide(self);
        let waits = self.lists.leave(outer);
        let refusal = self.decisions[decided..].iter().find_map(oversized);
        if !waits && refusal.is_none() {
            return Some(ended);
        }
        // Verdicts stay: each was made with all the lists that it reads.
        let taken_back = self.decisions.split_off(decided).into_iter();
        self.decisions
            .extend(taken_back.filter(|decision| matches!(decision, Decision::Judge { .. })));
        self.statuses[usize::from(step)] = status;
        self.failed = failed;
        self.outputs.remove(&step);
        self.held.remove(&step);

        let reason = refusal.filter(|_| !waits)?;
        if status == StepStatus::Waiting {
            return Some(self.close(step, StepStatus::Failed, &reason));
        }
        let run = self.run.id;
        self.decisions.push(Decision::Stop { run, step, reason });
        self.hold(step);
        Some(false)
    }
}

/// Why a decision does not fit a log entry.
fn oversized(decision: &Decision) -> Option<String> {
    let (limit, parameters_bytes) = match decision {
        Decision::Close { .. } => ("the output of a step", 0),
        Decision::Open { shared, tasks, .. } => {
            let own = match tasks {
                NewTasks::Each(tasks) => tasks.as_slice(),
                NewTasks::Hosts { .. } => &[],
            };
            let all = own.iter().map(|task| &task.parameters);
            let all = all.chain(shared.iter().map(|shared| &shared.parameters));
            let largest = all.map(|parameters| large_bytes(parameters.as_deref())).max();
            ("the item of a foreach", largest.unwrap_or(0))
        }
        _ => return None,
    };
    let size = decision.size_bytes() - parameters_bytes;
    (size > DECISION_BYTES_MAX).then(|| too_large(limit, size, DECISION_BYTES_MAX))
}
