//! Distinguishes this machine from its clones.
//!
//! Each start of the agent generates a random *life* id. For each session that it records, the cluster issues a *mark*,
//! which the agent stores and presents in the next session. From then on a clone presents a different mark. A mark is
//! used only once it is on disk, so a restarted agent never presents an older one than before.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use proto::v1;
use sha2::{Digest as _, Sha256};

use crate::stored;

/// In the state folder.
const FILE: &str = "session-mark";
/// Longest mark.
const MARK_BYTES_MAX: usize = 64;

/// This machine. Clones share it.
#[derive(Clone, Debug)]
pub struct Machine {
    life: Arc<str>,
    /// The file that stores the mark, if it is persistent.
    file: Option<PathBuf>,
    mark: Arc<Mutex<String>>,
}

impl Machine {
    /// Generates a new life id and loads the stored mark.
    pub(crate) fn in_folder(state_dir: &Path) -> Machine {
        let file = state_dir.join(FILE);
        // Without the file no mark was given yet.
        let mark = stored::read_or_empty(&file);
        Machine {
            file: Some(file),
            mark: Arc::new(Mutex::new(mark)),
            ..Machine::in_memory()
        }
    }

    /// Whether the cluster has recorded a session of this state folder.
    pub(crate) fn has_mark(state_dir: &Path) -> bool {
        stored::exists(&state_dir.join(FILE))
    }

    /// Removes the stored mark. Call it before a new journal is begun: a mark tells the cluster that the journal holds
    /// every attempt that earlier sessions began.
    ///
    /// # Errors
    /// When the disk refuses.
    pub(crate) fn forget_mark(state_dir: &Path) -> std::io::Result<()> {
        stored::remove(&state_dir.join(FILE))
    }

    /// Creates a machine whose mark is not persisted.
    pub fn in_memory() -> Machine {
        Machine {
            life: hex::encode(rand::random::<[u8; 16]>()).into(),
            file: None,
            mark: Arc::default(),
        }
    }

    /// The description sent to coordinators.
    pub fn to_wire(&self) -> v1::Machine {
        v1::Machine {
            life: self.life.to_string(),
            mark: self.mark.lock().unwrap_or_else(PoisonError::into_inner).clone(),
            hardware: host::identity::hardware_id(),
            system_id: system_id(),
            hostname: host::identity::hostname(),
        }
    }

    /// Stores the mark that the cluster issued for the next session.
    pub fn marked(&self, mark: String) {
        if mark.is_empty() || mark.len() > MARK_BYTES_MAX {
            return;
        }
        if let Some(file) = &self.file
            && let Err(error) = stored::write(file, mark.as_bytes())
        {
            // The previous mark remains valid.
            tracing::warn!(%error, "cannot save the session mark");
            return;
        }
        *self.mark.lock().unwrap_or_else(PoisonError::into_inner) = mark;
    }
}

/// A hash of the operating system's id, which must not leave the host. Empty if there is no id.
pub(crate) fn system_id() -> String {
    match host::identity::system_id().as_str() {
        "" => String::new(),
        id => hex::encode(&Sha256::digest(format!("cordon {id}"))[..16]),
    }
}
