//! The leader's commands that move history out of the state, and that end its retention.

use serde::{Deserialize, Serialize};

use super::incidents::IncidentId;
use crate::id::{Digest, RunId};

/// A change of the archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ArchiveCommand {
    /// Moves these things out of the state, as the archive's next batch.
    Move(Selection),
    /// Has the runs and incidents of all batches up to this number deleted, except those under a legal hold.
    Expire(u64),
}

/// What leaves the state together. If any of it may no longer leave, nothing does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// The index of the last entry that the leader had seen. A run that changed later stays.
    pub seen_index: u64,
    /// Closed incidents.
    pub incidents: Vec<IncidentId>,
    /// Finished runs without a parent. Their descendants go with them.
    pub runs: Vec<RunId>,
    /// Runs that leave or have left, whose custody records follow. What does not fit waits for the next batch.
    pub custody: Vec<RunId>,
    /// Files whose records of submission leave.
    pub submitted: Vec<Digest>,
    /// The audit's records up to this sequence number. 0: none.
    pub audit_until: u64,
}
