//! When an agent's journal can prove that an attempt never began.
//!
//! An agent writes its intent before it acts, so an attempt that is not in the journal never began. This holds only if
//! every session since the assignment used the same journal. The marks of [`crate::state::fleet::machines`] prove that: each
//! session must show the mark of the session just before it. A reinstalled machine, a lost journal and an agent of
//! version 0.1.0 show no mark. A copy or a backup from an earlier session shows an old mark.

use serde::{Deserialize, Serialize};

use crate::command::{OutcomeStatus, ShownMachine};
use crate::id::{AgentId, AttemptKey, Digest};
use crate::state::State;
use crate::state::outbox::RunContext;
use crate::state::runs::Run;
use crate::state::runs::tasks::{Task, TaskStatus};

/// Unanswered attempts that are kept per agent. The oldest are dropped, and stay `unknown`.
const UNANSWERED_MAX: usize = 256;

/// An unbroken series of sessions with one journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Continuity {
    /// The log index that opened the first session.
    since: u64,
    /// The mark that the newest session was given.
    mark: Digest,
    hardware: String,
    /// Attempts that were assigned after `since`, and ended `unknown` without any report.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unanswered: Vec<AttemptKey>,
}

impl State {
    /// The `unknown` attempts, with the names of their steps, that the session with this mark can answer for.
    pub fn unanswered(&self, id: &AgentId, mark: &Digest) -> Vec<(AttemptKey, String)> {
        let continuity = self.agents.get(id).and_then(|agent| agent.continuity.as_ref());
        let Some(continuity) = continuity.filter(|continuity| continuity.mark == *mark) else {
            return Vec::new();
        };
        let named = |key: &AttemptKey| {
            let run = self.run_awaiting(key)?;
            run.can_learn(key.task.step, key.task.item, OutcomeStatus::Cancelled)
                .then(|| (*key, run.declared(key.task.step).name.clone()))
        };
        continuity.unanswered.iter().filter_map(named).collect()
    }

    /// Adds a new session to the agent's series, or begins a new series. Returns whether attempts are unanswered.
    pub(super) fn continue_series(&mut self, id: &AgentId, shown: Option<&ShownMachine>, index: u64) -> bool {
        let before = self.agents.get_mut(id).and_then(|agent| agent.continuity.take());
        let Some(mut next) = shown.and_then(|shown| Continuity::next(before, shown, index)) else {
            return false;
        };
        next.unanswered.retain(|key| self.run_awaiting(key).is_some());
        let has_unanswered = !next.unanswered.is_empty();
        if let Some(agent) = self.agents.get_mut(id) {
            agent.continuity = Some(next);
        }
        has_unanswered
    }

    /// The attempt's run, if the attempt is still current and unanswered.
    fn run_awaiting(&self, key: &AttemptKey) -> Option<&Run> {
        let run = self.runs.get(&key.task.run)?;
        let task = run
            .steps
            .get(usize::from(key.task.step))?
            .tasks
            .get(key.task.item as usize)?;
        (task.token == key.token && is_unanswered(task)).then_some(run)
    }
}

impl Run {
    /// Remembers a task that has just ended, if its agent is to be asked whether it began.
    pub(in crate::state) fn note_unanswered(&self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        if is_unanswered(self.task(step, item))
            && let Some(agent) = self
                .acting_agent(step, item)
                .and_then(|id| ctx.agents.get_mut(id))
            && let Some(continuity) = &mut agent.continuity
        {
            continuity.note(self.attempt(step, item));
        }
    }
}

impl Continuity {
    /// The series after a session has opened at this log index. None: the agent keeps no marks.
    fn next(before: Option<Continuity>, shown: &ShownMachine, index: u64) -> Option<Continuity> {
        let mark = shown.next_mark?;
        Some(match before {
            Some(before) if shown.mark == Some(before.mark) && shown.hardware == before.hardware => {
                Continuity { mark, ..before }
            }
            _ => Continuity {
                since: index,
                mark,
                hardware: shown.hardware.clone(),
                unanswered: Vec::new(),
            },
        })
    }

    fn note(&mut self, key: AttemptKey) {
        if key.token <= self.since || self.unanswered.contains(&key) {
            return;
        }
        if self.unanswered.len() >= UNANSWERED_MAX {
            self.unanswered.remove(0);
        }
        self.unanswered.push(key);
    }
}

fn is_unanswered(task: &Task) -> bool {
    task.status == TaskStatus::Unknown && task.started_at.is_none() && !task.reported
}
