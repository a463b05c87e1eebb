//! What can be done to a process.

/// The effect of a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// Ends it at once.
    Kill,
    /// Asks it to end.
    Term,
    /// Holds all its threads still.
    Stop,
    /// Lets a stopped process go on.
    Continue,
}
