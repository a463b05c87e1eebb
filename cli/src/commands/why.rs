//! `run explain` and `run replay`: explain the state of a run, step or task, and check it against the log.

use client::{Api, Client, view};
use proto::v1::{ExplainRunRequest, ReplayRunRequest};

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
    let why = view::Explanation::new(&reply, id);
    out.one(&(clean(&why.sentence) + "\n"), &why)?;
    Ok(exit_codes::OK)
}

pub async fn replay(out: Output, client: &mut Client, id: String) -> Result<u8> {
    let request = ReplayRunRequest { run_id: id.clone() };
    let replay = view::Replay::new(&client.call(Api::replay_run, &request).await?, id);
    let result = match replay.same {
        true => format!(
            "the replay came out the same ({} decisions in {} passes, log entries {} to {})",
            replay.decisions, replay.drawn, replay.first_index, replay.last_index
        ),
        false => clean(&replay.difference),
    };
    out.one(&format!("run {}: {result}\n", clean(&replay.id)), &replay)?;
    Ok(if replay.same {
        exit_codes::OK
    } else {
        exit_codes::FAILED
    })
}
