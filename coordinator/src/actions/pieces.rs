//! Moves a long list of messages piece by piece, and keeps a receipt for each piece as evidence.
//!
//! A retry, or the next leader, reads the receipts and goes on with the rest. They also say what happened to each
//! message, which does not fit a task's output. Moving is safe to repeat, so a lost receipt only costs time.

use std::collections::BTreeSet;

use catalogue::Json;
use catalogue::mail::{Moved, NotMoved};
use connect::{CallError, codes};
use engine::id::{Digest, TaskKey};
use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::mail::FAILED_NAMED_MAX;
use super::{Context, Task};

/// The messages of one call to the mail system.
const PIECE_MESSAGES_MAX: usize = 500;

/// What happened to the messages of one piece, or of several.
#[derive(Default, Serialize, Deserialize)]
struct Receipt {
    counts: Counts,
    /// The mailbox and the id of each message that needs no more work.
    done: BTreeSet<(String, String)>,
    failed: Vec<NotMoved>,
}

/// The numbers of an output that add up.
#[derive(Default, Serialize, Deserialize)]
struct Counts {
    #[serde(skip_serializing_if = "Option::is_none")]
    purged: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    restored: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    purged_by_other_runs: Option<u64>,
}

/// Calls `mail.purge` or `mail.restore`, and returns an output for all messages of the parameters.
pub(super) async fn call(
    context: &Context,
    connection: &str,
    mut parameters: Value,
    task: &Task<'_>,
) -> Result<Moved, CallError> {
    let (action, key) = (task.assignment.action.as_str(), task.assignment.key.task);
    let mut left = match parameters["messages"].as_array_mut() {
        Some(messages) if messages.len() > FAILED_NAMED_MAX => std::mem::take(messages),
        _ => return parse(&context.call(connection, action, &parameters, task).await?),
    };
    let is_purge = action == catalogue::MAIL_PURGE.name;
    let (total, name) = (left.len(), receipts_name(context, task, &left));
    let mut all = Receipt::default();
    for mut receipt in receipts(context, key, &name).await {
        // Two leaders may have moved the same piece.
        if receipt.done.is_disjoint(&all.done) {
            // These are tried again.
            receipt.failed.clear();
            all.add(receipt);
        }
    }
    left.retain(|message| !all.done.contains(&identity(message)));
    left.sort_by_cached_key(identity);
    let mut first_error = None::<CallError>;
    for piece in split(&left) {
        parameters["messages"] = piece.into();
        let part = Task {
            assignment: task.assignment,
            parameters: parameters.clone(),
            key: task.key.clone(),
            // With one key for all, a server would replay its answer to the first piece.
            idempotency_key: format!("{}/{}", task.idempotency_key, short_hash(&parameters)),
            read_deadline: task.read_deadline,
        };
        let output = context.call(connection, action, &parameters, &part).await;
        // An error that accounts for each message, such as a closed mailbox, does not stop the other pieces.
        let output = output
            .and_then(|output| parse(&output))
            .or_else(|error| match output_of(&error) {
                Some(output) => {
                    first_error.get_or_insert(error);
                    Ok(output)
                }
                None => Err(error),
            });
        let moved = all.moved();
        let receipt = match output {
            Ok(output) => Receipt::of(piece, output),
            Err(error) if moved == 0 && first_error.is_none() => return Err(error),
            Err(error) => {
                let error = CallError {
                    message: format!(
                        "at least {moved} of {total} messages were moved, and a retry goes on with the rest: {error}"
                    ),
                    // A rollback skips a failed task, but must bring back what a partial purge removed.
                    effect_unknown: error.effect_unknown || is_purge,
                    ..error
                };
                return Err(error.with_output(all.into_output().to_json()));
            }
        };
        let content = json!(receipt).to_string();
        if let Err(error) = context
            .evidence
            .store_list(key, name.clone(), content.into())
            .await
        {
            tracing::warn!(task = task.key, %error, "a receipt was not stored, so a retry moves these messages again");
        }
        all.add(receipt);
        if first_error
            .as_ref()
            .is_some_and(|error| error.code == codes::TIMEOUT)
        {
            break;
        }
    }
    let Some(error) = first_error else {
        return Ok(all.into_output());
    };
    let moved = all.moved();
    let error = CallError {
        message: format!("{moved} of {total} messages were moved; in one piece, {error}"),
        effect_unknown: error.effect_unknown || is_purge,
        ..error
    };
    Err(error.with_output(all.into_output().to_json()))
}

