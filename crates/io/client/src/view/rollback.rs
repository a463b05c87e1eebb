//! What a rollback undoes.

use proto::v1;

use super::{Consequence, Json};

/// A table shows no more of a task's parameters, which may hold a list of thousands.
const PARAMETERS_SHOWN_BYTES_MAX: usize = 2_000;

crate::view! {
    pub struct Rollback(plan: &v1::PlanRollbackReply, id: &str, status: &str) {
        id: String = id.to_owned(),
        /// The run's status. Empty: the rollback was only planned.
        status: String = status.to_owned(),
        plan_sha256: String, undo: Vec<Undo>,
        #[serde(skip_serializing_if = "Vec::is_empty")] consequences: Vec<Consequence>,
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

impl Rollback {
    /// How many tasks it runs. A person confirms it by typing this number.
    pub fn tasks(&self) -> u32 {
        let undone = self.undo.iter().filter(|undo| !undo.action.is_empty());
        undone.map(|undo| undo.tasks_total).sum()
    }
}

impl Undo {
    /// The action that undoes a task, or the reason why none does, with any notes.
    pub fn with(&self, task: &UndoTask) -> String {
        let mut text = match (task.problem.as_str(), self.action.as_str()) {
            ("", _) if task.parameters.text.is_empty() && !task.goes_on => {
                "computed later, from a long list".to_owned()
            }
            ("", _) if task.parameters.text.len() > PARAMETERS_SHOWN_BYTES_MAX => format!(
                "{}... ({} bytes; `-o json` has all)",
                values::first_bytes(&task.parameters.text, PARAMETERS_SHOWN_BYTES_MAX),
                task.parameters.text.len()
            ),
            ("", _) => task.parameters.text.clone(),
            (problem, "") => problem.to_owned(),
            (problem, _) => format!("will fail: {problem}"),
        };
        if task.unknown {
            text.push_str(" (it may not have been done)");
        }
        if task.goes_on {
            text.push_str(" (still running; it will be undone if it may have taken effect)");
        }
        if task.waits {
            text.push_str(&format!(" (waits for {})", self.roles.join(" or ")));
        }
        if task.offline {
            let most = catalogue::format_duration(self.waits_ms);
            text.push_str(&format!(" (offline; the rollback waits up to {most})"));
        }
        text
    }
}
