//! The files in the state folder by which the installer says that it is at work, so that it raises no signals.
//!
//! Each counts only for a while, because an installer that is killed leaves its file behind.

use std::path::Path;
use std::time::Duration;

const INSTALLATION_FILE: &str = "installation";
/// The installer waits a minute for the agent to connect.
const INSTALLATION_WITHIN: Duration = Duration::from_secs(90);
const REMOVAL_FILE: &str = "removal";
const REMOVAL_WITHIN: Duration = Duration::from_secs(600);

/// Whether the installer has started the agent, and has not ended yet. It blocks.
pub(super) fn is_being_installed(state_dir: &Path) -> bool {
    is_recent(&state_dir.join(INSTALLATION_FILE), INSTALLATION_WITHIN)
}

/// Whether the installer is removing the agent. It blocks.
pub(crate) fn is_being_removed(state_dir: &Path) -> bool {
    is_recent(&state_dir.join(REMOVAL_FILE), REMOVAL_WITHIN)
}

fn is_recent(file: &Path, within: Duration) -> bool {
    let written = file.metadata().and_then(|file| file.modified());
    written.is_ok_and(|at| at.elapsed().is_ok_and(|age| age < within))
}
