//! Reads the answers to a run's queries of `timeline` from the state and from evidence.

use std::collections::BTreeMap;

use catalogue::coverage::{Coverage, Ending, NO_ANSWER};
use catalogue::query::Rows;
use catalogue::table::Row;
use catalogue::table::timeline::Record;
use catalogue::trace::Question;
use catalogue::{HOST_QUERY, Json};
use connect::CallError;
use engine::State;
use engine::id::{AgentId, Digest};
use engine::state::Run;
use serde_json::Value;
use tokio::task::block_in_place;
use trace::Answer;

use crate::actions::Context;

/// The most bytes of rows that one trace reads.
const ROWS_BYTES_MAX: u64 = 128 << 20;

/// The answers of the ended steps, in their order. Of the many hosts that have nothing to say to a search, only the
/// first is listed.
pub(super) async fn of_run<'a>(
    context: &Context,
    state: &'a State,
    run: &Run,
) -> Result<Vec<(&'a AgentId, Answer)>, CallError> {
    let (mut all, mut room) = (Vec::new(), ROWS_BYTES_MAX);
    for step in 0..run.manifest().step_count() {
        if run.kind(step).1 != Some(HOST_QUERY.name) || !run.steps[usize::from(step)].status.is_end() {
            continue;
        }
        for (host, mut answer, whole_list) in block_in_place(|| of_step(state, run, step)) {
            if let Some(sha256) = whole_list {
                // A host must not name the evidence of another.
                let file = state.file(&sha256).filter(|_| state.is_file_of(&sha256, host));
                match file.and_then(|(size_bytes, _)| room.checked_sub(size_bytes)) {
                    Some(left) => (room, answer.rows) = (left, read_rows(context, sha256).await?),
                    None => answer
                        .gaps
                        .push(("the rest of a long answer".to_owned(), "too_large".to_owned())),
                }
            }
            all.push((host, answer));
        }
    }
    Ok(all)
}

/// Each answer with its host, and with the evidence that has all its rows if they are many.
fn of_step<'a>(state: &'a State, run: &Run, step: u16) -> Vec<(&'a AgentId, Answer, Option<Digest>)> {
    let parse = |text: Option<&str>| -> Value {
        text.and_then(|text| serde_json::from_str(text).ok())
            .unwrap_or_default()
    };
    let shared = run.steps[usize::from(step)].shared.as_ref();
    let shared = shared.and_then(|shared| shared.parameters.as_deref());
    let (mut all, mut empty_output) = (Vec::new(), None);
    for task in state
        .tasks(&run.id, step, 0)
        .filter(|task| task.status() != "skipped")
    {
        if empty_output.is_some() && task.output() == empty_output.as_deref() {
            continue;
        }
        let parameters = parse(task.task.parameters.as_deref().or(shared));
        let Some(agent) = task.agent.filter(|_| parameters["table"] == Record::TABLE.name) else {
            continue;
        };
        let output = parse(task.output());
        let rows = Rows::from_json(&output)
            .map_err(|_| task.error().map_or(NO_ANSWER, |error| &error.code).to_owned());
        let coverage = (rows.is_ok()).then(|| Coverage::of(HOST_QUERY.name, &output, Ending::Done));
        let gaps = coverage.iter().flat_map(Coverage::gaps);
        let gaps = Vec::from_iter(gaps.map(|gap| (gap.place.clone(), gap.code.clone())));
        let whole_list = (rows.as_ref().ok()).and_then(|rows| rows.whole_list.as_ref()?.sha256.parse().ok());
        let is_search = task.item_json().is_none();
        if is_search
            && gaps.is_empty()
            && whole_list.is_none()
            && rows.as_ref().is_ok_and(|rows| rows.rows.is_empty())
        {
            empty_output = task.output().map(str::to_owned);
        }
        let text = |name: &str| parameters[name].as_str().unwrap_or_default().to_owned();
        let period = task.task.started_at.zip(task.task.ended_at);
        let answer = Answer {
            question: Question {
                host: (!is_search).then(|| agent.to_string()),
                changed_since: text("changed_since"),
                changed_before: text("changed_before"),
                equals: BTreeMap::from_json(&parameters["equals"]).unwrap_or_default(),
            },
            rows: rows.map(|rows| rows.rows.iter().map(Record::from_json).collect()),
            gaps,
            period_ms: period.map(|(started, ended)| (started.0.cast_signed(), ended.0.cast_signed())),
        };
        all.push((agent, answer, whole_list));
    }
    all
}

/// The inner error is the host's fault.
async fn read_rows(context: &Context, sha256: Digest) -> Result<Result<Vec<Record>, String>, CallError> {
    let lines = crate::actions::check::read(context, sha256, "the rows of a host").await?;
    let rows = serde_json::Deserializer::from_slice(&lines).into_iter::<Value>();
    let read =
        |row: serde_json::Result<Value>| Ok(Record::from_json(&row.map_err(|_| "malformed".to_owned())?));
    Ok(block_in_place(|| rows.map(read).collect()))
}
