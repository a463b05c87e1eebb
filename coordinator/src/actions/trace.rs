//! `trace.follow`: gives the rows of `timeline` that a run has read to [`trace::follow`].

use std::collections::BTreeMap;

use catalogue::Json;
use catalogue::coverage::{Coverage, Ending, NO_ANSWER};
use catalogue::query::Rows;
use catalogue::table::Row;
use catalogue::table::timeline::Record;
use catalogue::trace::{Follow, Question, Traced};
use connect::{CallError, codes};
use engine::State;
use engine::id::{AgentId, Digest};
use engine::state::Run;
use engine::state::people::access::View;
use serde_json::Value;
use tokio::task::block_in_place;
use trace::{Answer, Fleet, Lead};
use triage::Entity;

use super::{Context, Task};

/// The most bytes of rows that one trace reads.
const ROWS_BYTES_MAX: u64 = 128 << 20;

/// An answer whose rows may still be in evidence.
struct Pending {
    host: String,
    answer: Answer,
    whole_list: Option<Digest>,
}

pub(super) async fn follow(context: &Context, task: &Task<'_>) -> Result<Traced, CallError> {
    let (parameters, key): (Follow, _) = (task.parse()?, task.assignment.key.task);
    let state = Box::new(context.control.local(State::clone));
    let run = (state.run(&key.run))
        .ok_or_else(|| CallError::failed(codes::NOT_FOUND, "the run no longer exists"))?;
    let view = state.view_of_step(run, key.step);
    let leads = leads(&state, run, &view, &parameters)?;
    // The run's start is the same for every round and every leader.
    let now_ms = run.created_at.0;
    let mut fleet = Fleet::new(
        now_ms.saturating_sub(parameters.since.ms()).cast_signed(),
        now_ms.cast_signed(),
    );
    let answers = block_in_place(|| {
        let agents = state
            .agents()
            .filter(|agent| agent.revoked.is_none() && view.has_host(&agent.id));
        for agent in agents.filter(|agent| agent.enrolled_at <= run.created_at) {
            let facts: Value = serde_json::from_str(&agent.facts).unwrap_or_default();
            let addresses = facts["addresses"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str);
            fleet.add_host(agent.id.as_str(), addresses.map(str::to_owned));
        }
        answers(&state, run)
    });
    for Pending {
        host,
        mut answer,
        whole_list,
    } in answers
    {
        if let Some(sha256) = whole_list {
            let lines = super::check::read(context, sha256, "the rows of a host").await?;
            let rows = serde_json::Deserializer::from_slice(&lines).into_iter::<Value>();
            let rows = block_in_place(|| {
                rows.map(|row| Ok(Record::from_json(&row?)))
                    .collect::<serde_json::Result<_>>()
            });
            answer.rows = rows.map_err(|_| "malformed".to_owned());
        }
        fleet.add_answer(&host, answer);
    }
    Ok(block_in_place(|| trace::follow(fleet, &leads, parameters.finish)))
}

/// What the parameters name, and the alerts of the incident, the gravest first.
fn leads(state: &State, run: &Run, view: &View<'_>, parameters: &Follow) -> Result<Vec<Lead>, CallError> {
    let invalid = |message: String| CallError::failed(codes::PARAMETERS, message);
    let given = Lead::from_parameters(parameters).map_err(invalid)?;
    let Some(id) = &parameters.incident else {
        return given
            .map(|lead| vec![lead])
            .ok_or_else(|| invalid("give an `incident`, a `host` or an `address`".to_owned()));
    };
    let reader = (!view.is_whole_fleet()).then_some(run.requester.as_str());
    let incident = id.parse().and_then(|id| state.incident_for(reader, id));
    let incident = incident.map_err(|refusal| CallError::failed(codes::NOT_FOUND, refusal.to_string()))?;
    // A trace's own findings would lead it in a circle.
    let mut rows = Vec::from_iter(incident.rows().iter().filter(|row| !row.is_answer));
    rows.sort_by_key(|row| (std::cmp::Reverse(row.severity), row.first_ms));
    let of_alert = |row: &triage::Row| {
        let names = |kind: &str| {
            let entities = row
                .subject
                .iter()
                .chain(&row.entities)
                .filter(|entity| entity.kind() == kind);
            entities.map(|entity| entity.name().to_owned()).collect()
        };
        let named = row
            .subject
            .as_ref()
            .filter(|subject| matches!(subject, Entity::Host(_)));
        Lead {
            host: row
                .agents
                .first()
                .cloned()
                .or(named.map(|host| host.name().to_owned())),
            time_ms: Some(row.first_ms.cast_signed()),
            title: Some(row.title.clone()),
            addresses: names("address"),
            accounts: names("account"),
            ..Lead::default()
        }
    };
    // A person or a playbook may have opened it without an alert.
    let of_host = |host: &AgentId| Lead {
        host: Some(host.to_string()),
        time_ms: Some(incident.opened_at.0.cast_signed()),
        ..Lead::default()
    };
    let hosts = rows.is_empty().then(|| state.hosts_of_incident(incident));
    let hosts = hosts.into_iter().flatten().map(of_host);
    Ok(given
        .into_iter()
        .chain(hosts)
        .chain(rows.iter().copied().map(of_alert))
        .collect())
}

