//! What a rollback undoes.

use proto::v1;

use super::Json;

crate::view! {
    pub struct Rollback(plan: &v1::PlanRollbackReply, id: &str, status: &str) {
        id: String = id.to_owned(),
        /// The run's status. Empty: the rollback was only planned.
        status: String = status.to_owned(),
        plan_sha256: String, undo: Vec<Undo>,
    }

    pub struct Undo(undo: &v1::Undo) {
        step: String, action: String, roles: Vec<String>, tasks_total: u32, to_come: u32, waits_ms: u64,
        tasks: Vec<UndoTask>,
    }

    pub struct UndoTask(task: &v1::UndoTask) {
        item: u32, agent_id: String,
        parameters: Json = Json::new(&task.parameters_json),
        problem: String, unknown: bool, goes_on: bool, waits: bool, offline: bool,
    }
}
