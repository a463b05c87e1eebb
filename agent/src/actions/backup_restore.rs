//! `backup.restore`: brings files back from a restic repository of the host's own configuration.
//!
//! Everything is restored into staging folders and verified before the first file is replaced. See
//! docs/design/adr/0079-staged-restores.md.

mod install;
mod restic;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use host::ActionError;
use host::confined::Fence;
use host::threads::blocking;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

use self::install::{Installer, Staging, copy_access};
use self::restic::{Restic, Snapshot};
use super::{output, parameters};
use crate::backup::Repository;
use crate::context::{Context, Environment};

/// Restores take turns, because their staging folders have one name.
static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

type Parameters = catalogue::backup::Restore<Timestamp>;

#[derive(Serialize)]
struct Output<'a> {
    host: &'a str,
    snapshot: String,
    restored_from: Timestamp,
    restored_files: u64,
    restored_bytes: u64,
}

/// The paths that share their nearest existing folder.
struct Group {
    folder: PathBuf,
    paths: Vec<PathBuf>,
    staging: Staging,
}

/// # Errors
/// Only an error while files are moved into place is uncertain. After any other, no file was replaced.
pub(super) async fn run(context: Context) -> Result<Value, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters)?;
    if parameters.paths.as_ref().is_some_and(Vec::is_empty) {
        return Err(ActionError::new(
            "invalid_parameters",
            "`paths` is empty: leave it out to restore the whole backup",
        ));
    }
    let environment = context.environment;
    let repository = choose_repository(&environment.backups, parameters.repository.as_deref())?;
    let restic = Restic::new(repository, &context.cancel)?;
    let host = repository
        .host
        .clone()
        .unwrap_or_else(|| rustix::system::uname().nodename().to_string_lossy().into_owned());
    let snapshot = choose_snapshot(restic.snapshots(&host).await?, &parameters, &host)?;
    let paths = parameters.paths.unwrap_or_else(|| snapshot.paths.clone());

    let _turn = context
        .cancel
        .run_until_cancelled(TURN.lock())
        .await
        .ok_or_else(ActionError::cancelled)?;
    let groups = blocking({
        let environment = environment.clone();
        move || prepare(&paths, &environment)
    })
    .await?;
    let staged = async {
        for group in &groups {
            restic
                .restore(&snapshot, &group.paths, &group.staging.content())
                .await?;
        }
        Ok::<(), ActionError>(())
    }
    .await;
    // An older journal would let the agent repeat actions.
    let kept = [environment.state_dir.clone(), repository.config_file.clone()];
    let roots = snapshot.paths.clone();
    // Removing the staging folders blocks too, so they also go to the thread after a failure.
    let installed = blocking(move || {
        staged?;
        groups.iter().try_for_each(|group| group.check(&roots))?;
        let mut installer = Installer::new(&kept, context.cancel);
        for group in &groups {
            group
                .install(&mut installer)
                .map_err(|error| ActionError::io("the restore may be incomplete", &error).uncertain())?;
        }
        if installer.files == 0 {
            let message = "the snapshot has no file in these paths: check them, or give an earlier `point`";
            return Err(ActionError::new("not_found", message));
        }
        Ok(installer)
    })
    .await?;
    output::to_json(Output {
        host: &environment.agent_id,
        snapshot: snapshot.id,
        restored_from: snapshot.time,
        restored_files: installed.files,
        restored_bytes: installed.bytes,
    })
}

fn choose_repository<'a>(
    all: &'a BTreeMap<String, Repository>,
    name: Option<&str>,
) -> Result<&'a Repository, ActionError> {
    let chosen = match name {
        Some(name) => all.get(name),
        None => all.values().next().filter(|_| all.len() == 1),
    };
    chosen.ok_or_else(|| {
        let names: Vec<_> = all.keys().map(String::as_str).collect();
        let message = match names.is_empty() {
            true => "this host has no backup repository: add a `[backup.NAME]` to its agent.toml".to_owned(),
            false => format!("`repository` must be one of this host's: {}", names.join(", ")),
        };
        ActionError::new("no_repository", message)
    })
}

/// The newest snapshot that is not after the point and covers all named paths.
fn choose_snapshot(
    snapshots: Vec<Snapshot>,
    parameters: &Parameters,
    host: &str,
) -> Result<Snapshot, ActionError> {
    let point = parameters.point;
    let why_none = match snapshots.iter().map(|snapshot| snapshot.time).min() {
        None => format!("the repository has no snapshot of {host:?}: check `host` in agent.toml"),
        Some(oldest) if oldest > point => format!("the oldest snapshot is from {oldest}, after {point}"),
        Some(_) => format!("no snapshot up to {point} covers all of `paths`: see `restic snapshots`"),
    };
    let covers = |snapshot: &Snapshot| {
        parameters
            .paths
            .iter()
            .flatten()
            .all(|path| snapshot.paths.iter().any(|root| path.starts_with(root)))
    };
    snapshots
        .into_iter()
        .filter(|snapshot| snapshot.time <= point && covers(snapshot))
        .max_by_key(|snapshot| snapshot.time)
        .ok_or_else(|| ActionError::new("not_found", why_none))
}

