//! The table `package_changes`.
//!
//! An unchanged file costs four system calls, each by its name in an open folder, and one digest.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{ErrorKind, Read};
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use behaviour::Language;
use catalogue::table::package_changes::PackageChange;
use catalogue::table::packages::Package;
use rustix::fs::{FileType, Mode, OFlags, Stat, openat, readlinkat};

use super::system::disk::{Folder, HASHED_BYTES_MAX, is_recent, path_of, required};
use super::system::installed::{self, Algorithm, Files, Shipped};
use super::system::users;
use super::{Gaps, Query, Rows, Stop, text};
use crate::confined::{code, code_of_io, open_file_in};
use crate::containers::Layers;
use crate::hashing::{HASH_BYTES_MAX, hash};
use crate::linux::resolve::keeping_access_time;
use crate::times::changed_ms;
use crate::{ActionError, ExactPath, Refusal};

/// The size of one read. It fits the processor's cache.
const CHUNK_BYTES: usize = 64 * 1024;

struct Verifier<'a> {
    query: &'a Query<'a>,
    /// Each of `paths`, the same without links, and whether a packaged file is there.
    wanted: Vec<(&'a Path, PathBuf, bool)>,
    /// The numbers of users and of groups by their names. Only rpm needs them.
    accounts: Option<[BTreeMap<String, u32>; 2]>,
    chunk: Vec<u8>,
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, PackageChange>) -> Result<(), Stop> {
    if let Some(layers) = query.fence.layers() {
        return read_layers(query, layers, rows);
    }
    let wanted = query.paths.iter().map(|path| {
        // A link that a package ships is asked for by its own path.
        (
            path.as_path(),
            query.fence.resolve(path).unwrap_or_else(|_| path.clone()),
            false,
        )
    });
    let mut verifier = Verifier {
        query,
        wanted: wanted.collect(),
        accounts: None,
        chunk: vec![0; CHUNK_BYTES],
    };
    let mut has_packages = false;
    installed::each(query, rows, Files::With, &mut |rows, package, files| {
        has_packages = true;
        verifier.package(rows, &package, files)
    })?;
    installed::name_others(query, rows);
    if !has_packages {
        rows.gap("/var/lib", "no_package_database");
    }
    for (path, _, _) in verifier.wanted.iter().filter(|(_, _, is_seen)| !is_seen) {
        rows.missing(path, "not_packaged");
    }
    Ok(())
}

/// The files of a container's image that the container has changed.
fn read_layers(query: &Query<'_>, layers: &Layers, rows: &mut Rows<'_, PackageChange>) -> Result<(), Stop> {
    for (file, stat) in layers.written(rows.gaps()) {
        let Some(changes) = layers.changes(&file, &stat).filter(|changes| !changes.is_empty()) else {
            continue;
        };
        let ExactPath { path, path_base64 } = ExactPath::new(file.as_os_str().as_bytes());
        rows.push(PackageChange {
            kind: "image",
            package_name: query
                .fence
                .examined()
                .map(|known| known.about.image.clone())
                .unwrap_or_default(),
            changes: changes.into_iter().map(str::to_owned).collect(),
            config: path.contains("/etc/")
                || path.contains("/conf")
                || Language::of_name(&path) == Some(Language::Settings),
            // A link and a deleted file have none.
            sha256: super::hash_of(query, &file).ok().map(|(sha256, _)| sha256),
            size: Some(stat.st_size.unsigned_abs()),
            changed_ms: Some(changed_ms(&stat)),
            path,
            path_base64,
        })?;
    }
    Ok(())
}

