//! The rounds of loops (design/adr/0236-long-loops.md).
//!
//! A long loop has the steps of two rounds. When a further round begins, the second round's state moves into the steps
//! of the first, and the second begins anew. So expressions find the round before where the compiler has put it.

use std::collections::BTreeMap;
use std::sync::Arc;

use expr::canonical::canonical_json;
use imbl::Vector;
use playbook::manifest::{Rounds, Step};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::steps::StepStatus;
use super::{Run, RunStatus};
use crate::state::outbox::RunContext;

/// The long loops of a run that are past their second round.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Repeats {
    /// By the number of the loop's own step.
    loops: BTreeMap<u16, Repeated>,
    /// The steps of these loops, with the names of the rounds that they hold now.
    renamed: BTreeMap<u16, Arc<Step>>,
    /// The log index at which the newest round began. A decision from before it may be about the round before.
    pub(super) began_at: u64,
}

/// One long loop.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Repeated {
    /// The current round, counted from 1.
    pub round: u32,
    /// The values of `collect` in all rounds before the current one, each as JSON.
    pub collected: Vector<Arc<str>>,
    /// Their length together.
    pub collected_bytes: usize,
}

impl Repeats {
    pub(super) fn is_empty(&self) -> bool {
        self.loops.is_empty()
    }

    /// The loop with this own step.
    pub fn of(&self, end: u16) -> Option<&Repeated> {
        self.loops.get(&end)
    }

    /// A step of these loops, under the name of the round that it holds.
    pub fn renamed(&self, step: u16) -> Option<&Step> {
        self.renamed.get(&step).map(Arc::as_ref)
    }

    /// The number of the step that has this name now.
    pub(super) fn step_number(&self, name: &str) -> Option<u16> {
        let mut steps = self.renamed.iter();
        steps
            .find(|(_, step)| step.name == name)
            .map(|(number, _)| *number)
    }

    pub(super) fn collected_bytes(&self) -> usize {
        self.loops.values().map(|repeated| repeated.collected_bytes).sum()
    }

    /// Drops the collected values of a run that can no longer be retried.
    pub(super) fn trim(&mut self) {
        for repeated in self.loops.values_mut() {
            (repeated.collected, repeated.collected_bytes) = (Vector::new(), 0);
        }
    }
}

impl Run {
    /// The steps that people see: all but those of rounds that have not run.
    pub fn shown_steps(&self) -> impl Iterator<Item = u16> {
        let loops = self.hides_unreached_rounds.then(|| self.manifest.loops());
        let loops = Vec::from_iter(loops.into_iter().flatten());
        (0..self.steps.len() as u16).filter(move |&step| {
            let around = loops.iter().find(|rounds| rounds.steps().contains(&step));
            !around.is_some_and(|rounds| self.is_unreached(rounds, step))
        })
    }

    /// The steps whose end belongs in the audit now that this one has ended. A step can be skipped before it is known
    /// whether its round runs, so it is recorded when the round begins.
    pub(super) fn ends_to_record(&self, step: u16) -> Vec<u16> {
        let rounds = self
            .hides_unreached_rounds
            .then(|| self.manifest.rounds_around(step));
        let Some(rounds) = rounds.flatten() else {
            return vec![step];
        };
        let round = rounds.steps_of(rounds.round_of(step));
        let status = |step: u16| self.steps[usize::from(step)].status;
        if self.is_unreached(&rounds, step) {
            Vec::new()
        } else if step == round.start && status(step) == StepStatus::Succeeded {
            round
                .filter(|&other| other == step || status(other) == StepStatus::Skipped)
                .collect()
        } else {
            vec![step]
        }
    }

    /// Whether a step belongs to a round that has not run. After a retry, a round may be ruled out although its steps
    /// have done something.
    fn is_unreached(&self, rounds: &Rounds<'_>, step: u16) -> bool {
        let asked = rounds.steps_of(rounds.round_of(step)).start;
        let state = &self.steps[usize::from(step)];
        self.steps[usize::from(asked)].status != StepStatus::Succeeded
            && state.counts.total() == 0
            && matches!(
                state.status,
                StepStatus::Waiting | StepStatus::Skipped | StepStatus::Cancelled
            )
    }

