//! Undoes a new measure if no coordinator can be reached after it, because then nobody else could.
//!
//! The trial is on disk before the measure begins, so it outlives its task and the agent. An isolation has a trial of
//! its own, which the kernel ends.

use std::sync::Arc;
use std::time::Duration;

use catalogue::measure::Kind;
use host::ActionError;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::context::{Context, Environment};
use crate::ledger::Ledger;
use crate::{actions, measures, probe};

const LEDGER: &str = "trials";

/// A coordinator must answer within this time, and within half of the task's.
const CONFIRM_WITHIN: Duration = Duration::from_secs(30);
/// The same after a start of the agent, when the host's network may still be coming up.
const CONFIRM_AT_START_WITHIN: Duration = Duration::from_secs(120);

/// A measure after which no coordinator has been reached yet.
#[derive(Clone, Serialize, Deserialize)]
struct Trial {
    id: u64,
    run_id: String,
    kind: Kind,
    /// The parameters of the inverse.
    inverse: Value,
}

/// Runs an action, on trial if it begins a measure.
///
/// # Errors
/// `not_confirmed` if the trial failed, and the action's own.
pub(crate) async fn run(action: &str, context: Context) -> Result<Value, ActionError> {
    let kind = match Kind::of_action(action) {
        Some((kind, true)) if kind != Kind::Isolation => kind,
        _ => return Box::pin(actions::run(action, context)).await,
    };
    let (environment, within) = (
        context.environment.clone(),
        CONFIRM_WITHIN.min(context.timeout / 2),
    );
    let trial = Trial {
        id: rand::random(),
        run_id: context.key.run_id.clone(),
        kind,
        inverse: kind.inverse_parameters(&context.parameters),
    };
    edit(&environment, |trials| trials.push(trial.clone())).await?;
    // The runner abandons an action that does not stop in time. That drops the sender, and the trial goes on.
    let (tell, had_no_effect) = oneshot::channel();
    let verdict = tokio::spawn(async move {
        match had_no_effect.await {
            Ok(true) => trial.forget(&environment).await,
            _ => trial.settle(&environment, within).await,
        }
    });
    let result = Box::pin(actions::run(action, context)).await;
    // The receiver is gone only after a panic, which the next line reports.
    let _ = tell.send(result.as_ref().is_err_and(|error| !error.uncertain));
    verdict
        .await
        .map_err(|panic| ActionError::new("internal", panic.to_string()).uncertain())??;
    result
}

/// Settles the trials that an earlier agent has left. Call it before any task begins.
pub(crate) fn resume(environment: &Arc<Environment>) {
    let trials: Vec<Trial> = match Ledger::peek(&environment.state_dir, LEDGER) {
        Ok(trials) => trials,
        Err(error) => return tracing::error!(%error, "cannot confirm the last measures"),
    };
    for trial in trials {
        let environment = environment.clone();
        tokio::spawn(async move {
            if let Err(error) = trial.settle(&environment, CONFIRM_AT_START_WITHIN).await {
                tracing::warn!(run = trial.run_id, %error, "a measure from before the agent's start is not confirmed");
            }
        });
    }
}

impl Trial {
    async fn settle(&self, environment: &Arc<Environment>, within: Duration) -> Result<(), ActionError> {
        let Err(last) = probe::reach(environment, Instant::now() + within).await else {
            return self.forget(environment).await;
        };
        tracing::warn!(
            run = self.run_id,
            last,
            "no coordinator answers after a measure, so it is undone"
        );
        let error = |result: &str| {
            let message = format!("no coordinator could be reached after the change ({last}), {result}");
            ActionError::new("not_confirmed", message)
        };
        // After a failure the trial stays, and the next start tries again.
        measures::lift(environment, self.kind, self.inverse.clone(), Some(&self.run_id))
            .await
            .map_err(|failure| error(&format!("and its undo failed: {}", failure.message)).uncertain())?;
        self.forget(environment).await?;
        Err(error(
            "so it was undone. Repeat it if the cluster itself was away",
        ))
    }

    async fn forget(&self, environment: &Environment) -> Result<(), ActionError> {
        edit(environment, |trials| trials.retain(|trial| trial.id != self.id))
            .await
            .map_err(ActionError::uncertain)
    }
}

async fn edit(environment: &Environment, change: impl FnOnce(&mut Vec<Trial>)) -> Result<(), ActionError> {
    let ledger = Ledger::open(&environment.state_dir, LEDGER).await?;
    let mut trials = ledger.read()?;
    change(&mut trials);
    ledger.write(&trials)
}
