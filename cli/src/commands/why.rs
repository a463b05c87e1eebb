//! `run explain` and `run replay`: explain the state of a run, step or task, and check it against the log.

use client::{Api, Client};
use proto::v1::{ExplainRunRequest, ReplayRunRequest};
use serde_json::json;

use crate::{
    error::Result,
    exit_codes,
    output::{Output, clean},
};

pub async fn explain(out: Output, client: &mut Client, id: String, step: String, task: String) -> Result<u8> {
    // Accept STEP/ITEM, the form in which other commands name a task.
    let (step, task) = match step.split_once('/') {
        Some((name, _)) if task.is_empty() => (name.to_owned(), step),
        _ => (step, task),
    };
    let request = ExplainRunRequest {
        run_id: id.clone(),
        step,
        task,
    };
    let reply = client.call(Api::explain_run, &request).await?;
    out.one(
        &format!("{}\n", clean(&reply.sentence)),
        &json!({
            "id": id, "step": reply.step, "item": reply.item, "status": reply.status,
            "sentence": reply.sentence, "at_ms": reply.at_ms,
        }),
    )?;
    Ok(exit_codes::OK)
}

pub async fn replay(out: Output, client: &mut Client, id: String) -> Result<u8> {
    let request = ReplayRunRequest { run_id: id.clone() };
    let reply = client.call(Api::replay_run, &request).await?;
    let same = reply.difference.is_empty();
    let text = match same {
        true => format!(
            "run {}: the replay came out the same ({} decisions in {} passes, log entries {} to {})\n",
            clean(&id),
            reply.decisions,
            reply.drawn,
            reply.first_index,
            reply.last_index
        ),
        false => format!("run {}: {}\n", clean(&id), clean(&reply.difference)),
    };
    out.one(
        &text,
        &json!({
            "id": id, "same": same, "difference": reply.difference, "first_index": reply.first_index,
            "last_index": reply.last_index, "drawn": reply.drawn, "decisions": reply.decisions,
        }),
    )?;
    Ok(if same { exit_codes::OK } else { exit_codes::FAILED })
}
