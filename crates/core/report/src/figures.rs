//! The figures of playbooks: a fold over [`RunSummary`]s. Their order does not matter.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use engine::Timestamp;
use engine::command::incidents::IncidentVerdict;
use engine::id::RunId;
use engine::state::RunStatus;

use crate::accuracy::{Cases, says_attack, was_attack};
use crate::{HostCost, LISTED_FIGURES_MAX, RunSummary};

const DAY_MS: u64 = 86_400_000;
/// How many runs of a playbook people are asked to judge at a time.
const SAMPLE_MAX: usize = 3;

/// The figures of all playbooks.
#[derive(Debug, Default)]
pub struct Figures {
    pub playbooks: BTreeMap<String, PlaybookFigures>,
    /// The runs whose time to contain is only an upper bound.
    pub estimated: u64,
}

/// The figures of one playbook.
#[derive(Debug, Default)]
pub struct PlaybookFigures {
    pub total: RunFigures,
    /// By the midnight, in UTC, before the runs started.
    pub days: BTreeMap<Timestamp, RunFigures>,
    pub versions: BTreeMap<u32, RunFigures>,
    pub(crate) steps: BTreeMap<String, StepFigures>,
    failures: BTreeMap<String, Failures>,
    verdicts: BTreeMap<(String, IncidentVerdict), u64>,
    /// By a hash of their ids, so the sample is fair and stays the same until people judge it.
    sample: BTreeMap<u32, RunSummary>,
}

/// The figures of some runs.
#[derive(Debug, Default)]
pub struct RunFigures {
    pub runs: u64,
    pub active: u64,
    pub succeeded: u64,
    pub failed: u64,
    pub cancelled: u64,
    pub duration: Durations,
    pub time_to_contain: Durations,
    pub cases: Cases,
    pub cost: HostCost,
    /// The runs that a person has retried, whatever their status is now.
    pub retried: u64,
    /// The runs that have succeeded without a person, and the minutes that a person would have needed for them.
    pub unattended: u64,
    pub saved_minutes: u64,
}

/// The figures of one step.
#[derive(Debug, Default)]
pub struct StepFigures {
    /// The runs in which it had work, and those in which its condition has kept it from running.
    pub(crate) runs: u64,
    pub(crate) untaken: u64,
    /// How often its gate has asked people, and how often they have approved.
    pub(crate) asked: u64,
    pub(crate) approved: u64,
    durations: Durations,
    pub total_ms: u64,
    pub people_ms: u64,
    pub queue_ms: u64,
}

/// Measured durations, in milliseconds.
#[derive(Debug, Default)]
pub struct Durations(Vec<u64>);

/// Percentiles by nearest rank, so each is a duration that was measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Percentiles {
    pub count: u64,
    pub median_ms: u64,
    pub p95_ms: u64,
    pub max_ms: u64,
}

/// The runs in which one step failed.
#[derive(Debug)]
pub struct Failures {
    pub runs: u64,
    /// The start and the id of the newest one.
    pub last_run: (Timestamp, RunId),
    pub last_reason: String,
}

/// The runs with one verdict whose incidents were closed in one way.
#[derive(Debug, PartialEq, Eq)]
pub struct VerdictCount<'a> {
    pub verdict: &'a str,
    pub closed_as: IncidentVerdict,
    pub runs: u64,
    /// None: the two cannot be compared.
    pub agrees: Option<bool>,
}

impl Figures {
    /// Counts a run.
    pub fn add(&mut self, run: &RunSummary) {
        self.estimated += u64::from(run.is_containment_estimated);
        self.playbooks.entry(run.playbook.clone()).or_default().add(run);
    }
}

impl PlaybookFigures {
    /// The steps that took the most time in all. A median would hide a step that is only sometimes very slow.
    pub fn slowest_steps(&self) -> Vec<(&str, Percentiles, &StepFigures)> {
        let steps = self.steps.iter();
        let steps =
            steps.filter_map(|(name, step)| Some((name.as_str(), step.durations.percentiles()?, step)));
        highest(steps, |(.., step)| step.total_ms)
    }

    /// A sample of the runs that nobody has reviewed. Without it, accuracy would never learn of a missed attack.
    pub fn to_judge(&self) -> impl Iterator<Item = &RunSummary> {
        self.sample.values()
    }

