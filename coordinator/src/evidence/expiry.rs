//! The leader deletes the evidence whose retention time has passed.

use std::time::{Duration, Instant};

use engine::State;
use engine::command::RetentionCommand;

use super::{Evidence, EvidenceError, blocking};

/// The interval between checks whether a search is due.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The longest pause between two searches. With a short retention time, the pause is a sixtieth of that.
const PAUSE_MAX: Duration = Duration::from_secs(600);
/// How many records one search finds. What it knows of the runs must still be true when the last is deleted.
const FOUND_MAX: usize = 10_000;
/// How many records one log entry deletes.
const BATCH_MAX: usize = 200;

impl Evidence {
    /// Runs while this node leads. Never returns.
    pub(crate) async fn run_expiry(&self) {
        let mut searched: Option<Instant> = None;
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let Some(retention_ms) = self.inner.control.local(State::retention).evidence_ms else {
                continue;
            };
            let pause = PAUSE_MAX.min(Duration::from_millis(retention_ms / 60));
            if searched.is_some_and(|at| at.elapsed() < pause) {
                continue;
            }
            searched = Some(Instant::now());
            match self.expire().await {
                Ok(FOUND_MAX) => searched = None,
                Ok(_) => {}
                Err(error) => tracing::warn!(%error, "retention cannot delete evidence now"),
            }
        }
    }

    /// Returns how many records were due.
    async fn expire(&self) -> Result<usize, EvidenceError> {
        let (control, raft) = (&self.inner.control, self.inner.control.raft());
        // A time that ran ahead is set back later, and a deletion cannot be.
        if raft.status().clock_disagreement_ms.is_some() {
            return Ok(0);
        }
        let now = raft.now().min(raft.wall());
        let is_due = |state: &State| state.has_old_evidence(now) && state.emergency_stop().is_none();
        let Some(state) = control.local(|state| is_due(state).then(|| state.clone())) else {
            return Ok(0);
        };
        let search = move || Ok(state.expired_evidence(now, FOUND_MAX));
        let expired = blocking("search for expired evidence", search).await?;
        for batch in expired.chunks(BATCH_MAX) {
            self.record_retention(RetentionCommand::Expire(batch.to_vec()))
                .await?;
        }
        Ok(expired.len())
    }
}
