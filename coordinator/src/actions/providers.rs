//! The providers that a run may ask about accounts, and their answers in that run.

use std::collections::BTreeMap;

use catalogue::contain::AccountAt;
use catalogue::coverage::NO_ANSWER;
use catalogue::identity::{AccessList, Activity, DOUBTS_LEVEL};
use catalogue::trace::ProviderQuestion;
use catalogue::{Action, IDENTITY_ACTIVITY, IDENTITY_LIST_ACCESS};
use connect::{CallError, codes};
use contain::watch::providers::Pace;
use engine::state::Run;
use engine::{State, Timestamp};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::task::block_in_place;

use super::Context;
use super::answers::{ROWS_BYTES_MAX, read_list};
use super::trace::parameters_of;

/// The connections that provide an action. None: the run has no step for it, as with the playbooks of earlier versions.
pub(super) fn connections(context: &Context, run: &Run, action: &Action) -> Option<Vec<String>> {
    steps(run, action)
        .next()
        .map(|_| context.connections().providing(action.name))
}

/// Removes from an output of `identity.activity` the field that older coordinators would refuse.
pub(super) fn leave_out_proofs(context: &Context, action: &Action, output: &mut Value) {
    if action.name != IDENTITY_ACTIVITY.name || context.control.local(State::feature_level) >= DOUBTS_LEVEL {
        return;
    }
    let records = output.get_mut("records").and_then(Value::as_array_mut);
    for record in records.into_iter().flatten().filter_map(Value::as_object_mut) {
        record.remove("proof");
    }
}

/// How often the watches may ask each provider. All watched incidents share one part of its quota.
pub(super) fn pace_of_watches(context: &Context, state: &State, now: Timestamp) -> Pace {
    let connections = context.connections();
    let watches = state
        .incidents()
        .watched(now)
        .filter_map(|incident| incident.watch(now));
    // The question to a connection that is missing fails, and the watch reports that.
    Pace::new(watches, |name| {
        connections.get(name).ok()?.calls_per_day(IDENTITY_ACTIVITY.name)
    })
}

/// The answers to `identity.activity`. The inner error is the code of a call that has failed.
pub(super) async fn activity(
    context: &Context,
    state: &State,
    run: &Run,
) -> Result<Vec<(ProviderQuestion, Result<Activity, String>)>, CallError> {
    let (mut all, mut room) = (
        answers::<_, Activity>(state, run, &IDENTITY_ACTIVITY),
        ROWS_BYTES_MAX,
    );
    for (_, answer) in &mut all {
        // Without room, the answer keeps the start of its list and stays truncated.
        if let Ok(answer) = answer
            && let Some(whole) = answer.whole_list.take()
            && let Some(left) = room.checked_sub(whole.size_bytes)
        {
            answer.records = read_list(context, &whole.sha256, "the records of a provider").await?;
            (room, answer.truncated) = (left, whole.truncated == Some(true));
        }
    }
    Ok(all)
}

/// The answers to `identity.list_access`.
pub(super) async fn access(
    context: &Context,
    state: &State,
    run: &Run,
) -> Result<BTreeMap<AccountAt, Result<AccessList, String>>, CallError> {
    let mut all = answers::<_, AccessList>(state, run, &IDENTITY_LIST_ACCESS);
    for (_, answer) in &mut all {
        if let Ok(answer) = answer
            && let Some(whole) = answer.whole_list.take()
        {
            answer.access = read_list(context, &whole.sha256, "the access of an account").await?;
            answer.truncated = whole.truncated == Some(true);
        }
    }
    Ok(BTreeMap::from_iter(all))
}

fn answers<Q: DeserializeOwned, A: DeserializeOwned>(
    state: &State,
    run: &Run,
    action: &Action,
) -> Vec<(Q, Result<A, String>)> {
    let ended = steps(run, action).filter(|step| run.steps[usize::from(*step)].status.is_end());
    let all = ended
        .flat_map(|step| state.tasks(&run.id, step, 0))
        .filter_map(|task| {
            let answer = match (task.error(), task.output()) {
                (Some(error), _) => Err(error.code.clone()),
                (None, Some(output)) => {
                    serde_json::from_str(output).map_err(|_| codes::BAD_ANSWER.to_owned())
                }
                (None, None) => Err(NO_ANSWER.to_owned()),
            };
            // A task whose parameters were refused has only its item.
            Some((
                parameters_of(run, &task).or_else(|| serde_json::from_str(task.item_json()?).ok())?,
                answer,
            ))
        });
    block_in_place(|| all.collect())
}

fn steps(run: &Run, action: &Action) -> impl Iterator<Item = u16> {
    (0..run.manifest().step_count()).filter(|step| run.kind(*step).1 == Some(action.name))
}
