//! Runs one attempt, handling its deadline, cancellation, panics and output limit.
//!
//! How many run at once, and in which lane, is the machine's decision.

use std::sync::Arc;
use std::time::Duration;

use catalogue::Impact;
use catalogue::{OnAgent, RunsIn};
use futures::future::BoxFuture;
use host::ActionError;
use program::now_ms;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::context::{Context, Environment};
use crate::session::event::{Assignment, Failure, Outcome, Status};
use crate::{child, trial};

/// The size limit for an action's output.
pub const OUTPUT_BYTES_MAX: usize = 64 * 1024;
/// How long an action may take to end after its cancel or its deadline, before it is abandoned.
pub(crate) const GRACE: Duration = Duration::from_secs(5);
const MESSAGE_CHARS_MAX: usize = 2_000;

/// Executes actions.
pub trait Executor: Send + Sync {
    /// Runs the action; the output is a JSON object.
    fn run(&self, action: String, context: Context) -> BoxFuture<'static, Result<Value, ActionError>>;
}

/// The actions of this build.
#[derive(Default)]
pub struct Actions {
    children: child::pool::Pool,
}

impl Executor for Actions {
    fn run(&self, action: String, context: Context) -> BoxFuture<'static, Result<Value, ActionError>> {
        let children = self.children.clone();
        Box::pin(async move {
            match OnAgent::of(&action).map(|agent| agent.runs_in) {
                Some(RunsIn::Child(reuse)) => child::action::run(&children, &action, reuse, context).await,
                // An unknown action ends in an error that names the known ones.
                Some(RunsIn::Agent) | None => trial::run(&action, context).await,
            }
        })
    }
}

/// Runs the attempt. Always returns an outcome.
pub async fn run(
    executor: Arc<dyn Executor>,
    environment: Arc<Environment>,
    assignment: Assignment,
    cancel: CancellationToken,
) -> Outcome {
    let started_at_ms = now_ms();
    let mut left_behind = String::new();
    let host_status = environment.status.clone();
    let ended = run_to_end(executor, environment, &assignment, cancel, &mut left_behind).await;
    if assignment.impact >= Impact::Contain {
        host_status.note_change();
    }
    let (status, output_json, error) = match ended {
        Ok(output) => (Status::Succeeded, output, None),
        Err((status, code, message)) => {
            let message = values::first_chars(&message, MESSAGE_CHARS_MAX).to_owned();
            (
                status,
                left_behind,
                Some(Failure {
                    code: code.to_owned(),
                    message,
                }),
            )
        }
    };
    Outcome {
        status,
        output_json,
        error,
        started_at_ms,
        ended_at_ms: now_ms().max(started_at_ms),
    }
}

/// `left_behind` receives the partial output of a failed action.
async fn run_to_end(
    executor: Arc<dyn Executor>,
    environment: Arc<Environment>,
    assignment: &Assignment,
    cancel: CancellationToken,
    left_behind: &mut String,
) -> Result<String, (Status, &'static str, String)> {
    // The status to report when the action's effect is unknown.
    let in_doubt = if assignment.impact < Impact::Contain {
        Status::Failed
    } else {
        Status::Unknown
    };
    let timeout = Duration::from_millis(assignment.timeout_ms.max(1));
    let parameters = serde_json::from_str(&assignment.parameters_json)
        .map_err(|error| (Status::Failed, "invalid_parameters", error.to_string()))?;
    // A child token distinguishes a timeout from a cancellation.
    let stop = cancel.child_token();
    let context = Context {
        key: assignment.key.clone(),
        parameters,
        cancel: stop.clone(),
        timeout,
        is_undo: assignment.is_undo,
        environment,
    };
    // A separate task contains any panic of the action.
    let mut action = tokio::spawn(executor.run(assignment.action.clone(), context));
    let mut timed_out = false;
    let joined = tokio::select! {
        joined = &mut action => Some(joined),
        () = cancel.cancelled() => None,
        () = tokio::time::sleep(timeout) => {
            timed_out = true;
            stop.cancel();
            None
        }
    };
    let joined = match joined {
        Some(joined) => joined,
        None => match tokio::time::timeout(GRACE, &mut action).await {
            Ok(joined) => joined,
            Err(_) => {
                action.abort();
                let code = if timed_out { "timeout" } else { "cancelled" };
                let message = format!(
                    "the action did not stop within {} s of its cancellation",
                    GRACE.as_secs()
                );
                return Err((in_doubt, code, message));
            }
        },
    };
    if let Ok(Err(error)) = &joined
        && let Ok(output) = check_output(&error.output, in_doubt)
    {
        *left_behind = output;
    }
    match joined {
        Ok(Ok(output)) => check_output(&output, in_doubt),
        Ok(Err(error)) if error.uncertain => Err((Status::Unknown, error.code, error.message)),
        Ok(Err(_)) if timed_out => {
            let message = format!("the action did not end within {} ms", timeout.as_millis());
            Err((Status::Failed, "timeout", message))
        }
        Ok(Err(error)) if error.code == "cancelled" => Err((Status::Cancelled, error.code, error.message)),
        Ok(Err(error)) => Err((Status::Failed, error.code, error.message)),
        Err(panic) => Err((in_doubt, "panicked", format!("the action panicked: {panic}"))),
    }
}

fn check_output(output: &Value, in_doubt: Status) -> Result<String, (Status, &'static str, String)> {
    if !output.is_object() {
        return Err((
            in_doubt,
            "internal",
            "the action's output is not a JSON object".to_owned(),
        ));
    }
    let text = output.to_string();
    if text.len() > OUTPUT_BYTES_MAX {
        let message = format!(
            "the output has {} bytes; the limit is {OUTPUT_BYTES_MAX}",
            text.len()
        );
        return Err((in_doubt, "output_too_large", message));
    }
    Ok(text)
}
