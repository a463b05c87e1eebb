//! `contain.watch`: says what to ask the hosts, and gives the incident what their answers show.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::{Round, Watched};
use catalogue::host::{Disk, Info};
use connect::{CallError, codes};
use contain::Gaps;
use contain::watch::Reading;
use engine::State;
use engine::command::attack::{AttackCommand, Look, Response};
use engine::id::AgentId;
use engine::level::WAYS_LEVEL;
use engine::state::Run;
use engine::state::incidents::Attack;
use tokio::task::block_in_place;

use super::by_host;
use crate::actions::trace::{incident_for, run_of};
use crate::actions::{Context, Task, answers, providers};

pub(in crate::actions) async fn watch(context: &Context, task: &Task<'_>) -> Result<Watched, CallError> {
    let Round { incident, finish } = task.parse()?;
    let state = context.control.snapshot();
    let run = run_of(&state, task)?;
    let view = state.view_of_step(run, task.assignment.key.task.step);
    let incident = incident_for(&state, run, &view, &incident)?;
    let (id, attack) = (incident.id, &incident.attack);
    let response =
        (incident.attack.response.as_ref()).filter(|response| view.check_run(response.run).is_ok());
    let response = response.ok_or_else(|| {
        CallError::failed(
            codes::REFUSED,
            format!("{id} is not watched: run `cordon incident contain {id}` first"),
        )
    })?;
    let mut asked = contain::watch::questions(attack, response, run.created_at);
    if state.feature_level() < WAYS_LEVEL {
        (asked.recent, asked.behind, asked.reached) = (None, None, None);
    }
    let pace = providers::pace_of_watches(context, &state, run.created_at);
    asked.providers = Some(contain::watch::providers::questions(
        attack,
        response,
        &pace,
        run.created_at,
    ))
    .filter(|all| !all.is_empty());
    if finish {
        let mut look = judge(context, &state, run, attack, response).await?;
        contain::watch::providers::judge(
            attack,
            response,
            &pace,
            &providers::activity(context, &state, run).await?,
            &mut look,
        );
        asked.returns = look.returns.len() as u64;
        context.submit(AttackCommand::Looked(look).about(id)).await?;
    }
    Ok(asked)
}

async fn judge(
    context: &Context,
    state: &State,
    run: &Run,
    attack: &Attack,
    response: &Response,
) -> Result<Look, CallError> {
    let attack =
        &contain::watch::without_logs_of_predecessors(attack, |host| state.agent(host)?.replaced_at());
    let (answers, mut gaps) = (answers::of_run(context, state, run).await?, Gaps::default());
    let failed = BTreeSet::from_iter(
        answers
            .iter()
            .filter(|answer| answer.rows.is_err())
            .map(|answer| answer.host),
    );
    let rows = by_host(answers, "logins", &mut gaps);
    // A look at a part of the hosts must not move the watch past the others' logs.
    let is_asked = |host: &AgentId| run.targets.values().any(|set| set.position(host).is_some());
    for host in attack.exposed_hosts().into_iter().filter(|host| !is_asked(host)) {
        gaps.add("logins", "not_asked", host.as_str());
    }
    let (scope, disks, began) = (&response.watch.hosts, disks(state, run), run.created_at);
    let covered = state.agents().filter(|agent| {
        agent.revoked.is_none()
            && agent.platform != "windows"
            && (scope.is_empty() || scope.contains(&agent.id))
    });
    let readings = covered.map(|agent| Reading {
        host: &agent.id,
        is_asked: is_asked(&agent.id),
        has_failed: failed.contains(&agent.id),
        is_online: agent.is_online() && agent.last_attached_at < Some(began),
        disks: disks.get(&agent.id).map_or(&[], Vec::as_slice),
    });
    Ok(block_in_place(|| Look {
        positions: (state.feature_level() >= WAYS_LEVEL)
            .then(|| contain::watch::advance(attack, response, readings, &rows, &gaps, began)),
        ..contain::watch::judge(attack, response, &rows, &gaps, began)
    }))
}

/// The disks of the hosts that have answered the run's `host.info`.
fn disks<'a>(state: &'a State, run: &Run) -> BTreeMap<&'a AgentId, Vec<Disk>> {
    let steps =
        (0..run.manifest().step_count()).filter(|step| run.kind(*step).1 == Some(catalogue::HOST_INFO.name));
    let tasks = steps.flat_map(|step| state.tasks(&run.id, step, 0));
    tasks
        .filter_map(|task| {
            Some((
                task.agent?,
                serde_json::from_str::<Info>(task.output()?).ok()?.disks,
            ))
        })
        .collect()
}
