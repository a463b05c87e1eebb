//! `contain.watch`, and the loop in which the leader starts its runs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use catalogue::contain::{Round, Watched};
use connect::{CallError, codes};
use contain::Gaps;
use engine::command::attack::{AttackCommand, Response};
use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::plan::Draft;
use engine::{Actor, Command, State, Timestamp};
use serde_json::json;
use tokio::task::block_in_place;

use super::by_host;
use crate::actions::trace::{incident_for, run_of};
use crate::actions::{Context, Task, answers};

const PLAYBOOK: &str = "contain-watch";
/// How often the leader asks whether a look is due.
const PAUSE: Duration = Duration::from_secs(5);

pub(in crate::actions) async fn watch(context: &Context, task: &Task<'_>) -> Result<Watched, CallError> {
    let Round { incident, finish } = task.parse()?;
    let state = Box::new(context.control.local(State::clone));
    let run = run_of(&state, task)?;
    let view = state.view_of_step(run, task.assignment.key.task.step);
    let incident = incident_for(&state, run, &view, &incident)?;
    let (id, seen) = (incident.id, &incident.attack.sightings);
    let response =
        (incident.attack.response.as_ref()).filter(|response| view.check_run(response.run).is_ok());
    let response = response.ok_or_else(|| {
        CallError::failed(
            codes::REFUSED,
            format!("{id} is not watched: run `cordon incident contain {id}` first"),
        )
    })?;
    let mut asked = contain::watch::questions(response, seen, run.created_at);
    if finish {
        let mut gaps = Gaps::default();
        let rows = by_host(answers::of_run(context, &state, run).await?, "logins", &mut gaps);
        // A look at a part of the hosts must not move the watch past the others' logs.
        let relied_on = BTreeSet::from_iter(response.ways.iter().flat_map(|way| &way.hosts));
        for host in relied_on
            .into_iter()
            .filter(|host| run.targets.values().all(|set| set.position(host).is_none()))
        {
            gaps.add("logins", "not_asked", host.as_str());
        }
        let look = block_in_place(|| contain::watch::judge(response, seen, &rows, &gaps, run.created_at));
        asked.returns = look.returns.len() as u64;
        context.submit(AttackCommand::Looked(look).about(id)).await?;
    }
    Ok(asked)
}

/// Never returns. An incident shows when its hosts were last read, so a look that fails is not silent.
pub(in crate::actions) async fn keep_watching(context: &Context) {
    let mut last_tries = BTreeMap::<IncidentId, (Timestamp, RunId)>::new();
    loop {
        tokio::time::sleep(PAUSE).await;
        let (state, now) = (
            Box::new(context.control.local(State::clone)),
            context.control.raft().now(),
        );
        for incident in Vec::from_iter(state.incidents().watched(now)) {
            let Some(response) = &incident.attack.response else {
                continue;
            };
            let (tried_at, last_run) = last_tries.get(&incident.id).copied().unzip();
            let last_at = tried_at
                .max(incident.attack.sightings.looked_at)
                .unwrap_or(response.at);
            let is_under_way = last_run
                .and_then(|id| state.run(&id))
                .is_some_and(|run| !run.status.is_end());
            if is_under_way
                || now < last_at.plus_ms(contain::watch::pause_ms(response, state.agents().count(), now))
            {
                continue;
            }
            let run = context.control.raft().new_run_id();
            last_tries.insert(incident.id, (now, run));
            if let Err(error) = start_look(context, &state, incident.id, response, run).await {
                tracing::warn!(incident = %incident.id, error, "the watch for an intruder's return could not ask the hosts");
            }
        }
    }
}

async fn start_look(
    context: &Context,
    state: &State,
    incident: IncidentId,
    response: &Response,
    run: RunId,
) -> Result<(), String> {
    let plan = block_in_place(|| {
        let text = playbook::library::find(PLAYBOOK).ok_or("the library lacks the playbook")?;
        let manifest = playbook::compile(text)
            .map_err(|problems| problems.to_string())?
            .manifest;
        let inputs = json!({"incident": incident.to_string(), "only": response.watch.hosts});
        let draft =
            Draft::bind(manifest, &inputs, state.config()).map_err(|problems| problems.to_string())?;
        let view = draft.cluster_view(state, &BTreeSet::new());
        draft
            .make_plan(&view, &Actor::Leader.to_string())
            .map_err(|error| error.to_string())
    })?;
    let start = Command::StartRun(Box::new(plan.start(run, None)));
    context
        .submit(start)
        .await
        .map(drop)
        .map_err(|error| error.message)
}
