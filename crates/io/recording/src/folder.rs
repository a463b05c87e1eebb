//! The record's folder. No operation follows a link, or opens anything but a regular file.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::fd::OwnedFd;

use rustix::fs::{self, AtFlags, Dir, FileType, Mode, OFlags, Stat};

use crate::frame::invalid;
use crate::piece::Name;

/// Several times what a writer keeps.
const NAMES_MAX: usize = 8192;
/// The writer leaves this much of the disk free, or a twentieth if that is less.
const RESERVE_BYTES: u64 = 256 << 20;

pub(crate) struct Folder(pub OwnedFd);

impl Folder {
    /// The names of all pieces, oldest first.
    pub fn list(&self) -> io::Result<Vec<Name>> {
        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let mut names = Vec::new();
        for entry in Dir::new(fs::openat(&self.0, ".", flags, Mode::empty())?)? {
            names.extend(entry?.file_name().to_str().ok().and_then(Name::parse));
            if names.len() > NAMES_MAX {
                return Err(invalid(format!("the record has more than {NAMES_MAX} pieces")));
            }
        }
        names.sort();
        names.dedup();
        Ok(names)
    }

    pub fn stat(&self, name: &str) -> io::Result<Stat> {
        Ok(fs::statat(&self.0, name, AtFlags::SYMLINK_NOFOLLOW)?)
    }

    pub fn read(&self, name: &str) -> io::Result<File> {
        self.open(name, OFlags::RDONLY)
    }

    /// Creates the file if it is missing, and keeps its content otherwise.
    pub fn write(&self, name: &str) -> io::Result<File> {
        self.open(name, OFlags::WRONLY | OFlags::CREATE)
    }

    /// Succeeds if the file is already gone.
    pub fn remove(&self, name: &str) -> io::Result<()> {
        match fs::unlinkat(&self.0, name, AtFlags::empty()) {
            Err(rustix::io::Errno::NOENT) => Ok(()),
            result => Ok(result?),
        }
    }

    /// Renames a file durably.
    pub fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::renameat(&self.0, from, &self.0, to)?;
        Ok(fs::fsync(&self.0)?)
    }

    /// Fails like a full disk if so many more bytes would use up the reserve.
    pub fn require_room(&self, size_bytes: u64) -> io::Result<()> {
        let disk = fs::fstatvfs(&self.0)?;
        let reserve_bytes = RESERVE_BYTES.min(disk.f_blocks.saturating_mul(disk.f_frsize) / 20);
        // A file system without a limit reports no blocks.
        if disk.f_blocks > 0 && disk.f_bavail.saturating_mul(disk.f_frsize) < reserve_bytes + size_bytes {
            return Err(ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    fn open(&self, name: &str, access: OFlags) -> io::Result<File> {
        // Opening a device can have effects.
        if self
            .stat(name)
            .is_ok_and(|stat| !FileType::from_raw_mode(stat.st_mode).is_file())
        {
            return Err(invalid(format!("{name} is not a regular file")));
        }
        let flags = access | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        Ok(fs::openat(&self.0, name, flags, Mode::RUSR | Mode::WUSR)?.into())
    }
}

pub(crate) fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}
