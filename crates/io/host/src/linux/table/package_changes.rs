//! The table `package_changes`.
//!
//! An unchanged file costs four system calls, each by its name in an open folder, and one digest.
//!
//! MD5 is most of the work, so four files of a package are hashed at once. They end in any order. Their rows and gaps
//! are reported in the order of the files.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use catalogue::table::package_changes::PackageChange;
use catalogue::table::packages::Package;
use md5x4::Lanes;
use rustix::fs::{FileType, Mode, OFlags, Stat, openat, readlinkat};
use rustix::io::Errno;

use super::system::disk::{Folder, HASHED_BYTES_MAX, is_recent, path_of, required};
use super::system::installed::{self, Algorithm, Files, Shipped, is_hex_of};
use super::system::users;
use super::{Gaps, Query, Rows, Stop, text};
use crate::confined::{code, code_of_io, open_file_in};
use crate::hashing::{HASH_BYTES_MAX, hash};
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
    lanes: Lanes<Hashing>,
    /// The findings that are not reported yet, by the index of the file in its package.
    findings: BTreeMap<usize, Finding>,
}

/// What there is to report about one file.
#[derive(Default)]
struct Finding {
    row: Option<PackageChange>,
    gaps: Gaps,
}

/// A packaged file that exists.
struct Found {
    /// The index of the file in its package.
    index: usize,
    folder: Rc<Folder>,
    stat: Stat,
}

/// A file in a lane.
struct Hashing {
    found: Found,
    content: Content,
}

