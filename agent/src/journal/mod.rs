//! The agent's write-ahead journal. An intent is durable before its action runs, and an outcome before it is reported.
//!
//! [`record`] defines the records and [`mod@file`] stores them on disk. [`memory`] is the diskless journal for a swarm.
//! [`dump`] prints a journal for people and tests.

pub(crate) mod dump;
pub mod file;
pub(crate) mod frames;
pub mod memory;
pub mod record;

use crate::attempt::AttemptKey;
use crate::session::event::{Outcome, Recovered};

pub use self::file::{FileJournal, JournalError};
pub use self::memory::MemoryJournal;
pub use self::record::Record;

/// Where an agent keeps its journal.
#[derive(Debug)]
pub enum Journal {
    /// On disk in the state folder, as on a real host.
    File(Box<FileJournal>),
    /// In memory: for thousands of agents in one process. It forgets everything with the process.
    Memory(MemoryJournal),
}

impl Journal {
    /// Makes the records durable, all in one write and one fsync.
    ///
    /// # Errors
    /// When the disk fails. Nothing may be acted upon afterwards: the agent ends.
    pub fn append(&mut self, records: &[Record]) -> Result<(), JournalError> {
        match self {
            Journal::File(journal) => journal.append(records),
            Journal::Memory(journal) => {
                journal.append(records);
                Ok(())
            }
        }
    }

    /// The outcome of an attempt, as it was written.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub(crate) fn recall(&mut self, key: &AttemptKey) -> Result<Option<Outcome>, JournalError> {
        match self {
            Journal::File(journal) => journal.recall(key),
            Journal::Memory(journal) => Ok(journal.recall(key)),
        }
    }

    /// The recovered state from which the state machine starts.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn recovered(&mut self) -> Result<Recovered, JournalError> {
        match self {
            Journal::File(journal) => journal.recovered(),
            Journal::Memory(journal) => Ok(journal.recovered()),
        }
    }

    /// Whether an append waits for disk IO.
    pub(crate) fn is_slow(&self) -> bool {
        matches!(self, Journal::File(_))
    }
}