impl Verifier<'_> {
    fn package(
        &mut self,
        rows: &mut Rows<'_, PackageChange>,
        package: &Package,
        mut files: Vec<Shipped<'_>>,
    ) -> Result<(), Stop> {
        if !self.query.wants("package_name", package.name.as_str()) || !self.query.wants("kind", package.kind)
        {
            return Ok(());
        }
        files.sort_by(|one, other| split(&one.path).0.cmp(split(&other.path).0));
        for siblings in files.chunk_by(|one, other| split(&one.path).0 == split(&other.path).0) {
            let listed = path_of(split(&siblings[0].path).0);
            let folder = Folder::open(self.query, listed);
            let real = folder.as_ref().map_or(listed, |folder| &folder.path);
            for file in siblings {
                if self.query.cancel.is_cancelled() {
                    return Err(ActionError::cancelled().into());
                }
                let name = OsStr::from_bytes(split(&file.path).1);
                if name.is_empty() || !self.is_wanted(path_of(&file.path), real, name) {
                    continue;
                }
                let found = folder.as_ref().map_err(|refusal| *refusal);
                let row = match found.and_then(|folder| Ok((folder, folder.stat(self.query, name)?))) {
                    Ok((folder, stat)) => self.compare(file, folder, name, &stat, rows.gaps()),
                    Err("not_found" | "not_a_folder") => (!file.may_be_missing).then(|| PackageChange {
                        changes: vec!["missing".to_owned()],
                        ..PackageChange::default()
                    }),
                    Err(refusal) => {
                        rows.gap(
                            if folder.is_ok() {
                                path_of(&file.path)
                            } else {
                                listed
                            },
                            refusal,
                        );
                        None
                    }
                };
                if let Some(row) = row {
                    let ExactPath { path, path_base64 } =
                        ExactPath::new(real.join(name).as_os_str().as_bytes());
                    let (kind, package_name, config) = (package.kind, package.name.clone(), file.is_config);
                    rows.push(PackageChange {
                        kind,
                        package_name,
                        path,
                        path_base64,
                        config,
                        ..row
                    })?;
                }
            }
        }
        Ok(())
    }

    fn is_wanted(&mut self, listed: &Path, folder: &Path, name: &OsStr) -> bool {
        let mut is_wanted = self.wanted.is_empty();
        for (named, real, is_seen) in &mut self.wanted {
            if listed.starts_with(*named) || folder.join(name).starts_with(&*real) {
                (*is_seen, is_wanted) = (true, true);
            }
        }
        is_wanted
    }

    /// The cells that describe how an existing file differs, if it does.
    fn compare(
        &mut self,
        file: &Shipped<'_>,
        folder: &Folder,
        name: &OsStr,
        stat: &Stat,
        gaps: &mut Gaps,
    ) -> Option<PackageChange> {
        if !is_recent(self.query, changed_ms(stat)) {
            return None;
        }
        let path = path_of(&file.path);
        let kind = FileType::from_raw_mode(stat.st_mode);
        let expected_kind = file.digest.map(|_| FileType::RegularFile);
        let mut changes = Vec::new();
        match (expected_kind.or(file.mode.map(FileType::from_raw_mode)), kind) {
            // An administrator may move a folder, and leave a link in its place.
            (Some(FileType::Directory), FileType::Symlink) => return None,
            (Some(expected), _) if expected != kind => changes.push("type"),
            (_, FileType::Symlink) => {
                if let Some(expected) = file.link {
                    let found = readlinkat(&folder.handle, name, Vec::new()).map_err(code);
                    let differs =
                        required(found, path, gaps).is_some_and(|found| found.as_bytes() != expected);
                    changes.extend(differs.then_some("link"));
                }
            }
            _ => {
                if let Some((algorithm, expected)) = file.digest {
                    let is_same = self.has_digest(folder, name, stat, algorithm, expected);
                    changes.extend((required(is_same, path, gaps) == Some(false)).then_some("content"));
                } else if file.needs_digest && kind == FileType::RegularFile {
                    // Its line was taken out of the database, or it stands in the place of a link.
                    gaps.add(folder.path.join(name), "no_digest");
                }
                changes.extend(
                    file.mode
                        .is_some_and(|mode| mode != stat.st_mode)
                        .then_some("mode"),
                );
            }
        }
        for (at, change, expected, found) in [
            (0, "user", file.user, stat.st_uid),
            (1, "group", file.group, stat.st_gid),
        ] {
            changes.extend(
                expected
                    .is_some_and(|name| self.number(at, name, gaps) != Some(found))
                    .then_some(change),
            );
        }
        if changes.is_empty() {
            return None;
        }
        let sha256 = || {
            let opened = open_file_in(folder.handle.as_fd(), name.as_bytes());
            // A file that is mounted over the packaged one is on another mount.
            let opened = opened.or_else(|_| self.query.fence.open_file(&folder.path.join(name)))?;
            Ok(hash(&opened.file, &opened.stat, HASHED_BYTES_MAX, &self.query.cancel)?.sha256)
        };
        Some(PackageChange {
            changes: changes.into_iter().map(str::to_owned).collect(),
            sha256: (kind == FileType::RegularFile)
                .then(|| required(sha256(), path, gaps))
                .flatten(),
            size: Some(stat.st_size.unsigned_abs()),
            changed_ms: Some(changed_ms(stat)),
            ..PackageChange::default()
        })
    }

    /// `stat` says that it is a regular file. If a FIFO has replaced it since, the flags keep that from blocking.
    fn has_digest(
        &mut self,
        folder: &Folder,
        name: &OsStr,
        stat: &Stat,
        algorithm: Algorithm,
        expected: &[u8],
    ) -> Result<bool, Refusal> {
        let mut left = stat.st_size.unsigned_abs();
        if left > HASH_BYTES_MAX {
            return Err("too_large");
        }
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let opened = keeping_access_time(flags, |flags| openat(&folder.handle, name, flags, Mode::empty()));
        let mut file = File::from(opened.map_err(code)?);
        let mut hasher = algorithm.hasher();
        while left > 0 && !self.query.cancel.is_cancelled() {
            match file.read(&mut self.chunk) {
                Ok(0) => break,
                Ok(count) => {
                    hasher.update(&self.chunk[..count]);
                    left = left.saturating_sub(count as u64);
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(code_of_io(&error)),
            }
        }
        Ok(hasher.matches(expected))
    }

    /// The number of a user (at 0) or of a group (at 1).
    fn number(&mut self, at: usize, name: &[u8], gaps: &mut Gaps) -> Option<u32> {
        if name == b"root" {
            return Some(0);
        }
        let accounts = self.accounts.get_or_insert_with(|| {
            let users = users::users(self.query, gaps)
                .into_iter()
                .rev()
                .map(|user| (user.name, user.uid));
            let groups = users::groups(self.query, gaps)
                .into_iter()
                .rev()
                .map(|group| (group.name, group.gid));
            [users.collect(), groups.collect()]
        });
        accounts[at].get(&text(name)).copied()
    }
}

/// The folder, with its last slash, and the name.
fn split(path: &[u8]) -> (&[u8], &[u8]) {
    path.split_at(path.iter().rposition(|byte| *byte == b'/').map_or(0, |at| at + 1))
}
