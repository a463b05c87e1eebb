//! The runs that the leader starts by itself, from playbooks of the library.

use std::collections::BTreeSet;

use engine::id::RunId;
use engine::plan::Draft;
use engine::{Actor, Command, State};
use playbook::library;
use serde_json::Value;
use tokio::task::block_in_place;

use super::Context;

/// Starts a playbook. If that fails, a run with this id may not exist.
pub(super) async fn start(
    context: &Context,
    state: &State,
    name: &str,
    inputs: &Value,
    run: RunId,
) -> Result<(), String> {
    let command = block_in_place(|| plan(state, name, inputs, run))?;
    context
        .submit(command)
        .await
        .map(drop)
        .map_err(|error| error.message)
}

pub(super) fn is_active(state: &State, run: RunId) -> bool {
    state.run(&run).is_some_and(|run| !run.status.is_end())
}

fn plan(state: &State, name: &str, inputs: &Value, run: RunId) -> Result<Command, String> {
    let text = library::find_for_level(name, state.feature_level());
    let compiled = playbook::compile(text.ok_or("the library lacks the playbook")?)
        .map_err(|problems| problems.to_string())?;
    let draft =
        Draft::bind(compiled.manifest, inputs, state.config()).map_err(|problems| problems.to_string())?;
    let view = draft.cluster_view(state, &BTreeSet::new());
    let plan = draft
        .make_plan(&view, &Actor::Leader.to_string())
        .map_err(|error| error.to_string())?;
    Ok(Command::StartRun(Box::new(plan.start(run, None))))
}