/// An open file. It ends after the read that reaches the expected size, which saves a system call.
struct Content {
    file: File,
    left_bytes: u64,
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, PackageChange>) -> Result<(), Stop> {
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
        lanes: Lanes::default(),
        findings: BTreeMap::new(),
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
        let mut indexes = 0..;
        for siblings in files.chunk_by(|one, other| split(&one.path).0 == split(&other.path).0) {
            let listed = path_of(split(&siblings[0].path).0);
            let folder = Folder::open(self.query, listed).map(Rc::new);
            let real = folder.as_ref().map_or(listed, |folder| &folder.path);
            for (file, index) in siblings.iter().zip(&mut indexes) {
                self.check_cancelled()?;
                let name = name_of(file);
                if name.is_empty() || !self.is_wanted(path_of(&file.path), real, name) {
                    continue;
                }
                let found = folder.clone().and_then(|folder| {
                    let stat = folder.stat(self.query, name)?;
                    Ok(Found { index, folder, stat })
                });
                match found {
                    Ok(found) => self.examine(file, found),
                    Err("not_found" | "not_a_folder") if file.may_be_missing => {}
                    Err("not_found" | "not_a_folder") => {
                        self.findings.entry(index).or_default().row = Some(new_row(file, real, &["missing"]));
                    }
                    Err(refusal) => {
                        let path = if folder.is_ok() {
                            path_of(&file.path)
                        } else {
                            listed
                        };
                        self.findings.entry(index).or_default().gaps.add(path, refusal);
                    }
                }
                while self.lanes.is_full() {
                    self.advance(&files)?;
                }
                self.report(rows, package)?;
            }
        }
        while self.lanes.oldest().is_some() {
            self.advance(&files)?;
            self.report(rows, package)?;
        }
        Ok(())
    }

    fn check_cancelled(&self) -> Result<(), Stop> {
        match self.query.cancel.is_cancelled() {
            true => Err(ActionError::cancelled().into()),
            false => Ok(()),
        }
    }

    /// Reports the findings that no file in a lane precedes.
    fn report(&mut self, rows: &mut Rows<'_, PackageChange>, package: &Package) -> Result<(), Stop> {
        let end = self
            .lanes
            .oldest()
            .map_or(usize::MAX, |oldest| oldest.found.index);
        while let Some(first) = self.findings.first_entry().filter(|first| *first.key() < end) {
            let Finding { row, gaps } = first.remove();
            for gap in gaps.all {
                rows.gap(gap.path, gap.code);
            }
            if let Some(row) = row {
                rows.push(PackageChange {
                    kind: package.kind,
                    package_name: package.name.clone(),
                    ..row
                })?;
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

    /// Checks a file now, or gives it a lane if it needs MD5. A lane must be free.
    fn examine(&mut self, file: &Shipped<'_>, found: Found) {
        if !is_recent(self.query, changed_ms(&found.stat)) {
            return;
        }
        let is_regular = FileType::from_raw_mode(found.stat.st_mode) == FileType::RegularFile;
        let Some((algorithm, expected)) = file.digest.filter(|_| is_regular) else {
            return self.conclude(file, &found, None);
        };
        match Content::open(&found.folder, name_of(file), &found.stat) {
            Ok(content) if algorithm == Algorithm::Md5 => self.lanes.push(Hashing { found, content }),
            opened => {
                let is_same = opened.and_then(|content| self.has_digest(content, algorithm, expected));
                self.conclude(file, &found, Some(is_same));
            }
        }
    }

    /// Hashes a part of the files in the lanes, and concludes a file that ends.
    fn advance(&mut self, files: &[Shipped<'_>]) -> Result<(), Stop> {
        self.check_cancelled()?;
        if let Some((Hashing { found, .. }, digest)) = self.lanes.advance() {
            let file = &files[found.index];
            let matches = |digest: md5x4::Digest| {
                file.digest
                    .is_some_and(|(_, expected)| is_hex_of(expected, &digest))
            };
            let is_same = digest.map(matches).map_err(|error| code_of_io(&error));
            self.conclude(file, &found, Some(is_same));
        }
        Ok(())
    }

    /// Keeps the finding about a file, if there is one. `is_same` is the outcome of hashing the file, if that was due.
    fn conclude(&mut self, file: &Shipped<'_>, found: &Found, is_same: Option<Result<bool, Refusal>>) {
        let mut gaps = Gaps::default();
        let row = self.compare(file, found, is_same, &mut gaps);
        if row.is_some() || !gaps.all.is_empty() {
            self.findings.insert(found.index, Finding { row, gaps });
        }
    }

    /// The cells that describe how an existing file differs, if it does.
    fn compare(
        &mut self,
        file: &Shipped<'_>,
        Found { folder, stat, .. }: &Found,
        is_same: Option<Result<bool, Refusal>>,
        gaps: &mut Gaps,
    ) -> Option<PackageChange> {
        let name = name_of(file);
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
                if let Some(is_same) = is_same {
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
            sha256: (kind == FileType::RegularFile)
                .then(|| required(sha256(), path, gaps))
                .flatten(),
            size: Some(stat.st_size.unsigned_abs()),
            changed_ms: Some(changed_ms(stat)),
            ..new_row(file, &folder.path, &changes)
        })
    }

    fn has_digest(
        &mut self,
        mut content: Content,
        algorithm: Algorithm,
        expected: &[u8],
    ) -> Result<bool, Refusal> {
        let mut hasher = algorithm.hasher();
        while !self.query.cancel.is_cancelled() {
            match content.read(&mut self.chunk) {
                Ok(0) => break,
                Ok(count) => hasher.update(&self.chunk[..count]),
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

impl Content {
    /// `stat` says that it is a regular file. If a FIFO has replaced it since, the flags keep that from blocking.
    fn open(folder: &Folder, name: &OsStr, stat: &Stat) -> Result<Content, Refusal> {
        let left_bytes = stat.st_size.unsigned_abs();
        if left_bytes > HASH_BYTES_MAX {
            return Err("too_large");
        }
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let opened = match openat(&folder.handle, name, flags | OFlags::NOATIME, Mode::empty()) {
            Err(Errno::PERM) => openat(&folder.handle, name, flags, Mode::empty()),
            opened => opened,
        };
        let file = File::from(opened.map_err(code)?);
        Ok(Content { file, left_bytes })
    }
}

impl Read for Content {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.left_bytes == 0 {
            return Ok(0);
        }
        let count = self.file.read(buffer)?;
        self.left_bytes = self.left_bytes.saturating_sub(count as u64);
        Ok(count)
    }
}

impl Read for Hashing {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.content.read(buffer)
    }
}

/// The row of a file in `folder`, without the cells of its package.
fn new_row(file: &Shipped<'_>, folder: &Path, changes: &[&str]) -> PackageChange {
    let ExactPath { path, path_base64 } = ExactPath::new(folder.join(name_of(file)).as_os_str().as_bytes());
    PackageChange {
        path,
        path_base64,
        config: file.is_config,
        changes: changes.iter().map(|change| (*change).to_owned()).collect(),
        ..PackageChange::default()
    }
}

fn name_of<'a>(file: &'a Shipped<'_>) -> &'a OsStr {
    OsStr::from_bytes(split(&file.path).1)
}

/// The folder, with its last slash, and the name.
fn split(path: &[u8]) -> (&[u8], &[u8]) {
    path.split_at(path.iter().rposition(|byte| *byte == b'/').map_or(0, |at| at + 1))
}
