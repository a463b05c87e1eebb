//! Makes restored files sparse again. restic does that itself only from 0.15 on.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use tokio_util::sync::CancellationToken;

/// The size of the runs of zeros that become holes.
const HOLE_BYTES: usize = 512 << 10;

/// Punches holes in all files of a private tree.
pub fn punch(tree: &Path, cancel: &CancellationToken) -> io::Result<()> {
    // restic makes no folder if nothing matches.
    let mut pending = Vec::from_iter(tree.exists().then(|| tree.to_owned()));
    while let Some(path) = pending.pop().filter(|_| !cancel.is_cancelled()) {
        let metadata = fs::symlink_metadata(&path)?;
        // A write would take a program's capabilities away.
        let is_data = metadata.is_file() && metadata.mode() & 0o111 == 0;
        if metadata.is_dir() {
            for entry in fs::read_dir(&path)? {
                pending.push(entry?.path());
            }
        } else if is_data && metadata.len() >= HOLE_BYTES as u64 {
            match File::options().read(true).write(true).open(&path) {
                // An agent that is not root cannot write to a read-only file.
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
                file => punch_file(&file?, &metadata)?,
            }
        }
    }
    Ok(())
}

fn punch_file(file: &File, metadata: &fs::Metadata) -> io::Result<()> {
    let (mut block, zeros) = (vec![0; HOLE_BYTES], vec![0; HOLE_BYTES]);
    let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
    for offset in (0..=metadata.len() - HOLE_BYTES as u64).step_by(HOLE_BYTES) {
        file.read_exact_at(&mut block, offset)?;
        if block == zeros {
            match fallocate(file, flags, offset, HOLE_BYTES as u64) {
                Err(Errno::OPNOTSUPP) => break,
                punched => punched?,
            }
        }
    }
    file.set_modified(metadata.modified()?)
}
