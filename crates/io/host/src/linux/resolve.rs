//! Opening a path beneath a folder, with no link followed on the way.
//!
//! `openat2` does this in one call. It is missing before Linux 5.6, and blocked by `RestrictSUIDSGID=` and old
//! container runtimes. The fallback opens each component relative to the previous handle without following links, which
//! is also safe against races.

use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::path::{Component, Path};

use rustix::fs::{CWD, FileType, Mode, OFlags, ResolveFlags, fstat, openat, openat2};
use rustix::io::Errno;

/// How every path below a root is resolved.
const STRICT: ResolveFlags = ResolveFlags::BENEATH
    .union(ResolveFlags::NO_SYMLINKS)
    .union(ResolveFlags::NO_MAGICLINKS);

const HANDLE: OFlags = OFlags::PATH.union(OFlags::NOFOLLOW).union(OFlags::CLOEXEC);

/// Whether mount points on the way are passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mounts {
    /// Mount points are crossed.
    Cross,
    /// A mount point fails with `XDEV`, even as the last component.
    Stay,
}

/// Opens a root that the host's owner chose: its path may pass through links.
pub(crate) fn open_root(root: &Path) -> Result<OwnedFd, Errno> {
    let flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC;
    match openat2(CWD, root, flags, Mode::empty(), ResolveFlags::NO_MAGICLINKS) {
        Err(error) if is_unavailable(error) => openat(CWD, root, flags, Mode::empty()),
        opened => opened,
    }
}

/// Opens a relative path beneath a folder. A symlink anywhere in the path fails with `LOOP`.
pub(crate) fn open_beneath(
    folder: BorrowedFd<'_>,
    path: &Path,
    flags: OFlags,
    mounts: Mounts,
) -> Result<OwnedFd, Errno> {
    let strict = match mounts {
        Mounts::Cross => STRICT,
        Mounts::Stay => STRICT | ResolveFlags::NO_XDEV,
    };
    match openat2(folder, path, flags, Mode::empty(), strict) {
        Err(error) if is_unavailable(error) => open_by_component(folder, path, flags, mounts),
        opened => opened,
    }
}

/// Some seccomp filters return `PERM` for unknown calls. A real permission error recurs in the fallback.
fn is_unavailable(error: Errno) -> bool {
    matches!(error, Errno::NOSYS | Errno::PERM)
}

fn open_by_component(
    folder: BorrowedFd<'_>,
    path: &Path,
    flags: OFlags,
    mounts: Mounts,
) -> Result<OwnedFd, Errno> {
    let mut at = openat(folder, ".", HANDLE | OFlags::DIRECTORY, Mode::empty())?;
    for part in path.components() {
        let name = match part {
            Component::CurDir => continue,
            Component::Normal(name) => name,
            Component::RootDir | Component::ParentDir | Component::Prefix(_) => return Err(Errno::XDEV),
        };
        // This `O_PATH` open touches no device, wakes no FIFO writer and follows no symlink.
        let next = openat(&at, name, HANDLE, Mode::empty())?;
        if mounts == Mounts::Stay && mount_of(next.as_fd())? != mount_of(at.as_fd())? {
            return Err(Errno::XDEV);
        }
        if FileType::from_raw_mode(fstat(&next)?.st_mode) == FileType::Symlink {
            return Err(Errno::LOOP);
        }
        at = next;
    }
    if flags.contains(OFlags::PATH) {
        return Ok(at);
    }
    // Opening `.` reopens the handle's own folder, and fails for other file types.
    openat(&at, ".", flags, Mode::empty())
}

/// The mount id of a handle. The device number alone would not reveal a bind mount.
fn mount_of(handle: BorrowedFd<'_>) -> Result<u64, Errno> {
    let info = std::fs::read_to_string(format!("/proc/self/fdinfo/{}", handle.as_raw_fd()))
        .map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::IO))?;
    info.lines()
        .find_map(|line| line.strip_prefix("mnt_id:"))
        .and_then(|id| id.trim().parse().ok())
        .ok_or(Errno::IO)
}