/// The ended queries of `timeline` in the run, in the order of their steps.
fn answers(state: &State, run: &Run) -> Vec<Pending> {
    let (mut all, mut room) = (Vec::new(), ROWS_BYTES_MAX);
    let steps =
        (0..run.manifest().step_count()).filter(|step| run.kind(*step).1 == Some(catalogue::HOST_QUERY.name));
    for step in steps.filter(|step| run.steps[usize::from(*step)].status.is_end()) {
        let shared = run.steps[usize::from(step)]
            .shared
            .as_ref()
            .and_then(|shared| shared.parameters.as_ref());
        for task in state
            .tasks(&run.id, step, 0)
            .filter(|task| task.status() != "skipped")
        {
            let parameters = task.task.parameters.as_ref().or(shared);
            let parameters: Value = parameters
                .and_then(|text| serde_json::from_str(text).ok())
                .unwrap_or_default();
            let Some(agent) = task.agent.filter(|_| parameters["table"] == Record::TABLE.name) else {
                continue;
            };
            let output: Value = task
                .output()
                .and_then(|text| serde_json::from_str(text).ok())
                .unwrap_or_default();
            let rows = Rows::from_json(&output)
                .map_err(|_| task.error().map_or(NO_ANSWER, |error| &error.code).to_owned());
            let coverage = rows
                .is_ok()
                .then(|| Coverage::of(catalogue::HOST_QUERY.name, &output, Ending::Done));
            let mut gaps = Vec::from_iter(
                coverage
                    .iter()
                    .flat_map(Coverage::gaps)
                    .map(|gap| (gap.place.clone(), gap.code.clone())),
            );
            // A host must not name the evidence of another.
            let listed = rows
                .as_ref()
                .ok()
                .and_then(|rows| rows.whole_list.as_ref()?.sha256.parse().ok());
            let whole_list = listed.filter(|sha256| {
                let size_bytes = state
                    .file(sha256)
                    .map(|(size_bytes, _)| size_bytes)
                    .filter(|_| state.is_file_of(sha256, agent));
                size_bytes
                    .and_then(|size_bytes| room.checked_sub(size_bytes))
                    .map(|left| room = left)
                    .is_some()
            });
            gaps.extend(
                (listed != whole_list)
                    .then(|| ("the rest of a long answer".to_owned(), "too_large".to_owned())),
            );
            let period = task.task.started_at.zip(task.task.ended_at);
            all.push(Pending {
                host: agent.to_string(),
                answer: Answer {
                    question: question(&parameters, task.item_json().map(|_| agent)),
                    rows: rows.map(|rows| rows.rows.iter().map(Record::from_json).collect()),
                    gaps,
                    period_ms: period
                        .map(|(started, ended)| (started.0.cast_signed(), ended.0.cast_signed())),
                },
                whole_list,
            });
        }
    }
    all
}

/// `host` is missing for a question that went to all hosts.
fn question(parameters: &Value, host: Option<&AgentId>) -> Question {
    let text = |name: &str| parameters[name].as_str().unwrap_or_default().to_owned();
    Question {
        host: host.map(AgentId::to_string),
        changed_since: text("changed_since"),
        changed_before: text("changed_before"),
        equals: BTreeMap::from_json(&parameters["equals"]).unwrap_or_default(),
    }
}
