//! Reads the answers to a run's queries from the state and from evidence.

use catalogue::coverage::{Coverage, Ending, NO_ANSWER};
use catalogue::query::Rows;
use catalogue::table::Row;
use catalogue::{HOST_QUERY, Json};
use connect::CallError;
use engine::State;
use engine::id::{AgentId, Digest};
use engine::state::Run;
use serde_json::Value;
use tokio::task::block_in_place;

use super::Context;

/// The most bytes of rows of one table that are read.
pub(super) const ROWS_BYTES_MAX: u64 = 128 << 20;
/// The place of the gap for rows beyond that limit.
pub(super) const REST_OF_ANSWER: &str = "the rest of a long answer";

/// What came of one task of `host.query`.
pub(super) struct Answer<'a, R> {
    pub host: &'a AgentId,
    pub parameters: Value,
    /// Its step has asked all its hosts, and not one for each item.
    pub is_search: bool,
    /// The error's code, if the host has not answered.
    pub rows: Result<Vec<R>, String>,
    /// The place and the code of each thing that the host could not read.
    pub gaps: Vec<(String, String)>,
    /// When the cluster asked, and when it had the answer.
    pub period_ms: Option<(i64, i64)>,
}

/// The answers of the ended steps about one table, in their order. Of the many hosts that have nothing to say to a
/// search, only the first is listed.
pub(super) async fn of_run<'a, R: Row>(
    context: &Context,
    state: &'a State,
    run: &Run,
) -> Result<Vec<Answer<'a, R>>, CallError> {
    let (mut all, mut room) = (Vec::new(), ROWS_BYTES_MAX);
    for step in 0..run.manifest().step_count() {
        if run.kind(step).1 != Some(HOST_QUERY.name) || !run.steps[usize::from(step)].status.is_end() {
            continue;
        }
        for (mut answer, whole_list) in block_in_place(|| of_step::<R>(state, run, step)) {
            if let Some(sha256) = whole_list {
                // A host must not name the evidence of another.
                let file = state
                    .file(&sha256)
                    .filter(|_| state.is_file_of(&sha256, answer.host));
                match file.and_then(|(size_bytes, _)| room.checked_sub(size_bytes)) {
                    Some(left) => (room, answer.rows) = (left, read_rows(context, sha256).await?),
                    None => answer
                        .gaps
                        .push((REST_OF_ANSWER.to_owned(), "too_large".to_owned())),
                }
            }
            all.push(answer);
        }
    }
    Ok(all)
}

/// Each answer with the evidence that has all its rows if they are many.
fn of_step<'a, R: Row>(state: &'a State, run: &Run, step: u16) -> Vec<(Answer<'a, R>, Option<Digest>)> {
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
        let Some(agent) = task.agent.filter(|_| parameters["table"] == R::TABLE.name) else {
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
        // `started_at` is when the agent's report was committed. After a change of leader, that is long after the start.
        let period = task.task.ended_at.map(|ended| (task.task.queued_at, ended));
        let answer = Answer {
            host: agent,
            parameters,
            is_search,
            rows: rows.map(|rows| rows.rows.iter().map(R::from_json).collect()),
            gaps,
            period_ms: period.map(|(asked, ended)| (asked.0.cast_signed(), ended.0.cast_signed())),
        };
        all.push((answer, whole_list));
    }
    all
}

/// The inner error is the host's fault.
async fn read_rows<R: Row>(context: &Context, sha256: Digest) -> Result<Result<Vec<R>, String>, CallError> {
    let lines = super::check::read(context, sha256, "the rows of a host").await?;
    let rows = serde_json::Deserializer::from_slice(&lines).into_iter::<Value>();
    let read = |row: serde_json::Result<Value>| Ok(R::from_json(&row.map_err(|_| "malformed".to_owned())?));
    Ok(block_in_place(|| rows.map(read).collect()))
}

/// The entries of a list that was too long for the output of a coordinator's action.
pub(super) async fn read_list<T: serde::de::DeserializeOwned>(
    context: &Context,
    sha256: &str,
    what: &str,
) -> Result<Vec<T>, CallError> {
    let damaged =
        |why: String| CallError::failed(connect::codes::INTERNAL, format!("cannot read {what}: {why}"));
    let sha256 = sha256
        .parse::<Digest>()
        .map_err(|error| damaged(error.to_string()))?;
    let lines = super::check::read(context, sha256, what).await?;
    let entries: Result<_, _> = serde_json::Deserializer::from_slice(&lines).into_iter().collect();
    entries.map_err(|error| damaged(error.to_string()))
}
