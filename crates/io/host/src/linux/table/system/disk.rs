//! Finds and reads the files that a table needs, and turns what goes wrong into gaps.
//!
//! Links are followed as the host's own programs follow them. The policy applies to where they lead.

use std::ffi::{OsStr, OsString};
use std::io::Read;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

use approval::secrets::name_fits;
use rustix::fs::{AtFlags, Dir, FileType, Stat, fstat, statat};

use crate::Refusal;
use crate::confined::{RegularFile, code, code_of_io};
pub(crate) use crate::table::HASHED_BYTES_MAX;
use crate::table::{Gaps, Query, text};
use crate::times::changed_ms;

/// The most bytes of a configuration file.
pub const TEXT_BYTES_MAX: u64 = 4 << 20;
/// The most bytes of a file that is a database, such as `/etc/passwd` or dpkg's `status`.
pub const DATABASE_BYTES_MAX: u64 = 64 << 20;
/// The most entries that are read from one folder.
const FOLDER_ENTRIES_MAX: usize = 1_000_000;
/// The most paths that one pattern gives.
const MATCHES_MAX: usize = 5_000;

/// An open folder.
pub struct Folder {
    /// Without links.
    pub path: PathBuf,
    pub handle: OwnedFd,
}

/// An entry of a folder.
#[derive(Clone)]
pub struct Node {
    /// Only its last part may be a link.
    pub path: PathBuf,
    /// Of the entry itself.
    pub stat: Stat,
    /// Whether a link leads to the entry's folder.
    pub is_behind_link: bool,
}

/// The value, or `None`. Every error is a gap, except that nothing is there.
pub fn present<T>(result: Result<T, Refusal>, path: &Path, gaps: &mut Gaps) -> Option<T> {
    match result {
        Err("not_found" | "not_a_folder") => None,
        result => required(result, path, gaps),
    }
}

/// The value, or `None` and a gap.
pub fn required<T>(result: Result<T, Refusal>, path: &Path, gaps: &mut Gaps) -> Option<T> {
    result.map_err(|refusal| gaps.add(path, refusal)).ok()
}

/// The bytes of a file whose content rows may show.
pub fn read(query: &Query<'_>, path: &Path, bytes_max: u64) -> Result<Vec<u8>, Refusal> {
    content(&query.open(path)?, bytes_max)
}

/// As [`read`], as the text of cells.
pub fn read_text(query: &Query<'_>, path: &Path, bytes_max: u64) -> Result<String, Refusal> {
    Ok(text(&read(query, path, bytes_max)?))
}

/// The bytes that the file had when it was opened.
pub fn content(opened: &RegularFile, bytes_max: u64) -> Result<Vec<u8>, Refusal> {
    let size = opened.stat.st_size.unsigned_abs();
    if size > bytes_max {
        return Err("too_large");
    }
    let mut bytes = Vec::with_capacity(size as usize);
    let read = (&opened.file).take(size).read_to_end(&mut bytes);
    read.map(|_| bytes).map_err(|error| code_of_io(&error))
}

/// A path as the text of a cell.
pub fn shown(path: impl AsRef<OsStr>) -> String {
    text(path.as_ref().as_bytes())
}

pub fn path_of(bytes: &[u8]) -> &Path {
    Path::new(OsStr::from_bytes(bytes))
}

/// Whether `changed_since` lets a file pass that changed at this time.
pub fn is_recent(query: &Query<'_>, changed_ms: i64) -> bool {
    query
        .changed_since_ms
        .is_none_or(|since_ms| changed_ms >= since_ms)
}

impl Folder {
    pub fn open(query: &Query<'_>, path: &Path) -> Result<Folder, Refusal> {
        let (path, handle) = match query.fence.open_folder(path) {
            Err("symlink" | "not_a_folder" | "invalid_path" | "outside_policy") => {
                let real = query.fence.resolve(path)?;
                let handle = query.fence.open_folder(&real)?;
                (real, handle)
            }
            opened => (path.components().collect(), opened?),
        };
        Ok(Folder { path, handle })
    }

    /// The names and types of the entries, sorted.
    pub fn entries(&self, gaps: &mut Gaps) -> Vec<(OsString, FileType)> {
        let mut entries = Vec::new();
        required(list(self.handle.as_fd(), &mut entries), &self.path, gaps);
        entries.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        entries
    }

    /// Looks at an entry without following it.
    pub fn stat(&self, query: &Query<'_>, name: &OsStr) -> Result<Stat, Refusal> {
        self.check_share(query, name)?;
        statat(
            &self.handle,
            name,
            AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT,
        )
        .map_err(code)
    }

    /// Refuses an entry that is the mount point of a share that does not answer.
    pub fn check_share(&self, query: &Query<'_>, name: &OsStr) -> Result<(), Refusal> {
        match self.share(query, name) {
            Some(point) => query.fence.check_answers(point),
            None => Ok(()),
        }
    }

