//! Hands unfinished steps to people. Playbooks that were drawn in an editor often have only the names of their steps.

use serde_json::{Map, Value, json};

use super::super::id::uuid_of;
use super::super::violation::Path;
use super::super::vocabulary::COMMAND_TYPES;
use super::{Repairs, commands_mut, steps_mut, text};

pub(super) fn repair(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    let responders = format!("group--{}", uuid_of("responder"));
    let mut needs_responders = false;
    let workflow = Path::Root.name("workflow");
    for (id, step) in steps_mut(root) {
        let path = workflow.name(id);
        match text(step, "type") {
            Some("action") => {
                commands(&path, step, repairs);
                if !step.contains_key("agent") {
                    step.insert("agent".to_owned(), responders.clone().into());
                    repairs.add(&path.name("agent"), "missing, so a responder does the step");
                    needs_responders = true;
                }
            }
            Some("if-condition" | "while-condition") => question(&path, step, "condition", repairs),
            Some("switch-condition") => question(&path, step, "switch", repairs),
            _ => {}
        }
    }
    if needs_responders
        && let Value::Object(agents) = root.entry("agent_definitions").or_insert_with(|| json!({}))
    {
        agents.insert(responders, json!({"type": "group", "name": "responder"}));
    }
}

/// Makes manual commands of missing and empty ones.
fn commands(path: &Path<'_>, step: &mut Map<String, Value>, repairs: &mut Repairs) {
    let of_step = summary(step);
    if of_step.is_some() && step.get("commands").is_none_or(|commands| *commands == json!([])) {
        step.insert("commands".to_owned(), json!([{"type": "manual"}]));
    }
    for (at, command) in commands_mut(step) {
        if text(command, "type").is_some_and(|kind| COMMAND_TYPES.contains(&kind))
            && is_empty(command, "command")
            && is_empty(command, "command_b64")
            && let Some(instruction) = summary(command).or_else(|| of_step.clone())
        {
            command.remove("command_b64");
            command.insert("type".to_owned(), "manual".into());
            command.insert("command".to_owned(), instruction.into());
            repairs.add(
                &path.name("commands").item(at),
                "empty, so a person does what the step describes",
            );
        }
    }
}

/// Replaces a missing condition by the step's words. The quotes keep them from being read as a comparison.
fn question(path: &Path<'_>, step: &mut Map<String, Value>, property: &str, repairs: &mut Repairs) {
    if is_empty(step, property)
        && let Some(summary) = summary(step)
    {
        step.insert(property.to_owned(), format!("\"{summary}\"").into());
        repairs.add(
            &path.name(property),
            "missing, so the step's name is the question",
        );
    }
}

fn is_empty(object: &Map<String, Value>, property: &str) -> bool {
    object.get(property).is_none_or(|value| value == "")
}

/// The name and the description, if there is one of them.
fn summary(object: &Map<String, Value>) -> Option<String> {
    let parts: Vec<&str> = ["name", "description"]
        .iter()
        .filter_map(|name| text(object, name))
        .collect();
    (!parts.is_empty()).then(|| parts.join("\n"))
}
