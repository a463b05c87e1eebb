//! How far the leader has read a source of alerts. It is committed together with the events of those alerts.

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// One batch of a poll.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PollProgress {
    /// `CONNECTION/SOURCE`.
    pub source: String,
    /// The mapping that made the events.
    pub mapping: String,
    /// The number of batches before this one. Any other number is refused, so no batch counts twice.
    pub sequence: u64,
    /// The hashes of the ids of its alerts.
    pub ids: Vec<u64>,
    /// Its alerts could not be read. From feature level 5 on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unread: bool,
    /// Only the last batch of a poll has it.
    pub end: Option<PollEnd>,
}

/// How a poll has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PollEnd {
    /// All its alerts are committed.
    Read {
        /// See [`crate::state::events::polls::PolledSource::read_until`].
        until: Timestamp,
        /// What the next poll gets from this one.
        position: Option<String>,
    },
    /// With the error's code. Its text may name hosts and accounts, and is only logged.
    Failed(String),
}
