//! Refuses to change what has moved to the archive, and says why. The state alone would answer that it does not exist.

use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::{Refusal, State};

use super::Operators;
use crate::error::ApiError;

impl Operators {
    /// `verb` is what the caller wants, as in "it can no longer be ...". The caller has checked the run's scope.
    pub(super) async fn refuse_archived_run(&self, id: RunId, verb: &str) -> Result<(), ApiError> {
        if self.control.local(|state| state.run(&id).is_some()) {
            return Ok(());
        }
        let state = self.history().current().await?;
        if state.run(&id).is_some() {
            return Ok(());
        }
        let state = self.history().with_runs(state, vec![id]).await?;
        match state.run(&id).and_then(|run| run.ended_at) {
            Some(at) => Err(refusal(
                &state,
                &format!("run {id} ended at {at}"),
                verb,
                "start a new run",
            )),
            None => Ok(()),
        }
    }

    /// Says nothing about an incident outside the person's scope.
    pub(super) async fn refuse_archived_incident(
        &self,
        person: &str,
        id: IncidentId,
    ) -> Result<(), ApiError> {
        let id = self.control.local(|state| state.incidents().resolve(id));
        if self.control.local(|state| state.incidents().get(id).is_some()) {
            return Ok(());
        }
        let state = self.history().current().await?;
        if state.incidents().get(id).is_some() {
            return Ok(());
        }
        let state = self.history().with_incident(state, id).await?;
        let incident = state.incident_in_queue_of(Some(person), id).ok();
        match incident.and_then(|incident| incident.closure.as_ref()) {
            Some(closure) => {
                let end = format!("{id} was closed at {}", closure.at);
                Err(refusal(&state, &end, "changed", "open a new incident"))
            }
            None => Ok(()),
        }
    }
}

fn refusal(state: &State, end: &str, verb: &str, advice: &str) -> ApiError {
    let window = catalogue::format_duration(state.retention().rollback_window_ms);
    ApiError::Refused(Refusal::State(format!(
        "{end} and has moved to the archive, so it can no longer be {verb}: {advice}. The policy's rollback window is \
         {window}; docs/reference/storage.md says what leaves when"
    )))
}
