//! `mail.search`, `mail.purge` and `mail.restore`, over a connection of any kind.

use connect::{CallError, codes};
use serde::Deserialize;
use serde_json::Value;

use super::{Context, Task, pieces};

/// The messages that an output names as not moved. More might not fit the log.
pub(super) const FAILED_NAMED_MAX: usize = 200;

#[derive(Deserialize)]
struct Moved {
    #[serde(alias = "purged", alias = "restored")]
    count: usize,
    failed: Vec<Failed>,
}

#[derive(Deserialize)]
struct Failed {
    id: String,
    mailbox: String,
    code: String,
}

pub(super) async fn search(context: &Context, task: &Task<'_>) -> Result<Value, CallError> {
    check_searched(context.forward(task).await?)
}

/// An empty result must mean that there is no copy.
fn check_searched(output: Value) -> Result<Value, CallError> {
    match (output["messages"].get(0), output["unsearched"].get(0)) {
        (None, Some(first)) => {
            let message = format!(
                "nothing was found, but some mailboxes were not searched, such as {} ({})",
                first["mailbox"], first["code"]
            );
            Err(CallError::failed("incomplete", message).with_output(output))
        }
        _ => Ok(output),
    }
}

/// Purges or restores. The task succeeds only if no message is left behind.
pub(super) async fn move_messages(context: &Context, task: &Task<'_>) -> Result<Value, CallError> {
    let (assignment, connections) = (task.assignment, context.connections());
    let is_purge = assignment.action == "mail.purge";
    let mut parameters = task.parameters.clone();
    let connection = connections.choose(parameters["connection"].as_str(), &assignment.action)?;
    if connections.kind(&connection) == Some("imap") && (is_purge || assignment.is_undo) {
        parameters["run"] = assignment.key.task.run.to_string().into();
    }
    if let Some(messages) = parameters["messages"].as_array_mut() {
        for gone in never_purged(context, task) {
            messages.retain(|message| message["id"] != gone.id || message["mailbox"] != gone.mailbox);
        }
    }
    let named = parameters["messages"].as_array().map_or(0, Vec::len);
    let mut output = pieces::call(context, &connection, parameters, task).await?;
    let Moved { count, mut failed } = Moved::deserialize(&output)
        .map_err(|error| CallError::unknown(codes::BAD_ANSWER, error.to_string()))?;
    if let Some(listed) = output["failed"].as_array_mut() {
        listed.truncate(FAILED_NAMED_MAX);
    }
    // A deleted message is as good as purged. If none was found at all, the ids are more likely wrong.
    if is_purge && failed.len() < named {
        failed.retain(|failed| failed.code != codes::NOT_FOUND);
    }
    let Some(first) = failed.first() else {
        return Ok(output);
    };
    let message = format!(
        "{count} messages were moved and {} were not, the first in {} ({}); a retry is safe",
        failed.len(),
        first.mailbox,
        first.code
    );
    // A rollback skips a failed task, but must bring back what a partial purge removed.
    let may_have_moved = count > 0 || failed.iter().any(|failed| failed.code == "answer_lost");
    let error = if is_purge && may_have_moved {
        CallError::unknown("incomplete", message)
    } else {
        CallError::failed("incomplete", message)
    };
    Err(error.with_output(output))
}

/// The messages that the step which this task undoes did not find. Their owners had deleted them.
fn never_purged(context: &Context, task: &Task<'_>) -> Vec<Failed> {
    let key = task.assignment.key.task;
    context.control.local(|state| {
        let step = state
            .run(&key.run)
            .and_then(|run| run.steps.get(usize::from(run.undoes(key.step)?)));
        let tasks = step.into_iter().flat_map(|step| step.tasks.iter());
        let outputs = tasks.filter_map(|task| serde_json::from_str::<Moved>(task.output.as_ref()?).ok());
        outputs
            .flat_map(|moved| moved.failed)
            .filter(|failed| failed.code == codes::NOT_FOUND)
            .collect()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::check_searched;

    #[test]
    fn a_search_that_skipped_mailboxes_cannot_find_nothing() {
        let denied = json!([{"mailbox": "a@corp.example", "code": "denied"}]);
        assert!(check_searched(json!({"messages": [], "unsearched": denied})).is_err());
        assert!(check_searched(json!({"messages": [{"id": "1"}], "unsearched": denied})).is_ok());
        assert!(check_searched(json!({"messages": []})).is_ok());
    }
}
