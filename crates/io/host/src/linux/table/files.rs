//! The table `files`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use catalogue::sought::Place;
use catalogue::table::files::File;
use rustix::fs::{AtFlags, FileType, StatxFlags, readlinkat, statx};

use super::system::disk::{Folder, is_recent, present, shown};
use super::system::{traits, tree, users};
use super::{Gaps, LinkedFolders, Overlap, Query, Rows, Stop, hash_of, text};
use crate::confined::code;
use crate::times::changed_ms;
use crate::{ExactPath, Refusal};

struct Lister<'a> {
    query: &'a Query<'a>,
    users: BTreeMap<u32, String>,
    groups: BTreeMap<u32, String>,
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, File>) -> Result<(), Stop> {
    // Rows have the numbers, so they lack nothing where the policy keeps the names away.
    let unnamed = &mut Gaps::default();
    let lister = Lister {
        query,
        users: users::users(query, unnamed)
            .into_iter()
            .rev()
            .map(|user| (user.uid, user.name))
            .collect(),
        groups: users::groups(query, unnamed)
            .into_iter()
            .rev()
            .map(|group| (group.gid, group.name))
            .collect(),
    };
    let search = query.search();
    let depth = search.depth;
    let exact_paths = query.equals.get("path").into_iter().flatten();
    let mut unlisted = BTreeSet::from_iter(exact_paths.filter_map(serde_json::Value::as_str));
    let overlap = Overlap::of(query);
    let linked = match unlisted.is_empty() {
        true => LinkedFolders::find(query, read, rows.gaps())?,
        // Only the exact paths can give rows, and each is looked up below.
        false => LinkedFolders::default(),
    };
    let mut push = |rows: &mut Rows<'_, File>, mut row: File| {
        if overlap.is_repeated(&row) {
            return Ok(());
        }
        row.linked_paths = linked.paths_of(&row.path);
        unlisted.remove(row.path.as_str());
        rows.push(row)
    };
    for wanted in &search.roots {
        for start in tree::starts(query, rows, wanted) {
            match Folder::open(query, &start) {
                Ok(top) if depth != Some(0) => {
                    // The walk lists only what the folder holds.
                    let mut sought = query.sought.iter().flat_map(|sought| &sought.paths);
                    if sought.any(|path| Path::new(path) == top.path) {
                        let row = lister.row(&top, OsStr::new("."), rows.gaps());
                        if let Some(Some(row)) = present(row, &top.path, rows.gaps()) {
                            push(rows, row)?;
                        }
                    }
                    tree::walk(query, rows, top, depth, &mut |rows, folder, name| {
                        let row = lister.row(folder, name, rows.gaps());
                        if let Some(Some(row)) = present(row, &folder.path.join(name), rows.gaps()) {
                            push(rows, row)?;
                        }
                        Ok(true)
                    })?;
                }
                Err(refusal) if !matches!(refusal, "not_a_folder" | "not_found") => {
                    rows.missing(&start, refusal);
                }
                opened => match lister.named(&start, opened.ok(), rows.gaps()) {
                    Ok(Some(row)) => push(rows, row)?,
                    Ok(None) => {}
                    Err(refusal) => rows.missing(&start, refusal),
                },
            }
        }
    }
    // Those rows have real paths, but people also ask for `/bin/sh` where `/bin` is a link.
    for path in unlisted {
        let is_searched = search.reaches(Place {
            text: path,
            is_whole_path: true,
        });
        let row = lister.named(Path::new(path), None, rows.gaps());
        match present(row, Path::new(path), rows.gaps()).flatten() {
            Some(row) if is_searched => rows.push(File {
                path: path.to_owned(),
                path_base64: None,
                ..row
            })?,
            Some(_) => rows.gap(Path::new(path), "outside_roots"),
            None => {}
        }
    }
    Ok(())
}

impl Lister<'_> {
    /// The row of a path itself. `folder` is the path, if that is a folder.
    fn named(&self, path: &Path, folder: Option<Folder>, gaps: &mut Gaps) -> Result<Option<File>, Refusal> {
        if let Some(folder) = folder {
            return self.row(&folder, OsStr::new("."), gaps);
        }
        let (parent, name) = path.parent().zip(path.file_name()).ok_or("not_found")?;
        self.row(&Folder::open(self.query, parent)?, name, gaps)
    }

    /// `None`: the query does not want the entry.
    fn row(&self, folder: &Folder, name: &OsStr, gaps: &mut Gaps) -> Result<Option<File>, Refusal> {
        let stat = folder.stat(self.query, name)?;
        let kind = FileType::from_raw_mode(stat.st_mode);
        if !is_recent(self.query, changed_ms(&stat)) || !self.query.wants("type", type_name(kind)) {
            return Ok(None);
        }
        let whole: PathBuf = folder.path.join(name).components().collect();
        let ExactPath { path, path_base64 } = ExactPath::new(whole.as_os_str().as_bytes());
        // Old kernels and some file systems have no time of birth.
        let flags = AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT;
        let extended = statx(&folder.handle, name, flags, StatxFlags::BTIME).ok();
        let born = extended.filter(|born| born.stx_mask & StatxFlags::BTIME.bits() != 0);
        let mut row = File {
            mode: format!("{:04o}", stat.st_mode & 0o7777),
            user: self.users.get(&stat.st_uid).cloned(),
            size: stat.st_size.unsigned_abs(),
            changed_ms: changed_ms(&stat),
            r#type: type_name(kind).to_owned(),
            path,
            path_base64,
            filename: whole.file_name().map(shown).unwrap_or_default(),
            uid: stat.st_uid,
            gid: stat.st_gid,
            groupname: self.groups.get(&stat.st_gid).cloned(),
            atime: stat.st_atime,
            mtime: stat.st_mtime,
            ctime: stat.st_ctime,
            btime: born.map(|born| born.stx_btime.tv_sec),
            inode: stat.st_ino,
            hard_links: u32::try_from(stat.st_nlink).unwrap_or(u32::MAX),
            traits: self
                .query
                .includes("traits")
                .then(|| traits::of(folder, name, &stat, extended.as_ref(), gaps)),
            ..File::default()
        };
        if kind == FileType::Symlink {
            let target = readlinkat(&folder.handle, name, Vec::new()).map_err(code);
            row.target = present(target, &whole, gaps).map(|target| text(target.as_bytes()));
        }
        if kind == FileType::RegularFile && self.query.includes("hash") {
            (row.sha256, row.secret) = present(hash_of(self.query, &whole), &whole, gaps).unzip();
        }
        Ok(Some(row))
    }
}

fn type_name(kind: FileType) -> &'static str {
    match kind {
        FileType::RegularFile => "regular",
        FileType::Directory => "directory",
        FileType::Symlink => "symlink",
        FileType::Fifo => "fifo",
        FileType::Socket => "socket",
        FileType::CharacterDevice => "character",
        FileType::BlockDevice => "block",
        FileType::Unknown => "unknown",
    }
}
