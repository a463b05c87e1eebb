//! Commands that record what is known about the attack behind an incident.

use catalogue::trace::Verdict;
use serde::{Deserialize, Serialize};

use super::Command;
use super::incidents::{IncidentCommand, IncidentId, Observable};
use crate::id::{AgentId, Digest, RunId};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttackCommand {
    /// A trace has told the incident's story.
    Traced {
        story: Story,
        summary: String,
        indicators: Vec<Observable>,
        /// The other incidents that are the same intrusion.
        joins: Vec<IncidentId>,
    },
}

/// What the state keeps of a trace. The story itself is evidence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Story {
    pub run: RunId,
    /// The evidence with the whole output of `trace.follow`.
    pub sha256: Digest,
    pub verdict: Verdict,
    /// The hosts that the intruder reached. Empty unless the verdict is `intrusion`.
    pub hosts: Vec<AgentId>,
}

impl AttackCommand {
    pub fn about(self, incident: IncidentId) -> Command {
        Command::Incident(Box::new(IncidentCommand::Attack(incident, self)))
    }
}
