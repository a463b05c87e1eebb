//! A way by which an intruder can come back.

use serde::{Deserialize, Serialize};

use crate::measure::Kind;

/// A way back that a story or a check has shown.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProposedWay {
    /// It stays the same in later proposals.
    pub id: String,
    pub kind: WayKind,
    /// What it is, without its hosts. It quotes no line and no arguments.
    pub text: String,
    pub hosts: Vec<String>,
    /// Set in place of `hosts` if it is at a provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    /// The alternatives, each with the ids of the items that together close it. Empty: no item can close it.
    pub closed_by: Vec<Vec<String>>,
    /// Set if the hosts no longer have it: the kind and the subject of the measure that would keep it away.
    pub measure: Option<(Kind, String)>,
}

impl ProposedWay {
    /// Its hosts, or else its connection.
    pub fn places(&self) -> &[String] {
        self.connection.as_ref().map_or(&self.hosts, std::slice::from_ref)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WayKind {
    /// The flaw or the unknown way through which the intruder first came.
    Entry,
    /// A key, a password or an account.
    Credential,
    /// A file or a mail rule that the intruder wrote.
    Implant,
    Process,
    /// A finding of a check that the story does not explain.
    Sign,
}
