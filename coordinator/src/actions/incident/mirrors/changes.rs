//! Fetches what people have done to the alerts and tickets of open incidents, and applies it in their names.
//!
//! Cordon asks, so the cluster need not be reachable from the other system.

use std::time::Duration;

use connect::{CallError, codes};
use engine::command::incidents::{IncidentCommand, IncidentId};
use engine::command::mirrors::{MirrorCommand, MirrorTarget, RemoteChange, RemoteChangeKind};
use engine::state::incidents::Mirror;
use engine::{Command, State};
use integration::mirrors::CHANGES;
use serde::Deserialize;
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::actions::incident::submit;
use crate::actions::{Context, connection_tests, turns};

/// The pause between two passes over a connection's mirrors.
const PASS_PAUSE: Duration = Duration::from_secs(10);
/// The pause between two mirrors, so that many open incidents leave most of the system's quota to others.
const MIRROR_PAUSE: Duration = Duration::from_secs(1);
/// The most of a field of a change that reaches the log.
const FIELD_BYTES_MAX: usize = 8 << 10;
const CUT_MARK: &str = " [the rest is left out]";
/// How long a further page waits for the changes of the alert that it may replace.
const PAGE_DELAY_MAX: Duration = Duration::from_secs(2);

#[derive(Deserialize)]
struct Listed {
    /// When a comment was written, in any form that sorts.
    #[serde(default)]
    at: String,
    #[serde(flatten)]
    change: RemoteChange,
}

/// Never returns. Each connection has its own loop, so one that is down delays no other.
pub(crate) async fn fetch_all(context: &Context) {
    let run = |name: String| async move { fetch_from(context, &name).await };
    let names = |config: &crate::config::Config| config.connections.names().map(str::to_owned).collect();
    context.for_each_configured(names, run).await;
}

/// Ends when the connection is no longer configured.
async fn fetch_from(context: &Context, connection: &str) {
    while context.config.borrow().connections.kind(connection).is_some() {
        sleep(PASS_PAUSE).await;
        if !has_changes(context, connection) {
            continue;
        }
        for (id, target) in context.control.local(|state| open_mirrors(state, connection)) {
            let mut pause = MIRROR_PAUSE;
            let fetched = Box::pin(fetch(context, id, &target)).await;
            if let Err(error) = note_reading(context, id, &target, fetched.as_ref().err()).await {
                tracing::debug!(incident = %id, %error, "the reading of a mirror is not recorded");
            }
            if let Err(error) = fetched {
                tracing::warn!(incident = %id, connection, code = error.code, %error, "the changes of a mirror were not read");
                // One deleted ticket says nothing about the connection.
                if error.code != codes::NOT_FOUND {
                    connection_tests::note(context, connection, Some(&error));
                }
                pause = pause.max(error.retry_after.unwrap_or_default());
                // Frequent tries would lock the account.
                if error.code == codes::UNAUTHORIZED {
                    sleep(super::PAUSE_MAX).await;
                    break;
                }
            }
            sleep(pause).await;
        }
    }
}

/// Without a linked account, no change could count.
fn has_changes(context: &Context, connection: &str) -> bool {
    let is_linked = context
        .control
        .local(|state| state.has_linked_accounts(connection));
    is_linked && context.connections().provides(connection, CHANGES)
}

/// Shows in the incident whether the mirror can be read. The error of a mirror that is behind stays.
async fn note_reading(
    context: &Context,
    id: IncidentId,
    target: &MirrorTarget,
    error: Option<&CallError>,
) -> Result<(), CallError> {
    let command = context.control.local(|state| {
        let incident = state.incidents().get(id)?;
        let mirror = incident
            .mirror(target)
            .filter(|mirror| !incident.is_behind(mirror))?;
        match (error, &mirror.error) {
            (Some(error), None) => Some(MirrorCommand::Failed(format!(
                "{}: its changes cannot be read: {error}",
                error.code
            ))),
            (None, Some(_)) => Some(MirrorCommand::Shown {
                copy: mirror.copy.clone(),
                shown: mirror.shown,
            }),
            _ => None,
        }
    });
    match command {
        Some(command) => submit(context, IncidentCommand::Mirror(id, target.clone(), command)).await,
        None => Ok(()),
    }
}

