//! All that a file has besides its bytes: owner, mode, times, extended attributes and the flags of chattr(1).
//!
//! Everything goes through a handle, so that nobody can exchange the file meanwhile.

use std::os::fd::{AsRawFd, BorrowedFd};

use catalogue::removal::Trait;
use rustix::fs::{
    AtFlags, CWD, FileType, Gid, IFlags, Mode, Stat, Timespec, Timestamps, Uid, XattrFlags, chmod, chownat,
    fstat, getxattr, ioctl_getflags, ioctl_setflags, listxattr, removexattr, setxattr, utimensat,
};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

/// The kernel's limit for the names of a file's extended attributes, and for one value.
const XATTR_BYTES_MAX: usize = 64 << 10;

/// The flags that keep even root from removing a file, or from changing a folder.
const LOCKS: IFlags = IFlags::IMMUTABLE.union(IFlags::APPEND);

/// The flags that people set. The others describe how the file system stores the file.
const KEPT_FLAGS: IFlags = LOCKS
    .union(IFlags::NODUMP)
    .union(IFlags::NOATIME)
    .union(IFlags::SYNC)
    .union(IFlags::SECURE_REMOVAL)
    .union(IFlags::UNRM);

/// A new file inherits this from its folder.
const ACL: &[u8] = b"system.posix_acl_access";
/// The kernel computes this for each inode, and refuses a copy.
const EVM: &[u8] = b"security.evm";

const CAPABILITIES: &[u8] = b"security.capability";

/// Where a file keeps a trait.
enum Storage {
    Mode(u32),
    Flag(IFlags),
    Capabilities,
}

/// The attributes of a file or a symbolic link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attributes {
    /// The owner.
    pub uid: u32,
    /// The group.
    pub gid: u32,
    /// With the file's type.
    pub mode: u32,
    /// Seconds since 1970, and nanoseconds.
    accessed: (i64, i64),
    modified: (i64, i64),
    /// Names and values. ACLs, capabilities and SELinux labels are among them.
    extended: Vec<(Vec<u8>, Vec<u8>)>,
    flags: u32,
}

impl Attributes {
    /// Reads them from an open file, or from the `O_PATH` handle of a link.
    pub(super) fn read(handle: BorrowedFd<'_>, stat: &Stat) -> Result<Attributes, Errno> {
        Ok(Attributes {
            uid: stat.st_uid,
            gid: stat.st_gid,
            mode: stat.st_mode,
            accessed: (stat.st_atime, stat.st_atime_nsec as i64),
            modified: (stat.st_mtime, stat.st_mtime_nsec as i64),
            extended: extended(&name_of(handle))?,
            flags: (flags(handle) & KEPT_FLAGS).bits(),
        })
    }

    /// Whether they are those of a symbolic link.
    pub fn is_link(&self) -> bool {
        FileType::from_raw_mode(self.mode) == FileType::Symlink
    }

    /// When the content was last changed.
    pub fn modified_at_ms(&self) -> i64 {
        let (seconds, nanoseconds) = self.modified;
        seconds
            .saturating_mul(1000)
            .saturating_add(nanoseconds / 1_000_000)
    }

    /// Whether the file has this trait.
    pub fn has(&self, which: Trait) -> bool {
        match storage(which) {
            Storage::Mode(bit) => self.mode & bit != 0,
            Storage::Flag(flag) => self.flags & flag.bits() != 0,
            Storage::Capabilities => self.capabilities().is_some(),
        }
    }

    fn capabilities(&self) -> Option<&[u8]> {
        let (_, value) = self.extended.iter().find(|(name, _)| name == CAPABILITIES)?;
        Some(value)
    }

    /// Gives a new file the owner, the extended attributes and the mode.
    pub(super) fn apply_access(&self, handle: BorrowedFd<'_>) -> Result<(), Errno> {
        // A change of the owner clears capabilities and the setuid bit, so it comes first.
        let (uid, gid) = (Uid::from_raw(self.uid), Gid::from_raw(self.gid));
        chownat(handle, "", Some(uid), Some(gid), AtFlags::EMPTY_PATH)?;
        let file = name_of(handle);
        let inherited = extended(&file)?;
        if inherited
            .iter()
            .any(|one| one.0 == ACL && !self.extended.contains(one))
        {
            removexattr(&file, ACL)?;
        }
        for (name, value) in self.extended.iter().filter(|one| !inherited.contains(one)) {
            setxattr(&file, name.as_slice(), value, XattrFlags::empty())?;
        }
        match self.is_link() {
            true => Ok(()),
            false => chmod(&file, Mode::from_raw_mode(self.mode)),
        }
    }

