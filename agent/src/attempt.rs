//! The name of an attempt, which the session, the journal and the actions share.

/// One attempt of one task, as the coordinator named it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AttemptKey {
    /// UUID of the run.
    pub run_id: String,
    /// The step's name.
    pub step: String,
    /// Index within the step's fan-out.
    pub item: u32,
    /// From 1.
    pub attempt: u32,
    /// The log index that assigned it.
    pub token: u64,
}
