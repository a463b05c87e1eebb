//! The actions that the leader carries out, one file for each noun.
//!
//! A leader can die at any point of an action, and the next leader repeats it. So each action must be safe to repeat.
//! An action that only goes to another system is forwarded: its connection's kind provides it.

mod answers;
pub(crate) mod artifact;
pub(crate) mod backup;
pub(crate) mod buttons;
pub(crate) mod check;
pub(crate) mod clicks;
mod cloud;
pub(crate) mod connection_tests;
pub(crate) mod contacts;
mod contain;
mod context;
mod custom;
pub(crate) mod email;
mod events;
mod file;
pub(crate) mod fleet;
pub(crate) mod incident;
pub(crate) mod intel;
mod inventory;
pub(crate) mod links;
mod mail;
pub(crate) mod notice;
pub(crate) mod notify;
pub(crate) mod outbox;
mod outcome;
mod person;
mod pieces;
pub(crate) mod plan;
mod providers;
pub(crate) mod readiness;
mod seal;
mod secret_values;
mod store;
mod task;
mod task_evidence;
pub(crate) mod trace;
pub(crate) mod triage;
pub(crate) mod turns;

use catalogue::{CoordinatorAction, Json};
use connect::CallError;
use engine::Assignment;
use engine::command::CallEnded;
use engine::id::RequestId;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

pub use self::context::Context;
pub(crate) use self::task::Task;

/// Carries out a call. Dropping the future aborts it at any point.
pub(crate) async fn call(context: &Context, assignment: &Assignment) -> CallEnded {
    if let Some(ended) = Box::pin(store::call(context, assignment)).await {
        return ended;
    }
    let task = Task::new(assignment, context.control.raft().now());
    let recognises_resend = task.as_ref().is_ok_and(|task| recognises_resend(context, task));
    let turn = turns::of_task(context, assignment);
    let mut result = match task {
        Ok(task) => Box::pin(dispatch(&context.taking(turn.clone()), &task)).await,
        Err(error) => Err(error),
    };
    let quota = turns::conclude(context, assignment, &turn, &mut result);
    CallEnded {
        quota,
        ..outcome::conclude(context, assignment, result, recognises_resend).await
    }
}

fn recognises_resend(context: &Context, task: &Task<'_>) -> bool {
    let name = task.parameters["connection"].as_str();
    let connector = name.and_then(|name| context.connections().get(name).ok());
    connector.is_some_and(|connector| connector.recognises_resend())
}

async fn dispatch(context: &Context, task: &Task<'_>) -> Result<Value, CallError> {
    let context = &context.denying(context.view_for(task, |_, _, view| view.denied_connections())?);
    if task.assignment.action == engine::NOTIFY {
        return notify::notify(context, task).await;
    }
    if let Some(action) = task.assignment.custom_action {
        return custom::call(context, task, action.declaration()).await;
    }
    let Some(action) = CoordinatorAction::named(&task.assignment.action) else {
        // It is an action on hosts that a connection provides.
        return context.forward(task).await;
    };
    Ok(match action {
        CoordinatorAction::EventsSearch => events::search(context, task).await?.to_json(),
        CoordinatorAction::AlertRaise => triage::raise(context, task).await?.to_json(),
        CoordinatorAction::ArtifactQuarantine => artifact::quarantine(context, task).await?.to_json(),
        CoordinatorAction::ArtifactRelease => artifact::release(context, task).await?.to_json(),
        CoordinatorAction::CheckJudge => Box::pin(check::judge(context, task)).await?.to_json(),
        CoordinatorAction::CloudFindConnection => {
            Box::pin(cloud::find_connection(context, task)).await?.to_json()
        }
        CoordinatorAction::ContainPropose => Box::pin(contain::propose(context, task)).await?.to_json(),
        CoordinatorAction::ContainVerify => Box::pin(contain::verify(context, task)).await?.to_json(),
        CoordinatorAction::ContainWatch => Box::pin(contain::watch(context, task)).await?.to_json(),
        CoordinatorAction::EmailAuthenticate => email::authenticate(context, task).await?.to_json(),
        CoordinatorAction::EmailParse => email::parse(context, task).await?.to_json(),
        CoordinatorAction::FileScan => file::scan(context, task).await?.to_json(),
        CoordinatorAction::FleetSummarize => Box::pin(fleet::summarize(context, task)).await?.to_json(),
        CoordinatorAction::IncidentOpen => incident::open(context, task).await?.to_json(),
        CoordinatorAction::IncidentReport => Box::pin(incident::reports::report(context, task))
            .await?
            .to_json(),
        CoordinatorAction::IncidentUpdate => incident::update(context, task).await?.to_json(),
        CoordinatorAction::IntelLookup => intel::run(context, task).await?.to_json(),
        CoordinatorAction::InventoryFind => inventory::find(context, task).await?.to_json(),
        CoordinatorAction::MailSearch => mail::search(context, task).await?.to_json(),
        CoordinatorAction::MailPurge | CoordinatorAction::MailRestore => {
            mail::move_messages(context, task).await?.to_json()
        }
        CoordinatorAction::PersonAsk => Box::pin(person::ask(context, task)).await?.to_json(),
        CoordinatorAction::StoreGet
        | CoordinatorAction::StoreList
        | CoordinatorAction::StorePut
        | CoordinatorAction::StoreRemove => unreachable!("`store::call` ends every task of these actions"),
        CoordinatorAction::TraceFollow => Box::pin(trace::follow(context, task)).await?.to_json(),
        CoordinatorAction::TraceKeep => Box::pin(trace::keep(context, task)).await?.to_json(),
        CoordinatorAction::HttpCall => {
            let connection = task.parameters[catalogue::CONNECTION]
                .as_str()
                .unwrap_or_default();
            Box::pin(secret_values::call(
                context,
                task,
                &context.connections(),
                connection,
            ))
            .await?
        }
        CoordinatorAction::IdentityActivity
        | CoordinatorAction::IdentityDeleteAccess
        | CoordinatorAction::IdentityDisableAccess
        | CoordinatorAction::IdentityEnableAccess
        | CoordinatorAction::IdentityListAccess => context.forward(task).await?,
    })
}

/// A request id that every leader derives in the same way, so that a repeated command is applied once.
pub(crate) fn request_id_of(key: &str) -> RequestId {
    let digest = Sha256::digest(key);
    RequestId(uuid::Uuid::from_bytes(std::array::from_fn(|index| digest[index])))
}
