//! The pieces of a restore that share a staging folder.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use host::ActionError;
use host::confined::Fence;
use host::restore::install::{Installer, Staging, copy_access};
use host::restore::sync_file_system;

use super::restic::Snapshot;
use super::selection::Piece;

/// More folders than this in one parent are staged there. Each group costs a start of restic.
const SIBLINGS_APART_MAX: usize = 8;

/// The pieces that share their nearest existing folder.
pub(super) struct Group {
    folder: PathBuf,
    staging: Staging,
    /// The newest first, so that the snapshot of a whole folder has the last word on its owner and mode.
    pub parts: Vec<Part>,
}

/// The paths of a group that come from one snapshot.
pub(super) struct Part {
    pub snapshot: Arc<Snapshot>,
    pub paths: BTreeSet<PathBuf>,
    /// Where restic puts them.
    pub target: PathBuf,
}

/// Makes the staging folders. Inner folders come first, for the same reason as newer parts.
pub(super) fn prepare(pieces: &[Piece], fence: &Fence) -> Result<Vec<Group>, ActionError> {
    let mut siblings = BTreeMap::<_, usize>::new();
    for piece in pieces {
        *siblings.entry(piece.path.parent()).or_default() += 1;
    }
    let mut groups = BTreeMap::<&Path, Group>::new();
    for Piece { path, snapshot, .. } in pieces {
        let is_shared = |parent: &&Path| {
            siblings[&Some(*parent)] > SIBLINGS_APART_MAX && fence.holds(parent) && !is_mount_point(path)
        };
        let (folder, handle) = nearest_folder(fence, path.parent().filter(is_shared).unwrap_or(path))?;
        if !groups.contains_key(folder) {
            let staging = Staging::create(handle)
                .map_err(|error| ActionError::io(&format!("writing in {}", folder.display()), &error))?;
            let group = Group {
                folder: folder.to_owned(),
                staging,
                parts: Vec::new(),
            };
            groups.insert(folder, group);
        }
        groups.entry(folder).and_modify(|group| group.add(path, snapshot));
    }
    Ok(groups.into_values().rev().collect())
}

fn nearest_folder<'a>(fence: &Fence, path: &'a Path) -> Result<(&'a Path, File), ActionError> {
    match (fence.open_folder(path), path.parent()) {
        (Ok(handle), _) => Ok((path, handle.into())),
        (Err("not_found" | "not_a_folder"), Some(parent)) if fence.holds(parent) => {
            nearest_folder(fence, parent)
        }
        (Err(code), _) => Err(ActionError::new(
            code,
            format!(
                "{} must be a folder that is not behind a symbolic link",
                path.display()
            ),
        )),
    }
}

fn is_mount_point(path: &Path) -> bool {
    let device = |path: &Path| Some(host::metadata::id(&path.symlink_metadata().ok()?).0);
    matches!((device(path), path.parent().and_then(device)), (Some(own), Some(above)) if own != above)
}

impl Group {
    fn add(&mut self, path: &Path, snapshot: &Arc<Snapshot>) {
        // Another snapshot may come between two paths that lie within each other, so those are staged apart.
        let fits = |part: &&mut Part| part.snapshot.id == snapshot.id && !part.covers(path);
        match self.parts.iter_mut().find(fits) {
            Some(part) => _ = part.paths.insert(path.to_owned()),
            None => self.parts.push(Part {
                snapshot: snapshot.clone(),
                paths: BTreeSet::from([path.to_owned()]),
                target: self.staging.content().join(self.parts.len().to_string()),
            }),
        }
        self.parts
            .sort_by_key(|part| std::cmp::Reverse(part.snapshot.time));
    }

    /// Checks what restic wrote, and removes from it the inner paths that belong to `others`.
    pub fn check(&self, others: &[Piece]) -> Result<(), ActionError> {
        for part in &self.parts {
            for path in &part.paths {
                part.check(path, &self.folder)?;
            }
            for other in others {
                if other.path.parent().is_some_and(|parent| part.covers(parent)) {
                    part.remove(&other.path).map_err(|error| {
                        ActionError::io("removing older files from the staging folder", &error)
                    })?;
                }
            }
        }
        Ok(())
    }

    pub fn install(&self, installer: &mut Installer) -> io::Result<()> {
        let destination = &self.staging.destination;
        // Without this, a power cut could leave empty files in place of the old ones.
        sync_file_system(destination)?;
        for part in &self.parts {
            let source = part.staged(&self.folder);
            installer.merge(&source, destination, &self.folder)?;
            // A snapshot has no owner and mode for `/`.
            if part.paths.contains(&self.folder) && self.folder.parent().is_some() {
                copy_access(&source.metadata()?, destination)?;
            }
        }
        sync_file_system(destination)
    }
}

impl Part {
    fn covers(&self, path: &Path) -> bool {
        path.ancestors().any(|above| self.paths.contains(above))
    }

    fn staged(&self, path: &Path) -> PathBuf {
        self.target.join(path.strip_prefix("/").unwrap_or(path))
    }

    /// restic succeeds even if a path matches nothing. A staged link must not pass for a folder.
    fn check(&self, path: &Path, folder: &Path) -> Result<(), ActionError> {
        let metadata = |path: &Path| self.staged(path).symlink_metadata();
        let mut folders = path.ancestors().skip(usize::from(path != folder));
        if metadata(path).is_err()
            || !folders.all(|folder| metadata(folder).is_ok_and(|found| found.is_dir()))
        {
            let message = format!(
                "{} is missing from the snapshot of {}, or is a folder on the host but not in the snapshot",
                path.display(),
                self.snapshot.time
            );
            return Err(ActionError::new("not_found", message));
        }
        // With `--one-file-system`, a snapshot of the folder above has only the empty mount point.
        let is_empty = self
            .staged(path)
            .read_dir()
            .is_ok_and(|mut entries| entries.next().is_none());
        if is_empty && is_mount_point(path) && !self.snapshot.paths.iter().any(|root| root == path) {
            let message = format!(
                "the snapshot has only the empty mount point {}, and no job up to `point` backs up that file system",
                path.display()
            );
            return Err(ActionError::new("not_found", message));
        }
        Ok(())
    }

    /// Removes a staged path, or the file or link that stands in the place of a folder above it.
    fn remove(&self, path: &Path) -> io::Result<()> {
        let from_the_top = Vec::from_iter(path.ancestors()).into_iter().rev();
        for staged in from_the_top.map(|above| self.staged(above)) {
            match staged.symlink_metadata() {
                Ok(metadata) if metadata.is_dir() => {}
                Ok(_) => return fs::remove_file(staged),
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        fs::remove_dir_all(self.staged(path))
    }
}
