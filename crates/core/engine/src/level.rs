//! Feature levels: what the log and snapshots may contain (docs/design/adr/0101-feature-levels.md).
//!
//! | level | adds |
//! |---|---|
//! | 1 | all that came before there were levels |
//! | 2 | the archive; retention, holds and deletion of evidence; rotation of CAs |
//!
//! The leader refuses a command above the cluster's level before it reaches the log. `apply` does not check it again.

use crate::command::Command;

/// The highest level that this build supports.
pub const FEATURE_LEVEL: u32 = 2;
/// The level of a state that was never raised.
pub const FIRST_LEVEL: u32 = 1;

impl Command {
    /// The lowest level whose programs apply this command as this build does. A new field in an old command counts too,
    /// because an older program would skip it.
    pub fn feature_level(&self) -> u32 {
        match self {
            Command::RaiseLevel { to } => *to,
            _ => FIRST_LEVEL,
        }
    }
}
