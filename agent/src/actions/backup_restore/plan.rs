//! What a restore would take from which snapshot. `backup.plan` shows it, and `backup.restore` carries it out.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use catalogue::backup::{self, NamedSnapshot, Outdated, RESTORE_SNAPSHOTS_MAX};
use host::ActionError;
use host::confined::Fence;
use host::threads::blocking;
use jiff::Timestamp;

use super::Parameters;
use super::restic::{Restic, Snapshot};
use super::selection::{Piece, select};
use crate::actions::output::Listing;
use crate::context::{Context, Environment};

/// The paths that an output names for one snapshot, and their size.
const PATHS_NAMED: (usize, usize) = (10, 400);

pub(super) struct Plan {
    /// In the order of their paths.
    pub pieces: Vec<Piece>,
    /// Outdated pieces that the parameters skip.
    pub skipped: Vec<Piece>,
}

impl Plan {
    pub async fn make(
        restic: &Restic<'_>,
        parameters: &Parameters,
        context: &Context,
    ) -> Result<Plan, ActionError> {
        let named = parameters.paths.as_deref().map(outermost);
        if named.as_ref().is_some_and(Vec::is_empty) {
            return Err(ActionError::new(
                "invalid_parameters",
                "`paths` is empty: leave it out to restore the whole backup",
            ));
        }
        let wanted = named.clone().unwrap_or_else(|| vec![PathBuf::from("/")]);
        let pieces = select(restic, candidates(restic, parameters).await?, &wanted).await?;
        let (environment, outdated) = (context.environment.clone(), parameters.outdated);
        let plan = blocking(move || {
            let fence = Fence::new(&environment.roots);
            for path in named.iter().flatten() {
                check_policy(&fence, path, &environment)?;
                check_covered(&fence, path, &pieces)?;
            }
            let plan = Plan::of(pieces, outdated)?;
            for piece in &plan.pieces {
                check_policy(&fence, &piece.path, &environment)?;
            }
            Ok(plan)
        })
        .await?;
        plan.check_snapshots(parameters.snapshots.as_deref())?;
        Ok(plan)
    }

    fn of(mut pieces: Vec<Piece>, outdated: Outdated) -> Result<Plan, ActionError> {
        let is_deleted = |piece: &Piece| piece.is_missing_later && piece.path.symlink_metadata().is_err();
        pieces.retain(|piece| !(piece.is_outdated && is_deleted(piece)));
        let (skipped, pieces): (Vec<_>, Vec<_>) = pieces
            .into_iter()
            .partition(|piece| piece.is_outdated && outdated != Outdated::Restore);
        match skipped.first().filter(|_| outdated == Outdated::Fail) {
            None => Ok(Plan { pieces, skipped }),
            Some(piece) => Err(ActionError::new(
                "outdated",
                format!(
                    "some or all of {} is only in a snapshot from {} ({} old), while other paths have much newer \
                     ones: give `outdated: skip` or `outdated: restore`, or narrower `paths`",
                    piece.path.display(),
                    piece.snapshot.time,
                    age(piece.snapshot.time)
                ),
            )),
        }
    }

    /// People approve `snapshots`, so these must be exactly what is restored.
    fn check_snapshots(&self, named: Option<&[NamedSnapshot<Timestamp>]>) -> Result<(), ActionError> {
        let chosen = self
            .pieces
            .iter()
            .map(|piece| (&piece.snapshot.id, piece.snapshot.time));
        let chosen: BTreeSet<_> = chosen.collect();
        if chosen.len() > RESTORE_SNAPSHOTS_MAX {
            let message = format!(
                "the paths are in {} snapshots; the limit is {RESTORE_SNAPSHOTS_MAX}: give narrower `paths`",
                chosen.len()
            );
            return Err(ActionError::new("limit", message));
        }
        let named = named.map(|named| BTreeSet::from_iter(named.iter().map(|one| (&one.id, one.time))));
        match named.is_none_or(|named| named == chosen) {
            true => Ok(()),
            false => Err(plan_changed()),
        }
    }
}

/// The snapshots of these pieces, the newest first.
pub(super) fn show(pieces: &[Piece]) -> Vec<backup::Snapshot> {
    let mut paths = BTreeMap::<_, Vec<&Path>>::new();
    for Piece { path, snapshot, .. } in pieces {
        paths.entry((snapshot.time, &snapshot.id)).or_default().push(path);
    }
    let show = |((time, id), paths): ((Timestamp, &String), Vec<&Path>)| {
        let mut listed = Listing::new(PATHS_NAMED.0, PATHS_NAMED.1);
        for path in &paths {
            listed.push(path.display().to_string());
        }
        backup::Snapshot {
            id: id.clone(),
            time: time.to_string(),
            age: Some(age(time)),
            more_paths: listed
                .truncated()
                .then(|| (paths.len() - listed.items().len()) as u64),
            paths: Some(listed.into_items()),
        }
    };
    paths
        .into_iter()
        .rev()
        .take(RESTORE_SNAPSHOTS_MAX)
        .map(show)
        .collect()
}

