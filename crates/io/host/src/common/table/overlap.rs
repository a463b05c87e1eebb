//! Lists each file once where the `paths` of a query overlap, as they do if one is a link into another.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use catalogue::table::files::File;

use super::Query;

/// Bounds the agent's memory. Further files of an overlap are listed twice.
const LISTED_MAX: usize = 100_000;

/// Remembers only the files of the overlap.
#[derive(Default)]
pub(crate) struct Overlap {
    /// The real paths of the roots that lie within another root.
    inner_roots: BTreeSet<PathBuf>,
    listed: RefCell<BTreeSet<String>>,
}

impl Overlap {
    pub(crate) fn of(query: &Query<'_>) -> Overlap {
        // A check of the whole host has nested paths, and avoids repeats by its choice of folders.
        if query.enters.is_some() {
            return Overlap::default();
        }
        // A path that cannot be resolved gives no rows.
        let mut roots = Vec::from_iter(
            query
                .paths
                .iter()
                .filter_map(|path| query.fence.resolve(path).ok()),
        );
        roots.sort();
        let (mut overlap, mut outer) = (Overlap::default(), None);
        for root in roots {
            if outer.as_ref().is_some_and(|outer| root.starts_with(outer)) {
                overlap.inner_roots.insert(root);
            } else {
                outer = Some(root);
            }
        }
        overlap
    }

    /// Whether this file was passed before.
    pub(crate) fn is_repeated(&self, row: &File) -> bool {
        let mut folders = Path::new(&row.path).ancestors();
        if self.inner_roots.is_empty() || !folders.any(|folder| self.inner_roots.contains(folder)) {
            return false;
        }
        let exact_path = row.path_base64.as_ref().unwrap_or(&row.path);
        let mut listed = self.listed.borrow_mut();
        match listed.len() < LISTED_MAX {
            true => !listed.insert(exact_path.clone()),
            false => listed.contains(exact_path),
        }
    }
}
