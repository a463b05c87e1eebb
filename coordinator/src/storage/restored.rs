//! The files at both ends of a restore: the backup of a stopped member, and the first checkpoint of a restored one.

use std::io::ErrorKind;
use std::path::Path;

use backup::{NewFile, Passphrase};

use super::error::{StorageError, io_error};
use super::{Checkpoint, CheckpointStore, ConfState};

/// Begins the file of a backup, encrypted with the passphrase in `passphrase_file`, if any.
pub fn begin_backup(file: &Path, passphrase_file: Option<&Path>) -> Result<NewFile, backup::Error> {
    NewFile::create(file, passphrase_file.map(Passphrase::read).transpose()?)
}

/// Makes the state that a restore left in `folder` the first checkpoint, unless there is one. All members get the same
/// checkpoint, and so found one cluster.
pub fn adopt_restored(folder: &Path, store: &CheckpointStore) -> Result<(), StorageError> {
    let path = folder.join(backup::FIRST_STATE_FILE);
    let bytes = match std::fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        read => read.map_err(io_error("read", &path))?,
    };
    let state = engine::State::decode(&bytes).map_err(|error| StorageError::Corrupt {
        file: path.clone(),
        offset: 0,
        what: error.to_string(),
        hint: "copy this coordinator's folder again from the one that `cordon cluster restore` made",
    })?;
    let conf = ConfState {
        voters: state.nodes().map(|node| node.node.0).collect(),
        learners: Vec::new(),
    };
    // After a crash just here, `put` leaves the repeat out.
    store.put(&Checkpoint::new(state.applied_index(), 1, conf, bytes.into()))?;
    std::fs::remove_file(&path).map_err(io_error("remove", &path))
}
