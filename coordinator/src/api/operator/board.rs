//! A run for a screen: one page of its hosts by steps, and one task at a time.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::coverage::{Coverage, Ending};
use engine::State;
use engine::id::{AgentId, RunId};
use engine::state::{Agent, Run, Task, TaskStatus};
use playbook::manifest::FanOut;
use proto::v1;

use super::{Operators, not_found, page, parse};
use crate::api::convert::{self, Detail};
use crate::error::{ApiError, invalid};

/// The statuses of tasks, the one that needs attention most first.
const BY_URGENCY: [&str; 9] = [
    "unknown",
    "failed",
    "expired",
    "gated",
    "running",
    "waiting",
    "cancelled",
    "succeeded",
    "skipped",
];

impl Operators {
    pub(super) async fn get_run_board(
        &self,
        operator: String,
        asked: v1::GetRunBoardRequest,
    ) -> Result<v1::GetRunBoardReply, ApiError> {
        let id: RunId = parse("run_id", &asked.run_id)?;
        if !asked.status.is_empty() && !BY_URGENCY.contains(&asked.status.as_str()) {
            return Err(invalid("status", format!("use one of {}", BY_URGENCY.join(", "))));
        }
        let (now, limit) = (self.control.raft().now(), page(asked.limit));
        let reply = self.history().query_run(id, |state| {
            let run = state.run(&id).ok_or_else(|| not_found("run", id))?;
            let mut hosts = first_hosts(run, &asked, limit + 1);
            let next = (hosts.len() > limit).then(|| hosts.pop_last()).flatten();
            let manifest_json = serde_json::to_string(&**run.manifest());
            Ok(v1::GetRunBoardReply {
                run: Some(v1::Run {
                    children: convert::children(state, run),
                    ..convert::run(state, run, &operator, Detail::Listed, now)
                }),
                manifest_json: manifest_json.map_err(|error| ApiError::Internal(error.to_string()))?,
                rows: rows(state, run, &hosts),
                next_host: next.map(ToString::to_string).unwrap_or_default(),
                tasks_dropped: run.trimmed,
            })
        });
        reply.await?
    }

    pub(super) async fn get_task(
        &self,
        operator: String,
        asked: v1::GetTaskRequest,
    ) -> Result<v1::GetTaskReply, ApiError> {
        let id: RunId = parse("run_id", &asked.run_id)?;
        let reply = self.history().query_run(id, |state| {
            let run = state.run(&id).ok_or_else(|| not_found("run", id))?;
            let step = run.step_number(&asked.step);
            let step = step.ok_or_else(|| not_found("step", &asked.step))?;
            let view = run.tasks(step, asked.item).next();
            let view = view.ok_or_else(|| not_found("task", format!("{}/{}", asked.step, asked.item)))?;
            let shared = run.steps[usize::from(step)].shared.as_ref();
            let shared = shared.and_then(|shared| shared.parameters.as_deref());
            let parameters = view.task.parameters.as_deref().or(shared);
            Ok(v1::GetTaskReply {
                task: Some(convert::task(state, run, &operator, &view)),
                parameters_json: parameters.unwrap_or_default().to_owned(),
            })
        });
        reply.await?
    }
}

/// The first hosts of all target sets that the request wants.
fn first_hosts<'a>(run: &'a Run, asked: &v1::GetRunBoardRequest, limit: usize) -> BTreeSet<&'a AgentId> {
    let is_before = |host: &AgentId| host.as_str() < asked.from_host.as_str();
    let mut first = BTreeSet::new();
    let mut offer = |host: &'a AgentId| {
        if first.len() < limit || first.last().is_some_and(|last| host < *last) {
            first.insert(host);
        }
        if first.len() > limit {
            first.pop_last();
        }
    };
    if asked.status.is_empty() {
        for set in run.targets.values() {
            set.iter()
                .skip_while(|host| is_before(host))
                .take(limit)
                .for_each(&mut offer);
        }
    } else {
        for step in 0..run.steps.len() as u16 {
            let tasks = (0..).zip(&run.steps[usize::from(step)].tasks);
            let fitting = tasks.filter(|(_, task)| counted_as(task.status) == asked.status);
            let hosts = fitting.filter_map(|(item, _)| run.agent_of(step, item));
            hosts.filter(|host| !is_before(host)).for_each(&mut offer);
        }
    }
    first
}

fn rows(state: &State, run: &Run, hosts: &BTreeSet<&AgentId>) -> Vec<v1::BoardRow> {
    let row = |host: &&AgentId| v1::BoardRow {
        agent_id: host.to_string(),
        online: state.agent(host).is_some_and(Agent::is_online),
        cells: Vec::new(),
    };
    let mut rows: Vec<_> = hosts.iter().map(row).collect();
    for (number, step) in (0..).zip(&run.steps) {
        let Some(set) = step
            .shared
            .as_ref()
            .and_then(|shared| run.targets.get(&shared.set))
        else {
            continue;
        };
        let position = |(row, host): (usize, &&AgentId)| Some((set.position(host)? as u32, row));
        let row_of: BTreeMap<u32, usize> = hosts.iter().enumerate().filter_map(position).collect();
        let item_on = |host: &u32| step.items.get(host).copied().unwrap_or(*host);
        let is_on = |item: u32, host: u32| {
            step.tasks
                .get(item as usize)
                .is_some_and(|task| task.host == host)
        };
        let items: Vec<u32> = match run.declared(number).over {
            FanOut::Targets(_) => {
                let found = row_of.keys().filter(|host| is_on(item_on(host), **host));
                found.map(item_on).collect()
            }
            // Nothing says which items of a list are on a host.
            _ => (0..step.tasks.len() as u32).collect(),
        };
        for item in items {
            if let Some(task) = step.tasks.get(item as usize)
                && let Some(&row) = row_of.get(&task.host)
            {
                add(
                    &mut rows[row],
                    &run.declared(number).name,
                    run.kind(number).1.unwrap_or_default(),
                    item,
                    task,
                );
            }
        }
    }
    rows
}

fn add(row: &mut v1::BoardRow, step: &str, action: &str, item: u32, task: &Task) {
    let status = counted_as(task.status);
    let is_partial = || {
        let output = || {
            task.output
                .as_deref()
                .and_then(|text| serde_json::from_str(text).ok())
                .unwrap_or_default()
        };
        task.status == TaskStatus::Succeeded && !Coverage::of(action, &output(), Ending::Done).is_complete()
    };
    let rank = |status: &str| BY_URGENCY.iter().position(|known| *known == status);
    match row.cells.last_mut().filter(|cell| cell.step == step) {
        Some(cell) => {
            cell.tasks += 1;
            cell.is_partial = cell.is_partial || is_partial();
            if rank(status) < rank(&cell.status) {
                (cell.item, cell.status) = (item, status.to_owned());
            }
        }
        None => row.cells.push(v1::BoardCell {
            step: step.to_owned(),
            item,
            status: status.to_owned(),
            tasks: 1,
            is_partial: is_partial(),
        }),
    }
}

fn counted_as(status: TaskStatus) -> &'static str {
    match status {
        TaskStatus::Assigned => "running",
        other => other.as_str(),
    }
}
