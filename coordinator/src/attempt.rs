//! An attempt's wire identifier. The wire names steps, while the state numbers them.

use engine::id::{AgentId, AttemptKey, RunId, TaskKey};
use engine::{Assignment, State};

/// An attempt identifier parsed from the wire. The attempt may not exist.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NamedAttempt {
    /// The run.
    pub run: RunId,
    /// The step's name.
    pub step: String,
    /// Index within the step's fan-out.
    pub item: u32,
    /// The attempt number, starting at 1.
    pub attempt: u32,
    /// The fencing token.
    pub token: u64,
}

impl NamedAttempt {
    /// Returns the state's key for this attempt, if its run and step exist.
    pub fn resolve(&self, state: &State) -> Option<AttemptKey> {
        let step = state.step_number(&self.run, &self.step)?;
        Some(AttemptKey {
            task: TaskKey {
                run: self.run,
                step,
                item: self.item,
            },
            attempt: self.attempt,
            token: self.token,
        })
    }

    /// Returns this attempt's assignment, if it belongs to `agent`.
    pub fn assignment_of(&self, state: &State, agent: &AgentId) -> Option<Assignment> {
        let key = self.resolve(state)?;
        state.assignment(agent, &key)
    }
}
