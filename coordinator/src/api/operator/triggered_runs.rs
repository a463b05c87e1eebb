//! Tells the sender of events what became of their runs.

use std::time::Duration;

use engine::command::Cause;
use engine::state::events::triggers::NotStarted;
use proto::v1;
use tokio::time::Instant;

use super::Operators;
use crate::intake::runs::{Awaited, Runs};

/// How long an answer waits for its runs, unless the request says otherwise.
const WAIT_MS_DEFAULT: u32 = 1_000;
/// The longest wait that a request may ask for.
const WAIT_MS_MAX: u32 = 5_000;
/// Runs that one answer lists. The others are counted.
const LISTED_MAX: usize = 1_000;

impl Operators {
    /// Waits until the leader has decided on the runs, or the time is up.
    pub(super) async fn triggered_runs(
        &self,
        awaited: Option<Awaited>,
        wait_ms: Option<u32>,
    ) -> Option<v1::TriggeredRuns> {
        let wait_ms = wait_ms.unwrap_or(WAIT_MS_DEFAULT).min(WAIT_MS_MAX);
        let deadline = Instant::now() + Duration::from_millis(wait_ms.into());
        Some(to_wire(self.intake.runs(awaited?, deadline).await))
    }
}

fn to_wire(
    Runs {
        outcome,
        blocked,
        is_forgotten,
    }: Runs,
) -> v1::TriggeredRuns {
    let own = outcome
        .not_started
        .into_iter()
        .map(|(cause, run)| not_started(cause, 0, run));
    let duplicates = outcome.duplicates_not_started.into_iter();
    let duplicates = duplicates.map(|(events, run)| not_started(events.first, events.count, run));
    let notes = outcome.notes.into_iter().map(|(cause, text)| v1::RunNote {
        event_sha256: cause.sha256.to_string(),
        occurrence: cause.occurrence,
        text,
    });
    let mut runs = v1::TriggeredRuns {
        forgotten: is_forgotten,
        waiting: outcome.waiting,
        deduplicated: outcome.deduplicated,
        duplicates_waiting: outcome.duplicates_waiting,
        blocked: blocked.unwrap_or_default().to_owned(),
        notes: notes.take(LISTED_MAX).collect(),
        ..v1::TriggeredRuns::default()
    };
    for run in own.chain(duplicates) {
        match (run.duplicates, run.dropped) {
            (0, true) => runs.dropped += 1,
            (0, false) => runs.refused += 1,
            (_, true) => {}
            (events, false) => runs.duplicates_refused += events,
        }
        if runs.not_started.len() < LISTED_MAX {
            runs.not_started.push(run);
        }
    }
    runs
}

fn not_started(cause: Cause, duplicates: u32, run: NotStarted) -> v1::RunNotStarted {
    v1::RunNotStarted {
        event_sha256: cause.sha256.to_string(),
        occurrence: cause.occurrence,
        trigger: run.trigger.to_string(),
        reason: run.reason,
        dropped: run.is_dropped,
        duplicates,
    }
}
