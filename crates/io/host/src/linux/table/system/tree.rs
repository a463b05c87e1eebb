//! Walks all entries beneath a folder, also folders and links, and across local mounts.
//!
//! Unlike [`crate::walk`], it looks at no entry by itself, so a search by names costs one system call for many files.

use std::ffi::OsStr;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use catalogue::table::Row;
use rustix::fs::FileType;

use super::disk::{Folder, present};
use crate::confined::open_folder_in;
use crate::table::{Query, Rows, Stop};
use crate::{ActionError, Refusal};

/// Folders that are nested deeper are gaps.
const DEPTH_MAX: usize = 128;

/// Takes an entry of a folder. Returns whether to enter it, if it is a folder.
pub type Visit<'a, R> = &'a mut dyn FnMut(&mut Rows<'_, R>, &Folder, &OsStr) -> Result<bool, Stop>;

/// Where to start for a path that the query names: the path, or the policy's roots beneath it.
pub fn starts<R: Row>(query: &Query<'_>, rows: &mut Rows<'_, R>, wanted: &Path) -> Vec<PathBuf> {
    match query.fence.narrow(wanted) {
        (roots, Some(refusal @ "partly_outside_policy")) => {
            rows.gap(wanted, refusal);
            roots
        }
        // `*` stands for all containers.
        (roots, None) if !roots.is_empty() => roots,
        _ => vec![wanted.to_owned()],
    }
}

/// Visits `depth` levels of entries, or all. No link is followed, and a share is a gap.
pub fn walk<R: Row>(
    query: &Query<'_>,
    rows: &mut Rows<'_, R>,
    top: Folder,
    depth: Option<usize>,
    visit: Visit<'_, R>,
) -> Result<(), Stop> {
    if depth == Some(0) {
        return Ok(());
    }
    let mut levels = vec![(top.entries(rows.gaps()).into_iter(), top)];
    let mut visited = 0;
    loop {
        let level = levels.len();
        let Some((entries, folder)) = levels.last_mut() else {
            return Ok(());
        };
        let Some((name, kind)) = entries.next() else {
            levels.pop();
            continue;
        };
        if query.cancel.is_cancelled() {
            return Err(ActionError::cancelled().into());
        }
        visited += 1;
        let may_be_folder = matches!(kind, FileType::Directory | FileType::Unknown);
        if !(visit(rows, folder, &name)? && may_be_folder) || depth == Some(level) {
            continue;
        }
        if query
            .enters
            .is_some_and(|enters| !enters(&folder.path.join(&name), std::mem::take(&mut visited)))
        {
            continue;
        }
        match enter(query, folder, &name, level) {
            // An entry of unknown type may be a link. The kernel's own files are no data of the host.
            Err("symlink" | "pseudo_filesystem") => {}
            entered => {
                if let Some(inner) = present(entered, &folder.path.join(&name), rows.gaps()) {
                    levels.push((inner.entries(rows.gaps()).into_iter(), inner));
                }
            }
        }
    }
}

fn enter(query: &Query<'_>, folder: &Folder, name: &OsStr, level: usize) -> Result<Folder, Refusal> {
    if level >= DEPTH_MAX {
        return Err("too_deep");
    }
    if folder.share(query, name).is_some() {
        return Err("other_mount");
    }
    let path = folder.path.join(name);
    let handle = match open_folder_in(folder.handle.as_fd(), name.as_bytes()) {
        Err("other_mount") => query.fence.open_folder(&path)?,
        opened => opened?,
    };
    Ok(Folder { path, handle })
}
