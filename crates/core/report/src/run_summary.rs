//! What the figures of playbooks need of one run.

use catalogue::Impact;
use engine::command::incidents::{IncidentId, IncidentVerdict};
use engine::id::RunId;
use engine::state::incidents::Incident;
use engine::state::{Run, RunStatus, StepState, StepStatus, TaskStatus};
use engine::{State, Timestamp};
use playbook::manifest::{FanOut, Kind, Step};
use serde::{Deserialize, Serialize};
use values::first_chars;

use crate::changes::{has_effect, is_containment};
use crate::rows::parsed;

const VERDICT_CHARS_MAX: usize = 64;
const REASON_CHARS_MAX: usize = 200;

/// A run in a few numbers. It refers to nothing in the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunSummary {
    pub id: RunId,
    pub playbook: String,
    pub version: u32,
    pub status: RunStatus,
    /// When its trigger fired, or else when it started.
    pub started_at: Timestamp,
    /// When its last own step ended. A later rollback does not count. None while it is active.
    pub ended_at: Option<Timestamp>,
    /// When it, or a run below it, first contained something.
    pub contained_at: Option<Timestamp>,
    /// The tasks were dropped, so `contained_at` is the end of their step.
    pub is_containment_estimated: bool,
    /// Its output `verdict`, or else [`RunSummary::OPENED_INCIDENT`] if its playbook opened or joined the incident.
    pub verdict: Option<String>,
    /// The verdict with which a person has closed its incident, and that incident. Without one, their verdict on the run.
    pub closed_as: Option<IncidentVerdict>,
    pub incident: Option<IncidentId>,
    /// It has judged an event by itself, and no person has seen the result.
    #[serde(default)]
    pub is_unreviewed: bool,
    /// See [`crate::subject_of`]. Only of an unreviewed run.
    #[serde(default)]
    pub subject: String,
    /// A person has retried some of its tasks.
    #[serde(default)]
    pub was_retried: bool,
    /// Its `info.manual_minutes`.
    #[serde(default)]
    pub manual_minutes: u64,
    /// The steps of its playbook that a condition has kept from running.
    #[serde(default)]
    pub untaken_steps: Vec<String>,
    /// The steps that ran to their end.
    pub steps: Vec<StepSummary>,
    #[serde(default)]
    pub cost: HostCost,
}

/// What runs cost the hosts, with their rollbacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostCost {
    /// The tasks that hosts began.
    pub tasks: u64,
    /// The time of the last attempt of those that have ended.
    pub time_ms: u64,
    /// Those above `collect` that succeeded.
    pub changes: u64,
    /// The runs that are missing from these numbers, because their tasks were dropped.
    pub unknown_runs: u64,
}

impl HostCost {
    fn of(run: &Run) -> HostCost {
        let mut cost = HostCost {
            unknown_runs: run.trimmed.into(),
            ..HostCost::default()
        };
        let tasks = (0..run.steps.len() as u16).flat_map(|step| run.tasks(step, 0));
        for view in tasks.filter(|view| view.agent.is_some()) {
            let task = view.task;
            let times = task.started_at.zip(task.ended_at);
            cost.tasks += u64::from(task.started_at.is_some() || task.reported);
            cost.time_ms += times.map_or(0, |(start, end)| end.0.saturating_sub(start.0));
            cost.changes += u64::from(task.status == TaskStatus::Succeeded && view.impact >= Impact::Contain);
        }
        cost
    }

    pub(crate) fn add(&mut self, other: HostCost) {
        self.tasks += other.tasks;
        self.time_ms += other.time_ms;
        self.changes += other.changes;
        self.unknown_runs += other.unknown_runs;
    }
}

