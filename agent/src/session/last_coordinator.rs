//! Remembers the last coordinator across restarts. It is tried first, because it may hold a partial upload. This is
//! only a hint: losing it costs a repeated upload.

use std::path::{Path, PathBuf};

use crate::stored;

/// In the state folder. The installer deletes it and waits for it, to learn that the agent has connected.
const FILE: &str = "last-coordinator";

/// The endpoint of the last session.
#[derive(Debug, Default)]
pub struct LastCoordinator {
    /// The file that stores the endpoint, if it is persistent.
    file: Option<PathBuf>,
    known: Option<String>,
}

impl LastCoordinator {
    /// Loads the endpoint stored in `state_dir`.
    pub(crate) fn in_folder(state_dir: &Path) -> LastCoordinator {
        let file = state_dir.join(FILE);
        // Unreadable or absent: then any coordinator is as good as another.
        let known = stored::read_or_empty(&file);
        LastCoordinator {
            known: known.lines().next().map(str::to_owned),
            file: Some(file),
        }
    }

    /// The index of the last coordinator in `endpoints`, if it is still listed.
    pub fn among(&self, endpoints: &[String]) -> Option<usize> {
        let known = self.known.as_ref()?;
        endpoints.iter().position(|endpoint| endpoint == known)
    }

    /// After a refusal, so that the installer does not take a revoked agent for a connected one.
    pub fn forget(&mut self) {
        if self.known.take().is_some()
            && let Some(file) = &self.file
            && let Err(error) = stored::remove(file)
        {
            tracing::warn!(%error, file = %file.display(), "cannot forget the last coordinator");
        }
    }

    /// Records the endpoint of a new session.
    pub fn attached(&mut self, endpoint: &str) {
        if self.known.as_deref() == Some(endpoint) {
            return;
        }
        self.known = Some(endpoint.to_owned());
        let Some(file) = &self.file else { return };
        if let Err(error) = stored::write(file, endpoint.as_bytes()) {
            tracing::warn!(%error, file = %file.display(), "cannot save the last coordinator");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_outlives_the_agent_and_is_one_of_the_list() {
        let folder = tempfile::tempdir().unwrap();
        let endpoints = ["c1:7401", "c2:7401"].map(str::to_owned);
        let mut last = LastCoordinator::in_folder(folder.path());
        assert_eq!(last.among(&endpoints), None);
        last.attached("c1:7401");
        last.attached("c2:7401");
        let mut last = LastCoordinator::in_folder(folder.path());
        assert_eq!(last.among(&endpoints), Some(1));
        assert_eq!(last.among(&endpoints[..1]), None, "it left the list");
        last.forget();
        assert!(!folder.path().join(FILE).exists());
        let mut forgetful = LastCoordinator::default();
        forgetful.attached("c1:7401");
        assert_eq!(forgetful.among(&endpoints), Some(0));
    }
}
