//! Opening a path beneath a folder, with no link followed on the way.
//!
//! `openat2` does this in one call. It is missing before Linux 5.6, and blocked by `RestrictSUIDSGID=`, old container
//! runtimes and the sandbox of read-only actions. The fallback opens each component relative to the previous handle
//! without following links, which is also safe against races.

use std::ffi::OsStr;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::path::{Component, Path};

use rustix::fs::{AtFlags, CWD, Mode, OFlags, ResolveFlags, StatxFlags, openat, openat2, readlinkat, statx};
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
    keeping_access_time(flags, |flags| {
        match openat2(folder, path, flags, Mode::empty(), strict) {
            Err(error) if is_unavailable(error) => open_by_component(folder, path, flags, mounts),
            opened => opened,
        }
    })
}

/// Opens a file or a folder so that reading leaves its access time, which is evidence. The kernel grants that only to
/// the owner and to root. Others get an ordinary handle.
pub(crate) fn keeping_access_time(
    flags: OFlags,
    open: impl Fn(OFlags) -> Result<OwnedFd, Errno>,
) -> Result<OwnedFd, Errno> {
    if flags.contains(OFlags::PATH) {
        return open(flags);
    }
    match open(flags | OFlags::NOATIME) {
        Err(Errno::PERM) => open(flags),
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
    let mut names = path.components().peekable();
    let mut reached: Option<OwnedFd> = None;
    while let Some(name) = names.next() {
        if !matches!(name, Component::CurDir | Component::Normal(_)) {
            return Err(Errno::XDEV);
        }
        let (at, name) = (reached.as_ref().map_or(folder, AsFd::as_fd), name.as_os_str());
        reached = Some(match names.peek() {
            None => open_name(at, name, flags, mounts)?,
            // Without `DIRECTORY`, an automount point would stay empty.
            Some(_) => match open_name(at, name, HANDLE | OFlags::DIRECTORY, mounts) {
                Err(Errno::NOTDIR) if readlinkat(at, name, Vec::new()).is_ok() => return Err(Errno::LOOP),
                opened => opened?,
            },
        });
    }
    reached.ok_or(Errno::NOENT)
}

fn open_name(folder: BorrowedFd<'_>, name: &OsStr, flags: OFlags, mounts: Mounts) -> Result<OwnedFd, Errno> {
    if mounts == Mounts::Cross {
        return openat(folder, name, flags | OFlags::NOFOLLOW, Mode::empty());
    }
    // This `O_PATH` open asks nothing of a file system that is mounted there.
    let handle = openat(folder, name, HANDLE, Mode::empty())?;
    if mount_of(handle.as_fd())? != mount_of(folder)? {
        return Err(Errno::XDEV);
    }
    if flags == HANDLE {
        return Ok(handle);
    }
    // Opening `.` reopens the handle's own folder, and fails for other file types.
    openat(&handle, ".", flags, Mode::empty())
}

/// The mount id of a handle. The device number alone would not reveal a bind mount.
fn mount_of(handle: BorrowedFd<'_>) -> Result<u64, Errno> {
    let cached = AtFlags::EMPTY_PATH | AtFlags::STATX_DONT_SYNC;
    if let Ok(stat) = statx(handle, "", cached, StatxFlags::MNT_ID)
        && stat.stx_mask & StatxFlags::MNT_ID.bits() != 0
    {
        return Ok(stat.stx_mnt_id);
    }
    // Before Linux 5.8.
    let info = std::fs::read_to_string(format!("/proc/self/fdinfo/{}", handle.as_raw_fd()))
        .map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::IO))?;
    info.lines()
        .find_map(|line| line.strip_prefix("mnt_id:"))
        .and_then(|id| id.trim().parse().ok())
        .ok_or(Errno::IO)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_by_component_agrees_with_openat2() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(folder.path().join("a/b")).unwrap();
        std::fs::write(folder.path().join("a/file"), "").unwrap();
        std::os::unix::fs::symlink("a", folder.path().join("link")).unwrap();
        let listing = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let inode = |opened: OwnedFd| rustix::fs::fstat(opened).unwrap().st_ino;
        for (root, paths) in [
            (
                folder.path(),
                ". .. / a a/b a/file a/file/c a/none link link/file",
            ),
            (Path::new("/"), "proc proc/sys"),
        ] {
            let root = open_root(root).unwrap();
            for path in paths.split(' ').map(Path::new) {
                for mounts in [Mounts::Cross, Mounts::Stay] {
                    for flags in [HANDLE, listing] {
                        assert_eq!(
                            open_by_component(root.as_fd(), path, flags, mounts).map(inode),
                            open_beneath(root.as_fd(), path, flags, mounts).map(inode),
                            "{path:?} {mounts:?} {flags:?}"
                        );
                    }
                }
            }
        }
    }
}
