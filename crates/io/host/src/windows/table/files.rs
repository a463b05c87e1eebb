//! The table `files`.

use std::ops::ControlFlow;

use catalogue::table::Row;
use catalogue::table::files::File;

use super::{LinkedFolders, Overlap, Query, Rows, Stop, hash_of};
use crate::confined::Node;
use crate::files::Stat;
use crate::owners::Owners;
use crate::path::bytes_of;
use crate::times::changed_ms;
use crate::walk::each_node;
use crate::{ActionError, ExactPath, Refusal};

pub(super) fn read(query: &Query<'_>, rows: &mut Rows<'_, File>) -> Result<(), Stop> {
    let (owners, search, overlap) = (Owners::read(), query.search(), Overlap::of(query));
    let linked = LinkedFolders::find(query, read, rows.gaps())?;
    for wanted in &search.roots {
        let (starts, refusal) = query.fence.narrow(wanted);
        match refusal {
            Some(code) if starts.is_empty() => rows.missing(wanted, code),
            Some(code) => rows.gap(wanted, code),
            None => {}
        }
        for start in starts {
            match query.fence.open(&start).and_then(|top| {
                visit(query, rows, top, search.depth, |rows, node, stat| {
                    add(query, &owners, &linked, &overlap, rows, node, stat)
                })
            }) {
                Ok(outcome) => outcome?,
                Err(code) => rows.missing(&start, code),
            }
        }
    }
    Ok(())
}

/// Passes the recent entries of a folder to `add`, or else `top` itself. The outer error says why `top` cannot be read.
pub(super) fn visit<R: Row>(
    query: &Query<'_>,
    rows: &mut Rows<'_, R>,
    top: Node,
    depth: Option<usize>,
    add: impl Fn(&mut Rows<'_, R>, &Node, &Stat) -> Result<(), Stop>,
) -> Result<Result<(), Stop>, Refusal> {
    let add = |rows: &mut Rows<'_, R>, node: &Node| {
        let stat = node.stat()?;
        Ok(if query.is_recent(changed_ms(&stat)) {
            add(rows, node, &stat)
        } else {
            Ok(())
        })
    };
    if !top.metadata.is_dir() || depth == Some(0) {
        return add(rows, &top);
    }
    let ended = each_node(top, depth, |path, node| {
        match node.and_then(|node| add(rows, node)) {
            _ if query.cancel.is_cancelled() => return ControlFlow::Break(ActionError::cancelled().into()),
            Ok(Err(stop)) => return ControlFlow::Break(stop),
            Ok(Ok(())) | Err("not_found") => {}
            Err(code) => rows.gap(path, code),
        }
        ControlFlow::Continue(true)
    })?;
    Ok(ended.break_value().map_or(Ok(()), Err))
}

fn add(
    query: &Query<'_>,
    owners: &Owners,
    linked: &LinkedFolders,
    overlap: &Overlap,
    rows: &mut Rows<'_, File>,
    node: &Node,
    stat: &Stat,
) -> Result<(), Stop> {
    let ExactPath { path, path_base64 } = ExactPath::new(&bytes_of(&node.path));
    let (user, groupname) = os::owners(&node.handle)
        .ok()
        .map(|(user, group)| (owners.name(&user), owners.name(&group)))
        .unzip();
    let kind = match &node.metadata {
        link if link.is_symlink() => "symlink",
        folder if folder.is_dir() => "directory",
        _ => "regular",
    };
    let mut row = File {
        mode: format!("{:04o}", stat.st_mode),
        user,
        groupname,
        size: stat.st_size.unsigned_abs(),
        changed_ms: changed_ms(stat),
        r#type: kind.to_owned(),
        linked_paths: linked.paths_of(&path),
        path,
        path_base64,
        filename: node
            .path
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned(),
        uid: stat.st_uid,
        gid: stat.st_gid,
        atime: stat.st_atime,
        mtime: stat.st_mtime,
        ctime: stat.st_ctime,
        btime: Some(stat.st_birthtime),
        inode: stat.st_ino,
        hard_links: stat.st_nlink,
        provenance: query.provenance(),
        ..File::default()
    };
    if overlap.is_repeated(&row) {
        return Ok(());
    }
    // As on Linux, an exact path is answered as it was written.
    if !query.wants("path", row.path.as_str())
        && let Some(written) = row
            .linked_paths
            .take()
            .into_iter()
            .flatten()
            .find(|path| query.wants("path", path.as_str()))
    {
        (row.path, row.path_base64) = (written, None);
    }
    let note = |code| rows.gap(&node.path, code);
    if kind == "symlink" {
        row.target = node
            .target()
            .map_err(note)
            .ok()
            .map(|target| target.display().to_string());
    } else if kind == "regular" && query.includes("hash") {
        (row.sha256, row.secret) = hash_of(query, &node.path).map_err(note).ok().unzip();
    }
    rows.push(row)
}