/// The output of a failed call, if it accounts for each message.
pub(super) fn output_of(error: &CallError) -> Option<Moved> {
    Moved::from_json(error.output.as_deref()?).ok()
}

fn parse(output: &Value) -> Result<Moved, CallError> {
    Moved::from_json(output).map_err(|error| CallError::unknown(codes::BAD_ANSWER, error.to_string()))
}

/// Splits sorted messages. Copies with one identity stay together, because a mail system moves them together.
fn split(mut messages: &[Value]) -> Vec<&[Value]> {
    let mut pieces = Vec::new();
    while !messages.is_empty() {
        let mut length = 0;
        for copies in messages.chunk_by(|one, next| identity(one) == identity(next)) {
            if length > 0 && length + copies.len() > PIECE_MESSAGES_MAX {
                break;
            }
            length += copies.len();
        }
        let (piece, rest) = messages.split_at(length);
        pieces.push(piece);
        messages = rest;
    }
    pieces
}

impl Receipt {
    fn of(piece: &[Value], output: Moved) -> Receipt {
        let mut done: BTreeSet<_> = piece.iter().map(identity).collect();
        for failed in &output.failed {
            done.remove(&(failed.mailbox.clone(), failed.id.clone()));
        }
        Receipt {
            counts: Counts {
                purged: output.purged,
                restored: output.restored,
                purged_by_other_runs: output.purged_by_other_runs,
            },
            done,
            failed: output.failed,
        }
    }

    fn add(&mut self, other: Receipt) {
        let (sums, counts) = (&mut self.counts, other.counts);
        for (sum, count) in [
            (&mut sums.purged, counts.purged),
            (&mut sums.restored, counts.restored),
            (&mut sums.purged_by_other_runs, counts.purged_by_other_runs),
        ] {
            if let Some(count) = count {
                *sum.get_or_insert(0) += count;
            }
        }
        self.done.extend(other.done);
        self.failed.extend(other.failed);
    }

    fn moved(&self) -> u64 {
        self.counts.purged.or(self.counts.restored).unwrap_or(0)
    }

    fn into_output(self) -> Moved {
        Moved {
            purged: self.counts.purged,
            restored: self.counts.restored,
            purged_by_other_runs: self.counts.purged_by_other_runs,
            failed: self.failed,
            ..Moved::default()
        }
    }
}

/// Receipts hold for one list, and only until the step runs anew or something is undone.
fn receipts_name(context: &Context, task: &Task<'_>, messages: &[Value]) -> String {
    let assignment = task.assignment;
    let run = assignment.key.task.run;
    let undo_steps = context
        .control
        .local(|state| Some(state.run(&run)?.undo.steps.len()));
    let round = short_hash(&json!([assignment.first_attempt, undo_steps, messages]));
    format!("{}/receipt-{round}.json", assignment.action)
}

/// The readable receipts of a task that have this name.
async fn receipts(context: &Context, key: TaskKey, name: &str) -> Vec<Receipt> {
    let digests: Vec<Digest> = context.control.local(|state| {
        let records = state.evidence_of_run(&key.run);
        let records = records.filter(|record| record.task == key && record.path == name.as_bytes());
        records.map(|record| record.sha256).collect()
    });
    let mut receipts = Vec::new();
    for digest in digests {
        match read(context, digest).await {
            Ok(receipt) => receipts.push(receipt),
            Err(error) => {
                tracing::warn!(%digest, error, "a receipt cannot be read, so its messages are moved again");
            }
        }
    }
    receipts
}

async fn read(context: &Context, digest: Digest) -> Result<Receipt, String> {
    let content = context
        .evidence
        .read(digest, 0)
        .await
        .map_err(|error| error.to_string())?;
    let chunks: Vec<_> = content
        .data
        .try_collect()
        .await
        .map_err(|error| error.to_string())?;
    serde_json::from_slice(&chunks.concat()).map_err(|error| error.to_string())
}

/// The mailbox and the id of a message.
fn identity(message: &Value) -> (String, String) {
    let text = |name: &str| message[name].as_str().unwrap_or_default().to_owned();
    (text("mailbox"), text("id"))
}

fn short_hash(value: &Value) -> String {
    hex::encode(&Sha256::digest(value.to_string())[..8])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn split_keeps_the_copies_of_a_message_together() {
        let messages = Vec::from_iter((0..1_200).map(|n| json!({"mailbox": "a", "id": (n / 3).to_string()})));
        let lengths = Vec::from_iter(split(&messages).iter().map(|piece| piece.len()));
        assert_eq!(lengths, [498, 498, 204]);
    }
}
