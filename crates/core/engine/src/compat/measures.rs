//! Below feature level 5 the state stores no measures, so they are worked out from the tasks of its runs.

use std::collections::{BTreeMap, BTreeSet};

use crate::command::incidents::IncidentId;
use crate::id::RunId;
use crate::level::{HOLDERS_LEVEL, INTEGRATIONS_LEVEL};
use crate::state::measures::{Ended, MeasureEvent, Measures};
use crate::state::{Run, State};
use crate::time::Timestamp;

/// Why the leader has skipped an undo at level 4.
pub(crate) const SUPERSEDED: &str = "its measure was lifted, and another run has ordered it anew";

/// Stores all tasks in the order in which they have ended.
pub(crate) fn from_runs(state: &State) -> (Measures, Vec<MeasureEvent>) {
    let (mut measures, mut events, mut tasks) = (Measures::default(), Vec::new(), Vec::new());
    for run in state.runs.iter() {
        for (step, own) in (0u16..).zip(&run.steps) {
            let Some((_, begins)) = run.measure_of(step) else {
                continue;
            };
            measures
                .forgotten
                .extend((run.trimmed && begins && own.has_calls()).then_some(run.id));
            for (item, task) in (0u32..).zip(&own.tasks) {
                tasks.push((
                    (task.ended_at.unwrap_or(task.queued_at), task.token),
                    run,
                    run.key(step, item),
                ));
            }
        }
    }
    tasks.sort_by_key(|(when, ..)| *when);
    for (_, run, task) in tasks {
        measures.store_task(run, task, &mut events);
    }
    (measures, events)
}

/// The runs that have carried out the plans of incidents.
pub(crate) fn containments(state: &State) -> Vec<(IncidentId, RunId)> {
    let runs = state
        .runs
        .iter()
        .filter(|run| run.manifest().playbook == "contain");
    let of_run = |run: &Run| {
        let mut incidents = state.incidents.of_run(run.id);
        Some((
            incidents.find(|incident| incident.attack.response.is_some())?.id,
            run.id,
        ))
    };
    runs.filter_map(of_run).collect()
}

/// For each run, the runs whose measures it has lifted. Without that run, they would seem to be in force again.
pub(crate) fn lifted_by(state: &State, now: Timestamp) -> BTreeMap<RunId, BTreeSet<RunId>> {
    let mut all = BTreeMap::<_, BTreeSet<_>>::new();
    if state.feature_level() < HOLDERS_LEVEL {
        for event in from_runs(state).1 {
            if let MeasureEvent::Ended(Ended {
                orders, by: Some(by), ..
            }) = event
            {
                let holders = orders.iter().filter(|order| order.holds(now));
                all.entry(by)
                    .or_default()
                    .extend(holders.map(|order| order.task.run));
            }
        }
    }
    all
}

/// At level 4, the calls of a step that its rollback must leave alone: see [`SUPERSEDED`].
pub(crate) fn superseded_items(state: &State, run: &Run, step: u16) -> BTreeSet<u32> {
    let own = &run.steps[usize::from(step)];
    if state.feature_level() != INTEGRATIONS_LEVEL || !own.has_calls() || !run.is_undone_by_inverse(step) {
        return BTreeSet::new();
    }
    let measures = state.measures();
    let is_superseded = |item: &u32| {
        let keys = run.measure_keys(step, *item);
        let mut current = keys.iter().filter_map(|key| measures.get(key));
        own.is_call_at(*item)
            && current.any(|measure| measure.orders.iter().all(|order| order.task.run != run.id))
    };
    (0..own.tasks.len() as u32).filter(is_superseded).collect()
}
