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
    #[serde(default)]
    not_found_count: usize,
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
    let (gone, unnamed) = never_purged(context, task);
    if let Some(messages) = parameters["messages"].as_array_mut() {
        for gone in gone {
            // Copies of one message share their id, and the others may have been purged.
            let is_gone = |message: &Value| message["id"] == gone.id && message["mailbox"] == gone.mailbox;
            if let Some(index) = messages.iter().rposition(is_gone) {
                messages.remove(index);
            }
        }
    }
    let named = parameters["messages"].as_array().map_or(0, Vec::len);
    let mut output = pieces::call(context, &connection, parameters, task)
        .await
        .map_err(|mut error| {
            error.output.iter_mut().for_each(|output| summarize(output));
            error
        })?;
    let Moved {
        count, mut failed, ..
    } = Moved::deserialize(&output)
        .map_err(|error| CallError::unknown(codes::BAD_ANSWER, error.to_string()))?;
    summarize(&mut output);
    // A deleted message is as good as purged. If none was found at all, the ids are more likely wrong.
    let not_found = failed
        .iter()
        .filter(|failed| failed.code == codes::NOT_FOUND)
        .count();
    if (is_purge && failed.len() < named) || not_found <= unnamed {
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

/// Counts the failures and keeps the first. Those that need a person come before those that are only gone.
fn summarize(output: &mut Value) {
    let Some(failed) = output.get_mut("failed").and_then(Value::as_array_mut) else {
        return;
    };
    let is_gone = |failed: &Value| failed["code"] == codes::NOT_FOUND;
    let (all, not_found) = (
        failed.len(),
        failed.iter().filter(|failed| is_gone(failed)).count(),
    );
    failed.sort_by_key(is_gone);
    failed.truncate(FAILED_NAMED_MAX);
    output["failed_count"] = all.into();
    output["not_found_count"] = not_found.into();
}

/// The messages that the step which this task undoes did not find, because their owners had deleted them: those that
/// it names, and the number of the others.
fn never_purged(context: &Context, task: &Task<'_>) -> (Vec<Failed>, usize) {
    let key = task.assignment.key.task;
    let outputs: Vec<Moved> = context.control.local(|state| {
        let step = state
            .run(&key.run)
            .and_then(|run| run.steps.get(usize::from(run.undoes(key.step)?)));
        let tasks = step.into_iter().flat_map(|step| step.tasks.iter());
        let outputs = tasks.filter_map(|task| serde_json::from_str(task.output.as_ref()?).ok());
        outputs.collect()
    });
    let all: usize = outputs.iter().map(|moved| moved.not_found_count).sum();
    let failed = outputs.into_iter().flat_map(|moved| moved.failed);
    let named: Vec<Failed> = failed.filter(|failed| failed.code == codes::NOT_FOUND).collect();
    let unnamed = all.saturating_sub(named.len());
    (named, unnamed)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{FAILED_NAMED_MAX, check_searched, summarize};

    #[test]
    fn a_long_list_of_failures_is_counted_and_begins_with_the_real_ones() {
        let mut failed = vec![json!({"code": "not_found"}); 5_000];
        failed.push(json!({"code": "denied"}));
        let mut output = json!({"failed": failed});
        summarize(&mut output);
        assert_eq!(
            [&output["failed_count"], &output["not_found_count"]],
            [5_001, 5_000]
        );
        assert_eq!(output["failed"][0]["code"], "denied");
        assert_eq!(output["failed"].as_array().map(Vec::len), Some(FAILED_NAMED_MAX));
    }

    #[test]
    fn a_search_that_skipped_mailboxes_cannot_find_nothing() {
        let denied = json!([{"mailbox": "a@corp.example", "code": "denied"}]);
        assert!(check_searched(json!({"messages": [], "unsearched": denied})).is_err());
        assert!(check_searched(json!({"messages": [{"id": "1"}], "unsearched": denied})).is_ok());
        assert!(check_searched(json!({"messages": []})).is_ok());
    }
}