    /// The entry's path, if a share is mounted on it.
    pub fn share<'a>(&self, query: &'a Query<'_>, name: &OsStr) -> Option<&'a PathBuf> {
        let mut points = query.fence.mounts().remote().iter();
        points.find(|point| point.file_name() == Some(name) && point.parent() == Some(&self.path))
    }
}

fn list(folder: BorrowedFd<'_>, entries: &mut Vec<(OsString, FileType)>) -> Result<(), Refusal> {
    let handle = folder.try_clone_to_owned().map_err(|error| code_of_io(&error))?;
    for entry in Dir::new(handle).map_err(code)? {
        let entry = entry.map_err(code)?;
        let name = OsStr::from_bytes(entry.file_name().to_bytes());
        if entries.len() == FOLDER_ENTRIES_MAX {
            return Err("too_many");
        }
        if name != "." && name != ".." {
            entries.push((name.to_owned(), entry.file_type()));
        }
    }
    Ok(())
}

/// Finds the files and links that fit a pattern beneath `base`. In the pattern, `*` stands for any part of one name.
pub fn find(query: &Query<'_>, base: &Path, pattern: &str, gaps: &mut Gaps) -> Vec<Node> {
    let (mut paths, mut nodes) = (vec![base.to_owned()], Vec::new());
    let mut parts = Path::new(pattern).components().peekable();
    while let Some(part) = parts.next() {
        let is_last = parts.peek().is_none();
        let is_literal = !part.as_os_str().as_bytes().contains(&b'*');
        if is_literal && !(is_last && matches!(part, Component::Normal(_))) {
            paths.iter_mut().for_each(|path| path.push(part));
            continue;
        }
        for path in std::mem::take(&mut paths) {
            let Some(folder) = present(Folder::open(query, &path), &path, gaps) else {
                continue;
            };
            let entries = match is_literal {
                true => vec![(part.as_os_str().to_owned(), FileType::Unknown)],
                false => folder.entries(gaps),
            };
            for (name, kind) in entries {
                if !name_fits(part.as_os_str().as_bytes(), name.as_bytes()) {
                    continue;
                }
                if paths.len() + nodes.len() >= MATCHES_MAX {
                    gaps.add(&folder.path, "too_many");
                    break;
                }
                if !is_last {
                    paths.extend((kind != FileType::RegularFile).then(|| path.join(name)));
                    continue;
                }
                let found = folder.path.join(&name);
                let stat = present(folder.stat(query, &name), &found, gaps);
                nodes.extend(stat.map(|stat| Node {
                    path: found,
                    stat,
                    is_behind_link: folder.path != path,
                }));
            }
        }
    }
    nodes.retain(|node| node.kind() != FileType::Directory);
    nodes
}

impl Node {
    pub fn kind(&self) -> FileType {
        FileType::from_raw_mode(self.stat.st_mode)
    }

    pub fn name(&self) -> String {
        self.path.file_name().map(shown).unwrap_or_default()
    }

    /// Opens the file that the entry is or leads to, and gives its path without links.
    ///
    /// `reader` is the account that controls the entry. With a link, it could make the agent show a file that it may not
    /// read itself, such as `/etc/shadow`. Such a file is refused as `foreign_link`.
    pub fn open(&self, query: &Query<'_>, reader: Option<u32>) -> Result<(PathBuf, RegularFile), Refusal> {
        let is_link = self.kind() == FileType::Symlink;
        let real = if is_link {
            query.fence.resolve(&self.path)?
        } else {
            self.path.clone()
        };
        let opened = query.fence.open_file(&real)?;
        if (is_link || self.is_behind_link)
            && reader.is_some_and(|uid| !may_read(query, uid, &real, &opened.stat))
        {
            return Err("foreign_link");
        }
        let opened = match query.secrets {
            Some(check) => check(self.path.as_os_str().as_bytes(), opened)?,
            None => opened,
        };
        Ok((real, opened))
    }

    /// When the entry changed, or the file that it leads to.
    pub fn changed_ms(&self, opened: Option<&RegularFile>) -> i64 {
        changed_ms(&self.stat).max(opened.map_or(i64::MIN, |opened| changed_ms(&opened.stat)))
    }
}

/// Whether an account owns the file, or everybody may read it. Groups and ACLs are not considered.
pub fn may_read(query: &Query<'_>, uid: u32, path: &Path, stat: &Stat) -> bool {
    let allows = |stat: &Stat, bit: u32| stat.st_uid == uid || stat.st_mode & bit != 0;
    let may_pass = |folder: &Path| match query.fence.open_folder(folder) {
        Ok(folder) => fstat(folder).is_ok_and(|stat| allows(&stat, 0o001)),
        // These are the folders above a root of the policy.
        Err(refusal) => refusal == "outside_policy",
    };
    uid == 0 || stat.st_uid == uid || (allows(stat, 0o004) && path.ancestors().skip(1).all(may_pass))
}
