//! Records of files that are stored on enough nodes.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::id::{AgentId, Digest, NodeId, RunId, TaskKey};
use crate::time::Timestamp;

/// Evidence and where it came from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Custody {
    /// SHA-256 of the content: its name.
    pub sha256: Digest,
    /// The size of the content.
    pub size_bytes: u64,
    /// The host it was read on.
    pub agent: AgentId,
    /// The path there, as the host's bytes.
    pub path: Vec<u8>,
    /// The task that read it.
    pub task: TaskKey,
    /// When the host read it, by the host's clock.
    pub collected_at: Timestamp,
    /// The file changed while it was read.
    pub changed_during_read: bool,
    /// None: the content is no file of the host, or its agent is too old to say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<FileMetadata>,
    /// The nodes that hold it durably.
    pub nodes: Vec<NodeId>,
    /// When the cluster stored it, by the cluster's time. `apply` sets it, from feature level 2 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored_at: Option<Timestamp>,
}

/// What the host's file system said of a file before it was read. Times are by the host's clock, and may be before 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileMetadata {
    pub uid: u32,
    pub gid: u32,
    /// The permission bits, with setuid, setgid and sticky.
    pub mode: u32,
    pub inode: u64,
    pub accessed_ms: i64,
    pub modified_ms: i64,
    pub changed_ms: i64,
    /// None: the file system does not record it.
    pub created_ms: Option<i64>,
}

impl Custody {
    /// The time from which retention counts.
    pub fn kept_since(&self) -> Timestamp {
        self.stored_at.unwrap_or_else(|| crate::compat::stored_at(self))
    }

    /// Stands for the host in the record of a call's long list.
    pub fn no_host() -> AgentId {
        "cordon-leader".parse().expect("the name is a valid id")
    }
}

/// A file with the lists of many hosts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewPack {
    pub sha256: Digest,
    pub size_bytes: u64,
    /// The nodes that hold it durably.
    pub nodes: Vec<NodeId>,
    /// The hashes of its lists.
    pub lists: BTreeSet<Digest>,
}

/// A file that a person handed in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmittedEvidence {
    /// SHA-256 of the content: its name.
    pub sha256: Digest,
    /// The size of the content.
    pub size_bytes: u64,
    /// Who handed it in.
    pub operator: String,
    /// The submission name that triggers match on.
    pub submission: String,
    /// Its media type, as the sender says.
    pub media: String,
    /// The file's name, as the sender says.
    pub file: String,
    /// When its last byte had come, by the clock of the node that took it.
    pub received_at: Timestamp,
    /// The nodes that hold it durably.
    pub nodes: Vec<NodeId>,
    /// When the cluster last received it, by the cluster's time. `apply` sets it, from feature level 2 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored_at: Option<Timestamp>,
}

/// A custody record of either kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CustodyRecord {
    /// Of a file that a task collected.
    Collected(Arc<Custody>),
    /// Of a file that was handed in.
    Submitted(Arc<SubmittedEvidence>),
}

impl CustodyRecord {
    /// The hash of its file.
    pub fn sha256(&self) -> Digest {
        self.file().0
    }

    /// The record, if its file was collected.
    pub fn collected(&self) -> Option<&Custody> {
        match self {
            CustodyRecord::Collected(record) => Some(record),
            CustodyRecord::Submitted(_) => None,
        }
    }

    /// The run that collected its file.
    pub fn run(&self) -> Option<RunId> {
        Some(self.collected()?.task.run)
    }

    /// The time from which retention counts.
    pub fn kept_since(&self) -> Timestamp {
        match self {
            CustodyRecord::Collected(record) => record.kept_since(),
            CustodyRecord::Submitted(record) => record.stored_at.unwrap_or(record.received_at),
        }
    }

    /// The content's hash and size, and its holders by this record.
    pub(crate) fn file(&self) -> (Digest, u64, &[NodeId]) {
        match self {
            CustodyRecord::Collected(record) => (record.sha256, record.size_bytes, &record.nodes),
            CustodyRecord::Submitted(record) => (record.sha256, record.size_bytes, &record.nodes),
        }
    }

    pub(crate) fn nodes_mut(&mut self) -> &mut Vec<NodeId> {
        match self {
            CustodyRecord::Collected(record) => &mut Arc::make_mut(record).nodes,
            CustodyRecord::Submitted(record) => &mut Arc::make_mut(record).nodes,
        }
    }

    /// Whether its file holds rules. Any version of a playbook may name those by their hash, so they never leave.
    pub(crate) fn is_of_rules(&self) -> bool {
        matches!(self, CustodyRecord::Submitted(file) if file.submission == playbook::YaraRules::SUBMISSION)
    }
}

/// How a run changes the quarantine of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QuarantineChange {
    /// The run holds the file in quarantine.
    Hold,
    /// The run undoes its own hold. The holds of other runs stay.
    Withdraw,
    /// The run ends all holds.
    Release,
}
