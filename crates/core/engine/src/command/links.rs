//! The links with which people who have no role answer a `person.ask`.

use serde::{Deserialize, Serialize};

use crate::id::AttemptKey;
use crate::time::Timestamp;

/// What a link stands for. Coordinators sign it, so the state has no secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The attempt that waits for the answer.
    pub attempt: AttemptKey,
    /// When the link stops working.
    pub until: Timestamp,
}

/// What has happened to a link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkCommand {
    /// Its message was delivered, so no later leader sends it again.
    Sent(Link),
    /// Somebody has chosen this answer. It ends the attempt, so a link works once.
    Answered(Link, String),
}
