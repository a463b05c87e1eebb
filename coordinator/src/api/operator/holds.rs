//! Legal holds.

use std::collections::BTreeSet;

use engine::Command;
use engine::command::{Kept, RetentionCommand};
use engine::state::evidence::holds::Hold;
use proto::v1;

use super::{Operators, not_found, parse};
use crate::actions::incident::records::add_runs;
use crate::error::{ApiError, invalid};
use crate::history::EVER;

impl Operators {
    pub(super) async fn add_hold(
        &self,
        operator: String,
        asked: v1::AddHoldRequest,
    ) -> Result<v1::Hold, ApiError> {
        let on = match subject(asked.on)? {
            Kept::Incident(id) => {
                Kept::Incident(self.control.query(|state| state.incidents().resolve(id)).await?)
            }
            other => other,
        };
        let command = RetentionCommand::AddHold {
            on,
            covers: self.parts_of(&operator, on).await?,
            reason: asked.reason,
        };
        self.submit(operator, &asked.request_id, Command::Retention(Box::new(command)))
            .await?;
        let hold = self.control.query(|state| state.hold_on(on).map(to_wire)).await?;
        hold.ok_or_else(|| not_found("legal hold on", on))
    }

    pub(super) async fn remove_hold(
        &self,
        operator: String,
        asked: v1::RemoveHoldRequest,
    ) -> Result<v1::RemoveHoldReply, ApiError> {
        let (on, reason) = (subject(asked.on)?, asked.reason);
        let command = Command::Retention(Box::new(RetentionCommand::RemoveHold { on, reason }));
        self.submit(operator, &asked.request_id, command).await?;
        Ok(v1::RemoveHoldReply {
            kind: on.kind().to_owned(),
            id: on.id(),
        })
    }

    pub(super) async fn list_holds(
        &self,
        operator: String,
        _: v1::ListHoldsRequest,
    ) -> Result<v1::ListHoldsReply, ApiError> {
        let mut state = self.history().current().await?;
        if self.has_scope(&operator) {
            let subjects = Vec::from_iter(state.holds().map(|hold| hold.on));
            let recalled = self.history().recall(state, move |recall| {
                subjects.iter().try_for_each(|on| match *on {
                    Kept::Incident(id) => recall.whole_incident(id),
                    Kept::Run(id) => recall.runs(&[id]),
                    Kept::File(_) => Ok(()),
                })
            });
            state = recalled.await?;
            self.history().depend_on(EVER);
        }
        let view = state.view_of(&operator);
        let is_visible = |hold: &&Hold| match hold.on {
            _ if view.is_whole_fleet() => true,
            Kept::Incident(id) => state.incident_for(Some(&operator), id).is_ok(),
            Kept::Run(id) => view.check_run(id).is_ok(),
            Kept::File(sha256) => view.check_evidence(&sha256).is_ok(),
        };
        Ok(v1::ListHoldsReply {
            holds: state.holds().filter(is_visible).map(to_wire).collect(),
        })
    }

    /// Checks that the subject exists, and finds its runs and files, also in the archive.
    async fn parts_of(&self, operator: &str, on: Kept) -> Result<Vec<Kept>, ApiError> {
        let (incident, run) = match on {
            Kept::Incident(_) => (on.id(), String::new()),
            Kept::Run(_) => (String::new(), on.id()),
            Kept::File(sha256) => {
                self.evidence.holders(&sha256).await?;
                return Ok(Vec::new());
            }
        };
        let _turn = self.reporting.acquire().await;
        let (state, report) = self.begin_report(operator, &incident, &run).await?;
        let (state, report) = &Box::pin(add_runs(&self.actions, state, report)).await?;
        let runs = state.with_descendants(&report.runs());
        // The stored record of a run also names the files of tasks that the run has dropped.
        let named = report
            .named_files()
            .copied()
            .filter(|sha256| state.file(sha256).is_some());
        let files = BTreeSet::from_iter(named.chain(runs.iter().flat_map(|run| state.files_of_run(run))));
        let runs = runs.iter().map(|run| Kept::Run(run.id));
        Ok(runs.chain(files.into_iter().map(Kept::File)).collect())
    }
}

fn subject(on: Option<v1::HoldSubject>) -> Result<Kept, ApiError> {
    let on = on.unwrap_or_default();
    match (on.incident_id.as_str(), on.run_id.as_str(), on.sha256.as_str()) {
        (id, "", "") if !id.is_empty() => Ok(Kept::Incident(id.parse()?)),
        ("", id, "") if !id.is_empty() => Ok(Kept::Run(parse("run_id", id)?)),
        ("", "", sha256) if !sha256.is_empty() => Ok(Kept::File(parse("sha256", sha256)?)),
        _ => Err(invalid("on", "name one incident, one run or one file")),
    }
}

fn to_wire(hold: &Hold) -> v1::Hold {
    let count = |kind| hold.covers.iter().filter(|kept| kept.kind() == kind).count() as u32;
    v1::Hold {
        kind: hold.on.kind().to_owned(),
        id: hold.on.id(),
        reason: hold.reason.clone(),
        added_by: hold.added_by.clone(),
        added_at_ms: hold.added_at.0,
        runs: count("run"),
        files: count("file"),
    }
}
