//! What belongs in the export of an incident or a run. The client fetches the files and writes the archive.

use std::collections::{BTreeMap, BTreeSet};

use engine::State;
use engine::command::incidents::IncidentId;
use engine::id::RunId;
use proto::v1;
use report::Report;

use super::Operators;
use crate::actions::incident::records::add_runs;
use crate::api::convert;
use crate::error::ApiError;
use crate::evidence::EvidenceError;

impl Operators {
    pub(super) async fn plan_export(
        &self,
        operator: String,
        asked: v1::PlanExportRequest,
    ) -> Result<v1::PlanExportReply, ApiError> {
        let _turn = self.reporting.acquire().await;
        let (state, report) = self
            .begin_report(&operator, &asked.incident_id, &asked.run_id)
            .await?;
        // Only the records of the runs say which submitted files they name.
        let (state, report) = Box::pin(add_runs(&self.actions, state, report)).await?;
        let runs = report.runs();
        let name = match runs.first().filter(|_| asked.incident_id.is_empty()) {
            Some(run) => format!("run-{run}"),
            None => asked.incident_id.parse::<IncidentId>()?.to_string(),
        };
        let mut gaps = self.gaps_of_export(&state, &asked.incident_id, &runs);
        gaps.extend(deleted_from_runs(&state, &runs));
        // As in `evidence get`, people with a scope do not learn whether any other file was deleted.
        if state.scope_of(&operator).is_whole_fleet() {
            gaps.extend(deleted_among_named(&state, &report));
        }
        let reply = |state: &State| {
            let runs = runs
                .iter()
                .filter_map(|id| state.run(id))
                .map(|run| v1::ExportedRun {
                    id: run.id.to_string(),
                    playbook: run.manifest().playbook.clone(),
                    requester: run.requester.clone(),
                    active: !run.status.is_end(),
                });
            let attached = report.attached_files(state, Some(&operator)).into_iter();
            let submitted = report.submitted_files(state, Some(&operator)).into_iter();
            let authorities = self.about.authorities.get();
            let mut host_roots_pem = authorities.agent_roots.to_pem();
            host_roots_pem.extend(
                state
                    .rotation()
                    .into_iter()
                    .flat_map(|last| last.former_host_roots.clone()),
            );
            let operator_roots = [
                &authorities.offline_roots,
                &authorities.login_roots,
                &authorities.program_roots,
            ];
            v1::PlanExportReply {
                name,
                gaps,
                cluster_id: self.about.cluster.to_string(),
                runs: runs.collect(),
                other_records: attached
                    .map(|record| convert::evidence(state, record))
                    .chain(submitted.map(|file| convert::handed_in(state, file)))
                    .collect(),
                host_roots_pem,
                operator_roots_pem: operator_roots.map(certs::Roots::to_pem).concat(),
            }
        };
        Ok(reply(&state))
    }

    /// `state` has what the archive gave of the incident and its `runs`.
    fn gaps_of_export(&self, state: &State, incident: &str, runs: &[RunId]) -> Vec<String> {
        let incident = incident.parse().ok().and_then(|id| state.incidents().get(id));
        let members = incident.into_iter().flat_map(|incident| &incident.runs);
        let gone = members.filter(|run| state.run(run).is_none());
        let mut gaps =
            Vec::from_iter(gone.map(|run| format!("run {run} was deleted, or lost from the archive")));
        // Nobody knows whose records a lost batch had.
        let needs_archive = incident.is_some_and(|incident| !incident.evidence.is_empty())
            || self
                .control
                .local(|live| runs.iter().any(|run| live.run(run).is_none()));
        gaps.extend(self.history().loss().filter(|_| needs_archive));
        gaps
    }
}

/// A sentence for each run that has collected files which were deleted since. `state` has the audit of the runs.
fn deleted_from_runs(state: &State, runs: &[RunId]) -> Vec<String> {
    let mut counts = BTreeMap::from_iter(runs.iter().map(|run| (run.to_string(), 0_u64)));
    let audit = state.audit_after(0, usize::MAX);
    for record in audit.filter(|record| record.verb == "evidence.delete") {
        if let Some(count) = counts.get_mut(&record.subject) {
            *count += 1;
        }
    }
    counts.retain(|_, count| *count > 0);
    let describe = |(run, count)| {
        format!(
            "deleted files of run {run}: {count}. `cordon audit list --run {run} --action evidence.delete` lists them"
        )
    };
    counts.into_iter().map(describe).collect()
}

/// A sentence for each deleted file that was attached, or that a run names.
fn deleted_among_named(state: &State, report: &Report) -> Vec<String> {
    let mut named = BTreeSet::from_iter(report.named_files());
    let deleted = state.deletions().filter(|deleted| named.remove(&deleted.sha256));
    let describe = |deleted| EvidenceError::Deleted(deleted).to_string();
    deleted.cloned().map(describe).collect()
}
