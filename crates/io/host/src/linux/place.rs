//! Removes, creates and replaces one name in a folder, which its users may change at the same time.
//!
//! The folder is opened once, within the fence, and everything else is relative to that handle. The name itself is never
//! followed. A new file gets its content and attributes under a temporary name, and appears in one step.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use catalogue::removal::Trait;
use rustix::fs::{
    AtFlags, FileType, Mode, OFlags, RenameFlags, Stat, fstat, fsync, linkat, openat, readlinkat, renameat,
    renameat_with, statat, symlinkat, unlinkat,
};
use rustix::io::Errno;
use sha2::{Digest, Sha256};

use super::attributes::{Attributes, name_of, set_trait, while_unlocked};
use super::confined::{Fence, code, regular};
use crate::error::{ActionError, Refusal};

/// How temporary names begin. Cron and systemd ignore names with a dot in front.
pub const TEMPORARY_PREFIX: &str = ".cordon-removal-";

/// The kernel's limit on links in one path.
const LINKS_MAX: usize = 40;

const HANDLE: OFlags = OFlags::PATH.union(OFlags::NOFOLLOW).union(OFlags::CLOEXEC);

/// A name in an open folder.
#[derive(Debug)]
pub struct Place {
    folder: OwnedFd,
    name: OsString,
    /// The path without links. In a container, it is the path that the container sees.
    pub path: PathBuf,
    /// The root of its container, by the container's id.
    container: Option<PathBuf>,
}

/// A regular file or a symbolic link, as it was found at a place.
#[derive(Debug)]
pub struct Found {
    /// Open for reading. For a link it is only a handle.
    pub file: File,
    /// At the time of opening.
    pub stat: Stat,
    /// Only for a link.
    pub target: Option<Vec<u8>>,
    /// At the time of opening.
    pub attributes: Attributes,
}

impl Place {
    /// Opens the folder of `path`. Of the links on the way, only those that root alone can change are followed, such
    /// as `/bin`.
    ///
    /// # Errors
    /// A code of [`Fence::open_folder`].
    pub fn open(fence: &Fence, path: &Path) -> Result<Place, ActionError> {
        let refused = |refusal| refusal_at(path, refusal);
        let (parent, name) = path
            .parent()
            .zip(path.file_name())
            .ok_or_else(|| refused("invalid_path"))?;
        let open = |folder: &Path| Ok((fence.open_folder(folder)?, fence.container_root_of(folder)?));
        let folder = match open(parent) {
            Err("symlink" | "not_a_folder") => open(&follow_trusted_links(parent)),
            opened => opened,
        };
        let (folder, container) = folder.map_err(|refusal| match refusal {
            // The kernel says this of a link in the last place, too.
            "not_a_folder" if parent.is_symlink() => refused("symlink"),
            "not_a_folder" => refused("not_found"),
            other => refused(other),
        })?;
        let real = std::fs::read_link(name_of(folder.as_fd()))
            .map_err(|error| ActionError::io(&format!("resolving {}", parent.display()), &error))?;
        Ok(Place {
            folder,
            name: name.to_owned(),
            path: real.join(name),
            container,
        })
    }

    /// The path by which the host's fence reaches it. Unlike `path`, it differs from container to container.
    pub fn full_path(&self) -> PathBuf {
        match &self.container {
            Some(root) => root.components().chain(self.path.components().skip(1)).collect(),
            None => self.path.clone(),
        }
    }

    /// What is there, if anything.
    ///
    /// # Errors
    /// `not_regular` for a folder, a device and the like.
    pub fn find(&self) -> Result<Option<Found>, ActionError> {
        let failed = |error| self.failed("reading", error);
        let handle = match openat(&self.folder, &self.name, HANDLE, Mode::empty()) {
            Err(Errno::NOENT) => return Ok(None),
            handle => handle.map_err(failed)?,
        };
        let stat = fstat(&handle).map_err(failed)?;
        let (file, target) = if FileType::from_raw_mode(stat.st_mode) == FileType::Symlink {
            let target = readlinkat(&handle, "", Vec::new()).map_err(failed)?;
            (File::from(handle), Some(target.into_bytes()))
        } else {
            let opened = regular(handle).map_err(|refusal| refusal_at(&self.path, refusal))?;
            (opened.file, None)
        };
        let attributes = Attributes::read(file.as_fd(), &stat).map_err(failed)?;
        Ok(Some(Found {
            file,
            stat,
            target,
            attributes,
        }))
    }

    /// The id of the user who owns the folder.
    ///
    /// # Errors
    /// The folder cannot be read.
    pub fn folder_owner(&self) -> Result<u32, ActionError> {
        let folder = fstat(&self.folder).map_err(|error| self.failed("reading the folder of", error))?;
        Ok(folder.st_uid)
    }

