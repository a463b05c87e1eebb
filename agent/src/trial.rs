//! Undoes a new measure if no coordinator can be reached after it, or if it keeps people from logging in.
//!
//! The trial is on disk before the measure begins, so it outlives its task and the agent. An isolation has a trial of
//! its own, which the kernel ends.

use std::collections::BTreeSet;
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
    /// What was wrong with logins before the measure. None: the measure cannot affect them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    login_faults: Option<BTreeSet<String>>,
}

/// Runs an action, on trial if it begins a measure.
///
/// # Errors
/// `not_confirmed` or `locks_out` if the trial failed, and the action's own.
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
        login_faults: login_faults(&context.parameters).await?,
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
        let after = match &self.login_faults {
            Some(_) => login_faults(&self.inverse)
                .await
                .map_err(ActionError::uncertain)?,
            None => None,
        };
        let mut new_faults = Vec::from_iter(after.into_iter().flatten());
        new_faults.retain(|fault| self.login_faults.iter().all(|before| !before.contains(fault)));
        let (code, why, advice) = if new_faults.is_empty() {
            let Err(last) = probe::reach(environment, Instant::now() + within).await else {
                return self.forget(environment).await;
            };
            let why = format!("no coordinator could be reached after the change ({last})");
            ("not_confirmed", why, "Repeat it if the cluster itself was away")
        } else {
            let why = format!(
                "people could not log in after the change ({})",
                new_faults.join("; ")
            );
            (
                "locks_out",
                why,
                "Remove first what refers to this file, or mend the file by hand",
            )
        };
        tracing::warn!(run = self.run_id, why, "a measure is undone");
        let error = |result: &str| ActionError::new(code, format!("{why}, {result}"));
        // After a failure the trial stays, and the next start tries again.
        measures::lift(environment, self.kind, self.inverse.clone(), Some(&self.run_id))
            .await
            .map_err(|failure| error(&format!("and its undo failed: {}", failure.message)).uncertain())?;
        self.forget(environment).await?;
        Err(error(&format!("so it was undone. {advice}")))
    }

    async fn forget(&self, environment: &Environment) -> Result<(), ActionError> {
        edit(environment, |trials| trials.retain(|trial| trial.id != self.id))
            .await
            .map_err(ActionError::uncertain)
    }
}

/// None: the parameters name no file that logins depend on.
#[cfg(target_os = "linux")]
async fn login_faults(parameters: &Value) -> Result<Option<BTreeSet<String>>, ActionError> {
    let path = &parameters["path"];
    match (path.as_str().or(path["path"].as_str())).is_some_and(host::login_test::depends_on) {
        true => host::login_test::faults().await.map(Some),
        false => Ok(None),
    }
}

/// Agents on Windows change no files.
#[cfg(windows)]
async fn login_faults(_: &Value) -> Result<Option<BTreeSet<String>>, ActionError> {
    Ok(None)
}

async fn edit(environment: &Environment, change: impl FnOnce(&mut Vec<Trial>)) -> Result<(), ActionError> {
    let ledger = Ledger::open(&environment.state_dir, LEDGER).await?;
    let mut trials = ledger.read_or_begin_anew()?;
    change(&mut trials);
    ledger.write(&trials)
}
