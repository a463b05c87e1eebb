//! The actions that the leader carries out, one file for each noun.
//!
//! A leader can die at any point of an action, and the next leader repeats it. So each action must be safe to repeat.
//! An action that only goes to another system needs no code here: its connection's kind provides it.

pub(crate) mod announcements;
mod artifact;
mod check;
pub(crate) mod connection_tests;
mod context;
pub(crate) mod email;
mod events;
mod file;
pub(crate) mod incident;
pub(crate) mod intel;
mod inventory;
mod links;
mod mail;
pub(crate) mod mailbox;
pub(crate) mod notify;
pub(crate) mod outbox;
mod outcome;
mod pieces;
pub(crate) mod plan;
mod task;
pub(crate) mod triage;

use catalogue::Json;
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
    let task = Task::new(assignment, context.control.raft().now());
    let recognises_resend = task.as_ref().is_ok_and(|task| recognises_resend(context, task));
    let result = match task {
        Ok(task) => Box::pin(dispatch(context, &task)).await,
        Err(error) => Err(error),
    };
    outcome::conclude(context, assignment, result, recognises_resend).await
}

fn recognises_resend(context: &Context, task: &Task<'_>) -> bool {
    let name = task.parameters["connection"].as_str();
    let connector = name.and_then(|name| context.connections().get(name).ok());
    connector.is_some_and(|connector| connector.recognises_resend())
}

async fn dispatch(context: &Context, task: &Task<'_>) -> Result<Value, CallError> {
    let context = &context.denying(context.view_for(task, |_, _, view| view.denied_connections())?);
    Ok(match task.assignment.action.as_str() {
        engine::NOTIFY => notify::notify(context, task).await?,
        "events.search" => events::search(context, task).await?.to_json(),
        "alert.raise" => triage::raise(context, task).await?.to_json(),
        "artifact.quarantine" => artifact::quarantine(context, task).await?.to_json(),
        "artifact.release" => artifact::release(context, task).await?.to_json(),
        "check.judge" => check::judge(context, task).await?.to_json(),
        "email.authenticate" => email::authenticate(context, task).await?.to_json(),
        "email.parse" => email::parse(context, task).await?.to_json(),
        "file.scan" => file::scan(context, task).await?.to_json(),
        "incident.open" => incident::open(context, task).await?.to_json(),
        "incident.report" => incident::report(context, task).await?.to_json(),
        "incident.update" => incident::update(context, task).await?.to_json(),
        "intel.lookup" => intel::run(context, task).await?.to_json(),
        "inventory.find" => inventory::find(context, task).await?.to_json(),
        "mail.search" => mail::search(context, task).await?.to_json(),
        "mail.purge" | "mail.restore" => mail::move_messages(context, task).await?.to_json(),
        _ => context.forward(task).await?,
    })
}

/// A request id that every leader derives in the same way, so that a repeated command is applied once.
fn request_id_of(key: &str) -> RequestId {
    let digest = Sha256::digest(key);
    RequestId(uuid::Uuid::from_bytes(std::array::from_fn(|index| digest[index])))
}
