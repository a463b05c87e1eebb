//! `mail.search`, `mail.purge` and `mail.restore`, over a connection of any kind.

use catalogue::Json;
use catalogue::mail::{Found, Moved, NotMoved};
use connect::{CallError, codes};
use serde_json::Value;

use super::{Context, Task, pieces};

/// The messages that an output names as not moved. More might not fit the log.
pub(super) const FAILED_NAMED_MAX: usize = 200;

pub(super) async fn search(context: &Context, task: &Task<'_>) -> Result<Found, CallError> {
    let found = Found::from_json(&context.forward(task).await?);
    check_searched(found.map_err(|error| CallError::failed(codes::BAD_ANSWER, error.to_string()))?)
}

/// An empty result must mean that there is no copy.
fn check_searched(output: Found) -> Result<Found, CallError> {
    match (output.messages.first(), output.unsearched.iter().flatten().next()) {
        (None, Some(first)) => {
            let message = format!(
                "nothing was found, but some mailboxes were not searched, such as {:?} ({:?})",
                first.mailbox, first.code
            );
            Err(CallError::failed("incomplete", message).with_output(output.to_json()))
        }
        _ => Ok(output),
    }
}

/// Purges or restores. The task succeeds only if no message is left behind.
pub(super) async fn move_messages(context: &Context, task: &Task<'_>) -> Result<Moved, CallError> {
    let (assignment, connections) = (task.assignment, context.connections());
    let is_purge = assignment.action == catalogue::MAIL_PURGE.name;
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
        .map_err(|error| match pieces::output_of(&error) {
            Some(mut output) => {
                summarize(&mut output);
                error.with_output(output.to_json())
            }
            None => error,
        })?;
    let (count, mut failed) = (
        output.purged.or(output.restored).unwrap_or(0),
        output.failed.clone(),
    );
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
    Err(error.with_output(output.to_json()))
}

/// Counts the failures and keeps the first. Those that need a person come before those that are only gone.
fn summarize(output: &mut Moved) {
    let is_gone = |failed: &NotMoved| failed.code == codes::NOT_FOUND;
    output.failed_count = Some(output.failed.len() as u64);
    output.not_found_count = Some(output.failed.iter().filter(|failed| is_gone(failed)).count() as u64);
    output.failed.sort_by_key(is_gone);
    output.failed.truncate(FAILED_NAMED_MAX);
}

/// The messages that the step which this task undoes did not find, because their owners had deleted them: those that
/// it names, and the number of the others.
fn never_purged(context: &Context, task: &Task<'_>) -> (Vec<NotMoved>, usize) {
    let key = task.assignment.key.task;
    let outputs: Vec<Moved> = context.control.local(|state| {
        let step = state
            .run(&key.run)
            .and_then(|run| run.steps.get(usize::from(run.undoes(key.step)?)));
        let tasks = step.into_iter().flat_map(|step| step.tasks.iter());
        let outputs = tasks.filter_map(|task| serde_json::from_str(task.output.as_ref()?).ok());
        outputs.collect()
    });
    let all: usize = outputs
        .iter()
        .map(|moved| moved.not_found_count.unwrap_or(0) as usize)
        .sum();
    let failed = outputs.into_iter().flat_map(|moved| moved.failed);
    let named: Vec<NotMoved> = failed.filter(|failed| failed.code == codes::NOT_FOUND).collect();
    let unnamed = all.saturating_sub(named.len());
    (named, unnamed)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_long_list_of_failures_is_counted_and_begins_with_the_real_ones() {
        let failure = |code: &str| NotMoved {
            id: "1".into(),
            mailbox: "a@corp.example".into(),
            code: code.into(),
        };
        let mut failed = vec![failure("not_found"); 5_000];
        failed.push(failure("denied"));
        let mut output = Moved {
            failed,
            ..Moved::default()
        };
        summarize(&mut output);
        assert_eq!(
            [output.failed_count, output.not_found_count],
            [Some(5_001), Some(5_000)]
        );
        assert_eq!(output.failed[0].code, "denied");
        assert_eq!(output.failed.len(), FAILED_NAMED_MAX);
    }

    #[test]
    fn a_search_that_skipped_mailboxes_cannot_find_nothing() {
        let check = |mut output: Value| {
            output["truncated"] = false.into();
            check_searched(Found::from_json(&output).unwrap())
        };
        let denied = json!([{"mailbox": "a@corp.example", "code": "denied"}]);
        assert!(check(json!({"messages": [], "unsearched": denied})).is_err());
        assert!(check(json!({"messages": [{"id": "1", "mailbox": "b"}], "unsearched": denied})).is_ok());
        assert!(check(json!({"messages": []})).is_ok());
    }
}
