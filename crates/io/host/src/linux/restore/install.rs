//! Moves restored files from a staging folder into place.
//!
//! An intruder may own the destination. So every change names one entry of an open folder, and no link is followed.

use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File, Metadata};
use std::io::{self, ErrorKind};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use tokio_util::sync::CancellationToken;

use crate::confined::open_folder_in;
use crate::tool;

const STAGING: &str = ".cordon-restore";

/// Deeper folders fail the restore. Each level holds open handles.
const DEPTH_MAX: usize = 256;

/// A folder that only the agent can enter, within the destination. It is removed when it is dropped.
pub struct Staging {
    pub destination: File,
    folder: File,
}

impl Staging {
    pub fn create(destination: File) -> io::Result<Staging> {
        let path = path_of(&destination).join(STAGING);
        // A crash leaves the folder behind.
        if let Err(error) = fs::remove_dir_all(&path)
            && error.kind() != ErrorKind::NotFound
        {
            return Err(error);
        }
        DirBuilder::new().mode(0o700).create(&path)?;
        let folder = open_folder(&path)?;
        let metadata = folder.metadata()?;
        if metadata.uid() != rustix::process::geteuid().as_raw() || metadata.mode() & 0o077 != 0 {
            return Err(io::Error::other(format!(
                "{STAGING} is not private: it was replaced, or the file system has no owners"
            )));
        }
        Ok(Staging { destination, folder })
    }

    /// Where the files go. The path holds in other processes, and also if the folder is renamed.
    pub fn content(&self) -> PathBuf {
        path_of(&self.folder).join("content")
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(path_of(&self.destination).join(STAGING)) {
            tracing::warn!(%error, "a folder {STAGING} is left behind");
        }
    }
}

/// Merges staged trees into their destinations, and counts the regular files.
pub struct Installer {
    /// The device and inode of entries that are never replaced.
    kept: Vec<(u64, u64)>,
    cancel: CancellationToken,
    pub files: u64,
    pub bytes: u64,
}

impl Installer {
    pub fn new(kept: &[PathBuf], cancel: CancellationToken) -> Installer {
        let entries = kept
            .iter()
            .flat_map(|path| [fs::metadata(path), fs::symlink_metadata(path)])
            .flatten();
        Installer {
            kept: entries.map(|entry| (entry.dev(), entry.ino())).collect(),
            cancel,
            files: 0,
            bytes: 0,
        }
    }

    /// Moves the entries of `source` into `destination`, whose path is `shown`.
    pub fn merge(&mut self, source: &Path, destination: &File, shown: &Path) -> io::Result<()> {
        if shown.components().count() > DEPTH_MAX {
            return Err(io::Error::other("the folders are nested too deeply"));
        }
        // Some file systems skip entries of a folder that changes while it is listed.
        let names = fs::read_dir(source)?
            .map(|entry| Ok(entry?.file_name()))
            .collect::<io::Result<Vec<_>>>()?;
        for name in names.iter().filter(|name| *name != STAGING) {
            if self.cancel.is_cancelled() {
                return Err(io::Error::other("the task was cancelled or timed out"));
            }
            let shown = shown.join(name);
            self.install(&source.join(name), destination, name, &shown)
                .map_err(|error| match error.raw_os_error() {
                    Some(_) => io::Error::other(format!("{}: {error}", shown.display())),
                    None => error,
                })?;
        }
        Ok(())
    }

    fn install(&mut self, source: &Path, parent: &File, name: &OsStr, shown: &Path) -> io::Result<()> {
        let target = path_of(parent).join(name);
        let staged = fs::symlink_metadata(source)?;
        match fs::symlink_metadata(&target) {
            Ok(present) if self.kept.contains(&(present.dev(), present.ino())) => return Ok(()),
            Ok(present) if present.is_dir() && staged.is_dir() => {
                let folder = open_folder(&target)?;
                let is_mount = present.dev() != staged.dev()
                    || matches!(
                        open_folder_in(parent.as_fd(), name.as_bytes()),
                        Err("other_mount")
                    );
                match is_mount {
                    // A backup of one file system has the mount points of the others, such as `/proc`.
                    true if fs::read_dir(source)?.next().is_none() => return Ok(()),
                    true => self.merge_across_mounts(source, &folder, shown)?,
                    false => self.merge(source, &folder, shown)?,
                }
                return copy_access(&staged, &folder);
            }
            Ok(present) if present.is_dir() => fs::remove_dir(&target)?,
            Ok(_) if staged.is_dir() => fs::remove_file(&target)?,
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        self.count(source)?;
        fs::rename(source, target)
    }

    /// A rename cannot cross mounts, so the tree is staged again on the other side.
    fn merge_across_mounts(&mut self, source: &Path, destination: &File, shown: &Path) -> io::Result<()> {
        let staging = Staging::create(destination.try_clone()?)?;
        let copied = tool::command("cp")
            .as_std_mut()
            .arg("-a")
            .arg(source)
            .arg(staging.content())
            .output()?;
        if !copied.status.success() {
            let why = String::from_utf8_lossy(&copied.stderr);
            return Err(io::Error::other(format!("copying to {}: {why}", shown.display())));
        }
        self.merge(&staging.content(), destination, shown)?;
        super::sync_file_system(destination)
    }

    fn count(&mut self, tree: &Path) -> io::Result<()> {
        let mut pending = vec![tree.to_owned()];
        while let Some(path) = pending.pop() {
            let metadata = fs::symlink_metadata(&path)?;
            if metadata.is_dir() {
                for entry in fs::read_dir(&path)? {
                    pending.push(entry?.path());
                }
            } else if metadata.is_file() {
                self.files += 1;
                self.bytes += metadata.len();
            }
        }
        Ok(())
    }
}

/// Gives an existing folder the owner and the mode that it has in the backup.
pub fn copy_access(staged: &Metadata, folder: &File) -> io::Result<()> {
    fchown(folder, Some(staged.uid()), Some(staged.gid()))?;
    folder.set_permissions(staged.permissions())
}

fn open_folder(path: &Path) -> io::Result<File> {
    File::options()
        .read(true)
        .custom_flags(libc::O_DIRECTORY | libc::O_NOFOLLOW)
        .open(path)
}

fn path_of(folder: &File) -> PathBuf {
    format!("/proc/{}/fd/{}", std::process::id(), folder.as_raw_fd()).into()
}
