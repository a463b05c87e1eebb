//! `incident.report`. When many runs of an incident end together, they all get the same report.

use std::sync::Arc;
use std::time::Duration;

use catalogue::incident::{self, ReportFile, Reported};
use connect::CallError;
use engine::State;
use engine::command::incidents::IncidentId;
use engine::state::Run;
use report::{Format, Report, Section};
use serde_json::Value;
use tokio::time::Instant;

use super::{query, records, refused, unavailable};
use crate::actions::{Context, Task};

/// How often a report that waits looks at the other runs of its incident.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// It stops waiting when none of them has changed for a while: this time, multiplied by the incident's number of runs.
/// A larger incident is worth a longer wait, because a second report costs more. With a thousand runs, it is 14 MB.
const QUIET_PER_RUN: Duration = Duration::from_millis(30);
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
            !step.calls.is_empty() && run.kind(number).1 == Some(catalogue::INCIDENT_REPORT.name)
        })
    };
    let progress = |state: &State| {
        let incident = state.incidents().get(state.incidents().resolve(id))?;
        let runs = incident.runs.iter().filter_map(|run| state.run(run));
        let behind = Vec::from_iter(runs.filter(|run| !run.status.is_end() && !asks_for_report(run)));
        Some(Progress {
            runs: incident.runs.len().try_into().unwrap_or(u32::MAX),
            behind: behind.len(),
            last_revision: behind.iter().map(|run| run.revision).max()?,
        })
    };
    let (began, mut last_change) = (Instant::now(), LastChange::default());
    while began.elapsed() + LOOK_EVERY <= patience
        && let Some(now) = context.control.local(progress)
        && !last_change.stands_still(now, began.elapsed())
    {
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// The runs of an incident, while some of them are behind: they are active, and do not ask for a report yet.
#[derive(Clone, Copy, PartialEq)]
struct Progress {
    runs: u32,
    behind: usize,
    last_revision: u64,
}

#[derive(Default)]
struct LastChange {
    progress: Option<Progress>,
    at: Duration,
}

impl LastChange {
    /// Notes the progress at a time of the wait. True: nothing has changed for so long that the wait should end.
    fn stands_still(&mut self, progress: Progress, now: Duration) -> bool {
        if self.progress.replace(progress) != Some(progress) {
            self.at = now;
        }
        now >= self.at + QUIET_PER_RUN * progress.runs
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_report_waits_long_for_runs_that_stand_still() {
        for (runs, moves_for_s, waits_s) in [(5, 0, 1), (5, 4, 5), (1_000, 0, 30)] {
            let mut last_change = LastChange::default();
            let ends_at_s = (0_u64..60).find(|second| {
                let progress = Progress {
                    runs,
                    behind: 1,
                    last_revision: (*second).min(moves_for_s),
                };
                last_change.stands_still(progress, Duration::from_secs(*second))
            });
            assert_eq!(ends_at_s, Some(waits_s), "{runs} runs");
        }
    }
}
