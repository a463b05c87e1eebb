//! Finds the calls that a rollback must leave alone: their measure was lifted, and another run has ordered it anew.
//!
//! An agent knows which run holds a measure. Another system does not, so there the inverse would end the newer measure.

use std::collections::BTreeSet;

use super::{Effect, MeasureStep, Site, asked, measure_step};
use crate::level::INTEGRATIONS_LEVEL;
use crate::state::{Run, State};

/// Why an undo is skipped.
pub(crate) const SUPERSEDED: &str = "its measure was lifted, and another run has ordered it anew";

/// The items of a step whose measure now belongs to other runs.
pub(crate) fn superseded_items(state: &State, run: &Run, step: u16) -> BTreeSet<u32> {
    let compensate = run.declared(step).compensate.as_ref();
    let own = measure_step(run, step).filter(|own| {
        let is_undone_by_inverse = compensate.is_none_or(|by| own.action.inverse == Some(by.action.as_str()));
        own.begins && own.has_calls() && is_undone_by_inverse && state.feature_level() >= INTEGRATIONS_LEVEL
    });
    let Some(own) = own else {
        return BTreeSet::new();
    };
    let related = related_steps(state, &own);
    let times = |one: &MeasureStep<'_>| {
        let step = &one.run.steps[usize::from(one.step)];
        (step.started_at, step.ended_at.or(Some(state.now())))
    };
    // Each run of an outbreak comes here. So tasks are read only if a lift lies between this step and a later order.
    let last_order = related
        .iter()
        .filter(|one| one.begins)
        .filter_map(|one| times(one).1)
        .max();
    let mut lifts = related.iter().filter(|one| !one.begins).map(times);
    if !lifts.any(|(start, end)| end >= times(&own).0 && start <= last_order) {
        return BTreeSet::new();
    }
    let mut changes = Vec::new();
    for one in &related {
        for (item, _) in one.sites().filter(|(_, site)| *site == Site::Connections) {
            one.add_changes(item, &mut changes);
        }
    }
    let orders = Vec::from_iter(changes.iter().filter_map(|change| match &change.effect {
        Effect::Begins(order, _) if (change.run, order.task.0) == (run.id, step) => {
            Some((order.task.1, change.key.clone()))
        }
        _ => None,
    }));
    let measures = asked(changes);
    let of_others = orders.into_iter().filter(|(_, key)| {
        measures
            .get(key)
            .is_some_and(|now| !now.asked.contains_key(&run.id))
    });
    of_others.map(|(item, _)| item).collect()
}

/// The steps of all runs that call the same action as `own`, or its inverse.
fn related_steps<'a>(state: &'a State, own: &MeasureStep<'_>) -> Vec<MeasureStep<'a>> {
    let actions = [Some(own.action.name), own.action.inverse];
    let of_run = |run: &'a Run| {
        (0u16..)
            .zip(&run.steps)
            .filter(move |(number, step)| step.has_calls() && actions.contains(&run.kind(*number).1))
            .filter_map(move |(number, _)| measure_step(run, number))
    };
    state.runs_newest_first().flat_map(of_run).collect()
}