    /// A temporary name beside this one. It is the same for each `purpose`, so that what a crash left is found again.
    ///
    /// # Errors
    /// The process has too many open files.
    pub fn temporary(&self, purpose: &str) -> Result<Place, ActionError> {
        let digest = hex::encode(&Sha256::digest(self.name.as_bytes())[..8]);
        let name = OsString::from(format!("{TEMPORARY_PREFIX}{digest}.{purpose}"));
        Ok(Place {
            folder: self
                .folder
                .try_clone()
                .map_err(|error| ActionError::io("opening a folder", &error))?,
            path: self.path.with_file_name(&name),
            container: self.container.clone(),
            name,
        })
    }

    /// Whether the name still means this file, and nobody has written to it.
    pub fn still_has(&self, found: &Found) -> bool {
        let state = |stat: &Stat| {
            (
                stat.st_dev,
                stat.st_ino,
                stat.st_size,
                stat.st_mtime,
                stat.st_mtime_nsec,
            )
        };
        statat(&self.folder, &self.name, AtFlags::SYMLINK_NOFOLLOW)
            .is_ok_and(|now| state(&now) == state(&found.stat))
    }

    /// Renames what was found here, also if it is immutable.
    ///
    /// # Errors
    /// `occupied` if `to` exists, `other_mount` if it is on another file system.
    pub fn move_to(&self, found: &Found, to: &Place) -> Result<(), ActionError> {
        let rename = || while_unlocked(found.file.as_fd(), || self.rename_to_free(to));
        self.change(|| to.change(rename))
            .map_err(|error| to.failed(&format!("moving {} to", self.path.display()), error))
    }

    /// Removes what was found here, also if it is immutable.
    ///
    /// # Errors
    /// The system's, as a code.
    pub fn delete(&self, found: &Found) -> Result<(), ActionError> {
        self.change(|| while_unlocked(found.file.as_fd(), || self.unlink()))
            .map_err(|error| self.failed("removing", error))
    }

    /// Creates a file with all these attributes. `fill` writes its content.
    ///
    /// # Errors
    /// `occupied` if the name exists; those of `fill`.
    pub fn create(
        &self,
        attributes: &Attributes,
        fill: impl FnOnce(&File) -> Result<(), ActionError>,
    ) -> Result<(), ActionError> {
        self.install(attributes, fill, |new, file| {
            attributes.apply_times(file.as_fd())?;
            new.rename_to_free(self)
        })
    }

    /// Gives the file that was found another content. Of its attributes, only the times change.
    ///
    /// # Errors
    /// `changed` if somebody else has written to it.
    pub fn rewrite(&self, found: &Found, content: &[u8]) -> Result<(), ActionError> {
        let fill = |mut file: &File| {
            io::Write::write_all(&mut file, content)
                .map_err(|error| ActionError::io(&format!("writing {}", self.path.display()), &error))
        };
        self.install(&found.attributes, fill, |new, _| {
            while_unlocked(found.file.as_fd(), || match self.still_has(found) {
                true => renameat(&new.folder, &new.name, &self.folder, &self.name),
                false => Err(Errno::STALE),
            })
        })
    }

    /// Removes what a crash in [`Place::rewrite`] has left.
    ///
    /// # Errors
    /// The system's, as a code.
    pub fn discard_unfinished(&self) -> Result<(), ActionError> {
        let new = self.temporary("new")?;
        new.find()?.map_or(Ok(()), |found| new.delete(&found))
    }

    /// Creates a symbolic link with these attributes.
    ///
    /// # Errors
    /// `occupied` if the name exists.
    pub fn create_link(&self, attributes: &Attributes, target: &[u8]) -> Result<(), ActionError> {
        let new = self.temporary("new")?;
        let create = || {
            new.unlink()?;
            symlinkat(OsStr::from_bytes(target), &new.folder, &new.name)?;
            let link = openat(&new.folder, &new.name, HANDLE, Mode::empty())?;
            // The folder's owner may have put another file there, which must not get these attributes.
            if readlinkat(&link, "", Vec::new())?.as_bytes() != target || fstat(&link)?.st_nlink != 1 {
                return Err(Errno::STALE);
            }
            attributes.apply_access(link.as_fd())?;
            attributes.apply_times(link.as_fd())?;
            new.rename_to_free(self)
        };
        self.change(|| create().or_else(|error| new.unlink().and(Err(error))))
            .map_err(|error| self.failed("creating", error))
    }

    /// Gives what was found the flags of `attributes`. A crash may have come before them.
    ///
    /// # Errors
    /// The system's, as a code.
    pub fn set_flags(&self, found: &Found, attributes: &Attributes) -> Result<(), ActionError> {
        attributes
            .apply_flags(found.file.as_fd())
            .map_err(|error| self.failed("setting the flags of", error))
    }

