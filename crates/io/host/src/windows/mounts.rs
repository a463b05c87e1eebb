//! The drives.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use os::ffi::wide;
use windows_sys::Win32::Storage::FileSystem::{GetDriveTypeW, GetLogicalDrives};
use windows_sys::Win32::System::WindowsProgramming::{DRIVE_CDROM, DRIVE_REMOTE};

use crate::Refusal;
use crate::process::ANSWER_WITHIN;
use crate::threads::FILES;

/// One drive.
#[derive(Clone, Debug)]
pub struct Mount {
    /// Its root, such as `C:\`.
    pub point: PathBuf,
    /// `local` or `remote`.
    pub kind: String,
}

/// The drives that have a letter.
#[derive(Clone, Debug)]
pub struct Mounts(Arc<[Mount]>);

impl Mount {
    /// False: each drive holds data of its own.
    pub fn is_view(&self) -> bool {
        false
    }

    pub fn is_remote(&self) -> bool {
        self.kind == "remote"
    }
}

impl Mounts {
    /// Lists the drives, without empty optical ones.
    pub fn read() -> Mounts {
        // SAFETY: the call has no arguments.
        let present = unsafe { GetLogicalDrives() };
        let letters = (0..).zip('A'..='Z').filter(|(bit, _)| present & (1 << bit) != 0);
        let drives = letters.filter_map(|(_, letter)| {
            let point = PathBuf::from(format!("{letter}:\\"));
            // SAFETY: the name ends with a zero.
            let kind = match unsafe { GetDriveTypeW(wide(&point).as_ptr()) } {
                DRIVE_REMOTE => "remote",
                DRIVE_CDROM if !point.exists() => return None,
                _ => "local",
            };
            Some(Mount {
                point,
                kind: kind.to_owned(),
            })
        });
        Mounts(drives.collect())
    }

    pub fn all(&self) -> &[Mount] {
        &self.0
    }

    /// Refuses a path on a share, as `not_local`.
    pub fn check(&self, path: &Path) -> Result<(), Refusal> {
        match self
            .0
            .iter()
            .any(|drive| drive.is_remote() && path.starts_with(&drive.point))
        {
            true => Err("not_local"),
            false => Ok(()),
        }
    }
}

/// The size of each drive and its free room, in bytes. None: it does not answer.
pub fn sizes(points: impl IntoIterator<Item = PathBuf>) -> Vec<Option<(u64, u64)>> {
    let sizes = FILES.each_within(ANSWER_WITHIN, &Arc::from_iter(points), |point| {
        os::disk_bytes(point).ok()
    });
    sizes.into_iter().map(Option::flatten).collect()
}
