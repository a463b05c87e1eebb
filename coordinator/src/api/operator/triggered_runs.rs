//! Tells the sender of events which of their runs did not start.

use std::time::Duration;

use engine::State;
use engine::id::RequestId;
use engine::limits::{ACTIVE_RUNS_MAX, RUNS_FOR_PEOPLE};
use proto::v1;
use tokio::time::{Instant, sleep};

use super::Operators;

/// How long an answer waits for its runs, unless the request says otherwise.
const WAIT_MS_DEFAULT: u32 = 1_000;
/// The longest wait that a request may ask for.
const WAIT_MS_MAX: u32 = 5_000;
/// How often the state is read meanwhile.
const POLL_EVERY: Duration = Duration::from_millis(10);
/// Runs that one answer lists. The others are counted.
const LISTED_MAX: usize = 1_000;

impl Operators {
    /// Waits until the leader has decided on the `fired` runs of a request, or the time is up.
    pub(super) async fn triggered_runs(
        &self,
        id: RequestId,
        fired: u32,
        wait_ms: Option<u32>,
    ) -> Option<v1::TriggeredRuns> {
        if fired == 0 {
            return None;
        }
        let wait_ms = wait_ms.unwrap_or(WAIT_MS_DEFAULT).min(WAIT_MS_MAX);
        let deadline = Instant::now() + Duration::from_millis(wait_ms.into());
        loop {
            let runs = self.control.local(|state| runs_of(state, &id, fired));
            if runs.waiting == 0 || !runs.blocked.is_empty() || Instant::now() >= deadline {
                return Some(runs);
            }
            sleep(POLL_EVERY).await;
        }
    }
}

fn runs_of(state: &State, id: &RequestId, fired: u32) -> v1::TriggeredRuns {
    let Some(outcome) = state.triggers().outcome_of(id) else {
        let blocked = match state.answer_to(id) {
            Some(_) => "this coordinator no longer remembers them",
            // This follower has not applied the events yet.
            None => "",
        };
        return v1::TriggeredRuns {
            waiting: fired,
            blocked: blocked.to_owned(),
            ..v1::TriggeredRuns::default()
        };
    };
    let blocked = match outcome.waiting {
        1.. if state.emergency_stop().is_some() => "the cluster is stopped",
        1.. if state.runs_active() + RUNS_FOR_PEOPLE >= ACTIVE_RUNS_MAX => {
            "the limit `active runs` is reached"
        }
        _ => "",
    };
    let dropped = outcome
        .not_started
        .iter()
        .filter(|(_, run)| run.is_dropped)
        .count();
    let listed = outcome.not_started.iter().take(LISTED_MAX);
    v1::TriggeredRuns {
        refused: (outcome.not_started.len() - dropped) as u32,
        dropped: dropped as u32,
        waiting: outcome.waiting as u32,
        blocked: blocked.to_owned(),
        not_started: listed
            .map(|(cause, run)| v1::RunNotStarted {
                event_sha256: cause.sha256.to_string(),
                occurrence: cause.occurrence,
                trigger: run.trigger.to_string(),
                reason: run.reason.clone(),
                dropped: run.is_dropped,
            })
            .collect(),
    }
}
