//! Gates, at which tasks wait for approval.

use serde::{Deserialize, Serialize};

use super::Expression;

/// The longest wait of a gate, which restarts on escalation. After longer, people no longer remember the request.
pub const GATE_MS_MAX: u64 = 60 * 60 * 1000;

/// Tasks that wait for people.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Gate {
    /// Only tasks for which this holds wait; `target` or the item is in scope. None: all do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Expression>,
    /// Who may approve: any of these roles.
    pub roles: Vec<String>,
    /// The number of distinct approvers required, at least 1.
    pub quorum: u32,
    /// How long the gate waits, at most [`GATE_MS_MAX`].
    pub expires_ms: u64,
    /// What happens when the request expires.
    pub on_expiry: OnExpiry,
    /// The roles that are asked next, where it escalates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub escalate_to: Vec<String>,
    /// The requester of the run may not approve.
    #[serde(default)]
    pub not_requester: bool,
}

/// What happens when people did not answer in time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnExpiry {
    /// The task is not carried out.
    #[default]
    Reject,
    /// The roles of `escalate_to` are asked, for as long again; then it is rejected.
    Escalate,
}
