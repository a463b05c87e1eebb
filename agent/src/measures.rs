//! Compares what the ledgers record with the host, and reports it for `cordon active`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use catalogue::measure::Kind;
use host::ActionError;
use host::threads::blocking;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::actions::{self, removal};
use crate::attempt::AttemptKey;
use crate::context::{Context, Environment};
use crate::status::{HostStatus, Measure};

/// How often the host is looked at, besides after each task that changes it.
const OBSERVE_EVERY: Duration = Duration::from_secs(30);

/// The problem code in the host's status.
const PROBLEM: &str = "measures_not_observed";

/// Keeps the status up to date. Never returns.
pub(crate) async fn watch(state_dir: PathBuf, status: HostStatus) {
    loop {
        let observed = blocking({
            let (state_dir, status) = (state_dir.clone(), status.clone());
            move || observe(&state_dir, &status)
        });
        match observed.await {
            Ok(measures) => {
                status.clear(PROBLEM);
                status.set_measures(Some(measures));
            }
            Err(error) => {
                status.raise(PROBLEM, error.message);
                status.set_measures(None);
            }
        }
        tokio::select! {
            () = status.host_was_changed() => {}
            () = tokio::time::sleep(OBSERVE_EVERY) => {}
        }
    }
}

/// All measures of this host but its isolation. It blocks.
///
/// # Errors
/// A ledger cannot be read.
#[cfg_attr(windows, expect(unused_variables, reason = "only blocks need the status"))]
pub fn observe(state_dir: &Path, status: &HostStatus) -> Result<Vec<Measure>, ActionError> {
    let kinds = [
        #[cfg(target_os = "linux")]
        actions::account::observe(state_dir)?,
        removal::observe(state_dir)?,
        #[cfg(target_os = "linux")]
        crate::isolation::blocks::observe(state_dir, status)?,
    ];
    Ok(kinds.into_iter().flatten().collect())
}

/// Runs the inverse of a measure without a task. With `run_id`, only that run's order ends.
pub(crate) async fn lift(
    environment: &Arc<Environment>,
    kind: Kind,
    parameters: Value,
    run_id: Option<&str>,
) -> Result<(), ActionError> {
    let timeout = Duration::from_millis(kind.inverse().default_timeout_ms);
    let context = Context {
        key: AttemptKey {
            run_id: run_id.unwrap_or_default().to_owned(),
            step: String::new(),
            item: 0,
            attempt: 1,
            token: 0,
        },
        parameters,
        cancel: CancellationToken::new(),
        timeout,
        is_undo: run_id.is_some(),
        environment: environment.clone(),
    };
    let lifted = tokio::time::timeout(timeout, Box::pin(actions::run(kind.inverse().name, context))).await;
    environment.status.note_change();
    lifted
        .map_err(|_| ActionError::new("timeout", format!("it did not end within {timeout:?}")))?
        .map(drop)
}
