//! Durable records of what runs have changed on this host, so that each run can undo its own part.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use certs::files::make_private_folder;
use host::ActionError;
use host::lock::Lock;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio_util::sync::CancellationToken;

use crate::disk_reserve::with_room;
use crate::stored;

pub(crate) const FILE: &str = "ledger.json";

const DAMAGED: &str = "damaged";

/// The most runs that an output names.
pub(crate) const RUNS_SHOWN_MAX: usize = 100;

/// Exclusive access to one ledger. Each has its own folder and lock, so that none waits for an isolation.
pub(crate) struct Ledger {
    state_dir: PathBuf,
    file: PathBuf,
    _lock: Lock,
}

impl Ledger {
    pub fn exists(state_dir: &Path, name: &str) -> bool {
        stored::exists(&state_dir.join(name).join(FILE))
    }

    pub async fn open(state_dir: &Path, name: &str) -> Result<Ledger, ActionError> {
        let folder = state_dir.join(name);
        with_room(state_dir, || make_private_folder(&folder))
            .map_err(|error| ActionError::new("io", error.to_string()))?;
        Ok(Ledger {
            state_dir: state_dir.to_owned(),
            file: folder.join(FILE),
            _lock: Lock::take(&folder).await?,
        })
    }

    /// As [`Ledger::open`]. A task that is cancelled while it waits has changed nothing, so it must not end `unknown`.
    pub async fn open_for_task(
        state_dir: &Path,
        name: &str,
        cancel: &CancellationToken,
    ) -> Result<Ledger, ActionError> {
        let opened = cancel.run_until_cancelled(Ledger::open(state_dir, name)).await;
        opened.ok_or_else(ActionError::cancelled)?
    }

    /// Reads a ledger without its lock. It is replaced in one step, so the content is whole.
    pub fn peek<T: DeserializeOwned + Default>(state_dir: &Path, name: &str) -> Result<T, ActionError> {
        read(&state_dir.join(name).join(FILE))
    }

    /// # Errors
    /// `damaged` if it cannot be repaired.
    pub fn read<T: DeserializeOwned + Default>(&self) -> Result<T, ActionError> {
        read(&self.file)
    }

    /// Takes a ledger that is beyond repair for empty, so that it prevents no containment. Its bytes are kept.
    pub fn read_or_begin_anew<T: DeserializeOwned + Default>(&self) -> Result<T, ActionError> {
        match self.read() {
            Err(error) if error.code == DAMAGED => Ok(T::default()),
            read => read,
        }
    }

    /// For an inverse that finds no record: after a loss, that does not prove that there is nothing to undo.
    pub fn check_nothing_lost(&self) -> Result<(), ActionError> {
        stored::lost_content(&self.file).map_or(Ok(()), |kept| {
            let message = format!(
                "the record of this measure may be in {}, which is damaged: undo it by hand",
                kept.display()
            );
            Err(ActionError::new(DAMAGED, message))
        })
    }

    pub fn write(&self, content: &impl Serialize) -> Result<(), ActionError> {
        let bytes = serde_json::to_vec(content)
            .map_err(|error| ActionError::io("encoding a ledger", &error.into()))?;
        with_room(&self.state_dir, || stored::write(&self.file, &bytes))
            .map_err(|error| ActionError::new("io", error.to_string()))
    }
}

fn read<T: DeserializeOwned + Default>(file: &Path) -> Result<T, ActionError> {
    let content = stored::read(file).and_then(|bytes| match bytes {
        Some(bytes) => serde_json::from_slice(&bytes).map_err(|error| {
            tracing::warn!(%error, file = %file.display(), "a ledger cannot be decoded");
            stored::keep_as_lost(file)
        }),
        None => Ok(T::default()),
    });
    content.map_err(|error| {
        let code = if error.kind() == ErrorKind::InvalidData {
            DAMAGED
        } else {
            "io"
        };
        let message = format!(
            "reading {}: {error}. Remove it and the copy beside it to forget what it records",
            file.display()
        );
        ActionError::new(code, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_task_that_waits_for_a_ledger_ends_when_it_is_cancelled() {
        let (folder, cancel) = (tempfile::tempdir().expect("a folder"), CancellationToken::new());
        let _held = Ledger::open(folder.path(), "units").await.expect("it is free");
        let waiting = Ledger::open_for_task(folder.path(), "units", &cancel);
        let (opened, ()) = tokio::join!(waiting, async { cancel.cancel() });
        assert!(opened.is_err_and(|error| error.code == "cancelled" && !error.uncertain));
    }
}
