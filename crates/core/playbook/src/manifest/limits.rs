//! Limits of a whole run: time, hosts, concurrency and locks.

use serde::{Deserialize, Serialize};

use super::Template;

/// Bounds of the whole run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Limits {
    /// The run is cancelled when it takes longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// A plan with more hosts than this is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_targets: Option<u32>,
    /// How many runs of the playbook there may be at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concurrency: Option<Concurrency>,
    /// The values that the run locks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lock: Option<Lock>,
}

/// How many runs of one playbook there may be at once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Concurrency {
    /// Runs with another key do not count; None: all runs of the playbook do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Template>,
    /// At least 1.
    pub max: u32,
    /// How a run above the limit is handled.
    pub on_conflict: OnConflict,
}

/// How a run is handled that would exceed the concurrency limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnConflict {
    /// The run is refused, and the refusal names the conflicting run.
    #[default]
    Refuse,
    /// A triggered run is dropped and counted. A run that a person starts is refused.
    Drop,
    /// A triggered run waits for its turn. A run that a person or a step starts is refused.
    Queue,
}

/// Values that no two active runs of any playbook may hold at once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Lock {
    /// Gives a list; each of its values is locked.
    pub each: Template,
    /// How a value is handled that another run has locked.
    pub on_conflict: OnLocked,
}

/// How a run is handled that needs a lock which another run holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnLocked {
    /// The run is refused, and the refusal names the conflicting run.
    #[default]
    Refuse,
    /// The value is left out of the inputs that name it, and of the targets; with nothing left, the run is refused.
    DropItem,
    /// A triggered run waits until it gets all its values. A run that a person or a step starts is refused.
    Queue,
}
