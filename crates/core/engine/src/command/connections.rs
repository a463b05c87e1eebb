//! Changes of the connections that the cluster stores.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// A change of one stored connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeConnection {
    /// The name that playbooks use.
    pub name: String,
    /// What happens to it.
    pub change: ConnectionChange,
}

/// What happens to a stored connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ConnectionChange {
    /// Adds or replaces the whole connection. No command changes a part of it, so a stored secret never meets another address.
    Put {
        /// Its keys and secrets.
        definition: SealedDefinition,
        /// False: the command is refused if another connection has the name.
        may_replace: bool,
        /// False leaves the announcements of a replaced connection as they are.
        announces_approvals: bool,
    },
    /// Says whether approval requests are announced over it.
    AnnounceApprovals(bool),
    /// Removes it.
    Remove,
    /// The leader has sealed the same definition under the CA that issues now.
    Reseal {
        /// The version that the leader has opened. If the connection has another one by now, nothing changes.
        version: u64,
        /// See [`SealedDefinition::sealed`].
        sealed: Arc<str>,
    },
}

/// The keys and secrets of a connection, as the coordinator that took them has checked and sealed them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedDefinition {
    /// Such as `slack`.
    pub kind: String,
    /// Where it leads, for approvers and the audit. It has no secret.
    pub summary: String,
    /// Only coordinators have the key.
    pub sealed: Arc<str>,
}

impl ChangeConnection {
    /// The audit's verb and subject.
    pub(crate) fn name_and_subject(&self) -> (&'static str, String) {
        let verb = match self.change {
            ConnectionChange::Put { .. } | ConnectionChange::AnnounceApprovals(_) => "connection.set",
            ConnectionChange::Remove => "connection.remove",
            ConnectionChange::Reseal { .. } => "connection.reseal",
        };
        (verb, format!("connection/{}", self.name))
    }
}