/// Reads a mirror once more before it is reopened or paged again. A page may replace the alert with its notes, and a
/// ticket that cannot be reopened goes on showing its old closure. A failure holds up neither.
pub(super) async fn fetch_before_renewal(context: &Context, id: IncidentId, mirror: &Mirror) {
    let Some(copy) = mirror
        .copy
        .as_ref()
        .filter(|_| has_changes(context, &mirror.connection))
    else {
        return;
    };
    let target = mirror.target();
    let fetching = async {
        for change in list(context, &target, &copy.id).await? {
            if mirror.awaits(&change) {
                apply(context, id, &target, change).await?;
            } else if !mirror.has_taken(&change) {
                let outdated = MirrorCommand::Outdated(change);
                submit(context, IncidentCommand::Mirror(id, target.clone(), outdated)).await?;
            }
        }
        Ok::<(), CallError>(())
    };
    let limit = if mirror.is_page_due() {
        PAGE_DELAY_MAX
    } else {
        super::CALL_TIMEOUT
    };
    if !matches!(timeout(limit, fetching).await, Ok(Ok(()))) {
        tracing::warn!(incident = %id, connection = target.connection, "the last changes of a mirror were not read");
    }
}

/// The most urgent first.
fn open_mirrors(state: &State, connection: &str) -> Vec<(IncidentId, MirrorTarget)> {
    let mut open = Vec::from_iter(state.incidents().open());
    open.sort_by_key(|incident| incident.urgency());
    let mirrors = open
        .into_iter()
        .flat_map(|incident| incident.mirrors().map(|mirror| (incident.id, mirror)));
    let own = mirrors.filter(|(_, mirror)| mirror.connection == connection && mirror.copy.is_some());
    own.map(|(id, mirror)| (id, mirror.target())).collect()
}

async fn fetch(context: &Context, id: IncidentId, target: &MirrorTarget) -> Result<(), CallError> {
    let read = || {
        context
            .control
            .local(|state| state.incidents().get(id)?.mirror(target).cloned())
    };
    let Some(Mirror {
        copy: Some(copy),
        shown: before,
        ..
    }) = read()
    else {
        return Ok(());
    };
    let polling = context.taking(turns::of_poll(context));
    let listed = list(&polling, target, &copy.id).await?;

    let slot = context.mirrors.slot(&(id, target.clone()));
    let _memory = slot.lock().await;
    // The answer may be older than a page or a reopening that was sent meanwhile. The next pass asks again.
    let is_current =
        |mirror: &Mirror| mirror.shown.status == before.status && mirror.shown.round == before.round;
    let Some(mirror) = read().filter(is_current) else {
        return Ok(());
    };
    for change in listed {
        if mirror.awaits(&change) {
            apply(context, id, target, change).await?;
        }
    }
    Ok(())
}

/// The changes of a copy, in the order in which they are applied.
async fn list(context: &Context, target: &MirrorTarget, copy: &str) -> Result<Vec<RemoteChange>, CallError> {
    let key = uuid::Uuid::now_v7().to_string();
    let mut output = super::call(context, &target.connection, CHANGES, json!({"id": copy}), &key).await?;
    let listed = serde_json::from_value(output["changes"].take());
    let mut listed: Vec<Listed> =
        listed.map_err(|error| CallError::failed(codes::BAD_ANSWER, error.to_string()))?;
    // A closed incident takes no more changes, so the closure comes last.
    listed.sort_by_key(|one| (one.change.kind == RemoteChangeKind::Closed, one.at.clone()));
    Ok(listed.into_iter().map(|one| shortened(one.change)).collect())
}

async fn apply(
    context: &Context,
    id: IncidentId,
    target: &MirrorTarget,
    change: RemoteChange,
) -> Result<(), CallError> {
    let command = |command| IncidentCommand::Mirror(id, target.clone(), command);
    let person = context
        .control
        .local(|state| state.person_at(&target.connection, &change.user).cloned());
    let why = match person {
        Some(person) => {
            let take = Command::Incident(Box::new(command(MirrorCommand::Take(change.clone()))));
            match context.submit_as(person, None, take).await? {
                Ok(()) => return Ok(()),
                Err(refusal) => refusal.to_string(),
            }
        }
        None => crate::actions::buttons::not_linked(&target.connection, &change.user),
    };
    submit(context, command(MirrorCommand::Decline(change, why))).await
}

fn shortened(mut change: RemoteChange) -> RemoteChange {
    for field in [
        &mut change.id,
        &mut change.user,
        &mut change.name,
        &mut change.text,
    ] {
        if field.len() > FIELD_BYTES_MAX {
            field.truncate(field.floor_char_boundary(FIELD_BYTES_MAX - CUT_MARK.len()));
            field.push_str(CUT_MARK);
        }
    }
    change
}
