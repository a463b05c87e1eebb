//! The figures of playbooks. `report::Figures` computes them.

use engine::State;
use engine::id::RunId;
use proto::v1;
use report::RunSummary;
use report::figures::{Figures, Percentiles, PlaybookFigures, RunFigures};

use super::Operators;
use super::plans::run_blocking;
use crate::error::ApiError;

/// Runs that are read while the state is held.
const RUNS_AT_ONCE: usize = 256;

impl Operators {
    pub(super) async fn get_playbook_figures(
        &self,
        operator: String,
        asked: v1::GetPlaybookFiguresRequest,
    ) -> Result<v1::GetPlaybookFiguresReply, ApiError> {
        let _turn = self.reporting.acquire().await;
        self.control.query(|_| ()).await?;
        let control = self.control.clone();
        run_blocking(move || {
            let (mut figures, mut before) = (Figures::default(), Some(RunId(uuid::Uuid::max())));
            while let Some(id) = before {
                let runs;
                (runs, before) = control.local(|state| summaries(state, id, &operator, &asked));
                runs.iter().for_each(|run| figures.add(run));
            }
            let estimated = (figures.estimated > 0).then(|| {
                format!(
                    "the tasks of {} runs were dropped to make room, so their time to contain lasts to the end of the step",
                    figures.estimated
                )
            });
            let has_details = !asked.playbook.is_empty();
            let playbooks = figures.playbooks.iter();
            Ok(v1::GetPlaybookFiguresReply {
                playbooks: playbooks.map(|(name, figures)| playbook(name, figures, has_details)).collect(),
                until_ms: control.raft().now().0,
                left_out: Vec::from_iter(estimated),
            })
        })
        .await
    }
}

/// The wanted ones of the next runs, and where to continue.
fn summaries(
    state: &State,
    before: RunId,
    operator: &str,
    asked: &v1::GetPlaybookFiguresRequest,
) -> (Vec<RunSummary>, Option<RunId>) {
    let runs = Vec::from_iter(state.runs_before(&before).take(RUNS_AT_ONCE));
    let wanted = runs.iter().filter(|run| {
        run.created_at.0 >= asked.since_ms
            && (asked.playbook.is_empty() || run.manifest().playbook == asked.playbook)
            && state.view_of(operator).has_run(run)
    });
    let summaries = wanted.map(|run| RunSummary::of(state, run, Some(operator)));
    (summaries.collect(), runs.last().map(|run| run.id))
}

fn playbook(name: &str, figures: &PlaybookFigures, has_details: bool) -> v1::PlaybookFigures {
    let days = figures.days.iter().map(|(day, figures)| v1::DayFigures {
        day_ms: day.0,
        figures: Some(runs(figures)),
    });
    let versions = figures
        .versions
        .iter()
        .map(|(version, figures)| v1::VersionFigures {
            version: *version,
            figures: Some(runs(figures)),
        });
    let slowest = figures
        .slowest_steps()
        .into_iter()
        .map(|(step, times)| v1::StepTimes {
            step: step.to_owned(),
            duration: Some(durations(times)),
        });
    let failures = figures
        .failures()
        .into_iter()
        .map(|(step, failed)| v1::StepFailures {
            step: step.to_owned(),
            runs: failed.runs,
            last_reason: failed.last_reason.clone(),
            last_run_id: failed.last_run.1.to_string(),
        });
    let verdicts = figures.verdicts().into_iter().map(|count| v1::VerdictCount {
        verdict: count.verdict.to_owned(),
        closed_as: count.closed_as.as_str().to_owned(),
        runs: count.runs,
        agrees: count.agrees,
    });
    v1::PlaybookFigures {
        playbook: name.to_owned(),
        total: Some(runs(&figures.total)),
        days: if has_details { days.collect() } else { Vec::new() },
        versions: if has_details {
            versions.collect()
        } else {
            Vec::new()
        },
        slowest_steps: slowest.collect(),
        failures: failures.collect(),
        verdicts: verdicts.collect(),
    }
}

fn runs(figures: &RunFigures) -> v1::RunFigures {
    v1::RunFigures {
        runs: figures.runs,
        active: figures.active,
        succeeded: figures.succeeded,
        failed: figures.failed,
        cancelled: figures.cancelled,
        duration: figures.duration.percentiles().map(durations),
        time_to_contain: figures.time_to_contain.percentiles().map(durations),
        agreed: figures.agreed,
        disagreed: figures.disagreed,
    }
}

fn durations(times: Percentiles) -> v1::Durations {
    v1::Durations {
        count: times.count,
        median_ms: times.median_ms,
        p95_ms: times.p95_ms,
        max_ms: times.max_ms,
    }
}
