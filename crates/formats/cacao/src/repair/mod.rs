//! The repairs of a lenient import. No repair guesses what a machine should do, and each one is reported.

mod ends;
mod gaps;
mod identifiers;
mod spelling;
mod version_1;

use serde_json::{Map, Value};

use super::violation::{Path, Violation};

/// One repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repair {
    /// The path of the value in the document.
    pub path: String,
    /// What was done.
    pub message: String,
}

/// Rules about descriptions and logins. The imported playbook does not depend on them.
const DESCRIPTIVE: &[&str] = &[
    "C0202", "C0204", "C0605", "C0607", "C0608", "C0610", "C0611", "C0612", "C0701",
];

/// Repairs a document in place.
pub(super) fn repair(document: &mut Value) -> Vec<Repair> {
    let mut repairs = Repairs(Vec::new());
    if let Value::Object(root) = document {
        version_1::repair(root, &mut repairs);
        spelling::repair(root, &mut repairs);
        identifiers::repair(root, &mut repairs);
        gaps::repair(root, &mut repairs);
        ends::repair(root, &mut repairs);
    }
    repairs.0
}

/// Removes the violations that a lenient import accepts, and returns a report of each.
pub(super) fn tolerate(found: &mut Vec<Violation>) -> Vec<Repair> {
    let mut repairs = Vec::new();
    found.retain(|violation| {
        let Some(treatment) = repair_for(violation) else {
            return true;
        };
        repairs.push(Repair {
            path: violation.path.clone(),
            message: format!("{treatment}: {} [{}]", violation.message, violation.code),
        });
        false
    });
    repairs
}

/// Whether this is a secret in a login. Logins never become part of a playbook.
pub(super) fn is_login_secret(violation: &Violation) -> bool {
    violation.code == "C0606" && violation.path.starts_with("$.authentication_info_definitions[")
}

/// What a lenient import does about a violation. None: it refuses the document.
fn repair_for(violation: &Violation) -> Option<&'static str> {
    const IGNORED: &str = "ignored, because no step depends on it";
    let Violation {
        code, path, missing, ..
    } = violation;
    let is_of_system = path.starts_with("$.agent_definitions[") || path.starts_with("$.target_definitions[");
    match *code {
        // Inputs and connections say where systems are.
        "C0103" if is_of_system && *missing == Some("address") => Some(IGNORED),
        "C0105" if is_of_system && path.ends_with("].port") => Some(IGNORED),
        "C0109" if path == "$.modified" => Some(IGNORED),
        "C0501" | "C0502" => Some("a person decides"),
        "C0602" => Some("a person sends the request"),
        _ if is_login_secret(violation) => {
            Some("not imported; change this secret, because whoever has the file knows it")
        }
        code => DESCRIPTIVE.contains(&code).then_some(IGNORED),
    }
}

struct Repairs(Vec<Repair>);

impl Repairs {
    fn add(&mut self, path: &Path<'_>, message: impl Into<String>) {
        self.0.push(Repair {
            path: path.to_string(),
            message: message.into(),
        });
    }
}

fn text<'a>(object: &'a Map<String, Value>, name: &str) -> Option<&'a str> {
    object.get(name).and_then(Value::as_str)
}

/// The steps of the workflow, by identifier.
fn steps_mut(root: &mut Map<String, Value>) -> impl Iterator<Item = (&String, &mut Map<String, Value>)> {
    let steps = root.get_mut("workflow").and_then(Value::as_object_mut);
    steps
        .into_iter()
        .flatten()
        .filter_map(|(id, step)| Some((id, step.as_object_mut()?)))
}

/// The commands of a step, by position.
fn commands_mut(step: &mut Map<String, Value>) -> impl Iterator<Item = (usize, &mut Map<String, Value>)> {
    let commands = step.get_mut("commands").and_then(Value::as_array_mut);
    commands
        .into_iter()
        .flatten()
        .enumerate()
        .filter_map(|(at, command)| Some((at, command.as_object_mut()?)))
}