/// Whether a client made the run's playbook for a one-line command. Released clients do not mark such runs, so the
/// form tells: one step that is named after its action, and nothing else.
pub fn is_one_line(state: &State, run: &Run) -> bool {
    let manifest = run.manifest();
    let ([step], 1) = (&manifest.steps[..], manifest.step_count()) else {
        return false;
    };
    matches!(run.kind(0), ("do", Some(action)) if step.name == action.replace('.', "_"))
        && !matches!(step.over, FanOut::ForEach { .. })
        && manifest.version == 1
        && manifest.outputs.is_empty()
        && state.playbooks().get(&manifest.playbook, None).is_none()
}

/// A step of a [`RunSummary`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepSummary {
    pub name: String,
    /// It includes waits for hosts and for people.
    pub duration_ms: Option<u64>,
    /// The parts of that time in which it waited for people, and for its last attempts to begin.
    #[serde(default)]
    pub people_ms: u64,
    #[serde(default)]
    pub queue_ms: u64,
    /// Why it failed, or why its outcome is unknown. A retry by hand does not remove it.
    pub failure: Option<String>,
    /// Whether people have let its tasks through its own gate. None: they were not asked.
    pub was_approved: Option<bool>,
}

impl StepSummary {
    /// None: the step has not run to its end.
    fn of(declared: &Step, step: &StepState) -> Option<StepSummary> {
        let is_failed = matches!(step.status, StepStatus::Failed | StepStatus::Unknown);
        if !is_failed && step.status != StepStatus::Succeeded {
            return None;
        }
        let duration_ms = step
            .started_at
            .zip(step.ended_at)
            .map(|(start, end)| end.0.saturating_sub(start.0));
        let since_start = |at: Timestamp| at.0.saturating_sub(step.started_at.unwrap_or(at).0);
        let begun = || step.tasks.iter().filter(|task| task.attempt > 0);
        // An approval opens a task anew. The tasks of other steps are opened with the step, or as their hosts arrive.
        let may_be_gated = declared.gate.is_some()
            || step
                .shared
                .as_ref()
                .is_some_and(|shared| shared.impact >= Impact::Contain);
        let people_ms = match (&declared.kind, begun().map(|task| task.opened_at).min()) {
            (Kind::Ask { .. }, _) => duration_ms.unwrap_or(0),
            (Kind::Do { action, .. }, _) if action == catalogue::person::PERSON_ASK.name => {
                duration_ms.unwrap_or(0)
            }
            (_, Some(opened_at)) if may_be_gated => since_start(opened_at),
            (_, None) if may_be_gated && is_failed => duration_ms.unwrap_or(0),
            _ => 0,
        };
        let queued = begun().filter_map(|task| Some(task.started_at?.0.saturating_sub(task.opened_at.0)));
        let has_asked = declared.gate.is_some() && people_ms > 0;
        let retried = step
            .retried_at
            .map(|_| "it failed, and a person has retried it".to_owned());
        Some(StepSummary {
            name: declared.name.clone(),
            duration_ms,
            people_ms,
            queue_ms: queued
                .max()
                .unwrap_or(0)
                .min(duration_ms.unwrap_or(0).saturating_sub(people_ms)),
            failure: is_failed
                .then(|| first_chars(&step.reason, REASON_CHARS_MAX).to_owned())
                .or(retried),
            was_approved: has_asked.then(|| begun().next().is_some()),
        })
    }
}

/// The verdict of an incident, unless a playbook or a program has given it.
pub fn verdict_of_person(state: &State, incident: &Incident) -> Option<IncidentVerdict> {
    let closure = incident.closure.as_ref()?;
    let person = closure.by.strip_prefix("operator/")?;
    state.roles().program(person).is_none().then_some(closure.verdict)
}

impl RunSummary {
    /// The verdict of a playbook that has no output `verdict`, and that raised an alarm.
    pub const OPENED_INCIDENT: &str = "opened_incident";
    /// The same for a run that could have raised an alarm, and did not.
    pub const NO_INCIDENT: &str = "no_incident";

