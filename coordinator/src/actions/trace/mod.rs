//! `trace.follow` gives the rows of `timeline` that a run has read to [`trace::follow`]. `keep` has `trace.keep`.

mod findings;
mod keep;
mod leads;
mod objects;
mod removals;
mod tampering;

use std::collections::BTreeMap;

use catalogue::Json;
use catalogue::table::timeline::Record;
use catalogue::trace::{Follow, Question, TYPED_STEPS_LEVEL, Traced};
use connect::{CallError, codes};
use engine::State;
use engine::state::{Run, TaskView};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::task::block_in_place;
use trace::{Fleet, Lead};

pub(super) use self::keep::{give_story, keep, kept_story, story_of, story_of_incident};
pub(super) use self::leads::incident_for;
use super::{Context, Task, answers};

/// The part of a host's facts that a trace needs.
#[derive(Default, Deserialize)]
struct Facts {
    addresses: Vec<String>,
}

pub(super) async fn follow(context: &Context, task: &Task<'_>) -> Result<Traced, CallError> {
    let parameters: Follow = task.parse()?;
    let (fleet, leads) = gather(context, task, &parameters).await?;
    let mut traced = block_in_place(|| trace::follow(fleet, &leads, parameters.finish));
    if context.control.local(State::feature_level) < TYPED_STEPS_LEVEL {
        traced.leave_out_typed_fields();
    }
    Ok(traced)
}

/// The hosts with their answers in this run, and where the trace starts.
async fn gather(
    context: &Context,
    task: &Task<'_>,
    parameters: &Follow,
) -> Result<(Fleet, Vec<Lead>), CallError> {
    let state = Box::new(context.control.local(State::clone));
    let run = run_of(&state, task)?;
    let view = state.view_of_step(run, task.assignment.key.task.step);
    let leads = leads::of_trace(context, &state, run, &view, parameters).await?;
    let mut answers = answers::of_run::<Record>(context, &state, run).await?;
    tampering::add_rows(context, &state, run.created_at, &mut answers).await?;
    // The run's start is the same for every round and every leader.
    let now_ms = run.created_at.0;
    let mut fleet = Fleet::new(
        now_ms.saturating_sub(parameters.since.ms()).cast_signed(),
        now_ms.cast_signed(),
    );
    if let Some(id) = &parameters.incident {
        fleet.innocent = incident_for(&state, run, &view, id)?
            .attack
            .innocent
            .keys()
            .cloned()
            .collect();
    }
    fleet.findings = findings::latest(context, &state, &view, run.created_at).await?;
    block_in_place(|| {
        fleet.removals = removals::of_measures(&state, &view, run.created_at);
        let agents = (state.agents()).filter(|agent| agent.revoked.is_none() && view.has_host(&agent.id));
        for agent in agents.filter(|agent| agent.enrolled_at <= run.created_at) {
            // A host that has never attached has no facts.
            let facts: Facts = serde_json::from_str(&agent.facts).unwrap_or_default();
            fleet.add_host(agent.id.as_str(), facts.addresses);
        }
        for answer in answers {
            let text = |name: &str| answer.parameters[name].as_str().unwrap_or_default().to_owned();
            let question = Question {
                host: (!answer.is_search).then(|| answer.host.to_string()),
                changed_since: text("changed_since"),
                changed_before: text("changed_before"),
                equals: BTreeMap::from_json(&answer.parameters["equals"]).unwrap_or_default(),
            };
            let answers::Answer {
                host,
                rows,
                gaps,
                period_ms,
                ..
            } = answer;
            fleet.add_answer(
                host.as_str(),
                trace::Answer {
                    question,
                    rows,
                    gaps,
                    period_ms,
                },
            );
        }
    });
    Ok((fleet, leads))
}

/// The parameters of another run's task. None: the state no longer has them.
fn parameters_of<T: DeserializeOwned>(run: &Run, task: &TaskView<'_>) -> Option<T> {
    let shared = || {
        run.steps[usize::from(task.step)]
            .shared
            .as_ref()?
            .parameters
            .as_deref()
    };
    serde_json::from_str(task.task.parameters.as_deref().or_else(shared)?).ok()
}

pub(super) fn run_of<'a>(state: &'a State, task: &Task<'_>) -> Result<&'a Run, CallError> {
    (state.run(&task.assignment.key.task.run))
        .ok_or_else(|| CallError::failed(codes::NOT_FOUND, "the run no longer exists"))
}