    /// The steps that failed in the most runs.
    pub fn failures(&self) -> Vec<(&str, &Failures)> {
        let steps = self.failures.iter().map(|(name, failed)| (name.as_str(), failed));
        highest(steps, |(_, failed)| failed.runs)
    }

    /// The most frequent pairs of verdicts.
    pub fn verdicts(&self) -> Vec<VerdictCount<'_>> {
        let counts = self
            .verdicts
            .iter()
            .map(|((verdict, closed_as), runs)| VerdictCount {
                verdict,
                closed_as: *closed_as,
                runs: *runs,
                agrees: agrees(verdict, *closed_as),
            });
        highest(counts, |count| count.runs)
    }

    fn add(&mut self, run: &RunSummary) {
        let day = Timestamp(run.started_at.0 - run.started_at.0 % DAY_MS);
        self.total.add(run);
        self.days.entry(day).or_default().add(run);
        self.versions.entry(run.version).or_default().add(run);
        if run.is_unreviewed {
            let spread = (run.id.0.as_u128() as u32).wrapping_mul(0x9e37_79b9);
            self.sample.insert(spread, run.clone());
            if self.sample.len() > SAMPLE_MAX {
                self.sample.pop_last();
            }
        }
        for name in &run.untaken_steps {
            self.steps.entry(name.clone()).or_default().untaken += 1;
        }
        for step in &run.steps {
            let figures = self.steps.entry(step.name.clone()).or_default();
            figures.runs += u64::from(!run.untaken_steps.contains(&step.name));
            figures.asked += u64::from(step.was_approved.is_some());
            figures.approved += u64::from(step.was_approved == Some(true));
            figures.durations.0.extend(step.duration_ms);
            figures.total_ms += step.duration_ms.unwrap_or(0);
            figures.people_ms += step.people_ms;
            figures.queue_ms += step.queue_ms;
            let Some(reason) = &step.failure else { continue };
            let this_run = (run.started_at, run.id);
            let failures = self.failures.entry(step.name.clone()).or_insert(Failures {
                runs: 0,
                last_run: this_run,
                last_reason: String::new(),
            });
            failures.runs += 1;
            if this_run >= failures.last_run {
                failures.last_run = this_run;
                failures.last_reason.clone_from(reason);
            }
        }
        if let Some(pair) = run.verdict.clone().zip(run.closed_as) {
            *self.verdicts.entry(pair).or_default() += 1;
        }
    }
}

impl RunFigures {
    fn add(&mut self, run: &RunSummary) {
        self.runs += 1;
        self.cost.add(run.cost);
        match run.status {
            RunStatus::Succeeded => self.succeeded += 1,
            RunStatus::Failed => self.failed += 1,
            RunStatus::Cancelled => self.cancelled += 1,
            RunStatus::Running | RunStatus::Cancelling | RunStatus::RollingBack => self.active += 1,
        }
        let since_start = |at: Timestamp| at.0.saturating_sub(run.started_at.0);
        self.duration.0.extend(run.ended_at.map(since_start));
        self.time_to_contain.0.extend(run.contained_at.map(since_start));
        self.cases.add(run, run.verdict.as_deref().and_then(says_attack));
        self.retried += u64::from(run.was_retried);
        let has_needed_people = run.was_retried || run.steps.iter().any(|step| step.people_ms > 0);
        if run.status == RunStatus::Succeeded && !has_needed_people {
            self.unattended += 1;
            self.saved_minutes += run.manual_minutes;
        }
    }
}

impl Durations {
    /// None if nothing was measured.
    pub fn percentiles(&self) -> Option<Percentiles> {
        let mut sorted = self.0.clone();
        sorted.sort_unstable();
        let max_ms = *sorted.last()?;
        let at = |percent: usize| sorted[(sorted.len() * percent).div_ceil(100) - 1];
        Some(Percentiles {
            count: sorted.len() as u64,
            median_ms: at(50),
            p95_ms: at(95),
            max_ms,
        })
    }
}

fn agrees(verdict: &str, closed_as: IncidentVerdict) -> Option<bool> {
    Some(says_attack(verdict)? == was_attack(closed_as)?)
}

fn highest<T>(rows: impl Iterator<Item = T>, key: impl Fn(&T) -> u64) -> Vec<T> {
    let mut rows: Vec<T> = rows.collect();
    rows.sort_by_key(|row| Reverse(key(row)));
    rows.truncate(LISTED_FIGURES_MAX);
    rows
}