    /// The summary of a run. Only incidents that `reader` may see count.
    pub fn of(state: &State, run: &Run, reader: Option<&str>) -> RunSummary {
        let manifest = run.manifest();
        let line = std::iter::successors(Some(run), |run| state.run(&run.parent?.attempt.task.run));
        let mut incidents = line.flat_map(|run| state.incidents().of_run(run.id)).peekable();
        let has_incident = incidents.peek().is_some();
        let incident = incidents.find(|incident| {
            verdict_of_person(state, incident).is_some() && state.incident_for(reader, incident.id).is_ok()
        });
        let may_open_incident =
            (0..manifest.step_count()).any(|step| run.kind(step).1 == Some(catalogue::INCIDENT_OPEN.name));
        let verdict = match manifest.outputs.contains_key("verdict") {
            true => run
                .outputs
                .as_ref()
                .and_then(|outputs| outputs["verdict"].as_str()),
            false if !has_incident && run.status == RunStatus::Succeeded && may_open_incident => {
                Some(RunSummary::NO_INCIDENT)
            }
            false => incident
                .filter(|incident| incident.playbooks.contains(&manifest.playbook))
                .map(|_| RunSummary::OPENED_INCIDENT),
        };
        let of_incident = incident.and_then(|incident| Some(incident.closure.as_ref()?.verdict));
        let closed_as = of_incident.or(state.verdict_on_run(run.id));
        let is_unreviewed =
            run.trigger.is_some() && verdict.is_some() && !has_incident && closed_as.is_none();
        let own_steps = || (0..manifest.step_count()).zip(&run.steps);
        let last_step_at = own_steps().filter_map(|(_, step)| step.ended_at).max();
        let below = state.with_descendants(&[run.id]).into_iter();
        let contained = below
            .filter_map(|run| Some((first_containment(run)?, run.trimmed)))
            .min();
        let steps = own_steps().filter_map(|(number, step)| StepSummary::of(run.declared(number), step));
        let is_untaken = |(number, step): &(u16, &StepState)| {
            run.declared(*number).when.is_some()
                && step.counts.total() == step.counts.skipped
                && step.output.is_none()
        };
        RunSummary {
            id: run.id,
            playbook: manifest.playbook.clone(),
            version: manifest.version,
            status: run.status,
            started_at: run.trigger.as_ref().map_or(run.created_at, |trigger| trigger.at),
            ended_at: last_step_at.or(run.ended_at).filter(|_| run.status.is_end()),
            contained_at: contained.map(|(at, _)| at),
            is_containment_estimated: contained.is_some_and(|(_, is_trimmed)| is_trimmed),
            verdict: verdict.map(|verdict| first_chars(verdict, VERDICT_CHARS_MAX).to_owned()),
            closed_as,
            is_unreviewed,
            subject: if is_unreviewed {
                crate::subject_of(run)
            } else {
                String::new()
            },
            incident: incident.map(|incident| incident.id),
            was_retried: run.continuation.is_some() || run.steps.iter().any(|step| step.retried_at.is_some()),
            manual_minutes: manifest.info["manual_minutes"].as_u64().unwrap_or(0),
            untaken_steps: own_steps()
                .filter(is_untaken)
                .map(|(number, _)| run.declared(number).name.clone())
                .collect(),
            steps: steps.collect(),
            cost: HostCost::of(run),
        }
    }
}

fn first_containment(run: &Run) -> Option<Timestamp> {
    let steps = (0..run.manifest().step_count()).zip(&run.steps);
    let times = steps.filter_map(|(number, step)| {
        if step.counts.succeeded == 0 || !is_containment(run.action(number), step.shared.as_ref()?.impact) {
            return None;
        }
        let done = step.tasks.iter().filter(|task| {
            task.status == TaskStatus::Succeeded
                && has_effect(run.kind(number).1.unwrap_or_default(), &parsed(&task.output))
        });
        done.filter_map(|task| task.ended_at)
            .min()
            .or(step.ended_at.filter(|_| run.trimmed))
    });
    times.min()
}
