//! What coordinators record of agents and their hosts.

use catalogue::container::Summary;
use serde::{Deserialize, Serialize};

use crate::id::{AgentId, AttemptKey, Digest};
use crate::time::Timestamp;

/// An agent attached to a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SessionOpened {
    /// The agent's id.
    pub agent: AgentId,
    /// Chosen by the node. An older stream of the same node never has a greater number.
    pub session: u64,
    /// SHA-256 of the key in the certificate that it showed.
    pub key: Digest,
    /// The agent's version.
    pub version: String,
    /// The kernel's boot id, as the agent says.
    pub boot_id: String,
    /// Host facts as a JSON object of at most 16 KiB. Never used to authorise, nor to target above collect.
    pub facts: String,
    /// The attempts that the agent reports as started and unfinished.
    pub running: Vec<AttemptKey>,
    /// None: the agent does not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<HostStatus>,
    /// None: the node is of an earlier version, and tells machines apart by their boot ids alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<ShownMachine>,
}

/// An agent left a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionClosed {
    /// The agent's id.
    pub agent: AgentId,
    /// Which of its sessions.
    pub session: u64,
}

/// Data that distinguishes a machine from its copies; see [`crate::state::fleet::machines`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownMachine {
    /// Generated at each agent start. If the agent sends none: [`crate::state::fleet::machines::BOOT`] plus its boot id.
    pub life: String,
    /// SHA-256 of the newest mark that the agent has kept.
    pub mark: Option<Digest>,
    /// SHA-256 of the mark that it is given once this is recorded.
    pub next_mark: Option<Digest>,
    /// What the firmware calls the machine; may be empty.
    pub hardware: String,
    /// A hash of what its operating system calls the machine; may be empty. `apply` skips it below level 6.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub system_id: String,
    /// The host name that the machine reports.
    pub hostname: String,
    /// The remote address, as the coordinator sees it.
    pub address: String,
}

/// A certificate to be renewed without a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenewIdentity {
    /// The agent id in the old certificate.
    pub agent: AgentId,
    /// SHA-256 of the old certificate's key, which signed the request.
    pub current: Digest,
    /// SHA-256 of the new key.
    pub next: Digest,
    /// The machine that asks.
    pub machine: ShownMachine,
    /// When the old certificate was issued. It counts only after a restore. None in entries that predate this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issued_at: Option<Timestamp>,
}

/// What an agent observes on its host, as opposed to what it was asked to do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostStatus {
    /// None: the host is not isolated.
    pub isolation: Option<ReportedIsolation>,
    /// What is wrong on the host at this moment. At most [`crate::limits::PROBLEMS_MAX`].
    pub problems: Vec<Problem>,
    /// How many signatures the host demands for what destroys or asks for secrets.
    #[serde(default, skip_serializing_if = "crate::codec::is_zero")]
    pub signatures: u32,
    /// Whether the signature of a passkey counts there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_passkeys: bool,
    /// None: the agent does not report them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measures: Option<Measures>,
    /// The containers that run on the host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub containers: Vec<Summary>,
}

/// How the hosts of a join token come and go without a person, as those of an autoscaler do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRule {
    /// An id that begins with this needs no confirmation.
    pub confirm_prefix: Option<String>,
    /// An agent leaves the fleet once it has been away for this long.
    pub retire_after_ms: Option<u64>,
    /// A host takes over from an offline one whose name it has.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allows_replace: bool,
}

impl JoinRule {
    /// For serde.
    pub fn is_unused(&self) -> bool {
        *self == JoinRule::default()
    }
}

/// What runs have blocked, disabled or removed on a host, as its agent finds it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measures<End = u64> {
    /// At most [`catalogue::measure::REPORTED_MAX`].
    pub measures: Vec<Measure<End>>,
    /// How many more there are.
    pub left_out: u32,
}

/// One of [`Measures`]. `End` is the milliseconds that are left in a report, and a time in the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measure<End = u64> {
    /// The name of a [`catalogue::measure::Kind`]. A newer agent may know more kinds.
    pub kind: String,
    /// What it is about.
    pub subject: String,
    /// The runs that want it.
    pub runs: Vec<String>,
    /// None: it does not end by itself.
    pub until: Option<End>,
    /// False: somebody has reversed it on the host.
    pub is_in_force: bool,
    /// The parameters of its inverse as JSON, if the subject lacks some. `apply` skips them below level 3.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub inverse: String,
}

/// An isolation that an agent sees in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedIsolation {
    /// Milliseconds until its lease ends.
    pub left_ms: u64,
    /// What stays reachable, in words.
    pub allowed: Vec<String>,
    /// The runs that want it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<String>,
}

/// Something on a host that a person should know of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// Stable, `[a-z_]+`.
    pub code: String,
    /// What it is, and what to do about it.
    pub message: String,
}
