//! Commands about what the cluster keeps.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::incidents::IncidentId;
use super::{Custody, CustodyRecord, NewPack};
use crate::id::{Digest, NodeId, RunId, TaskKey};
use crate::time::Timestamp;

/// A command about what the cluster keeps.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RetentionCommand {
    /// A person puts something under legal hold. It need not be in the state, so the coordinator checks that it exists.
    AddHold {
        /// What is held.
        on: Kept,
        /// The runs and files that belong to it, as the coordinator has found them.
        covers: Vec<Kept>,
        /// Why, for the audit.
        reason: String,
    },
    /// A person ends a legal hold, or asks approvers to.
    RemoveHold {
        /// What is held.
        on: Kept,
        /// Why, for approvers and the audit.
        reason: String,
    },
    /// A person deletes evidence, or asks approvers to.
    Delete {
        /// A file with all its custody records, or the records of a run.
        of: Kept,
        /// Why, for approvers and the audit.
        reason: String,
    },
    /// A person ends the pause of retention, and so accepts the cluster's time.
    Resume {
        /// The index of the pause that the person has seen.
        pause_index: u64,
        /// Why, for the audit.
        reason: String,
    },
    /// The leader witnesses that time passes. Unlike a tick, it fires no deadline.
    Heartbeat,
    /// A coordinator has sent a whole backup, with the state of this time.
    BackedUp(Timestamp),
    /// The leader deletes records whose retention time has passed. Those that are needed again stay.
    Expire(Vec<RecordKey>),
    /// Custody records come back from the archive, to be deleted.
    Return(ReturnedCustody),
    /// Records evidence that needs no file of its own.
    Shared {
        /// Its lists are in this pack from now on.
        pack: Option<NewPack>,
        /// Of lists in that pack, or of content that the cluster has. Others are skipped. `apply` sets their holders.
        records: Vec<Custody>,
    },
    /// These members have made good copies of a file.
    Copied {
        /// The file.
        sha256: Digest,
        /// The members.
        nodes: Vec<NodeId>,
    },
    /// The leader has read good copies of these files from the bucket. They leave the members' disks.
    Moved {
        /// The files.
        files: Vec<Digest>,
        /// A file that was stored after this time stays. A deletion may have removed its object since the reading.
        stored_by: Timestamp,
    },
    /// A holder has removed copies that it had to remove.
    Removed {
        /// The holder.
        node: NodeId,
        /// The files.
        files: Vec<Digest>,
        /// The index of the last entry that was applied before it began.
        seen_index: u64,
    },
}

/// Some custody records of one part of the archive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReturnedCustody {
    /// The part's number.
    pub part: u64,
    /// Each with its position in the part.
    pub records: Vec<(u32, CustodyRecord)>,
    /// When the oldest of the part's other records was stored.
    pub oldest_left: Option<Timestamp>,
}

/// Names the custody records of one content and origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordKey {
    /// Those that this task collected.
    Collected(TaskKey, Digest),
    /// Those that were submitted.
    Submitted(Digest),
}

/// Something that the cluster keeps, and that a legal hold can cover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kept {
    /// An incident.
    Incident(IncidentId),
    /// A run, with the evidence that it collected.
    Run(RunId),
    /// A file of evidence, with all its custody records.
    File(Digest),
}

impl Kept {
    /// `incident`, `run` or `file`.
    pub fn kind(self) -> &'static str {
        match self {
            Kept::Incident(_) => "incident",
            Kept::Run(_) => "run",
            Kept::File(_) => "file",
        }
    }

    /// The id, as people write it.
    pub fn id(self) -> String {
        match self {
            Kept::Incident(id) => id.to_string(),
            Kept::Run(id) => id.to_string(),
            Kept::File(sha256) => sha256.to_string(),
        }
    }
}

impl fmt::Display for Kept {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind(), self.id())
    }
}

impl RetentionCommand {
    /// The audit's verb and subject.
    pub(crate) fn name_and_subject(&self) -> (&'static str, String) {
        match self {
            RetentionCommand::AddHold { on, .. } => ("hold.add", on.id()),
            RetentionCommand::RemoveHold { on, .. } => ("hold.remove", on.id()),
            RetentionCommand::Delete { of, .. } => ("evidence.delete", of.id()),
            RetentionCommand::Expire(_) | RetentionCommand::Return(_) | RetentionCommand::Removed { .. } => {
                ("evidence.delete", String::new())
            }
            RetentionCommand::Resume { .. } => ("retention.resume", String::new()),
            RetentionCommand::Heartbeat => ("cluster.tick", String::new()),
            RetentionCommand::BackedUp(_) => ("cluster.backup", String::new()),
            RetentionCommand::Shared { .. } => ("evidence.custody", String::new()),
            RetentionCommand::Moved { .. } => ("evidence.move", String::new()),
            RetentionCommand::Copied { sha256, .. } => ("evidence.copy", sha256.to_string()),
        }
    }

    pub(crate) fn feature_level(&self) -> u32 {
        match self {
            RetentionCommand::Resume { .. } | RetentionCommand::Heartbeat | RetentionCommand::BackedUp(_) => {
                crate::level::SAFEKEEPING_LEVEL
            }
            RetentionCommand::Shared { .. } => catalogue::query::PACK_LEVEL,
            _ => 2,
        }
    }

    /// Whether people give this command. Coordinators give the others, which are harmless to repeat.
    pub fn is_by_person(&self) -> bool {
        matches!(
            self,
            RetentionCommand::AddHold { .. }
                | RetentionCommand::RemoveHold { .. }
                | RetentionCommand::Delete { .. }
                | RetentionCommand::Resume { .. }
        )
    }
}