    pub(super) fn apply_times(&self, handle: BorrowedFd<'_>) -> Result<(), Errno> {
        let time = |(tv_sec, tv_nsec)| Timespec { tv_sec, tv_nsec };
        let times = Timestamps {
            last_access: time(self.accessed),
            last_modification: time(self.modified),
        };
        utimensat(CWD, name_of(handle), &times, AtFlags::empty())
    }

    /// Comes last, because an immutable file cannot be renamed.
    pub(super) fn apply_flags(&self, handle: BorrowedFd<'_>) -> Result<(), Errno> {
        let now = flags(handle);
        let wanted = now.difference(KEPT_FLAGS) | IFlags::from_bits_retain(self.flags);
        match wanted == now {
            true => Ok(()),
            false => ioctl_setflags(handle, wanted),
        }
    }
}

/// Gives a regular file one trait as `model` has it. Without a model, the file loses the trait.
pub(super) fn set_trait(
    handle: BorrowedFd<'_>,
    which: Trait,
    model: Option<&Attributes>,
) -> Result<(), Errno> {
    let (file, is_set) = (name_of(handle), model.is_some_and(|model| model.has(which)));
    match storage(which) {
        Storage::Flag(flag) => {
            let mut wanted = flags(handle);
            wanted.set(flag, is_set);
            // No other flag changes while the file is immutable.
            ioctl_setflags(handle, wanted.difference(IFlags::IMMUTABLE))?;
            ioctl_setflags(handle, wanted)
        }
        Storage::Mode(bit) => while_unlocked(handle, || {
            let mode = fstat(handle)?.st_mode;
            chmod(
                &file,
                Mode::from_raw_mode(if is_set { mode | bit } else { mode & !bit }),
            )
        }),
        Storage::Capabilities => while_unlocked(handle, || match model.and_then(Attributes::capabilities) {
            Some(value) => setxattr(&file, CAPABILITIES, value, XattrFlags::empty()),
            None => removexattr(&file, CAPABILITIES),
        }),
    }
}

fn storage(which: Trait) -> Storage {
    match which {
        Trait::Setuid => Storage::Mode(0o4000),
        Trait::Setgid => Storage::Mode(0o2000),
        Trait::WorldWritable => Storage::Mode(0o002),
        Trait::Immutable => Storage::Flag(IFlags::IMMUTABLE),
        Trait::AppendOnly => Storage::Flag(IFlags::APPEND),
        Trait::Capabilities => Storage::Capabilities,
    }
}

/// Runs `work` while a file or folder is neither immutable nor append-only.
pub(super) fn while_unlocked<T>(
    handle: BorrowedFd<'_>,
    work: impl FnOnce() -> Result<T, Errno>,
) -> Result<T, Errno> {
    let before = flags(handle);
    if !before.intersects(LOCKS) {
        return work();
    }
    ioctl_setflags(handle, before.difference(LOCKS))?;
    let done = work();
    if fstat(handle)?.st_nlink > 0 {
        ioctl_setflags(handle, flags(handle) | (before & LOCKS))?;
    }
    done
}

/// Links have no flags, and neither have the files of many file systems.
fn flags(handle: BorrowedFd<'_>) -> IFlags {
    ioctl_getflags(handle).unwrap_or(IFlags::empty())
}

/// An extended attribute's name and value.
type Extended = (Vec<u8>, Vec<u8>);

fn extended(file: &str) -> Result<Vec<Extended>, Errno> {
    let (mut names, mut value) = (vec![0u8; XATTR_BYTES_MAX], vec![0u8; XATTR_BYTES_MAX]);
    let length = match listxattr(file, &mut names[..]) {
        Err(Errno::NOTSUP) => 0,
        length => length?,
    };
    let names = names[..length].split(|byte| *byte == 0);
    names
        .filter(|name| !name.is_empty() && *name != EVM)
        .map(|name| {
            let length = getxattr(file, name, &mut value[..])?;
            Ok((name.to_vec(), value[..length].to_vec()))
        })
        .collect()
}

/// The kernel's name of a handle. It leads to that very inode, also if the inode is a link.
pub(super) fn name_of(handle: BorrowedFd<'_>) -> String {
    format!("/proc/self/fd/{}", handle.as_raw_fd())
}
