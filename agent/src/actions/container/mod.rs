//! `container.*`, and what other actions do besides when they affect containers.

mod archive;
mod keep;
mod restarts;

use catalogue::Json;
use catalogue::container::{Collect, Isolate, Isolated, Kept, Release, Released};
use catalogue::removal::Paused;
use host::ActionError;
use host::containers::{self, Known};

pub(super) use self::keep::Keeper;
pub(super) use self::restarts::{Instance, kill};
use super::net::require_enforcing;
use super::{host_isolate, parameters, removal};
use crate::containers::{not_found, survey};
use crate::context::Context;
use crate::isolation::containers::{self as isolation, Target};

/// The most containers that an output describes.
const DESCRIBED_MAX: usize = 8;

pub(super) async fn collect(context: Context) -> Result<Kept, ActionError> {
    let Collect {
        container, max_bytes, ..
    } = parameters::parse(context.parameters.clone())?;
    let chosen = Vec::from_iter(
        containers::find(&survey().await?, &container)
            .into_iter()
            .cloned(),
    );
    let mut keeper = Keeper::of(&context, chosen).await;
    keeper.left_bytes = max_bytes.0;
    match keeper.finish().await {
        _ if context.cancel.is_cancelled() => Err(ActionError::cancelled()),
        None => Err(not_found(&container)),
        Some(kept) if kept.pieces == 0 => Err(ActionError::new(
            "incomplete",
            "nothing was collected: `skipped` says why",
        )
        .with_output(kept.to_json())),
        Some(kept) => Ok(kept),
    }
}

pub(super) async fn isolate(context: Context) -> Result<Isolated, ActionError> {
    require_enforcing(&context)?;
    let Isolate {
        container,
        ttl,
        probes,
    } = parameters::parse(context.parameters.clone())?;
    let (environment, target) = (&context.environment, Target::find(&survey().await?, &container)?);
    let keeper = Keeper::of(&context, target.members.clone()).await;
    let granted = environment
        .isolation_ttl_max
        .map_or(ttl.0, |ttl_max| ttl.0.min(ttl_max));
    let isolating = isolation::isolate(
        &environment.state_dir,
        &target,
        &context.key.run_id,
        granted,
        probes,
    );
    let isolating = async { isolating.await.inspect(|_| environment.status.note_change()) };
    let (kept, mut isolated) = keeper.before(isolating).await?;
    isolated
        .warnings
        .extend((granted < ttl.0).then_some("ttl_shortened"));
    isolated.warnings.extend(
        target
            .members
            .iter()
            .any(|known| known.summary.is_privileged)
            .then_some("privileged"),
    );
    let output = Isolated {
        isolated: isolated.isolated,
        lease_until_ms: isolated.lease_until_ms,
        containers: target
            .members
            .iter()
            .take(DESCRIBED_MAX)
            .map(Known::described)
            .collect(),
        allowed: isolated.allowed,
        connections_cut: isolated.cut.count as u64,
        cut: host_isolate::list(isolated.cut.rows, "container.isolate", &context).await,
        warnings: isolated.warnings.into_iter().map(str::to_owned).collect(),
        kept: kept.unwrap_or_default(),
    };
    match isolated.failure {
        None => Ok(output),
        Some(error) => Err(error.with_output(output.to_json())),
    }
}

pub(super) async fn release(context: Context) -> Result<Released, ActionError> {
    require_enforcing(&context)?;
    let Release { container } = parameters::parse(context.parameters)?;
    let undone_run = context.is_undo.then_some(context.key.run_id.as_str());
    let released = isolation::release(&context.environment.state_dir, &container, undone_run).await?;
    Ok(Released {
        released: released.released,
        was_isolated: released.was_isolated,
        foreign_edits: released.foreign_edits,
        isolated_by: released.isolated_by,
    })
}

/// `process.pause`. Kubernetes restarts a container that no longer answers its probe, so its evidence is kept.
pub(super) async fn pause(context: Context) -> Result<Paused, ActionError> {
    let mut pods = of_processes(&context).await?;
    pods.retain(|known| !known.summary.pod.is_empty());
    let keeper = Keeper::of(&context, pods).await;
    let (kept, paused) = keeper.before(removal::pause::pause(context)).await?;
    Ok(Paused { kept, ..paused })
}

/// The containers of the task's `processes`.
async fn of_processes(context: &Context) -> Result<Vec<Known>, ActionError> {
    let named = context.parameters["processes"].as_array().into_iter().flatten();
    let mut pids = Vec::from_iter(named.filter_map(|process| i32::try_from(process["pid"].as_i64()?).ok()));
    pids.retain(|pid| restarts::is_in_container(*pid));
    let mut all = if pids.is_empty() {
        Vec::new()
    } else {
        survey().await?
    };
    all.retain(|known| !known.is_own && known.container.pids.iter().any(|pid| pids.contains(pid)));
    Ok(all)
}
