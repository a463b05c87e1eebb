//! Writes the playbook of a job that does one action.

use catalogue::{Action, Impact, format_duration};
use serde_json::{Map, Value, json};

use crate::job::TARGETS;

/// All that decides the playbook's text, besides the inputs.
#[derive(Clone, Debug)]
pub(crate) struct OneAction {
    /// The playbook's name.
    pub name: String,
    pub action: &'static str,
    /// The step's parameters, as templates.
    pub with: Map<String, Value>,
    pub custom: Option<catalogue::custom::Custom>,
    /// How long a task waits for an offline host.
    pub wait_ms: u64,
    /// How long a task may take in all. It replaces the other timeouts.
    pub total_ms: Option<u64>,
    /// Each of the input `containers` gets a task, in place of each host.
    pub is_for_each_container: bool,
}

impl OneAction {
    pub fn new(name: &str, action: &Action, wait_ms: u64) -> OneAction {
        OneAction {
            name: name.replace(['.', '_'], "-"),
            action: action.name,
            custom: action.custom().map(catalogue::custom::Custom::new),
            with: Map::new(),
            wait_ms,
            total_ms: None,
            is_for_each_container: false,
        }
    }

    pub fn step_name(&self) -> String {
        self.action.replace('.', "_")
    }

    pub fn write(&self, inputs: &Map<String, Value>, is_on_hosts: bool, impact: Impact) -> String {
        let declared = Map::from_iter(inputs.iter().map(|(name, value)| {
            let kind = if value.is_string() { "string" } else { "json" };
            (name.clone(), json!({"type": kind}))
        }));
        let mut playbook = json!({"playbook": self.name, "version": 1, "inputs": declared});
        let mut step = json!({"do": self.action, "with": self.with});
        if is_on_hosts {
            playbook["inputs"]["hosts"] = json!({"type": "list<host>", "min": 1, "distinct": true});
            playbook["targets"] = json!({TARGETS: {"hosts": "${inputs.hosts}"}});
            step["targets"] = TARGETS.into();
            // One host's failure must not keep the others from being asked.
            step["strategy"] = json!({"fail_when": "ok + failed + unknown == total && ok < total"});
            step["timeout"] = json!({"queue": format_duration(self.wait_ms)});
            if impact <= Impact::Collect {
                step["timeout"]["heartbeat"] = "1m".into();
                step["retry"] = json!({"max": 2, "initial": "1s", "when": "error.code == \"interrupted\""});
            }
        }
        if self.is_for_each_container {
            step["foreach"] = json!({"in": "inputs.containers", "as": "container", "host": "container.host"});
        }
        if let Some(ms) = self.total_ms {
            playbook["limits"] = json!({"timeout": format_duration(ms.saturating_mul(2))});
            step["timeout"] = json!({"total": format_duration(ms)});
        }
        playbook["steps"] = json!({self.step_name(): step});
        // JSON is YAML.
        values::escape::json(&format!("{playbook:#}"))
    }
}
