//! Reserves disk space for use when the disk is full.
//!
//! Disks often fill up during incidents, yet containment must be recorded before it runs. The agent therefore keeps
//! filler files in its state folder. A write that runs out of space deletes one and retries. The files are recreated
//! when space is available. The journal also has its own reserve; see `journal/file.rs`.

use std::error::Error;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use crate::status::HostStatus;

/// In the state folder.
const FOLDER: &str = "room";
/// The reserve has several parts, because another busy writer may take the space that one frees.
const PARTS: usize = 8;
const PART_BYTES: u64 = 256 * 1024;

/// The problem in the host's status.
const PROBLEM: &str = "disk_full";
/// With less than this the disk counts as full. The agent itself needs far less.
const FREE_BYTES_MIN: u64 = 16 * 1024 * 1024;

/// Makes the parts that are missing.
///
/// # Errors
/// There is no room, or the folder cannot be written.
pub fn create(state_dir: &Path) -> io::Result<()> {
    let folder = state_dir.join(FOLDER);
    if !folder.is_dir() {
        std::fs::create_dir(&folder)?;
    }
    for path in parts(state_dir).filter(|path| !path.exists()) {
        let new = path.with_extension("new");
        let made = make(&new).and_then(|()| std::fs::rename(&new, &path));
        if let Err(error) = made {
            // Free the space of an incomplete part.
            let _ = std::fs::remove_file(&new);
            return Err(error);
        }
    }
    Ok(())
}

/// Calls `write`. While the disk is full, frees a part and retries. Each call must redo the whole write.
///
/// # Errors
/// Those of `write`.
pub fn with_room<T, E: Error + 'static>(
    state_dir: &Path,
    mut write: impl FnMut() -> Result<T, E>,
) -> Result<T, E> {
    for part in parts(state_dir) {
        match write() {
            Err(error) if is_full(&error) => {
                // If this part is already gone, the next round tries another.
                let _ = std::fs::remove_file(part);
            }
            other => return other,
        }
    }
    write()
}

/// Whether an error says that there is no room on the disk.
pub fn is_full(error: &(dyn Error + 'static)) -> bool {
    let mut cause = Some(error);
    while let Some(error) = cause {
        let kind = error.downcast_ref::<io::Error>().map(io::Error::kind);
        if matches!(kind, Some(ErrorKind::StorageFull | ErrorKind::QuotaExceeded)) {
            return true;
        }
        cause = error.source();
    }
    false
}

/// Replenishes the reserve, and raises or clears the full-disk problem.
pub fn replenish(state_dir: &Path, status: &HostStatus) {
    let kept = create(state_dir);
    let free_bytes = os::disk_bytes(state_dir).map_or(u64::MAX, |(_, free)| free);
    let is_full = free_bytes < FREE_BYTES_MIN || kept.as_ref().is_err_and(|error| is_full(error));
    if is_full {
        let message = format!(
            "the disk of {} is full: free some space. Until then the agent uses its reserve",
            state_dir.display(),
        );
        status.raise(PROBLEM, message);
    } else {
        status.clear(PROBLEM);
        if let Err(error) = kept {
            tracing::debug!(%error, "cannot reserve disk space");
        }
    }
}

fn parts(state_dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let folder = state_dir.join(FOLDER);
    (0..PARTS).map(move |number| folder.join(number.to_string()))
}

fn make(path: &Path) -> io::Result<()> {
    let mut options = os::private_options();
    let mut file = options.write(true).create(true).truncate(true).open(path)?;
    if !host::files::allocate(&file, PART_BYTES)? {
        // Write random data: some file systems cannot preallocate, and some do not store zeros.
        let mut noise = vec![0; PART_BYTES as usize];
        rand::fill(&mut noise[..]);
        file.write_all(&noise)?;
    }
    file.sync_all()
}
