//! Runs, with their steps and tasks.

use catalogue::coverage::{Coverage, Ending};
use proto::v1;

use super::{Approval, Json, RollbackStatus, RunStatus, StepStatus, TaskStatus};

crate::view! {
    pub struct Run(run: &v1::Run) {
        id: String, playbook: String, version: u32, status: RunStatus, requester: String,
        created_at_ms: u64, ended_at_ms: u64, reason: String, rollback: RollbackStatus, not_undone: Vec<String>,
        revision: u64, manifest_sha256: String, plan_sha256: String,
        inputs: Json = Json::new(&run.inputs_json),
        outputs: Json = Json::new(&run.outputs_json),
        targets: Vec<TargetSet>, left_out: Vec<String>, steps: Vec<Step>, waits: Vec<Approval>, trigger: Option<Firing>,
        event: Json = Json::new(&run.event_json),
        group: Json = Json::new(&run.group_json),
        parent: Option<ParentRun>, children: Vec<ChildRun>, children_total: u32,
        #[serde(skip_serializing_if = "String::is_empty")] continues_run_id: String,
        #[serde(skip_serializing_if = "String::is_empty")] continued_by_run_id: String,
        #[serde(skip_serializing_if = "String::is_empty")] judged_as: String,
        /// What its tasks left out, for people. Empty until the tasks are read.
        #[serde(skip_serializing_if = "Vec::is_empty")] gaps: Vec<String> = Vec::new(),
    }

    pub struct StartedRun(reply: &v1::StartRunReply) {
        run_id: String, manifest_sha256: String, plan_sha256: String, targets: Vec<TargetSet>, warnings: Vec<String>,
        #[serde(skip_serializing_if = "String::is_empty")] incident_id: String,
    }

    pub struct TargetSet(set: &v1::TargetSet) { name: String, agent_ids: Vec<String> }

    /// The trigger that started a run, and its event.
    pub struct Firing(by: &v1::SetOff) {
        id: String = by.trigger_id.clone(), at_ms: u64, sha256: String, text: String,
    }

    pub struct ParentRun(parent: &v1::ParentRun) {
        run_id: String, step: String, item: u32, attempt: u32, depth: u32,
    }

    pub struct ChildRun(child: &v1::ChildRun) {
        run_id: String, step: String, item: u32, attempt: u32, playbook: String, version: u32, status: RunStatus,
    }

    pub struct Step(step: &v1::Step) {
        name: String, kind: String, action: String, status: StepStatus, reason: String, finally: bool, about: String,
        output: Json = Json::new(&step.output_json),
        #[serde(skip)] custom_action: Option<catalogue::custom::Custom> = serde_json::from_str(&step.custom_action_json).ok(),
        started_at_ms: u64, ended_at_ms: u64, left_out: Vec<LeftOut>,
        tasks: TaskCounts = TaskCounts::new(&step.tasks.unwrap_or_default()),
    }

    /// The hosts that a step leaves out for one reason.
    pub struct LeftOut(left_out: &v1::LeftOut) { reason: String, hosts: u32, agent_ids: Vec<String> }

    pub struct TaskCounts(counts: &v1::TaskCounts) {
        total: u32, waiting: u32, gated: u32, running: u32, succeeded: u32, failed: u32, skipped: u32,
        cancelled: u32, expired: u32, unknown: u32,
    }

    pub struct Task(task: &v1::Task) {
        step: String, item: u32,
        item_value: Json = Json::new(&task.item_json),
        agent_id: String, action: String, impact: String, status: TaskStatus, attempts: u32, token: u64,
        output: Json = Json::new(&task.output_json),
        error: Option<TaskError> = (!task.error_code.is_empty()).then(|| TaskError::new(task)),
        started_at_ms: u64, ended_at_ms: u64, run_ids: Vec<String>,
        /// None: the task is open or was skipped, or its action leaves nothing out.
        #[serde(skip_serializing_if = "Option::is_none")] coverage: Option<Coverage> = coverage_of(task),
    }

    pub struct TaskError(task: &v1::Task) {
        code: String = task.error_code.clone(),
        message: String = task.error_message.clone(),
    }

    /// Why the run `id`, or its step or task, is as it is.
    pub struct Explanation(reply: &v1::ExplainRunReply, id: String) {
        id: String = id, step: String, item: Option<u32>, status: String, sentence: String, at_ms: u64,
    }

    pub struct Replay(reply: &v1::ReplayRunReply, id: String) {
        id: String = id,
        same: bool = reply.difference.is_empty(),
        difference: String, first_index: u64, last_index: u64, drawn: u64, decisions: u64,
    }
}

impl Task {
    /// Its item of a `foreach`, for people. Empty if it has none.
    pub fn item_text(&self) -> String {
        match self.item_value.value() {
            serde_json::Value::Null => String::new(),
            serde_json::Value::String(text) => text,
            value => value.to_string(),
        }
    }
}

fn coverage_of(task: &v1::Task) -> Option<Coverage> {
    let status = TaskStatus::of(&task.status);
    if status.is_open() || status == TaskStatus::Skipped || !Coverage::applies_to(&task.action) {
        return None;
    }
    let ending = Ending::of(status == TaskStatus::Succeeded, Some(&task.error_code));
    Some(Coverage::of(
        &task.action,
        &Json::new(&task.output_json).value(),
        ending,
    ))
}
