//! The id for which signatures count on this host.
//!
//! Coordinators issue the agent's certificate. A stolen one could give this host another host's id, and so pass on the
//! signatures for that host. The pinned id changes only by root's hand.

use std::io;
use std::path::{Path, PathBuf};

use crate::disk_reserve::with_room;
use crate::stored;

pub(super) fn file(state_dir: &Path) -> PathBuf {
    state_dir.join("pinned-id")
}

/// Returns the pinned id. If there is none, `agent_id` becomes it.
pub(super) fn pin(state_dir: &Path, agent_id: &str) -> Result<String, String> {
    let file = file(state_dir);
    match stored::read(&file) {
        Ok(Some(id)) => Ok(String::from_utf8_lossy(&id).trim().to_owned()),
        Ok(None) => {
            with_room(state_dir, || stored::write(&file, agent_id.as_bytes()))
                .map_err(|error| error.to_string())?;
            Ok(agent_id.to_owned())
        }
        Err(error) => Err(format!("cannot read {}: {error}", file.display())),
    }
}

/// For an enrolment, with which root gives the host a new id.
pub(crate) fn unpin(state_dir: &Path) -> io::Result<()> {
    stored::remove(&file(state_dir))
}