/// In whole minutes, or in whole hours from a day on.
fn age(time: Timestamp) -> String {
    let minutes = Timestamp::now().duration_since(time).as_mins().max(0) as u64;
    let minutes = if minutes < 24 * 60 {
        minutes
    } else {
        minutes / 60 * 60
    };
    values::format_duration(minutes * 60_000)
}

async fn candidates(restic: &Restic<'_>, parameters: &Parameters) -> Result<Vec<Snapshot>, ActionError> {
    let (host, point) = (restic.host(), parameters.point);
    let mut snapshots = restic.snapshots(&host).await?;
    let why_none = match snapshots.iter().map(|snapshot| snapshot.time).min() {
        None => format!("the repository has no snapshot of {host:?}: check `host` in agent.toml"),
        Some(oldest) => format!("the oldest snapshot is from {oldest}, after {point}"),
    };
    snapshots.retain(|snapshot| snapshot.time <= point);
    if snapshots.is_empty() {
        return Err(ActionError::new("not_found", why_none));
    }
    let Some(named) = &parameters.snapshots else {
        return Ok(snapshots);
    };
    if !named
        .iter()
        .all(|one| snapshots.iter().any(|snapshot| snapshot.id == one.id))
    {
        return Err(plan_changed());
    }
    // A backup that was made since the plan does not count.
    let newest = named.iter().map(|one| one.time).max().ok_or_else(plan_changed)?;
    snapshots.retain(|snapshot| snapshot.time <= newest);
    Ok(snapshots)
}

fn plan_changed() -> ActionError {
    ActionError::new(
        "changed",
        "`snapshots` are not the ones that these parameters choose now: run `backup.plan` again, with the same \
         `point`, `paths` and `outdated`",
    )
}

/// The paths in their plain form, without those that lie within others.
fn outermost(paths: &[PathBuf]) -> Vec<PathBuf> {
    let plain: BTreeSet<PathBuf> = paths.iter().map(|path| path.components().collect()).collect();
    let is_outermost = |path: &&PathBuf| !path.ancestors().skip(1).any(|above| plain.contains(above));
    plain.iter().filter(is_outermost).cloned().collect()
}

fn check_policy(fence: &Fence, path: &Path, environment: &Environment) -> Result<(), ActionError> {
    let state_dir = environment
        .state_dir
        .canonicalize()
        .map_err(|error| ActionError::io("finding the state folder", &error))?;
    if fence.holds(path) && !path.starts_with(&state_dir) {
        return Ok(());
    }
    let message = format!(
        "this host's policy does not allow restoring {}: give `paths` within its `roots`",
        path.display()
    );
    Err(ActionError::new("denied", message))
}

/// Fails if jobs back up only parts of a named path, and leave out a folder with files. It would stay ruined.
///
/// Single files and hidden folders do not count: ransom notes are new, and `folder/*` names no hidden ones.
fn check_covered(fence: &Fence, path: &Path, pieces: &[Piece]) -> Result<(), ActionError> {
    let inner = pieces.iter().map(|piece| piece.path.as_path());
    let inner: BTreeSet<&Path> = inner.filter(|inner| inner.starts_with(path)).collect();
    let between = inner.iter().flat_map(|inner| inner.ancestors());
    let between: BTreeSet<&Path> = between.filter(|folder| folder.starts_with(path)).collect();
    let is_left_out = |entry: &PathBuf| {
        !between.contains(&**entry)
            && entry
                .file_name()
                .is_some_and(|name| !name.as_encoded_bytes().starts_with(b"."))
            && fence.open_folder(entry).is_ok()
            && host::files::list(entry).is_ok_and(|mut entries| entries.next().is_some())
    };
    let left_out = between
        .iter()
        .filter(|folder| {
            !folder.ancestors().any(|above| inner.contains(above)) && fence.open_folder(folder).is_ok()
        })
        .flat_map(|folder| host::files::list(folder).into_iter().flatten().flatten())
        .find(is_left_out);
    match left_out.or(inner.is_empty().then(|| path.to_owned())) {
        None => Ok(()),
        Some(missing) => Err(ActionError::new(
            "not_found",
            format!(
                "no snapshot up to `point` has {}: give `paths` that `restic snapshots` lists",
                missing.display()
            ),
        )),
    }
}
