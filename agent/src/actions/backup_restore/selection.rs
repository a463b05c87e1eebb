//! Chooses the snapshot for each path, among those of all backup jobs of a host.
//!
//! A root is a path that a job names. Each root has its newest snapshot. Where roots lie within each other, the newer
//! snapshot wins, unless it lacks the inner root: jobs exclude what other jobs back up.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use host::ActionError;
use jiff::SignedDuration;

use super::restic::{Restic, Snapshot};

/// Data that is older than the newest by more than this is from a job that has stopped, or from a single backup by
/// hand. Monthly jobs are within it.
pub(super) const OUTDATED_AFTER: SignedDuration = SignedDuration::from_hours(35 * 24);

/// A path and its snapshot. Pieces that lie within it take precedence.
#[derive(Clone)]
pub(super) struct Piece {
    pub path: PathBuf,
    pub snapshot: Arc<Snapshot>,
    pub is_outdated: bool,
    /// A newer snapshot of a folder above lacks it, so it was excluded there or deleted.
    pub is_missing_later: bool,
}

/// `wanted` has no path within another. The pieces come in the order of their paths.
pub(super) async fn select(
    restic: &Restic<'_>,
    snapshots: Vec<Snapshot>,
    wanted: &[PathBuf],
) -> Result<Vec<Piece>, ActionError> {
    let roots = current_roots(restic, newest_by_root(snapshots, wanted)).await?;
    let mut pieces = Vec::new();
    for path in wanted {
        let covering = path.ancestors().find_map(|above| roots.get(above));
        let mut own = Vec::from_iter(covering.map(|root| Piece {
            path: path.clone(),
            ..root.clone()
        }));
        own.extend(within(&roots, path).map(|(_, root)| root.clone()));
        let newest = own.iter().map(|piece| piece.snapshot.time).max();
        for (at, piece) in own.iter().enumerate() {
            let inner = own[at + 1..].iter().map(|inner| inner.path.as_path());
            let inner: BTreeSet<_> = inner.take_while(|inner| inner.starts_with(&piece.path)).collect();
            if inner.is_empty() || has_more_than(restic, piece, &inner).await? {
                let behind = newest.map(|newest| newest.duration_since(piece.snapshot.time));
                pieces.push(Piece {
                    is_outdated: behind > Some(OUTDATED_AFTER),
                    ..piece.clone()
                });
            }
        }
    }
    Ok(pieces)
}

fn newest_by_root(mut snapshots: Vec<Snapshot>, wanted: &[PathBuf]) -> BTreeMap<PathBuf, Arc<Snapshot>> {
    snapshots.sort_by_key(|snapshot| snapshot.time);
    let mut newest = BTreeMap::new();
    for snapshot in snapshots.into_iter().map(Arc::new) {
        newest.extend(snapshot.paths.iter().map(|root| (root.clone(), snapshot.clone())));
    }
    newest.retain(|root, _| {
        wanted
            .iter()
            .any(|path| path.starts_with(root) || root.starts_with(path))
    });
    newest
}

/// Leaves out the roots that a newer snapshot of a folder above has too.
async fn current_roots(
    restic: &Restic<'_>,
    newest: BTreeMap<PathBuf, Arc<Snapshot>>,
) -> Result<BTreeMap<PathBuf, Piece>, ActionError> {
    let mut current = BTreeMap::<PathBuf, Piece>::new();
    // For each current root, the older roots within it that its snapshot has.
    let mut contained = BTreeMap::<&Path, BTreeSet<PathBuf>>::new();
    for (root, snapshot) in &newest {
        let above = root.ancestors().find_map(|above| current.get(above));
        if above
            .is_some_and(|above| above.snapshot.id == snapshot.id || contained[&*above.path].contains(root))
        {
            continue;
        }
        let piece = Piece {
            path: root.clone(),
            snapshot: snapshot.clone(),
            is_outdated: false,
            is_missing_later: above.is_some_and(|above| above.snapshot.time > snapshot.time),
        };
        current.insert(root.clone(), piece);
        let older = within(&newest, root).filter(|(_, other)| other.time < snapshot.time);
        let older: Vec<&Path> = older.map(|(inner, _)| inner.as_path()).collect();
        let has = contained.entry(root).or_default();
        for entry in restic.list(snapshot, &older).await? {
            // An empty folder does not count. `--one-file-system` and `--exclude 'folder/*'` leave one.
            let parent = entry.path.parent().map(Path::to_owned);
            let own = (!entry.is_folder()).then_some(entry.path);
            has.extend(
                parent
                    .into_iter()
                    .chain(own)
                    .filter(|path| older.binary_search(&&**path).is_ok()),
            );
        }
    }
    Ok(current)
}

/// Whether a piece has anything beside these paths within it.
async fn has_more_than(
    restic: &Restic<'_>,
    piece: &Piece,
    inner: &BTreeSet<&Path>,
) -> Result<bool, ActionError> {
    let is_inner = |path: &Path| path.ancestors().any(|above| inner.contains(above));
    let between = inner.iter().flat_map(|path| path.ancestors());
    let between: BTreeSet<_> = between
        .filter(|folder| folder.starts_with(&piece.path) && !is_inner(folder))
        .collect();
    let entries = restic
        .list(&piece.snapshot, &Vec::from_iter(between.iter().copied()))
        .await?;
    Ok(entries
        .iter()
        .any(|entry| !between.contains(&*entry.path) && !is_inner(&entry.path)))
}

/// The entries strictly within a folder. Paths sort by their components, so these follow it directly.
fn within<'a, T>(
    all: &'a BTreeMap<PathBuf, T>,
    folder: &'a Path,
) -> impl Iterator<Item = (&'a PathBuf, &'a T)> {
    all.range::<Path, _>((Bound::Excluded(folder), Bound::Unbounded))
        .take_while(move |(path, _)| path.starts_with(folder))
}
