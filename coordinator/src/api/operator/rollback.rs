//! Plans and starts rollbacks. A rollback starts as planned or not at all.

use std::collections::BTreeSet;

use engine::active::consequences::of_rollback;
use engine::explain::failed_rollback;
use engine::id::{AgentId, RunId};
use engine::limits::QUEUE_MS_DEFAULT;
use engine::planner::{UndoTask, UndoView, undo_plan};
use engine::state::Run;
use engine::{Command, Refusal};
use expr::canonical::canonical_json;
use proto::v1;
use serde_json::{Value, json};
use sha2::Digest as _;

use super::{Operators, PAGE_MAX, fill, not_found, parse};
use crate::error::ApiError;

impl Operators {
    pub(super) async fn plan_rollback(
        &self,
        operator: String,
        asked: v1::PlanRollbackRequest,
    ) -> Result<v1::PlanRollbackReply, ApiError> {
        let run: RunId = parse("run_id", &asked.run_id)?;
        self.check_rollback_is_known(run).await?;
        let plan = |state: &engine::State| {
            let run = state.run(&run)?;
            let plan = undo_plan(state, run);
            let agents = plan
                .iter()
                .flat_map(|undo| undo.tasks.iter().filter_map(|task| task.agent.clone()));
            let is_offline = |id: &AgentId| state.agent(id).is_none_or(|agent| !agent.is_online());
            let offline: BTreeSet<AgentId> = agents.filter(is_offline).collect();
            let waits_ms: Vec<u64> = plan.iter().map(|undo| waits_ms(run, &undo.step)).collect();
            let consequences = of_rollback(state, state.view_of(&operator), run);
            let reply = v1::PlanRollbackReply {
                revision: run.revision,
                consequences: consequences.into_iter().map(super::active::consequence).collect(),
                ends_hold: state.holder_through(run.id).is_some(),
                ..Default::default()
            };
            Some((plan, reply, offline, waits_ms))
        };
        let plan = self.control.query(plan).await?;
        let (plan, reply, offline, waits_ms) = plan.ok_or_else(|| not_found("run", run))?;
        let plan_sha256 = hash_of(&plan);
        // List one page of tasks across all steps. Each step still reports its total.
        let all = (0..)
            .zip(&plan)
            .flat_map(|(number, undo)| undo.tasks.iter().map(move |task| (number, task)));
        let (shown, _) = fill(all, PAGE_MAX, |(_, task)| {
            128 + task.parameters.as_ref().map_or(0, String::len)
        });
        let mut tasks: Vec<Vec<v1::UndoTask>> = plan.iter().map(|_| Vec::new()).collect();
        for (number, task) in shown {
            tasks[number].push(undo_task(task, &offline));
        }
        let undo = |((undo, tasks), waits_ms): ((&UndoView, Vec<v1::UndoTask>), u64)| v1::Undo {
            step: undo.step.clone(),
            action: undo.action.clone().unwrap_or_default(),
            tasks_total: undo.tasks.len() as u32,
            roles: undo.roles.clone(),
            tasks,
            to_come: undo.to_come,
            waits_ms,
        };
        Ok(v1::PlanRollbackReply {
            undo: plan.iter().zip(tasks).zip(waits_ms).map(undo).collect(),
            plan_sha256,
            ..reply
        })
    }

    pub(super) async fn rollback_run(
        &self,
        operator: String,
        asked: v1::RollbackRunRequest,
    ) -> Result<v1::ControlRunReply, ApiError> {
        let run: RunId = parse("run_id", &asked.run_id)?;
        let request = super::request(&asked.request_id)?;
        self.check_rollback_is_known(run).await?;
        let now = self.control.raft().now();
        let plan = |state: &engine::State| {
            // A repeated request gets its first reply, even though the plan has changed since.
            let again = request.is_some_and(|request| state.answer_to(&request).is_some());
            let found = state
                .run(&run)
                .filter(|run| !again && run.status.is_end() && !run.trimmed);
            let ends_hold = state.holder_through(run).is_some();
            found.map(|run| (undo_plan(state, run), failed_rollback(state, run, now), ends_hold))
        };
        if let Some((plan, failed, ends_hold)) = self.control.query(plan).await? {
            if !ends_hold && plan.iter().all(|undo| undo.action.is_none()) {
                let why = failed.map(|why| format!("run {run} was only partly rolled back: {why}"));
                return Err(Refusal::State(why.unwrap_or_else(|| nothing_to_undo(run, &plan))).into());
            }
            if hash_of(&plan) != asked.plan_sha256 {
                let why = format!(
                    "the rollback plan of run {run} has changed and no longer matches plan_sha256: review it again"
                );
                return Err(Refusal::State(why).into());
            }
        }
        let command = Command::RollbackRun {
            run,
            reason: asked.reason,
            revision: asked.revision,
        };
        self.submit_run_command(operator, &asked.request_id, run, command)
            .await
    }

    /// The plan for a run that a restore ended would lack what the run did after the backup.
    async fn check_rollback_is_known(&self, run: RunId) -> Result<(), ApiError> {
        self.refuse_archived_run(run, "rolled back").await?;
        let check = |state: &engine::State| state.run(&run).map(|run| run.check_rollback_after_restore());
        Ok(self.control.query(check).await?.unwrap_or(Ok(()))?)
    }
}

fn nothing_to_undo(run: RunId, plan: &[UndoView]) -> String {
    let left: Vec<&str> = plan.iter().map(|undo| undo.step.as_str()).collect();
    match left.is_empty() {
        true => format!("run {run} has nothing to undo"),
        false => format!(
            "run {run} has nothing to undo automatically: the catalogue has no inverse of {}, and the playbook no `compensate`",
            left.join(", ")
        ),
    }
}

/// SHA-256 over the canonical JSON of all that would be done, and of what would be left.
fn hash_of(plan: &[UndoView]) -> String {
    let task = |task: &UndoTask| {
        let what = match &task.parameters {
            Ok(parameters) => json!(parameters),
            Err(why) => json!({"code": why.code, "message": why.message}),
        };
        json!([
            task.item,
            task.agent,
            what,
            task.unknown,
            task.goes_on,
            task.waits
        ])
    };
    let steps = plan.iter().map(|undo| {
        let tasks: Vec<Value> = undo.tasks.iter().map(task).collect();
        json!([undo.step, undo.action, undo.roles, tasks])
    });
    let text = canonical_json(&Value::Array(steps.collect()));
    hex::encode(sha2::Sha256::digest(text))
}

/// How long an undo task waits for an offline host: the original step's queue timeout.
fn waits_ms(run: &Run, step: &str) -> u64 {
    let declared = run.step_number(step).map(|number| run.declared(number));
    let queue_ms = declared.and_then(|declared| declared.timeout.queue_ms);
    queue_ms.unwrap_or(QUEUE_MS_DEFAULT)
}

fn undo_task(task: &UndoTask, offline: &BTreeSet<AgentId>) -> v1::UndoTask {
    let (parameters_json, problem) = match &task.parameters {
        Ok(parameters) => (parameters.clone(), String::new()),
        Err(why) => (String::new(), format!("{}: {}", why.code, why.message)),
    };
    v1::UndoTask {
        item: task.item,
        agent_id: task.agent.as_ref().map(ToString::to_string).unwrap_or_default(),
        parameters_json,
        problem,
        unknown: task.unknown,
        goes_on: task.goes_on,
        waits: task.waits,
        offline: task.agent.as_ref().is_some_and(|agent| offline.contains(agent)),
    }
}
