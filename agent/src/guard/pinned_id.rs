//! The id for which signatures count on this host.
//!
//! Coordinators issue the agent's certificate. A stolen one could give this host another host's id, and so pass on the
//! signatures for that host. The pinned id changes only by root's hand, with one exception: a new host may move to the id
//! that its own host name gives, which a coordinator could have chosen at the enrolment too. A rebuilt host needs that.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::disk_reserve::with_room;
use crate::stored;

/// For so long after the pinning, a host counts as new.
const MOVES_WITHIN: Duration = Duration::from_secs(7 * 86_400);

pub(super) fn file(state_dir: &Path) -> PathBuf {
    state_dir.join("pinned-id")
}

/// Returns the pinned id. If there is none, or it may still move there, `agent_id` becomes it.
pub(super) fn pin(state_dir: &Path, agent_id: &str) -> Result<String, String> {
    let file = file(state_dir);
    let pinned = stored::read(&file).map_err(|error| format!("cannot read {}: {error}", file.display()))?;
    match pinned.map(|id| String::from_utf8_lossy(&id).trim().to_owned()) {
        Some(id) if id == agent_id || !may_move(&file, agent_id, &host::identity::hostname()) => Ok(id),
        _ => {
            with_room(state_dir, || stored::write(&file, agent_id.as_bytes()))
                .map_err(|error| error.to_string())?;
            Ok(agent_id.to_owned())
        }
    }
}

/// For an enrolment, with which root gives the host a new id.
pub(crate) fn unpin(state_dir: &Path) -> io::Result<()> {
    stored::remove(&file(state_dir))
}

fn may_move(file: &Path, to: &str, hostname: &str) -> bool {
    let age = file
        .metadata()
        .and_then(|file| file.modified())
        .ok()
        .and_then(|at| at.elapsed().ok());
    let own = hostname
        .to_ascii_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    to == own.trim_matches('-') && age.is_some_and(|age| age < MOVES_WITHIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pin_moves_only_to_the_own_name_of_a_new_host() {
        let pin = tempfile::NamedTempFile::new().unwrap();
        let pinned_at = |ago| {
            pin.as_file()
                .set_modified(std::time::SystemTime::now() - ago)
                .unwrap();
        };
        pinned_at(Duration::from_secs(60));
        assert!(may_move(pin.path(), "web-1-example", "Web-1.example"));
        assert!(!may_move(pin.path(), "db-1", "web-1"));
        pinned_at(2 * MOVES_WITHIN);
        assert!(!may_move(pin.path(), "web-1", "web-1"));
    }
}
