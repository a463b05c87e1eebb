//! The hosts, people and events around a past run.

use std::collections::{BTreeMap, BTreeSet};

use engine::State;
use engine::state::{Run, StepState, StepStatus, TaskStatus};
use playbook::Place;
use playbook::manifest::{Kind, Step};

use crate::fakes::parsed;
use crate::suite::{AFTER_MS, AnswerKind, CaseSetup, FakeAnswer, Host, Incoming};

/// The error of a task whose gate was denied.
const DENIED: &str = "denied";

pub(super) fn of(state: &State, run: &Run) -> CaseSetup {
    let steps = || {
        (0..run.manifest().step_count())
            .zip(&run.steps)
            .map(|(number, step)| (run.declared(number), step))
    };
    let people = steps().map(|(declared, step)| (declared.name.clone(), people_of(declared, step)));
    CaseSetup {
        inputs: Default::default(),
        own_inputs: Default::default(),
        event: None,
        group: None,
        config: run.config.as_object().cloned().unwrap_or_default(),
        requester: run.requester.clone(),
        begins_at: run.created_at,
        fleet: hosts_of(state, run),
        stores: BTreeMap::new(),
        fakes: BTreeMap::new(),
        people: people.filter(|(_, answers)| !answers.is_empty()).collect(),
        events: steps()
            .filter_map(|(declared, step)| awaited_event(run, declared, step))
            .collect(),
        meanwhile: Vec::new(),
    }
}

/// The run's targets, with today's labels and facts. One whose task has expired in the queue was offline.
fn hosts_of(state: &State, run: &Run) -> Vec<Host> {
    let tasks = (0..run.manifest().step_count()).flat_map(|step| run.tasks(step, 0));
    let never_began = tasks.filter(|view| view.task.status == TaskStatus::Expired && view.task.attempt == 0);
    let offline = BTreeSet::from_iter(never_began.filter_map(|view| view.agent));
    let ids = BTreeSet::from_iter(run.targets.values().flatten());
    let hosts = ids.into_iter().map(|id| {
        let agent = state.agent(id);
        Host {
            id: id.clone(),
            labels: agent.map(|agent| agent.labels.clone()).unwrap_or_default(),
            facts: agent
                .map(|agent| parsed(Some(&agent.facts)))
                .filter(|facts| facts.is_object())
                .unwrap_or_else(|| serde_json::json!({})),
            away: Vec::from_iter(offline.contains(id).then_some((0, None))),
        }
    });
    hosts.collect()
}

/// The answers follow from the step, because the state drops old requests before their runs.
fn people_of(declared: &Step, step: &StepState) -> Vec<FakeAnswer> {
    let is_denied = step.tasks.iter().any(|task| {
        task.error
            .as_ref()
            .is_some_and(|error| error.code == DENIED && task.attempt == 0)
    });
    let (roles, count, word) = match (&declared.kind, &declared.gate) {
        (Kind::Ask { roles, .. }, _) if step.status == StepStatus::Succeeded => {
            let fields = parsed(step.output.as_deref())
                .as_object()
                .cloned()
                .unwrap_or_default();
            (roles, 1, AnswerKind::Fill(fields))
        }
        (_, Some(gate)) if is_denied => (&gate.roles, 1, AnswerKind::Deny),
        (_, Some(gate)) if step.tasks.iter().any(|task| task.attempt > 0) => {
            (&gate.roles, gate.quorum, AnswerKind::Approve)
        }
        _ => return Vec::new(),
    };
    let answer = |number| FakeAnswer {
        place: Place::default(),
        operator: format!("person-{number}"),
        role: roles.first().cloned().unwrap_or_default(),
        after_ms: AFTER_MS,
        word: word.clone(),
        reason: "as recorded".to_owned(),
        refused: None,
    };
    (1..=count).map(answer).collect()
}

fn awaited_event(run: &Run, declared: &Step, step: &StepState) -> Option<Incoming> {
    let has_come = matches!(declared.kind, Kind::WaitEvent { .. }) && step.status == StepStatus::Succeeded;
    let event = engine::events::read(step.output.as_deref().filter(|_| has_come)?, None).ok()?;
    Some(Incoming {
        place: Place::default(),
        at_ms: step.ended_at?.0.saturating_sub(run.created_at.0),
        event,
        ignored: false,
    })
}
