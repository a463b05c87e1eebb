//! `backup.plan` and `backup.restore`: bring files back from a restic repository of the host's own configuration.
//!
//! Everything is restored into staging folders and verified before the first file is replaced. See
//! docs/design/adr/0079-staged-restores.md.

mod group;
mod holes;
mod install;
mod plan;
mod restic;
mod selection;

use std::collections::BTreeMap;

use host::ActionError;
use host::confined::Fence;
use host::threads::blocking;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

use self::install::Installer;
use self::plan::{Plan, Shown, show};
use self::restic::Restic;
use super::{output, parameters};
use crate::backup::Repository;
use crate::context::Context;

/// Restores take turns, because their staging folders have one name.
static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Those of `backup.plan` are a part of these.
type Parameters = catalogue::backup::Restore<Timestamp>;

#[derive(Serialize)]
struct Planned<'a> {
    host: &'a str,
    snapshots: Vec<Shown>,
    skipped: Vec<Shown>,
}

#[derive(Serialize)]
struct Restored<'a> {
    #[serde(flatten)]
    planned: Planned<'a>,
    snapshot: String,
    restored_from: Timestamp,
    restored_files: u64,
    restored_bytes: u64,
}

impl Planned<'_> {
    fn new<'a>(plan: &Plan, context: &'a Context) -> Planned<'a> {
        Planned {
            host: &context.environment.agent_id,
            snapshots: show(&plan.pieces),
            skipped: show(&plan.skipped),
        }
    }
}

pub(super) async fn plan(context: Context) -> Result<Value, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let repository = choose_repository(&context.environment.backups, parameters.repository.as_deref())?;
    let plan = Plan::make(&Restic::new(repository, &context.cancel)?, &parameters, &context).await?;
    output::to_json(Planned::new(&plan, &context))
}

/// # Errors
/// Only an error while files are moved into place is uncertain. After any other, no file was replaced.
pub(super) async fn run(context: Context) -> Result<Value, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let environment = &context.environment;
    let repository = choose_repository(&environment.backups, parameters.repository.as_deref())?;
    let restic = Restic::new(repository, &context.cancel)?;
    let plan = Plan::make(&restic, &parameters, &context).await?;
    let planned = Planned::new(&plan, &context);
    let (snapshot, restored_from) = match planned.snapshots.first() {
        Some(newest) => (newest.id.clone(), newest.time),
        None => return Err(nothing_found()),
    };
    let is_sparse = restic.has_sparse().await?;

    let _turn = context
        .cancel
        .run_until_cancelled(TURN.lock())
        .await
        .ok_or_else(ActionError::cancelled)?;
    let groups = blocking({
        let (pieces, roots) = (plan.pieces.clone(), environment.roots.clone());
        move || group::prepare(&pieces, &Fence::new(&roots))
    })
    .await?;
    let staged = async {
        for part in groups.iter().flat_map(|group| &group.parts) {
            restic
                .restore(&part.snapshot, &part.paths, &part.target, is_sparse)
                .await?;
            if !is_sparse {
                let (target, cancel) = (part.target.clone(), context.cancel.clone());
                let failed = |error| ActionError::io("making files sparse", &error);
                blocking(move || holes::punch(&target, &cancel).map_err(failed)).await?;
            }
        }
        Ok::<(), ActionError>(())
    }
    .await;
    // An older journal would let the agent repeat actions.
    let kept = [environment.state_dir.clone(), repository.config_file.clone()];
    let (all, cancel) = ([plan.pieces, plan.skipped].concat(), context.cancel.clone());
    // Removing the staging folders blocks too, so they also go to the thread after a failure.
    let installed = blocking(move || {
        staged?;
        groups.iter().try_for_each(|group| group.check(&all))?;
        let mut installer = Installer::new(&kept, cancel);
        for group in &groups {
            group
                .install(&mut installer)
                .map_err(|error| ActionError::io("the restore may be incomplete", &error).uncertain())?;
        }
        match installer.files {
            0 => Err(nothing_found()),
            _ => Ok(installer),
        }
    })
    .await?;
    output::to_json(Restored {
        planned,
        snapshot,
        restored_from,
        restored_files: installed.files,
        restored_bytes: installed.bytes,
    })
}

fn nothing_found() -> ActionError {
    let message = "the snapshots have no file in these paths: check them, or give an earlier `point`";
    ActionError::new("not_found", message)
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
