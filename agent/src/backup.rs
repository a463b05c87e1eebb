//! The restic repositories that `agent.toml` names. A playbook can choose among them, but never supplies one.

use std::fmt;
use std::path::PathBuf;

/// A `[backup.NAME]` section. Its files are read at each restore.
#[derive(Clone)]
pub struct Repository {
    /// The location as restic spells it. It may contain a password.
    pub(crate) repository: Option<String>,
    pub(crate) repository_file: Option<PathBuf>,
    pub(crate) password_file: PathBuf,
    /// This host's name in the snapshots. None: its host name.
    pub(crate) host: Option<String>,
    /// Lines of `NAME=value`, such as the keys of an object store.
    pub(crate) environment_file: Option<PathBuf>,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) program: Option<PathBuf>,
    /// The file with this section. A restore leaves it alone, because it holds the host's policy.
    pub(crate) config_file: PathBuf,
}

/// Leaves out the location.
impl fmt::Debug for Repository {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Repository")
            .field("host", &self.host)
            .finish_non_exhaustive()
    }
}
