//! Tells the files of a container's image from those that it has written.
//!
//! The root of a container is an overlay. Its lower layers are the image, and its upper layer has every change. Only names
//! and comparisons come from the layers: content is always read as the container sees it.

use std::path::{Path, PathBuf};

use rustix::fs::{FileType, Stat};
use tokio_util::sync::CancellationToken;

use super::{Access, Known, VolumeKind};
use crate::confined::Fence;
use crate::hashing::hash;
use crate::process;
use crate::table::{Gaps, HASHED_BYTES_MAX};

/// The most entries of one container that are listed.
const WRITTEN_MAX: usize = 200_000;

/// The layers of a container's root.
#[derive(Debug)]
pub struct Layers {
    /// The files as the container sees them.
    merged: Fence,
    upper: Fence,
    /// The topmost first.
    lower: Vec<PathBuf>,
    access: Access,
    /// When the container started, in seconds since 1970.
    started: i64,
}

impl Layers {
    /// None: its runtime uses no overlay, or the layers cannot be reached.
    pub(crate) fn of(known: &Known, merged: &Fence) -> Option<Layers> {
        let root = merged
            .mounts()
            .all()
            .iter()
            .rfind(|mount| mount.point == Path::new("/") && mount.kind == "overlay")?;
        let options = || {
            root.super_options
                .split(',')
                .filter_map(|option| option.split_once('='))
        };
        let upper = Path::new(options().find(|(name, _)| *name == "upperdir")?.1);
        let lower = options()
            .filter(|(name, _)| name.starts_with("lowerdir"))
            .flat_map(|(_, all)| all.split(':'));
        // The paths of many layers are given from the runtime's folder, so that they fit into the options.
        let store = upper.ancestors().nth(2).filter(|store| store.is_absolute())?;
        let started_ms =
            process::tick_zero_ms().ok()? + process::ticks_to_ms(known.container.first.start_ticks);
        Some(Layers {
            merged: merged.clone(),
            upper: Fence::beneath(upper).ok()?,
            lower: lower
                .filter(|layer| !layer.is_empty())
                .map(|layer| store.join(layer))
                .collect(),
            access: known.access.clone(),
            started: (started_ms / 1000).cast_signed(),
        })
    }

    /// The column `provenance` of an existing path without links. The image takes the place of the packages.
    pub fn provenance(&self, path: &Path) -> &'static str {
        match self.access.volume_of(path).map(|volume| volume.kind) {
            Some(VolumeKind::Runtime | VolumeKind::Secret) => "packaged",
            // What is older comes from an init container, or from an earlier run.
            Some(VolumeKind::Scratch)
                if self
                    .merged
                    .stat(path)
                    .is_ok_and(|stat| stat.st_ctime >= self.started) =>
            {
                "unowned"
            }
            Some(_) => "unknown",
            None => match self.upper.stat(path) {
                Err("not_found" | "not_a_folder") => "packaged",
                Err(_) => "unknown",
                Ok(stat) => match self.changes(path, &stat) {
                    None => "unowned",
                    Some(changes) if changes.is_empty() => "packaged",
                    Some(_) => "modified",
                },
            },
        }
    }

    /// How a written entry differs from the image, as in the table `package_changes`. None: the image has no such entry.
    pub fn changes(&self, path: &Path, now: &Stat) -> Option<Vec<&'static str>> {
        let mut layers = self.lower.iter().filter_map(|layer| Fence::beneath(layer).ok());
        let (before, layer) = layers.find_map(|layer| Some((layer.stat(path).ok()?, layer)))?;
        if Layers::is_deletion(&before) || self.access.volume_of(path).is_some() {
            return None;
        }
        let digest = |fence: &Fence| {
            let opened = fence.open_file(path).ok()?;
            Some(
                hash(
                    &opened.file,
                    &opened.stat,
                    HASHED_BYTES_MAX,
                    &CancellationToken::new(),
                )
                .ok()?
                .sha256,
            )
        };
        let target = |fence: &Fence| fence.read_link(path).ok();
        let kind = FileType::from_raw_mode(now.st_mode);
        // Images often give their files to their own user when they start, so the owner does not count.
        let change = match kind {
            _ if Layers::is_deletion(now) => Some("missing"),
            _ if kind != FileType::from_raw_mode(before.st_mode) => Some("type"),
            FileType::Symlink => (target(&layer) != target(&self.upper)).then_some("link"),
            FileType::RegularFile
                if before.st_size != now.st_size
                    || digest(&layer).is_none_or(|own| Some(own) != digest(&self.merged)) =>
            {
                Some("content")
            }
            FileType::RegularFile => (now.st_mode & !before.st_mode & 0o6002 != 0).then_some("mode"),
            _ => None,
        };
        Some(Vec::from_iter(change))
    }

    /// Whether an entry of a layer marks a file of the layers beneath as deleted.
    pub fn is_deletion(entry: &Stat) -> bool {
        FileType::from_raw_mode(entry.st_mode) == FileType::CharacterDevice && entry.st_rdev == 0
    }

    /// Whether a folder has nothing but files of the image.
    pub fn is_untouched(&self, folder: &Path) -> bool {
        let is_near = |point: &Path| point.starts_with(folder) || folder.starts_with(point);
        !self.access.volumes.iter().any(|volume| is_near(&volume.point))
            && self.upper.stat(folder).err() == Some("not_found")
    }

    /// All that is deleted with the container or its pod: the upper layer and the scratch volumes, sorted by path.
    pub fn written(&self, gaps: &mut Gaps) -> Vec<(PathBuf, Stat)> {
        let scratch = self
            .access
            .volumes
            .iter()
            .filter(|volume| volume.kind == VolumeKind::Scratch);
        let mut left = Vec::from_iter(scratch.map(|volume| (&self.merged, volume.point.clone())));
        left.retain(|(_, point)| {
            self.access
                .volume_of(point)
                .is_some_and(|outer| outer.point == *point)
        });
        left.push((&self.upper, "/".into()));
        let mut all = Vec::new();
        while let Some((fence, folder)) = left.pop() {
            let room = WRITTEN_MAX - all.len();
            let names = fence
                .list(&folder)
                .and_then(|names| names.take(room + 1).collect::<Result<Vec<_>, _>>());
            let names = match names {
                Ok(names) if names.len() <= room => names,
                // It was deleted meanwhile, or the volume is a single file.
                Err("not_found" | "not_a_folder") => continue,
                other => {
                    gaps.add(&folder, other.err().unwrap_or("too_many"));
                    continue;
                }
            };
            let paths = names.into_iter().map(|name| folder.join(name));
            for path in paths.filter(|path| self.access.volumes.iter().all(|volume| volume.point != *path)) {
                match fence.stat(&path) {
                    Ok(stat) => {
                        left.extend(
                            FileType::from_raw_mode(stat.st_mode)
                                .is_dir()
                                .then(|| (fence, path.clone())),
                        );
                        all.push((path, stat));
                    }
                    Err("not_found") => {}
                    Err(code) => gaps.add(path, code),
                }
            }
        }
        all.sort_by(|(one, _), (other, _)| one.cmp(other));
        all
    }
}
