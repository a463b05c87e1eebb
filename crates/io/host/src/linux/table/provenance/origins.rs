//! Compares files with the package databases.

use std::collections::HashMap;
use std::io::Read;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::code::Code;
use crate::Refusal;
use crate::confined::code_of_io;
use crate::containers::Likeness;
use crate::table::system::disk::{self, HASHED_BYTES_MAX, path_of, present, shown};
use crate::table::system::installed::{Algorithm, Hasher};
use crate::table::system::owners::Owners;
use crate::table::{Gaps, Query, text};

pub const PACKAGED: &str = "packaged";
pub const MODIFIED: &str = "modified";
pub const UNOWNED: &str = "unowned";
pub const MISSING: &str = "missing";
pub const UNKNOWN: &str = "unknown";

/// A shorter file is too plain to be called a copy: many packages ship an empty one.
const COPY_BYTES_MIN: usize = 64;
/// The largest file for which an original is looked for.
const COPY_BYTES_MAX: u64 = 16 << 20;
/// The largest file in which added lines are looked for, and its most lines. The search takes their product in time.
const EDITED_BYTES_MAX: usize = 16 << 10;
const EDITED_LINES_MAX: usize = 400;

/// Where a file comes from.
#[derive(Clone)]
pub struct Origin {
    pub provenance: &'static str,
    /// `NAME=VERSION`.
    pub package: Option<String>,
}

/// The packaged file that another file was made from.
#[derive(Clone)]
pub struct Original {
    pub path: String,
    pub package: String,
    /// The numbers of the lines that the original lacks. Empty for an exact copy.
    pub added: Range<u32>,
    /// Those lines.
    pub added_text: String,
    /// The added lines whose text the package has too.
    pub repeated: Vec<u32>,
}

/// The package databases, and the answers so far.
pub struct Database {
    /// `NAME=VERSION`, in the order of [`Owners::packages`].
    pub packages: Vec<String>,
    pub owners: Arc<Owners>,
    pub code: Code,
    /// The foreign file of each module that a setting names, by whether it is of PAM and by its name.
    pub loaded_modules: HashMap<(bool, String), Option<String>>,
    algorithms: Vec<Algorithm>,
    by_digest: HashMap<Box<[u8]>, PathBuf>,
    /// The package of each kernel module, by the name that the kernel gives it.
    modules: HashMap<String, usize>,
    verified: HashMap<PathBuf, &'static str>,
    originals: HashMap<PathBuf, Option<Original>>,
}

/// A [`Database`] while it serves one query.
pub struct Origins<'a> {
    pub query: &'a Query<'a>,
    pub database: &'a mut Database,
    pub gaps: &'a mut Gaps,
}

impl Origin {
    pub fn bare(provenance: &'static str) -> Origin {
        Origin {
            provenance,
            package: None,
        }
    }
}

impl Database {
    pub fn new(owners: Owners) -> Database {
        let (mut algorithms, mut by_digest, mut modules) = (Vec::new(), HashMap::new(), HashMap::new());
        // Of equal files the same one is named each time, so that an unchanged host gives the same rows.
        for (path, owned) in owners.files() {
            let path = path_of(&path);
            if let Some(name) = module_name(path) {
                let package = modules.entry(name).or_insert(owned.package);
                *package = owned.package.max(*package);
            }
            if let Some((algorithm, digest)) = &owned.digest {
                algorithms.extend((!algorithms.contains(algorithm)).then_some(*algorithm));
                let first: &mut PathBuf = by_digest.entry(digest.clone()).or_insert_with(|| path.to_owned());
                if path.as_os_str() < first.as_os_str() {
                    path.clone_into(first);
                }
            }
        }
        let packages = owners.packages.iter();
        Database {
            packages: packages
                .map(|package| format!("{}={}", package.name, package.version))
                .collect(),
            owners: Arc::new(owners),
            code: Code::default(),
            loaded_modules: HashMap::new(),
            algorithms,
            by_digest,
            modules,
            verified: HashMap::new(),
            originals: HashMap::new(),
        }
    }

    pub fn owns(&self, path: &Path) -> bool {
        self.owners.get(path).is_some()
    }

    /// The origin of a loaded module. Only its name can be compared.
    pub fn of_module(&self, name: &str) -> Origin {
        self.modules
            .get(name)
            .map_or(self.ownerless(), |package| self.origin(PACKAGED, *package))
    }

    /// dpkg names a package's scripts after it, and keeps no digest of them.
    fn of_script(&self, path: &Path) -> Option<Origin> {
        let stem = path
            .strip_prefix("/var/lib/dpkg/info")
            .ok()?
            .file_stem()?
            .to_str()?;
        let name = stem.split(':').next()?;
        let package = self
            .owners
            .packages
            .iter()
            .position(|package| package.name == name)?;
        Some(self.origin(UNKNOWN, package))
    }

    fn origin(&self, provenance: &'static str, package: usize) -> Origin {
        Origin {
            provenance,
            package: Some(self.packages[package].clone()),
        }
    }

