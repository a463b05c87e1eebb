//! Which package installed a file.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use catalogue::table::Row;
use catalogue::table::packages::Package;

use super::disk::{Folder, path_of};
use super::installed::{self, Algorithm, Files};
use crate::table::{Query, Rows, Stop};

/// The packages of paths, which have no links among their folders.
#[derive(Default)]
pub struct Owners {
    pub packages: Vec<Package>,
    files: HashMap<Box<[u8]>, Owned>,
    /// Where a diversion has moved each file to.
    diverted: HashMap<Box<[u8]>, Box<[u8]>>,
}

/// Resolves the links among the folders of packaged files, such as an `/opt` that leads to another disk.
#[derive(Default)]
struct Folders {
    /// None: the folder has no link in its path, or does not exist.
    real: HashMap<Box<[u8]>, Option<Vec<u8>>>,
}

/// What a package says about one of its files.
pub struct Owned {
    /// An index into [`Owners::packages`].
    pub package: usize,
    pub digest: Option<(Algorithm, Box<[u8]>)>,
    /// Whether a regular file in this place must have a digest.
    pub needs_digest: bool,
    /// The permissions that the database records.
    pub mode: Option<u32>,
    /// Whether [`key`] took `/usr` off its path.
    is_in_usr: bool,
}

impl Owners {
    /// Reads the package databases once, for these paths.
    pub fn find<'a, R: Row>(
        query: &Query<'_>,
        rows: &mut Rows<'_, R>,
        paths: impl Iterator<Item = &'a Path>,
    ) -> Result<Owners, Stop> {
        let wanted: BTreeSet<&[u8]> = paths.map(|path| key(path.as_os_str().as_bytes())).collect();
        match wanted.is_empty() {
            true => Ok(Owners::default()),
            false => Owners::read(query, rows, &|key| wanted.contains(key)),
        }
    }

    /// Reads the package databases once, for the paths that are wanted.
    pub fn read<R: Row>(
        query: &Query<'_>,
        rows: &mut Rows<'_, R>,
        is_wanted: &dyn Fn(&[u8]) -> bool,
    ) -> Result<Owners, Stop> {
        let mut owners = Owners::default();
        let mut folders = Folders::default();
        installed::each(query, rows, Files::With, &mut |_, package, files| {
            for file in &files {
                let path = folders.resolve(query, &file.path);
                if let Some(from) = &file.diverted_from {
                    let from = folders.resolve(query, from);
                    owners.diverted.insert(key(&from).into(), (*path).into());
                }
                let key = key(&path);
                if is_wanted(key) {
                    let owned = Owned {
                        package: owners.packages.len(),
                        digest: file.digest.map(|(algorithm, digest)| (algorithm, digest.into())),
                        needs_digest: file.needs_digest,
                        mode: file.mode.or(file.overridden_mode).map(|mode| mode & 0o7777),
                        is_in_usr: key.len() < path.len(),
                    };
                    owners.files.insert(key.into(), owned);
                }
            }
            owners.packages.push(package);
            Ok(())
        })?;
        Ok(owners)
    }

    pub fn get(&self, path: &Path) -> Option<&Owned> {
        self.files.get(key(path.as_os_str().as_bytes()))
    }

    /// Where a diversion has moved the packaged file that belongs at this path.
    pub fn diverted_from(&self, path: &Path) -> Option<&Path> {
        let moved = self.diverted.get(key(path.as_os_str().as_bytes()));
        moved.map(|moved| path_of(moved))
    }

    /// Each file, with its path.
    pub fn files(&self) -> impl Iterator<Item = (Vec<u8>, &Owned)> {
        self.files.iter().map(|(key, owned)| {
            let top: &[u8] = if owned.is_in_usr { b"/usr" } else { b"" };
            ([top, key].concat(), owned)
        })
    }

    /// The package that installed a file with this content at this path.
    pub fn of_file(&self, path: &Path, content: &[u8]) -> Option<&str> {
        let owned = self.get(path)?;
        let (algorithm, digest) = owned.digest.as_ref()?;
        let mut hasher = algorithm.hasher();
        hasher.update(content);
        hasher
            .matches(digest)
            .then_some(&self.packages[owned.package].name)
    }

    /// The package that installed a link at this path.
    pub fn of_link(&self, path: &Path) -> Option<&str> {
        let owned = self.get(path)?;
        owned
            .digest
            .is_none()
            .then_some(&self.packages[owned.package].name)
    }
}

impl Folders {
    fn resolve<'a>(&mut self, query: &Query<'_>, path: &'a [u8]) -> Cow<'a, [u8]> {
        let (folder, name) = path.split_at(path.iter().rposition(|byte| *byte == b'/').unwrap_or(0));
        let real = match self.real.get(folder) {
            Some(known) => known,
            None => {
                let opened = Folder::open(query, path_of(folder)).ok();
                let real = opened.map(|opened| opened.path.into_os_string().into_encoded_bytes());
                (self.real.entry(folder.into())).or_insert(real.filter(|real| real != folder))
            }
        };
        real.as_ref()
            .map_or(path.into(), |real| [real, name].concat().into())
    }
}

/// A package may say `/lib` for what is in `/usr/lib`, or the reverse.
fn key(path: &[u8]) -> &[u8] {
    let is_merged = |rest: &&[u8]| {
        [&b"/lib"[..], b"/bin", b"/sbin"]
            .iter()
            .any(|top| rest.starts_with(top))
    };
    path.strip_prefix(b"/usr").filter(is_merged).unwrap_or(path)
}
