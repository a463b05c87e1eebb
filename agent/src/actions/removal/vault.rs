//! The agent's copies of quarantined files. They are in its private folder, without the bits that would let them run.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use host::ActionError;
use host::confined::Fence;
use host::metadata::stored_bytes;
use host::place::{Found, Place, refusal_at};
use os::FileExt;
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;

use super::QUARANTINE_FOLDER;

/// The largest file that is quarantined.
pub(super) const FILE_BYTES_MAX: u64 = 8 << 30;
/// A copy leaves this much of the agent's disk free.
const FREE_BYTES_MIN: u64 = 16 << 20;
const CHUNK_BYTES: usize = 64 << 10;

/// The place of one file's copy.
pub(super) struct Slot {
    folder: PathBuf,
    name: String,
    sha256: String,
}

impl Slot {
    /// Its name is the content's hash, and the beginning of the path's hash.
    pub fn of(state_dir: &Path, path: &[u8], sha256: &str) -> Slot {
        Slot {
            folder: state_dir.join(QUARANTINE_FOLDER),
            name: format!("{sha256}-{}", hex::encode(&Sha256::digest(path)[..8])),
            sha256: sha256.to_owned(),
        }
    }

    pub fn file(&self) -> PathBuf {
        self.folder.join(&self.name)
    }

    /// Where the file itself waits if it has other names, so that it can be their hard link again.
    pub fn link(&self) -> Result<Place, ActionError> {
        let fence = Fence::new(std::slice::from_ref(&self.folder));
        Place::open(&fence, &self.file().with_extension("link"))
    }

    /// Copies what was found at `path`, durably. Of a link, it keeps the target's text.
    ///
    /// # Errors
    /// `changed` if the content has another hash, `too_large`, `no_room`.
    pub fn fill(&self, found: &Found, path: &Path, cancel: &CancellationToken) -> Result<(), ActionError> {
        let failed = |error: io::Error| {
            ActionError::io(&format!("copying {} into quarantine", path.display()), &error)
        };
        self.check_room(&found.file.metadata().map_err(failed)?, path)?;
        // The ledger's lock is held, so one name is enough, and a crash leaves at most one such file.
        let incoming = self.folder.join("incoming");
        let mut options = os::private_options();
        options.write(true).create(true).truncate(true);
        let to = options.open(&incoming).map_err(failed)?;
        let sha256 = match &found.target {
            Some(target) => to
                .write_all_at(target, 0)
                .map(|()| Some(hex::encode(Sha256::digest(target)))),
            None => copy(&found.file, &to, cancel),
        };
        let kept = match sha256 {
            Ok(Some(sha256)) if sha256 == self.sha256 => to
                .sync_all()
                .and_then(|()| std::fs::rename(&incoming, self.file()))
                .and_then(|()| File::open(&self.folder)?.sync_all())
                .map_err(failed),
            Ok(Some(_)) => Err(refusal_at(path, "changed")),
            Ok(None) => Err(ActionError::cancelled()),
            Err(error) => Err(failed(error)),
        };
        remove(&incoming).and(kept)
    }

    pub fn open(&self) -> Result<File, ActionError> {
        File::open(self.file()).map_err(|error| self.unreadable(&error))
    }

    /// Writes the content into a new file.
    pub fn copy_to(&self, to: &File, cancel: &CancellationToken) -> Result<(), ActionError> {
        let sha256 = copy(&self.open()?, to, cancel).map_err(|error| self.unreadable(&error))?;
        self.check(&sha256.ok_or_else(ActionError::cancelled)?)
    }

    /// The target of a link.
    pub fn target(&self) -> Result<Vec<u8>, ActionError> {
        let target = std::fs::read(self.file()).map_err(|error| self.unreadable(&error))?;
        self.check(&hex::encode(Sha256::digest(&target)))?;
        Ok(target)
    }

    pub fn clear(&self) -> Result<(), ActionError> {
        let link = self.link()?;
        if let Some(found) = link.find()? {
            link.delete(&found)?;
        }
        remove(&self.file())
    }

    fn check(&self, sha256: &str) -> Result<(), ActionError> {
        if sha256 == self.sha256 {
            return Ok(());
        }
        let message = format!(
            "the copy {} is damaged: take the file from the evidence",
            self.file().display()
        );
        crate::stored::mark_damaged_with(&self.file(), &message);
        Err(ActionError::new("damaged", message))
    }

    fn check_room(&self, file: &std::fs::Metadata, path: &Path) -> Result<(), ActionError> {
        let (path, size_bytes) = (path.display(), file.len());
        if size_bytes > FILE_BYTES_MAX {
            let message = format!(
                "{path} has {size_bytes} bytes; the limit is {} GiB",
                FILE_BYTES_MAX >> 30
            );
            return Err(ActionError::new("too_large", message));
        }
        let unused_bytes = host::files::unused_bytes(&self.folder)
            .map_err(|error| ActionError::io("measuring the agent's disk", &error))?;
        if size_bytes.min(stored_bytes(file)) + FREE_BYTES_MIN > unused_bytes {
            let message = format!(
                "{} has no room for a copy of {path}: free some space",
                self.folder.display()
            );
            return Err(ActionError::new("no_room", message));
        }
        Ok(())
    }

    fn unreadable(&self, error: &io::Error) -> ActionError {
        ActionError::io(&format!("copying from {}", self.file().display()), error)
    }
}

/// Copies into an empty file, and returns the SHA-256. Holes stay holes. None: the task was cancelled.
fn copy(from: &File, to: &File, cancel: &CancellationToken) -> io::Result<Option<String>> {
    let source = from.metadata()?;
    // Swap files must not get holes that they did not have.
    let is_sparse = stored_bytes(&source) < source.len();
    let (mut chunk, zeros) = (vec![0u8; CHUNK_BYTES], vec![0u8; CHUNK_BYTES]);
    let (mut digest, mut at) = (Sha256::new(), 0);
    while at < source.len().min(FILE_BYTES_MAX) {
        if cancel.is_cancelled() {
            return Ok(None);
        }
        let count = from.read_at(&mut chunk, at)?;
        if count == 0 {
            break;
        }
        digest.update(&chunk[..count]);
        if !is_sparse || chunk[..count] != zeros[..count] {
            to.write_all_at(&chunk[..count], at)?;
        }
        at += count as u64;
    }
    to.set_len(at)?;
    Ok(Some(hex::encode(digest.finalize())))
}

fn remove(file: &Path) -> Result<(), ActionError> {
    match std::fs::remove_file(file) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(ActionError::io(&format!("removing {}", file.display()), &error))
        }
        _ => Ok(()),
    }
}
