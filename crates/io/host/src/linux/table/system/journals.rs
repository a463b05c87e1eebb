//! Where journald keeps its files.

use std::path::{Path, PathBuf};

use super::disk;
use crate::journal::{FOLDERS, is_file};
use crate::table::{Gaps, Query};

/// The files of all journals, the newest first: also those of namespaces, of earlier machine ids and of other hosts.
/// Each comes with the time of its last change.
pub fn journal_files(query: &Query<'_>, gaps: &mut Gaps) -> Vec<(PathBuf, i64)> {
    let mut nodes = Vec::new();
    for folder in FOLDERS {
        for pattern in ["*", "*/*"] {
            nodes.extend(disk::find(query, Path::new(folder), pattern, gaps));
        }
    }
    nodes.retain(|node| is_file(&node.path));
    nodes.sort_by_key(|node| std::cmp::Reverse((node.stat.st_mtime, node.path.clone())));
    nodes.dedup_by(|one, other| one.path == other.path);
    nodes
        .iter()
        .map(|node| (node.path.clone(), node.changed_ms(None)))
        .collect()
}