/// Checks the paths against the host's policy, and makes the staging folders.
fn prepare(paths: &[PathBuf], environment: &Environment) -> Result<Vec<Group>, ActionError> {
    let fence = Fence::new(&environment.roots);
    let state_dir = environment
        .state_dir
        .canonicalize()
        .map_err(|error| ActionError::io("finding the state folder", &error))?;
    let paths: BTreeSet<PathBuf> = paths.iter().map(|path| path.components().collect()).collect();
    let mut groups: Vec<Group> = Vec::new();
    for path in &paths {
        if !fence.holds(path) || path.starts_with(&state_dir) {
            let message = format!(
                "this host's policy does not allow restoring {}: give `paths` within its `roots`",
                path.display()
            );
            return Err(ActionError::new("denied", message));
        }
        if path.ancestors().skip(1).any(|above| paths.contains(above)) {
            continue;
        }
        let (folder, handle) = nearest_folder(&fence, path)?;
        if let Some(group) = groups.iter_mut().find(|group| group.folder == folder) {
            group.paths.push(path.clone());
            continue;
        }
        let staging = Staging::create(handle)
            .map_err(|error| ActionError::io(&format!("writing in {}", folder.display()), &error))?;
        groups.push(Group {
            folder: folder.to_owned(),
            paths: vec![path.clone()],
            staging,
        });
    }
    Ok(groups)
}

fn nearest_folder<'a>(fence: &Fence, path: &'a Path) -> Result<(&'a Path, std::fs::File), ActionError> {
    match (fence.open_folder(path), path.parent()) {
        (Ok(handle), _) => Ok((path, handle.into())),
        (Err("not_found" | "not_a_folder"), Some(parent)) if fence.holds(parent) => {
            nearest_folder(fence, parent)
        }
        (Err(code), _) => Err(ActionError::new(
            code,
            format!(
                "{} must be a folder that is not behind a symbolic link",
                path.display()
            ),
        )),
    }
}

fn is_mount_point(path: &Path) -> bool {
    let device = |path: &Path| Some(rustix::fs::lstat(path).ok()?.st_dev);
    matches!((device(path), path.parent().and_then(device)), (Some(own), Some(above)) if own != above)
}

impl Group {
    fn staged(&self, path: &Path) -> PathBuf {
        self.staging
            .content()
            .join(path.strip_prefix("/").unwrap_or(path))
    }

    /// restic succeeds even if a path matches nothing. A staged link must not pass for a folder.
    fn check(&self, snapshot_roots: &[PathBuf]) -> Result<(), ActionError> {
        let metadata = |path: &Path| self.staged(path).symlink_metadata();
        for path in &self.paths {
            let mut folders = path.ancestors().skip(usize::from(*path != self.folder));
            if metadata(path).is_err()
                || !folders.all(|folder| metadata(folder).is_ok_and(|found| found.is_dir()))
            {
                let message = format!(
                    "{} is missing from the snapshot, or is a folder on the host but not in the snapshot",
                    path.display()
                );
                return Err(ActionError::new("not_found", message));
            }
            // With `--one-file-system`, a snapshot of the folder above has only the empty mount point.
            let is_empty = self
                .staged(path)
                .read_dir()
                .is_ok_and(|mut entries| entries.next().is_none());
            if is_empty && is_mount_point(path) && !snapshot_roots.contains(path) {
                let message = format!(
                    "the snapshot has only the empty mount point {}: give the `point` of a snapshot of that file system",
                    path.display()
                );
                return Err(ActionError::new("not_found", message));
            }
        }
        Ok(())
    }

    fn install(&self, installer: &mut Installer) -> io::Result<()> {
        let (source, destination) = (self.staged(&self.folder), &self.staging.destination);
        // Without this, a power cut could leave empty files in place of the old ones.
        rustix::fs::syncfs(destination)?;
        installer.merge(&source, destination, &self.folder)?;
        // A snapshot has no owner and mode for `/`.
        if self.paths.contains(&self.folder) && self.folder.parent().is_some() {
            copy_access(&source.metadata()?, destination)?;
        }
        Ok(rustix::fs::syncfs(destination)?)
    }
}
