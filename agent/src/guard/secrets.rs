//! Keeps the content of secret files from tasks that nobody has signed.
//!
//! The check is made on the open file. A file is secret by the path that the task used, by its real path, or because
//! it is the same file as a secret one: a hard link, a bind mount, or the target of a secret link.
//!
//! The links on the way to a secret file are guarded too. Without them, the file would have no secret name.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use approval::secrets::{default_patterns, is_secret, name_fits};
use host::Refusal;
use host::confined::{Fence, RegularFile};
use host::files::identify;
use host::path::{bytes_of, path_of};
#[cfg(target_os = "linux")]
use host::{place::Found, symlinks::links_on_way};

/// The most secret files and folders whose other names are recognised.
const SECRET_FILES_MAX: usize = 100_000;

/// The secret files of this host, for one task.
#[derive(Debug, Default)]
pub(crate) struct Secrets {
    /// The host's own patterns. None: the task may read every file.
    own: Option<Vec<String>>,
    /// Device and inode.
    files: BTreeSet<(u64, u64)>,
    /// The secret names by which they were found.
    names: Vec<PathBuf>,
}

impl Secrets {
    /// Looks for the secret files. It blocks, but never enters a network share.
    pub fn find(own: Option<&[String]>, fence: &Fence) -> Secrets {
        let Some(own) = own else {
            return Secrets::default();
        };
        // No walk follows a junction, so a pattern that the host's owner wrote through one also stands for its target.
        let targets = own
            .iter()
            .filter(|_| cfg!(windows))
            .filter_map(|pattern| resolve_start(pattern, fence));
        let own = &Vec::from_iter(BTreeSet::from_iter(own.iter().cloned().chain(targets)))[..];
        let (mut files, mut folders, mut names) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
        // Most patterns begin with the same folders.
        let mut known = BTreeMap::new();
        let mut is_folder = |path: &PathBuf| {
            *known
                .entry(path.clone())
                .or_insert_with(|| identify(path, fence).is_some_and(|(kind, _)| kind.is_dir()))
        };
        let mut listings = BTreeMap::new();
        let is_named = |path: &Path| is_secret(&bytes_of(path), own);
        let mut add = |mut left: Vec<PathBuf>| {
            while let Some(path) = left
                .pop()
                .filter(|_| names.len() + folders.len() < SECRET_FILES_MAX)
            {
                let Some((found, id)) = identify(&path, fence) else {
                    continue;
                };
                // Some patterns cover a file, but not what is in a folder of that name.
                if found.is_dir() && is_named(&path.join("file")) && folders.insert(id) {
                    left.extend(entries(&path));
                } else if found.is_file() && is_named(&path) {
                    files.insert(id);
                    names.push(path);
                }
            }
        };
        for place in std::iter::once(String::new()).chain(host::layout::secret_places()) {
            let patterns = default_patterns()
                .chain(own.iter().map(String::as_str))
                .map(values::path::canonical);
            // Patterns that fit at any depth are looked for in the usual places, to learn the other names of their files.
            for pattern in patterns.filter(|pattern| place.is_empty() == pattern.starts_with('/')) {
                let pattern = format!("{place}/{}", pattern.trim_start_matches('/'));
                add(expand(
                    &path_of(pattern.as_bytes()),
                    &mut is_folder,
                    &mut listings,
                ));
            }
        }
        // Kubernetes and Docker mount each secret on the host, and then show it to a container under any name.
        let mount_points = fence.mounts().all().iter().map(|mount| mount.point.clone());
        add(mount_points
            .filter(|point| is_named(&point.join("file")))
            .collect());
        Secrets {
            own: Some(own.to_vec()),
            files,
            names,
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
        let is_withheld = self.files.contains(&(opened.stat.st_dev, opened.stat.st_ino))
            || is_secret(path, own)
            || is_secret(&bytes_of(&opened.real_path()?), own);
        if is_withheld { Err("secret") } else { Ok(opened) }
    }

    /// Whether what was found at a path without links is secret, or is a link on the way to a secret file. What cannot
    /// be identified counts as secret.
    #[cfg(target_os = "linux")]
    pub fn guard(&self, path: &Path, found: Option<&Found>, fence: &Fence) -> bool {
        let Some(own) = &self.own else { return false };
        let is_guarded = |found: &Found| {
            let Ok(found) = found.file.metadata() else {
                return true;
            };
            let id = host::metadata::id(&found);
            let is_it = |link: PathBuf| {
                std::fs::symlink_metadata(link).is_ok_and(|link| host::metadata::id(&link) == id)
            };
            let mut links = self
                .names
                .iter()
                .flat_map(|name| links_on_way(name, fence.mounts().remote()));
            self.files.contains(&id) || (found.is_symlink() && links.any(is_it))
        };
        is_secret(&bytes_of(path), own) || found.is_some_and(is_guarded)
    }

    /// Whether the journal in this folder, or else the host's own, has a secret file. `journalctl` opens the files by
    /// itself, so it gets all of them or none. It blocks.
    pub fn cover_journal(own: Option<&[String]>, folder: Option<&str>) -> bool {
        let Some(own) = own else { return false };
        let folders = folder.map_or(host::journal::FOLDERS.to_vec(), |folder| vec![folder]);
        let is_named = |path: &Path| is_secret(&bytes_of(path), own);
        // Each machine's files are in a folder of their own.
        let inside = folders.into_iter().flat_map(|folder| entries(Path::new(folder)));
        let mut files = inside.flat_map(|path| entries(&path).into_iter().chain([path]));
        files.any(|path| is_named(&path) || path.canonicalize().is_ok_and(|real| is_named(&real)))
    }
}

/// An absolute pattern in which the part that exists is replaced by its final path.
fn resolve_start(pattern: &str, fence: &Fence) -> Option<String> {
    let pattern = path_of(pattern.as_bytes());
    let real = pattern
        .ancestors()
        .find_map(|start| Some(fence.resolve(start).ok()?.join(pattern.strip_prefix(start).ok()?)))?;
    Some(
        String::from_utf8_lossy(&bytes_of(&real))
            .trim_end_matches('/')
            .to_owned(),
    )
}

/// The paths that may fit an absolute pattern. `listings` keeps the entries of each folder for the next pattern.
fn expand(
    pattern: &Path,
    mut is_folder: impl FnMut(&PathBuf) -> bool,
    listings: &mut BTreeMap<PathBuf, Vec<PathBuf>>,
) -> Vec<PathBuf> {
    let top = pattern.ancestors().last().unwrap_or(pattern);
    let mut paths = vec![top.to_owned()];
    let fold = |name: &OsStr| {
        if cfg!(windows) {
            name.to_ascii_lowercase()
        } else {
            name.to_owned()
        }
        .into_encoded_bytes()
    };
    for wanted in pattern.iter().skip(top.iter().count()) {
        let fits = |path: &PathBuf| {
            path.file_name()
                .is_some_and(|name| name_fits(&fold(wanted), &fold(name)))
        };
        paths.retain(&mut is_folder);
        let has_wildcard = wanted.as_encoded_bytes().contains(&b'*');
        for folder in std::mem::take(&mut paths) {
            if has_wildcard {
                let listed = listings
                    .entry(folder)
                    .or_insert_with_key(|folder| entries(folder));
                paths.extend(listed.iter().filter(|path| fits(path)).cloned());
            } else {
                paths.push(folder.join(wanted));
            }
        }
    }
    paths
}

/// The agent cannot copy from a folder that it cannot list, so errors are ignored.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = host::files::list(folder).into_iter().flatten().flatten();
    entries.take(SECRET_FILES_MAX).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn cover_journal_finds_a_secret_file_of_any_machine() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("machine")).unwrap();
        fs::write(folder.path().join("machine/user-1000.journal"), "").unwrap();
        let covers =
            |pattern: &str| Secrets::cover_journal(Some(&[pattern.to_owned()]), folder.path().to_str());
        assert!(covers("user-*.journal") && !covers("/srv/vault"));
    }
}
