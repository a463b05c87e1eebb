//! Commands about the failures of unattended runs. From feature level 6 on.

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// A change of the list of failures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureCommand {
    /// The leader has delivered a message.
    Announced(Announced),
    /// A person has dealt with all failures of a playbook.
    Dismiss {
        /// The playbook's name.
        playbook: String,
        /// What was done about them.
        reason: String,
    },
}

/// Names one message about a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announced {
    /// The failure's id.
    pub failure: u64,
    /// What the message says.
    pub news: News,
    /// The time of the newest failure that the message counts.
    pub up_to: Timestamp,
}

/// What a message says about a playbook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum News {
    /// It fails.
    Failing,
    /// It works again.
    Recovered,
}