    /// The loop around a step, if it is past its second round.
    pub(crate) fn repeating_around(&self, step: u16) -> Option<Rounds<'_>> {
        self.repeats.renamed(step)?;
        self.manifest.rounds_around(step)
    }

    /// Whether a long loop has moved on from this step. Its expressions would now read another round, so it is never
    /// decided again.
    pub(crate) fn is_past(&self, step: u16) -> bool {
        self.repeating_around(step)
            .is_some_and(|rounds| step <= rounds.steps_of(rounds.count).start)
    }

    /// The number that a step had while it ran. The keys of its tasks have that number.
    pub fn ran_as(&self, step: u16) -> u16 {
        match self.repeating_around(step) {
            Some(rounds) if rounds.round_of(step) < rounds.count => step + rounds.width,
            _ => step,
        }
    }

    /// The name of the step in a task's key. In a long loop the key does not say which round it was, so `*` stands for it.
    pub fn name_in_key(&self, step: u16) -> Option<String> {
        let Some(rounds) = self.repeating_around(step) else {
            return (usize::from(step) < self.steps.len()).then(|| self.declared(step).name.clone());
        };
        let name = &self.manifest.step(step)?.name;
        match rounds.round_of(step) < rounds.count {
            true => Some(name.clone()),
            false => rounds.name_in(name, "*"),
        }
    }

    /// The name by which the manifest's expressions read a step.
    pub(crate) fn name_in_expressions(&self, step: u16) -> &str {
        &self
            .manifest
            .step(step)
            .unwrap_or_else(|| self.declared(step))
            .name
    }

    /// The round that the last steps of a loop hold.
    pub(crate) fn last_round(&self, rounds: &Rounds<'_>) -> u32 {
        let repeated = self.repeats.of(rounds.end);
        repeated.map_or(rounds.count.into(), |repeated| repeated.round)
    }

    /// Begins this round of the long loop whose own step is `end`. Returns false if the decision is stale.
    pub(super) fn begin_round(
        &mut self,
        end: u16,
        round: u32,
        collected: &[Arc<str>],
        ctx: &mut RunContext<'_>,
    ) -> bool {
        let manifest = self.manifest.clone();
        let Some(rounds) = manifest.rounds_before(end) else {
            return false;
        };
        let looping = manifest.steps[usize::from(end)].looping;
        let status = |step: u16| self.steps[usize::from(step)].status;
        let is_due = self.status == RunStatus::Running
            && !self.failed
            && status(end) == StepStatus::Waiting
            && rounds.steps().all(|step| status(step).is_end())
            && round == self.last_round(&rounds) + 1
            && looping.is_some_and(|looping| round <= looping.rounds_max);
        if !is_due {
            return false;
        }
        let of_loop = usize::from(rounds.steps().start)..usize::from(end);
        self.steps.shift(of_loop, usize::from(rounds.width));
        for step in rounds.steps() {
            let mut declared = manifest.steps[usize::from(step)].clone();
            let held = round - u32::from(rounds.count - rounds.round_of(step));
            declared.name = rounds.name_in(&declared.name, held).unwrap_or(declared.name);
            self.repeats.renamed.insert(step, Arc::new(declared));
        }
        let repeated = self.repeats.loops.entry(end).or_default();
        repeated.round = round;
        repeated.collected.extend(collected.iter().cloned());
        repeated.collected_bytes += collected.iter().map(|value| value.len()).sum::<usize>();
        self.repeats.began_at = ctx.index;

        // The leader has evaluated `while` for this decision.
        let asked = rounds.steps_of(rounds.count).start;
        let output = canonical_json(&json!({"round": round}));
        self.close(asked, StepStatus::Succeeded, "", Some(output.into()), ctx);
        let detail = json!({"step": self.declared(asked).name, "status": "succeeded", "reason": ""});
        ctx.events.note("step.end", self.id, detail);
        true
    }
}
