//! Sizes, holes and identities of files, and reading them outside a fence.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Read};
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub use rustix::fs::Stat;
use rustix::fs::{Advice, Dir, FallocateFlags, Mode, OFlags, SeekFrom, fadvise, fallocate, fstat, seek};
use rustix::io::Errno;

use super::confined::Fence;
use super::resolve::keeping_access_time;
use super::symlinks::target_of;

/// The most extents that are kept in memory. Later holes count as data.
const EXTENTS_MAX: usize = 1 << 18;

/// As [`fs::read`], but the file keeps its access time.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::from(open(path.as_ref(), OFlags::empty())?).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// The paths of a folder's entries. Unlike with [`fs::read_dir`], the folder keeps its access time.
pub fn list(folder: &Path) -> io::Result<impl Iterator<Item = io::Result<PathBuf>>> {
    let entries = Dir::new(open(folder, OFlags::DIRECTORY)?)?;
    Ok(entries
        .filter(|entry| {
            !entry
                .as_ref()
                .is_ok_and(|entry| [c".", c".."].contains(&entry.file_name()))
        })
        .map(|entry| Ok(folder.join(OsStr::from_bytes(entry?.file_name().to_bytes())))))
}

pub(super) fn open(path: &Path, flags: OFlags) -> Result<OwnedFd, Errno> {
    keeping_access_time(flags | OFlags::RDONLY | OFlags::CLOEXEC, |flags| {
        rustix::fs::open(path, flags, Mode::empty())
    })
}

/// The ranges with data. Everything is data where the file system does not report holes.
pub fn extents(file: &File, length: u64) -> Vec<Range<u64>> {
    let (mut extents, mut at) = (Vec::new(), 0);
    while at < length {
        let start = match seek(file, SeekFrom::Data(at)) {
            Ok(start) if start < length => start.max(at),
            Ok(_) | Err(Errno::NXIO) => break,
            Err(_) => at,
        };
        at = match seek(file, SeekFrom::Hole(start)) {
            Ok(end) if end > start && extents.len() + 1 < EXTENTS_MAX => end.min(length),
            _ => length,
        };
        extents.push(start..at);
    }
    extents
}

/// What the system says about an open file.
pub fn stat(file: &File) -> io::Result<Stat> {
    Ok(fstat(file)?)
}

/// Whether the file is like those of [`os::memory_file`]. Only these have seals.
pub fn is_in_memory(file: &File) -> bool {
    rustix::fs::fcntl_get_seals(file).is_ok()
}

/// Announces that a file is read from its start to its end.
pub(crate) fn read_ahead(file: &File) {
    // This is only a hint, so failure is harmless.
    let _ = fadvise(file, 0, None, Advice::Sequential);
}

/// Gives an empty file this size on the disk. False: the file system does that only for written data.
pub fn allocate(file: &File, bytes: u64) -> io::Result<bool> {
    // ZFS reports success without allocating anything.
    Ok(fallocate(file, FallocateFlags::empty(), 0, bytes).is_ok()
        && super::metadata::stored_bytes(&file.metadata()?) >= bytes)
}

/// Reserves room beyond the end of a file, whose size stays.
pub fn reserve(file: &File, end: u64, bytes: u64) -> io::Result<()> {
    Ok(fallocate(file, FallocateFlags::KEEP_SIZE, end, bytes)?)
}

/// The room on a folder's disk, with the part that only root may use.
pub fn unused_bytes(folder: &Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(folder)?;
    Ok(disk.f_bfree.saturating_mul(disk.f_frsize))
}

/// The type of what is at a local path, and its device and inode. A user's link counts only if it leads to that user's
/// own file. Otherwise an intruder could declare the host's logs secret with a link in `~/.ssh`.
pub fn identify(path: &Path, fence: &Fence) -> Option<(fs::FileType, (u64, u64))> {
    let (real, false) = target_of(path, fence.mounts().remote())? else {
        return None;
    };
    let (named, found) = (fs::symlink_metadata(path).ok()?, fs::metadata(real).ok()?);
    (named.uid() == 0 || named.uid() == found.uid()).then(|| (found.file_type(), super::metadata::id(&found)))
}

/// Whether only root can have made this link.
pub fn is_trusted_link(link: &fs::Metadata) -> bool {
    link.is_symlink() && link.uid() == 0
}

/// Lets every account read and run a file or enter a folder, and only its owner change it.
pub fn open_to_all(path: &Path) -> io::Result<()> {
    fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o755))
}

/// Makes a symbolic link.
pub fn link(target: &Path, link: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, link)
}

/// A file or a folder as the audit log identifies it.
pub fn audit_id(path: &Path, fence: &Fence) -> Option<rulesets::logs::FileId> {
    let path = fence.resolve(path).ok()?;
    let stat = match fence.open_folder(&path) {
        Ok(folder) => fstat(folder).ok()?,
        Err(_) => fence.open_file(&path).ok()?.stat,
    };
    Some(rulesets::logs::FileId {
        major: rustix::fs::major(stat.st_dev),
        minor: rustix::fs::minor(stat.st_dev),
        inode: stat.st_ino,
    })
}