    fn ownerless(&self) -> Origin {
        Origin::bare(if self.packages.is_empty() {
            UNKNOWN
        } else {
            UNOWNED
        })
    }

    /// Databases have only digests. So this tries the content whole, without its last lines, and without each one line.
    fn find_original(&self, algorithm: Algorithm, content: &[u8]) -> Option<Original> {
        let find = |mut hasher: Hasher, rest: &[u8], added: Range<u32>| {
            hasher.update(rest);
            let path = self.by_digest.get(hasher.finish().as_bytes())?;
            let package = self.packages[self.owners.get(path)?.package].clone();
            let lines = content.split_inclusive(|byte| *byte == b'\n').zip(1..);
            let (lines, own): (Vec<_>, Vec<_>) = lines.partition(|(_, number)| added.contains(number));
            let own = std::collections::BTreeSet::from_iter(own.iter().map(|(line, _)| line.trim_ascii()));
            let repeated = lines.iter().filter(|(line, _)| own.contains(line.trim_ascii()));
            Some(Original {
                repeated: repeated.map(|(_, number)| *number).collect(),
                added_text: lines.iter().map(|(line, _)| text(line)).collect(),
                path: shown(path),
                package,
                added,
            })
        };
        if content.len() < COPY_BYTES_MIN {
            return None;
        }
        let mut found = find(algorithm.hasher(), content, 0..0);
        if found.is_some() || content.len() > EDITED_BYTES_MAX {
            return found;
        }
        let (mut before, mut at) = (algorithm.hasher(), 0);
        for (line, number) in content
            .split_inclusive(|byte| *byte == b'\n')
            .take(EDITED_LINES_MAX)
            .zip(1..)
        {
            let rest = &content[at + line.len()..];
            if at >= COPY_BYTES_MIN {
                found = find(before.clone(), &[], number..u32::MAX).or(found);
            }
            if at + rest.len() >= COPY_BYTES_MIN {
                found = find(before.clone(), rest, number..number + 1).or(found);
            }
            before.update(line);
            at += line.len();
        }
        found
    }
}

impl Origins<'_> {
    /// The origin of an entry that exists. No link is followed.
    pub fn of_entry(&mut self, path: &Path, is_regular: bool) -> Origin {
        if let Some(layers) = self.query.fence.layers() {
            let provenance = layers.provenance(path);
            let is_copy =
                is_regular && provenance != PACKAGED && layers.likeness(path) == Some(Likeness::Same);
            return Origin::bare(if is_copy { PACKAGED } else { provenance });
        }
        let database = &mut *self.database;
        let Some(owned) = database.owners.get(path) else {
            return database.of_script(path).unwrap_or_else(|| database.ownerless());
        };
        let provenance = match (&owned.digest, is_regular) {
            (Some((algorithm, digest)), true) => {
                *database.verified.entry(path.to_owned()).or_insert_with(|| {
                    let hashed = present(hash(self.query, path, *algorithm), path, self.gaps);
                    hashed.map_or(UNKNOWN, |hashed| {
                        if hashed.matches(digest) {
                            PACKAGED
                        } else {
                            MODIFIED
                        }
                    })
                })
            }
            (None, false) => PACKAGED,
            (None, true) if !owned.needs_digest => UNKNOWN,
            _ => MODIFIED,
        };
        database.origin(provenance, owned.package)
    }

    /// The origin of the file that a path leads to.
    pub fn of_file(&mut self, path: &Path) -> Origin {
        match self.query.fence.resolve(path) {
            Ok(real) => self.of_entry(&real, true),
            Err(_) => Origin::bare(MISSING),
        }
    }

    /// The packaged file of which this one is a copy, perhaps with added lines. A file that cannot be read has none,
    /// and so is not excused as a copy.
    pub fn original_of(&mut self, path: &Path) -> Option<Original> {
        let database = &mut *self.database;
        if let Some(known) = database.originals.get(path) {
            return known.clone();
        }
        let content = disk::content(&self.query.open_unshown(path).ok()?, COPY_BYTES_MAX).ok()?;
        let found =
            (database.algorithms.iter()).find_map(|algorithm| database.find_original(*algorithm, &content));
        database.originals.insert(path.to_owned(), found.clone());
        found
    }
}

fn hash(query: &Query<'_>, path: &Path, algorithm: Algorithm) -> Result<Hasher, Refusal> {
    let (opened, mut hasher) = (query.fence.open_file(path)?, algorithm.hasher());
    let size = opened.stat.st_size.unsigned_abs();
    if size > HASHED_BYTES_MAX {
        return Err("too_large");
    }
    std::io::copy(&mut opened.file.take(size), &mut hasher).map_err(|error| code_of_io(&error))?;
    Ok(hasher)
}

/// `dm_mod` for `.../dm-mod.ko.xz`.
fn module_name(path: &Path) -> Option<String> {
    let (name, packing) = path.file_name()?.to_str()?.split_once(".ko")?;
    matches!(packing, "" | ".gz" | ".xz" | ".zst").then(|| name.replace('-', "_"))
}