    /// Gives the file that was found one trait as `model` has it. Without a model, the file loses the trait.
    ///
    /// # Errors
    /// The system's, as a code. The file may have changed.
    pub fn set_trait(
        &self,
        found: &Found,
        which: Trait,
        model: Option<&Attributes>,
    ) -> Result<(), ActionError> {
        set_trait(found.file.as_fd(), which, model)
            .and_then(|()| fsync(&found.file))
            .map_err(|error| self.failed("changing", error).uncertain())
    }

    /// Writes a file under a temporary name, and lets `publish` rename it.
    fn install(
        &self,
        attributes: &Attributes,
        fill: impl FnOnce(&File) -> Result<(), ActionError>,
        publish: impl FnOnce(&Place, &File) -> Result<(), Errno>,
    ) -> Result<(), ActionError> {
        let new = self.temporary("new")?;
        let failed = |error| self.failed("writing", error);
        let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
        let create = || {
            new.unlink()?;
            openat(&new.folder, &new.name, flags, Mode::from_raw_mode(0o600))
        };
        let file = File::from(self.change(create).map_err(failed)?);
        let published = fill(&file).and_then(|()| {
            attributes.apply_access(file.as_fd()).map_err(failed)?;
            fsync(&file).map_err(failed)?;
            self.change(|| publish(&new, &file)).map_err(failed)
        });
        if published.is_err() {
            self.change(|| new.unlink()).map_err(failed)?;
        }
        published?;
        let finished = attributes.apply_flags(file.as_fd()).and_then(|()| fsync(&file));
        finished.map_err(|error| failed(error).uncertain())
    }

    /// Changes the folder durably, also if it is immutable.
    fn change<T>(&self, work: impl FnOnce() -> Result<T, Errno>) -> Result<T, Errno> {
        let done = while_unlocked(self.folder.as_fd(), work)?;
        match fsync(&self.folder) {
            // Some file systems cannot sync a folder.
            Ok(()) | Err(Errno::INVAL) => Ok(done),
            Err(error) => Err(error),
        }
    }

    fn rename_to_free(&self, to: &Place) -> Result<(), Errno> {
        match renameat_with(
            &self.folder,
            &self.name,
            &to.folder,
            &to.name,
            RenameFlags::NOREPLACE,
        ) {
            // NFS does not know the flag. A new link never replaces a file either.
            Err(Errno::INVAL | Errno::NOSYS) => {
                linkat(&self.folder, &self.name, &to.folder, &to.name, AtFlags::empty())?;
                self.unlink()
            }
            renamed => renamed,
        }
    }

    fn unlink(&self) -> Result<(), Errno> {
        match unlinkat(&self.folder, &self.name, AtFlags::empty()) {
            Err(Errno::NOENT) => Ok(()),
            unlinked => unlinked,
        }
    }

    fn failed(&self, doing: &str, error: Errno) -> ActionError {
        match error {
            Errno::EXIST => refusal_at(&self.path, "occupied"),
            Errno::STALE => refusal_at(&self.path, "changed"),
            _ => {
                let message = format!("{doing} {}: {}", self.path.display(), io::Error::from(error));
                ActionError::new(code(error), message)
            }
        }
    }
}

/// The error for a path that was refused.
pub fn refusal_at(path: &Path, refusal: Refusal) -> ActionError {
    let problem = match refusal {
        "not_found" => "does not exist: look again, it may have been moved",
        "changed" => "is no longer what was seen: look at it again",
        "occupied" => "is taken by another file: move or quarantine that one first",
        "symlink" => "leads through a link that a user can change: give the real path",
        "not_regular" => "is neither a regular file nor a link: name each file in it",
        "outside_policy" => "is outside of this host's policy: see `roots` in its agent.toml",
        "invalid_path" => "is not an absolute path without `..`",
        other => return ActionError::new(other, format!("{} cannot be used ({other})", path.display())),
    };
    ActionError::new(refusal, format!("{} {problem}", path.display()))
}

/// Resolves the links of a path for as long as only root can change the folders that hold them.
pub fn follow_trusted_links(path: &Path) -> PathBuf {
    let is_trusted = |folder: &Path| {
        std::fs::symlink_metadata(folder).is_ok_and(|meta| meta.uid() == 0 && meta.mode() & 0o022 == 0)
    };
    let names = |path: &Path| Vec::from_iter(path.iter().rev().map(OsStr::to_owned));
    let (mut real, mut left, mut links) = (PathBuf::from("/"), names(path), 0);
    while links < LINKS_MAX
        && is_trusted(&real)
        && let Some(name) = left.pop()
    {
        if name == ".." {
            real.pop();
            continue;
        }
        // The name `/` begins anew.
        real.push(name);
        if let Ok(target) = std::fs::read_link(&real) {
            real.pop();
            left.extend(names(&target));
            links += 1;
        }
    }
    real.extend(left.iter().rev());
    real
}
