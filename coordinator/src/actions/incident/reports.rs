//! `incident.report`. When many runs of an incident end together, they all get the same report.

use std::sync::Arc;
use std::time::Duration;

use catalogue::incident::{self, ReportFile, Reported};
use connect::CallError;
use engine::State;
use engine::command::incidents::IncidentId;
use engine::state::{Run, StepStatus};
use report::{Format, Report, Section};
use serde_json::Value;

use super::{query, records, refused, unavailable};
use crate::actions::{Context, Task};

/// A report waits while further runs of its incident keep arriving with shorter pauses than this.
const QUIET: Duration = Duration::from_secs(1);
/// It waits for at most this part of its timeout.
const PATIENCE_DIVISOR: u64 = 4;

/// The report that this node wrote last. The lock is held while the next one is written.
#[derive(Clone, Default)]
pub(crate) struct LastReport(Arc<tokio::sync::Mutex<Option<Written>>>);

struct Written {
    /// The parameters, and the person with a scope for whom it was written.
    request: (Value, Option<String>),
    /// The index of the log that it shows.
    index: u64,
    output: Reported,
}

pub(in crate::actions) async fn report(context: &Context, task: &Task<'_>) -> Result<Reported, CallError> {
    let key = task.assignment.key;
    let reader = context
        .control
        .local(|state| state.scoped_requester(key.task.run).map(str::to_owned));
    let request = (task.parameters.clone(), reader);
    // The token is the index at which the task began. A report from that index on has all that the task's run has done.
    let reuse = |last: &Option<Written>| {
        let last = last
            .as_ref()
            .filter(|last| last.request == request && last.index >= key.token)?;
        Some(last.output.clone())
    };
    if let Some(output) = reuse(&*context.last_report.0.lock().await) {
        return Ok(output);
    }
    let asked: incident::Report<Format, Section> = task.parse()?;
    let patience = Duration::from_millis(task.assignment.attempt_timeout_ms / PATIENCE_DIVISOR);
    wait_for_other_runs(context, asked.incident.parse().map_err(refused)?, patience).await;
    let mut last = context.last_report.0.lock().await;
    if let Some(output) = reuse(&last) {
        return Ok(output);
    }
    let state = query(context, State::clone).await?;
    let index = state.applied_index();
    let output = context
        .history
        .noting_loss(Box::pin(store_reports(context, task, state)))
        .await
        .0?;
    Ok(last
        .insert(Written {
            request,
            index,
            output,
        })
        .output
        .clone())
}

/// Returns when all runs of the incident have ended or ask for a report, or when the others stand still.
async fn wait_for_other_runs(context: &Context, id: IncidentId, patience: Duration) {
    let asks_for_report = |run: &Run| {
        (0u16..).zip(&run.steps).any(|(number, step)| {
            step.status == StepStatus::Running && run.kind(number).1 == Some(catalogue::INCIDENT_REPORT.name)
        })
    };
    let last_change = |state: &State| {
        let incident = state.incidents().get(state.incidents().resolve(id))?;
        let runs = incident.runs.iter().filter_map(|run| state.run(run));
        let behind = runs.filter(|run| !run.status.is_end() && !asks_for_report(run));
        behind
            .map(|run| (1_usize, run.revision))
            .reduce(|all, one| (all.0 + 1, all.1.max(one.1)))
    };
    let (began, mut before) = (tokio::time::Instant::now(), None);
    while began.elapsed() + QUIET <= patience
        && let Some(now) = context.control.local(last_change)
        && before.replace(now) != Some(now)
    {
        tokio::time::sleep(QUIET).await;
    }
}

async fn store_reports(context: &Context, task: &Task<'_>, state: State) -> Result<Reported, CallError> {
    let incident::Report::<Format, Section> {
        incident,
        mut formats,
        sections,
    } = task.parse()?;
    let (id, run) = (incident.parse().map_err(refused)?, task.assignment.key.task.run);
    if formats.is_empty() {
        formats.push(Format::Markdown);
    }
    let state = context
        .history
        .with_audited_incident(state, id)
        .await
        .map_err(unavailable)?;
    let reader = state.scoped_requester(run);
    let report = Report::new(&state, state.incident_for(reader, id).map_err(refused)?, reader);
    let reader = reader.map(str::to_owned);
    let texts = records::write_report(
        context,
        state,
        report,
        reader.as_deref(),
        formats.clone(),
        sections,
    );
    let texts = Box::pin(texts).await.map_err(unavailable)?;
    let mut reports = Vec::new();
    for (format, text) in formats.into_iter().zip(texts) {
        let size_bytes = text.len() as u64;
        let file = records::File {
            submission: "incident-report",
            stem: id.to_string(),
            format,
            owner: reader.clone(),
        };
        let artifact = records::store(context, file, text.into_bytes()).await?;
        reports.push(ReportFile {
            format: format.as_str().to_owned(),
            artifact: artifact.to_string(),
            size_bytes,
        });
    }
    Ok(Reported { reports })
}
