//! Keeps the content of secret files from tasks that nobody has signed.
//!
//! The check is made on the open file. A file is secret by the path that the task used, by its real path, or because
//! it is the same file as a secret one: a hard link, a bind mount, or the target of a secret link.

use std::collections::BTreeSet;
use std::fs::{self, Metadata};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use approval::secrets::{DEFAULT_PATTERNS, is_secret, name_fits};
use host::Refusal;
use host::confined::{Fence, RegularFile, code_of_io};
use host::symlinks::target_of;

/// Where patterns that fit at any depth are looked for, to learn the other names of their files.
const USUAL_PLACES: [&str; 3] = ["", "/root", "/home/*"];

/// The most secret files and folders whose other names are recognised.
const SECRET_FILES_MAX: usize = 100_000;

/// The secret files of this host, for one task.
#[derive(Debug, Default)]
pub(crate) struct Secrets {
    /// The host's own patterns. None: the task may read every file.
    own: Option<Vec<String>>,
    /// Device and inode.
    files: BTreeSet<(u64, u64)>,
}

impl Secrets {
    /// Looks for the secret files. It blocks, but never enters a network share.
    pub fn find(own: Option<&[String]>, fence: &Fence) -> Secrets {
        let Some(own) = own else {
            return Secrets::default();
        };
        let remote = fence.mounts().remote();
        let (mut files, mut folders) = (BTreeSet::new(), BTreeSet::new());
        for place in USUAL_PLACES {
            let patterns = DEFAULT_PATTERNS
                .iter()
                .copied()
                .chain(own.iter().map(String::as_str));
            for pattern in patterns.filter(|pattern| place.is_empty() || !pattern.starts_with('/')) {
                let mut left = expand(&format!("{place}/{pattern}"), remote);
                while let Some(path) = left
                    .pop()
                    .filter(|_| files.len() + folders.len() < SECRET_FILES_MAX)
                {
                    let Some(found) = follow(&path, remote) else {
                        continue;
                    };
                    let id = (found.dev(), found.ino());
                    if found.is_dir() && folders.insert(id) {
                        left.extend(entries(&path));
                    } else if found.is_file() && is_secret(path.as_os_str().as_bytes(), own) {
                        files.insert(id);
                    }
                }
            }
        }
        Secrets {
            own: Some(own.to_vec()),
            files,
        }
    }

    /// Passes on a file that was opened by this path, unless it is secret.
    ///
    /// # Errors
    /// `secret`, or the code of an error that leaves it unknown.
    pub fn check(&self, path: &[u8], opened: RegularFile) -> Result<RegularFile, Refusal> {
        let Some(own) = &self.own else {
            return Ok(opened);
        };
        let found = opened.file.metadata().map_err(|error| code_of_io(&error))?;
        let is_withheld = self.files.contains(&(found.dev(), found.ino()))
            || is_secret(path, own)
            || is_secret(opened.real_path()?.as_os_str().as_bytes(), own);
        if is_withheld { Err("secret") } else { Ok(opened) }
    }
}

/// The paths that may fit an absolute pattern.
fn expand(pattern: &str, remote: &[PathBuf]) -> Vec<PathBuf> {
    let mut paths = vec![PathBuf::from("/")];
    for wanted in pattern.split('/').filter(|name| !name.is_empty()) {
        let fits = |path: &PathBuf| {
            path.file_name()
                .is_some_and(|name| name_fits(wanted.as_bytes(), name.as_bytes()))
        };
        paths.retain(|folder| follow(folder, remote).is_some());
        paths = match wanted.contains('*') {
            true => paths
                .iter()
                .flat_map(|folder| entries(folder))
                .filter(fits)
                .collect(),
            false => paths.iter().map(|folder| folder.join(wanted)).collect(),
        };
    }
    paths
}

/// What is at a local path. A user's link counts only if it leads to that user's own file. Otherwise an intruder could
/// declare the host's logs secret with a link in `~/.ssh`.
fn follow(path: &Path, remote: &[PathBuf]) -> Option<Metadata> {
    let (real, false) = target_of(path, remote)? else {
        return None;
    };
    let (named, found) = (fs::symlink_metadata(path).ok()?, fs::metadata(real).ok()?);
    (named.uid() == 0 || named.uid() == found.uid()).then_some(found)
}

/// The agent cannot copy from a folder that it cannot list, so errors are ignored.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.take(SECRET_FILES_MAX).map(|entry| entry.path()).collect()
}
