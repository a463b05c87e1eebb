//! Mounts of one machine. They are private to its mount namespace and end with it.

use std::ffi::CString;
use std::os::fd::OwnedFd;
use std::path::Path;

use rustix::mount::{MountFlags, OpenTreeFlags};

/// Mounts an empty tmpfs of this size.
pub fn tmpfs(at: &Path, size_bytes: u64) -> Result<(), String> {
    let failed = |problem: String| format!("cannot mount a tmpfs on {}: {problem}", at.display());
    let options =
        CString::new(format!("size={size_bytes},mode=0700")).map_err(|error| failed(error.to_string()))?;
    let flags = MountFlags::NOSUID | MountFlags::NODEV;
    rustix::mount::mount("tmpfs", at, "tmpfs", flags, Some(options.as_c_str()))
        .map_err(|error| failed(error.to_string()))
}

/// Bind-mounts the folder `from` at `at`.
pub fn bind(from: &Path, at: &Path) -> Result<(), String> {
    rustix::mount::mount_bind(from, at)
        .map_err(|error| format!("cannot show {} at {}: {error}", from.display(), at.display()))
}

/// A bind mount of the folder and the mounts in it, which is attached nowhere. Only the returned handle leads to it.
pub fn detached(folder: &Path) -> Result<OwnedFd, String> {
    let flags =
        OpenTreeFlags::OPEN_TREE_CLONE | OpenTreeFlags::OPEN_TREE_CLOEXEC | OpenTreeFlags::AT_RECURSIVE;
    rustix::mount::open_tree(rustix::fs::CWD, folder, flags)
        .map_err(|error| format!("cannot make a detached mount of {}: {error}", folder.display()))
}
