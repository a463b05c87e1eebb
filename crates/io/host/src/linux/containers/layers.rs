//! Tells the files of a container's image from those that it has written.
//!
//! The root of a container is an overlay. Its lower layers are the image, and its upper layer has every change. Only names
//! and comparisons come from the layers: content is always read as the container sees it.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use rustix::fs::{FileType, Stat};
use tokio_util::sync::CancellationToken;

use super::copies::{Copies, Likeness};
use super::{Access, Known, VolumeKind};
use crate::confined::Fence;
use crate::hashing::hash;
use crate::process;
use crate::table::{Gaps, HASHED_BYTES_MAX};

/// The most entries of one container that are listed.
const WRITTEN_MAX: usize = 200_000;
/// A folder that is copied later than this is no part of a container's start.
const START_SECONDS_MAX: i64 = 600;

/// The layers of a container's root.
#[derive(Debug)]
pub struct Layers {
    /// The files as the container sees them.
    merged: Fence,
    upper: Fence,
    /// The topmost first.
    lower: Vec<PathBuf>,
    opened_lower: OnceLock<Vec<Fence>>,
    access: Access,
    /// When the container started, in seconds since 1970.
    started: i64,
    copies: OnceLock<Copies>,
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
            opened_lower: OnceLock::new(),
            access: known.access.clone(),
            started: (started_ms / 1000).cast_signed(),
            copies: OnceLock::new(),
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
        let (before, layer) = self
            .in_image(path)
            .filter(|_| self.access.volume_of(path).is_none())?;
        let target = |fence: &Fence| fence.read_link(path).ok();
        let kind = FileType::from_raw_mode(now.st_mode);
        // Images often give their files to their own user when they start, so the owner does not count.
        let change = match kind {
            _ if Layers::is_deletion(now) => Some("missing"),
            _ if kind != FileType::from_raw_mode(before.st_mode) => Some("type"),
            FileType::Symlink => (target(layer) != target(&self.upper)).then_some("link"),
            FileType::RegularFile
                if before.st_size != now.st_size || !is_same_content((layer, path), (&self.merged, path)) =>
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
        let mut tops = self.volumes(VolumeKind::Scratch);
        tops.push((&self.upper, "/".into()));
        self.list(tops, gaps)
    }

    /// The entries of its persistent volumes that have changed since it started. Other pods may write there too.
    pub fn changed_in_volumes(&self, gaps: &mut Gaps) -> Vec<(PathBuf, Stat)> {
        let mut all = self.list(self.volumes(VolumeKind::Lasting), gaps);
        all.retain(|(_, stat)| stat.st_ctime >= self.started);
        all
    }

    /// None: the file is not from a folder of the image that the container has copied when it started. The first call may
    /// list the whole image.
    pub fn likeness(&self, path: &Path) -> Option<Likeness> {
        let copies = self.copies.get_or_init(|| {
            // A file that is missing from these lists is not taken for a copy, so their gaps hide nothing.
            let gaps = &mut Gaps::default();
            let mut written = [self.written(gaps), self.changed_in_volumes(gaps)].concat();
            written.retain(|(_, stat)| stat.st_ctime <= self.started + START_SECONDS_MAX);
            Copies::find(written, || {
                self.list(
                    self.image().iter().map(|layer| (layer, "/".into())).collect(),
                    gaps,
                )
            })
        });
        let mut likeness = None;
        for original in copies.originals(path) {
            let Some((before, layer)) = self.in_image(&original) else {
                continue;
            };
            let now = self
                .merged
                .stat(path)
                .ok()
                .filter(|now| FileType::from_raw_mode(now.st_mode).is_file())?;
            if now.st_mode & 0o6000 == 0
                && now.st_size == before.st_size
                && is_same_content((layer, &original), (&self.merged, path))
            {
                return Some(Likeness::Same);
            }
            likeness = Some(Likeness::Changed);
        }
        likeness
    }

    fn image(&self) -> &[Fence] {
        self.opened_lower.get_or_init(|| {
            self.lower
                .iter()
                .filter_map(|layer| Fence::beneath(layer).ok())
                .collect()
        })
    }

    /// An entry of the image, with its layer.
    fn in_image(&self, path: &Path) -> Option<(Stat, &Fence)> {
        let found = self
            .image()
            .iter()
            .find_map(|layer| Some((layer.stat(path).ok()?, layer)));
        found.filter(|(stat, _)| !Layers::is_deletion(stat))
    }

    /// The volumes of a kind. Only Kubernetes writes to a ConfigMap, so those are left out.
    fn volumes(&self, kind: VolumeKind) -> Vec<(&Fence, PathBuf)> {
        let own = self.access.volumes.iter().filter(|volume| {
            volume.kind == kind
                && !volume.is_config_map()
                && self
                    .access
                    .volume_of(&volume.point)
                    .is_some_and(|outer| outer.point == volume.point)
        });
        own.map(|volume| (&self.merged, volume.point.clone())).collect()
    }

    /// All entries beneath these folders, without the volumes that are mounted there.
    fn list(&self, mut left: Vec<(&Fence, PathBuf)>, gaps: &mut Gaps) -> Vec<(PathBuf, Stat)> {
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

fn is_same_content(one: (&Fence, &Path), other: (&Fence, &Path)) -> bool {
    let digest = |(fence, path): (&Fence, &Path)| {
        let opened = fence.open_file(path).ok()?;
        let hashed = hash(
            &opened.file,
            &opened.stat,
            HASHED_BYTES_MAX,
            &CancellationToken::new(),
        );
        Some(hashed.ok()?.sha256)
    };
    digest(one).is_some_and(|own| Some(own) == digest(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn container_copies_need_a_whole_folder_and_the_same_content() {
        let folder = tempfile::tempdir().unwrap();
        let write = |path: &str, content: &str| {
            let path = folder.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, content).unwrap();
        };
        for number in 0..60 {
            write(&format!("image/src/lib/{number}.php"), "good");
            write(&format!("upper/www/lib/{number}.php"), "good");
        }
        write("upper/www/lib/1.php", "evil");
        write("upper/www/lib/new.php", "good");
        write("upper/opt/2.php", "good");
        let upper = Fence::beneath(&folder.path().join("upper")).unwrap();
        let layers = |started| Layers {
            merged: upper.clone(),
            upper: upper.clone(),
            lower: vec![folder.path().join("image")],
            opened_lower: OnceLock::new(),
            access: Access::default(),
            started,
            copies: OnceLock::new(),
        };
        let young = layers(jiff::Timestamp::now().as_second());
        assert_eq!(
            [
                "/www/lib/0.php",
                "/www/lib/1.php",
                "/www/lib/new.php",
                "/opt/2.php"
            ]
            .map(|path| young.likeness(path.as_ref())),
            [Some(Likeness::Same), Some(Likeness::Changed), None, None]
        );
        assert_eq!(layers(0).likeness("/www/lib/0.php".as_ref()), None);
    }
}