#[cfg(test)]
mod tests {
    use engine::command::incidents::IncidentId;
    use serde_json::json;

    use super::*;

    /// Run `number` starts in that hour, and takes that many seconds. Each tenth one fails.
    fn run(number: u64, verdict: &str, closed_as: Option<&str>) -> RunSummary {
        let (start, is_failed) = (number * 3_600_000, number.is_multiple_of(10));
        let run = json!({
            "id": format!("00000000-0000-7000-8000-{number:012}"), "playbook": "p", "version": 1 + number / 31,
            "status": if is_failed { "failed" } else { "succeeded" }, "started_at": start,
            "ended_at": start + number * 1_000, "contained_at": (number <= 3).then_some(start + number),
            "is_containment_estimated": number == 3, "verdict": verdict, "closed_as": closed_as,
            "incident": closed_as.map(|_| IncidentId(number / 100)),
            "steps": [
                {"name": "quick", "duration_ms": 1, "failure": is_failed.then(|| format!("error {number}"))},
                {"name": "slow", "duration_ms": number * 900},
            ],
        });
        serde_json::from_value(run).unwrap()
    }

    #[test]
    fn figures_count_outcomes_times_and_failures_in_any_order() {
        for numbers in [Vec::from_iter(1..=40), Vec::from_iter((1..=40).rev())] {
            let mut figures = Figures::default();
            for number in numbers {
                figures.add(&run(number, "found", None));
            }
            let playbook = &figures.playbooks["p"];
            let total = &playbook.total;
            assert_eq!((total.runs, total.succeeded, total.failed), (40, 36, 4));
            let times = total.duration.percentiles().unwrap();
            assert_eq!(
                (times.median_ms, times.p95_ms, times.max_ms),
                (20_000, 38_000, 40_000)
            );
            let times = total.time_to_contain.percentiles().unwrap();
            assert_eq!((times.count, times.median_ms, figures.estimated), (3, 2, 1));
            assert_eq!(
                Vec::from_iter(playbook.days.values().map(|day| day.runs)),
                [23, 17]
            );
            assert_eq!((playbook.versions[&1].runs, playbook.versions[&2].runs), (30, 10));
            assert_eq!(playbook.slowest_steps()[0].0, "slow");
            let (step, failed) = playbook.failures()[0];
            assert_eq!(
                (step, failed.runs, &*failed.last_reason),
                ("quick", 4, "error 40")
            );
            assert!(playbook.verdicts().is_empty());
        }
    }

    #[test]
    fn figures_compare_only_verdicts_that_take_a_side() {
        for (verdict, closed_as, expected) in [
            ("malicious", "true_positive", Some(true)),
            ("malicious", "benign", Some(false)),
            ("not_found", "true_positive", Some(false)),
            ("clean", "false_positive", Some(true)),
            (RunSummary::OPENED_INCIDENT, "false_positive", Some(false)),
            ("suspicious", "true_positive", None),
            ("incomplete", "false_positive", None),
            ("malicious", "duplicate", None),
        ] {
            let mut figures = Figures::default();
            figures.add(&run(1, verdict, Some(closed_as)));
            let playbook = &figures.playbooks["p"];
            assert_eq!(playbook.verdicts()[0].agrees, expected, "{verdict}, {closed_as}");
            let counts = [Some(true), Some(false)].map(|side| u64::from(side == expected));
            let cases = playbook.total.cases.counts();
            assert_eq!([cases.right, cases.wrong()], counts);
        }
    }

    #[test]
    fn an_incident_counts_once_however_many_runs_it_has() {
        let mut figures = Figures::default();
        for number in 1..=30 {
            figures.add(&run(number, "malicious", Some("true_positive")));
        }
        for incident in 1..=11 {
            figures.add(&run(incident * 100, "malicious", Some("false_positive")));
        }
        let playbook = &figures.playbooks["p"];
        let cases = playbook.total.cases.counts();
        assert_eq!((cases.right, cases.false_alarms), (1, 11));
        let advice = Vec::from_iter(
            playbook
                .advice()
                .iter()
                .map(|one| (one.kind.as_str(), one.count, one.of)),
        );
        assert_eq!(advice, [("mostly_false", 11, 12), ("keeps_failing", 14, 41)]);
    }
}
