//! The figures of playbooks. `report::Figures` computes them.

use engine::state::Run;
use engine::{State, Timestamp};
use proto::v1;
use report::RunSummary;
use report::figures::{Figures, Percentiles, PlaybookFigures, RunFigures};

use super::Operators;
use crate::cpu::run_blocking;
use crate::error::ApiError;

impl Operators {
    pub(super) async fn get_playbook_figures(
        &self,
        operator: String,
        asked: v1::GetPlaybookFiguresRequest,
    ) -> Result<v1::GetPlaybookFiguresReply, ApiError> {
        let _turn = self.reporting.acquire().await;
        let add = |figures: &mut Figures, _: &State, page: &[(&Run, RunSummary)]| {
            page.iter().for_each(|(_, summary)| figures.add(summary));
        };
        let (since, start) = (Timestamp(asked.since_ms), Figures::default());
        let figures = Box::pin(self.fold_runs(&operator, &asked.playbook, since, start, add)).await?;
        let until_ms = self.control.raft().now().0;
        run_blocking(move || {
            let estimated = (figures.estimated > 0).then(|| {
                format!(
                    "the tasks of {} runs were dropped to make room, so their time to contain lasts to the end of the step",
                    figures.estimated
                )
            });
            let unknown: u64 = figures.playbooks.values().map(|one| one.total.cost.unknown_runs).sum();
            let unknown = (unknown > 0).then(|| {
                format!("the tasks of {unknown} runs were dropped to make room, so their cost to hosts is missing")
            });
            let has_details = !asked.playbook.is_empty();
            let playbooks = figures.playbooks.iter();
            Ok(v1::GetPlaybookFiguresReply {
                playbooks: playbooks.map(|(name, figures)| playbook(name, figures, has_details)).collect(),
                until_ms,
                left_out: estimated.into_iter().chain(unknown).collect(),
            })
        })
        .await
    }

    /// Visits the runs of a playbook that `operator` may see, page by page and the newest first.
    /// No name: all but one-line commands.
    pub(super) async fn fold_runs<T: Send + 'static>(
        &self,
        operator: &str,
        playbook: &str,
        since: Timestamp,
        mut folded: T,
        visit: fn(&mut T, &State, &[(&Run, RunSummary)]),
    ) -> Result<T, ApiError> {
        let (history, has_scope, name) = (self.history(), self.has_scope(operator), playbook.to_owned());
        let is_named = move |playbook: &str| name.is_empty() || playbook == name;
        let is_wanted = is_named.clone();
        let mut pages = history.runs(history.current().await?, None, since, move |run| {
            is_wanted(run.playbook)
        });
        while let Some(page) = pages.next().await? {
            let wanted = page.runs().filter(|run| {
                run.created_at >= since
                    && is_named(&run.manifest().playbook)
                    && !(playbook.is_empty() && report::is_one_line(&page.state, run))
                    && page.state.view_of(operator).has_run(run)
            });
            let ids = Vec::from_iter(wanted.map(|run| run.id));
            if ids.is_empty() {
                continue;
            }
            let runs = ids.clone();
            let state = history.recall(page.state, move |recall| {
                let incidents = recall.incidents_of(&runs)?;
                if has_scope {
                    recall.runs_of(&incidents)
                } else {
                    Ok(())
                }
            });
            let (state, reader) = (state.await?, operator.to_owned());
            folded = run_blocking(move || {
                let runs = ids.iter().filter_map(|id| state.run(id));
                let runs = runs.map(|run| (run, RunSummary::of(&state, run, Some(&reader))));
                visit(&mut folded, &state, &Vec::from_iter(runs));
                Ok(folded)
            })
            .await?;
        }
        Ok(folded)
    }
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
        .map(|(step, times, figures)| v1::StepTimes {
            total_ms: figures.total_ms,
            people_ms: figures.people_ms,
            queue_ms: figures.queue_ms,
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
    let advice = figures.advice().into_iter().map(|advice| v1::Advice {
        kind: advice.kind.as_str().to_owned(),
        step: advice.step.to_owned(),
        count: advice.count,
        of: advice.of,
        text: advice.in_words(),
    });
    let to_judge = figures.to_judge().map(|run| v1::RunToJudge {
        run_id: run.id.to_string(),
        at_ms: run.started_at.0,
        subject: run.subject.clone(),
        verdict: run.verdict.clone().unwrap_or_default(),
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
        advice: advice.collect(),
        to_judge: to_judge.collect(),
    }
}

fn runs(figures: &RunFigures) -> v1::RunFigures {
    let cases = figures.cases.counts();
    v1::RunFigures {
        runs: figures.runs,
        active: figures.active,
        succeeded: figures.succeeded,
        failed: figures.failed,
        cancelled: figures.cancelled,
        duration: figures.duration.percentiles().map(durations),
        time_to_contain: figures.time_to_contain.percentiles().map(durations),
        agreed: cases.right,
        disagreed: cases.wrong(),
        retried: figures.retried,
        unattended: figures.unattended,
        saved_minutes: figures.saved_minutes,
        host_cost: Some(v1::HostCost {
            tasks: figures.cost.tasks,
            time_ms: figures.cost.time_ms,
            changes: figures.cost.changes,
        }),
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
