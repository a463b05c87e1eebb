//! Commands about the rotation of CAs.

use serde::{Deserialize, Serialize};

use crate::id::{AgentId, Digest};

/// A stage of a rotation, or how far somebody has caught up with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RotationStage {
    /// The new CAs are trusted beside the old ones.
    Prepared,
    /// Certificates come from the new CAs.
    Active,
    /// Only the new CAs are trusted.
    Retired,
}

impl RotationStage {
    /// Its name in the API and the audit.
    pub fn as_str(self) -> &'static str {
        match self {
            RotationStage::Prepared => "prepared",
            RotationStage::Active => "active",
            RotationStage::Retired => "retired",
        }
    }
}

/// Somebody who must catch up with a rotation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Follower {
    /// An agent.
    Host(AgentId),
    /// A person or a program.
    Operator(String),
}

/// A change of the rotation. Each `ca` is the SHA-256 of the key of the coordinators' new CA.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RotationCommand {
    /// Begins a rotation, also in the place of one that is only prepared.
    Prepare {
        /// The new CAs, which every coordinator has on its disk.
        ca: Digest,
        /// The certificate of the agents' old CA, as PEM.
        host_root: String,
    },
    /// Enters the next stage.
    Advance {
        /// The new CAs.
        ca: Digest,
        /// The stage to enter.
        to: RotationStage,
        /// How many had not caught up, for the audit.
        left_behind: u32,
    },
    /// A coordinator has seen that somebody has caught up.
    Reached {
        /// The new CAs.
        ca: Digest,
        /// Who has caught up.
        who: Follower,
        /// How far.
        stage: RotationStage,
    },
}

impl RotationCommand {
    /// The audit's verb and subject.
    pub(crate) fn name_and_subject(&self) -> (&'static str, String) {
        let (RotationCommand::Prepare { ca, .. }
        | RotationCommand::Advance { ca, .. }
        | RotationCommand::Reached { ca, .. }) = self;
        ("cluster.rotate", ca.to_string())
    }
}
