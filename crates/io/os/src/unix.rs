//! Linux and macOS.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io;
use std::os::fd::AsFd as _;
pub use std::os::unix::fs::FileExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::Path;

use rustix::io::Errno;

/// Options for a file in a private folder, which only this user may read.
pub fn private_options() -> OpenOptions {
    let mut options = File::options();
    options.mode(0o600);
    options
}

/// Creates a file for writing. An existing file or link is an error.
pub fn create_new(path: &Path, mode: u32) -> io::Result<File> {
    File::options().write(true).create_new(true).mode(mode).open(path)
}

/// Creates a folder and those above it, for this user alone. Existing ones stay as they are.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Opens a file for reading, unless its own name is a link.
pub fn open_no_follow(path: &Path) -> io::Result<File> {
    let no_follow = rustix::fs::OFlags::NOFOLLOW.bits() as i32;
    File::options().read(true).custom_flags(no_follow).open(path)
}

/// Opens the file whose lock stands for a folder.
pub fn open_folder_lock(folder: &Path) -> io::Result<File> {
    let only_folder = rustix::fs::OFlags::DIRECTORY.bits() as i32;
    File::options().read(true).custom_flags(only_folder).open(folder)
}

/// Whether the file system has no locks for folders. NFS locks only what is open for writing, which a folder never is.
pub fn lacks_locks(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::BADF | Errno::NOLCK))
}

/// Whether the process has run out of descriptors, or the system out of memory.
pub fn is_exhausted(error: &io::Error) -> bool {
    matches!(
        Errno::from_io_error(error),
        Some(Errno::MFILE | Errno::NFILE | Errno::NOBUFS | Errno::NOMEM)
    )
}

/// Makes the new and the removed names of a folder durable.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

/// The size of a folder's disk, and the room that a user without privileges has on it.
pub fn disk_bytes(folder: &Path) -> io::Result<(u64, u64)> {
    let disk = rustix::fs::statvfs(folder)?;
    Ok((
        disk.f_blocks.saturating_mul(disk.f_frsize),
        disk.f_bavail.saturating_mul(disk.f_frsize),
    ))
}

/// Whether the disk could not read or write.
pub fn is_fault_of_disk(error: &io::Error) -> bool {
    Errno::from_io_error(error) == Some(Errno::IO)
}

/// Standard input, without its buffer.
pub fn stdin() -> io::Result<File> {
    io::stdin().as_fd().try_clone_to_owned().map(File::from)
}

/// Whether the file's own permissions keep other users from reading it.
pub fn keeps_others_out(path: &Path) -> io::Result<bool> {
    Ok(std::fs::metadata(path)?.mode() & 0o077 == 0)
}

/// If others than this user and root can change a file: the end of a sentence that says why, and how to fix it.
pub fn writable_by_others(path: &Path) -> io::Result<Option<String>> {
    let meta = std::fs::metadata(path)?;
    let (mode, owner, path) = (meta.mode() & 0o7777, meta.uid(), path.display());
    let is_loose = mode & 0o022 != 0 || (owner != 0 && owner != rustix::process::geteuid().as_raw());
    Ok(is_loose
        .then(|| format!("(mode {mode:04o}, owner {owner}): run `chown root {path} && chmod go-w {path}`")))
}

/// A file without a name, which takes no room on a disk. `label` is shown to debuggers.
#[cfg(target_os = "linux")]
pub fn memory_file(label: &str) -> io::Result<File> {
    Ok(rustix::fs::memfd_create(label, rustix::fs::MemfdFlags::CLOEXEC)?.into())
}
