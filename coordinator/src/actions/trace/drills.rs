//! Keeps drills and real events apart: the trace of a drill sees only its implant, and no other trace sees one.

use std::collections::BTreeSet;

use catalogue::drill::Implant;
use catalogue::table::timeline::{EventKind, Record};
use connect::{CallError, codes};
use engine::State;
use engine::id::{AgentId, RunId};

use crate::actions::Context;
use crate::actions::answers::Answer;

/// The most drills that one trace looks up. The rows of further ones stay.
const DRILLS_MAX: usize = 200;
/// How far a host's clock may be from the cluster's.
const CLOCK_SLACK_MS: u64 = 3_600_000;

/// `drill` is the drill that this trace is about.
pub(super) async fn separate(
    context: &Context,
    state: &State,
    drill: Option<RunId>,
    answers: &mut [Answer<'_, Record>],
) -> Result<(), CallError> {
    let rows = answers.iter().flat_map(|answer| answer.rows.iter().flatten());
    let named = BTreeSet::from_iter(rows.filter_map(|row| implant_of(row)?.run.parse::<RunId>().ok()));
    let newest = named.into_iter().rev().take(DRILLS_MAX).collect();
    let state = (context.history.with_runs(state.clone(), newest).await).map_err(|error| {
        CallError::failed(
            codes::UNAVAILABLE,
            format!("earlier drills cannot be read: {error}"),
        )
    })?;
    for answer in answers {
        if let Ok(rows) = &mut answer.rows {
            rows.retain(|row| drill_of(&state, answer.host, row) == drill);
        }
    }
    Ok(())
}

fn implant_of(row: &Record) -> Option<Implant<'_>> {
    Implant::named_by(&row.text)
}

fn drill_of(state: &State, host: &AgentId, row: &Record) -> Option<RunId> {
    let run = state.drill_of(host, implant_of(row)?)?;
    // A process that outlasts the drill only imitates it.
    let fits = run.ended_at.is_none_or(|ended_at| {
        row.kind() != EventKind::Process && row.time_ms <= ended_at.plus_ms(CLOCK_SLACK_MS).0.cast_signed()
    });
    fits.then_some(run.id)
}
