//! The log, as replication needs it.

use super::error::StorageError;
use super::types::{HardState, LogEntry};

/// What a log holds when it is opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// The last hard state written.
    pub hard_state: HardState,
    /// The index just below the first entry.
    pub start_index: u64,
    /// The term of the entry at `start_index`; 0 for index 0.
    pub start_term: u64,
    /// Contiguous entries, starting at `start_index + 1`.
    pub entries: Vec<LogEntry>,
}

impl Recovered {
    /// The last entry's index, or where the log starts.
    pub fn last_index(&self) -> u64 {
        self.start_index + self.entries.len() as u64
    }

    /// The term at `index`, if it is known.
    pub fn term(&self, index: u64) -> Option<u64> {
        if index == self.start_index {
            return Some(self.start_term);
        }
        let offset = index.checked_sub(self.start_index + 1)?;
        self.entries.get(usize::try_from(offset).ok()?).map(|e| e.term)
    }
}

/// A durable log. Writes are durable only once `sync` returns. After a crash, any prefix of the unsynced writes may
/// survive. Errors are fatal: the caller ends the process and never retries a failed `sync`.
pub trait LogStore {
    /// Returns the stored contents. Called once, before any other method.
    fn load(&mut self) -> Result<Recovered, StorageError>;

    /// Appends contiguous entries, replacing any existing entries from the first new index onward.
    fn append(&mut self, entries: &[LogEntry]) -> Result<(), StorageError>;

    /// Replaces the hard state.
    fn set_hard_state(&mut self, hard_state: HardState) -> Result<(), StorageError>;

    /// Discards all entries and restarts the log after `index`, whose term is `term`. A durable snapshot must already
    /// have replaced them.
    fn reset(&mut self, index: u64, term: u64) -> Result<(), StorageError>;

    /// Entries up to `index` may be forgotten; a store may keep some of them.
    fn compact(&mut self, index: u64) -> Result<(), StorageError>;

    /// Makes everything written so far durable.
    fn sync(&mut self) -> Result<(), StorageError>;
}
