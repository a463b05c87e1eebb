//! Repairs values whose meaning is clear and whose form is wrong.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::super::check::start_line;
use super::super::id::{Id, is_moment, is_variable, moment, whole_variable};
use super::super::violation::Path;
use super::{Repairs, commands_mut, steps_mut, text};

pub(super) fn repair(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    version(root, repairs);
    extensions(root, repairs);
    tidy(&Path::Root, root, repairs);
    custom(&Path::Root, root, repairs);
    modified(root, repairs);
    variables(root, repairs);
    let workflow = Path::Root.name("workflow");
    for (id, step) in steps_mut(root) {
        edges_and_arguments(&workflow.name(id), step, repairs);
        requests(&workflow.name(id), step, repairs);
    }
    conditions(root, repairs);
}

fn version(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    if let Some(Value::String(version)) = root.get_mut("spec_version")
        && version != "cacao-2.0"
        && version.trim().eq_ignore_ascii_case("cacao-2.0")
    {
        *version = "cacao-2.0".to_owned();
        repairs.add(&Path::Root.name("spec_version"), "written as `cacao-2.0`");
    }
}

/// Removes empty properties, and corrects the form of timestamps, whole numbers and lists.
fn tidy(path: &Path<'_>, object: &mut Map<String, Value>, repairs: &mut Repairs) {
    const MOMENTS: &[&str] = &[
        "created",
        "modified",
        "valid_from",
        "valid_until",
        "playbook_version",
        "related_version",
    ];
    const LISTS: &[&str] = &[
        "playbook_types",
        "playbook_activities",
        "derived_from",
        "related_to",
        "industry_sectors",
        "labels",
        "markings",
        "targets",
        "in_args",
        "out_args",
        "category",
    ];
    // The author chooses the keys of these dictionaries, so a key is not a property.
    let own_keys = matches!(
        path,
        Path::Name(_, "workflow" | "cases" | "playbook_variables" | "step_variables")
    );
    let is_signature = object.get("type").is_some_and(|kind| kind == "jss");
    let names: Vec<String> = object.keys().cloned().collect();
    for name in names {
        let Some(value) = object.get_mut(&name) else {
            continue;
        };
        let path = path.name(&name);
        let empty = match value {
            Value::Null => name != "value",
            Value::Array(items) => items.is_empty(),
            Value::Object(entries) => entries.is_empty() && name != "workflow" && name != "cases",
            Value::String(text) => {
                text.is_empty() && ["name", "description", "version"].contains(&name.as_str())
            }
            _ => false,
        };
        if empty
            && !own_keys
            && !["commands", "next_steps", "end_date", "id", "type"].contains(&name.as_str())
        {
            object.remove(&name);
            repairs.add(&path, "left out, because it is empty");
            continue;
        }
        match value {
            Value::String(_) if own_keys => {}
            Value::String(text) if MOMENTS.contains(&name.as_str()) && !is_moment(text) => {
                if let Ok(at) = text.parse::<jiff::Timestamp>() {
                    *text = moment(at);
                    repairs.add(&path, format!("written as {text}"));
                }
            }
            Value::String(text)
                if LISTS.contains(&name.as_str()) && !(is_signature && name == "related_to") =>
            {
                *value = Value::Array(vec![Value::String(text.clone())]);
                repairs.add(&path, "made a list of one");
            }
            Value::String(text)
                if ["delay", "timeout", "priority", "severity", "impact"].contains(&name.as_str()) =>
            {
                if let Ok(number) = text.trim().parse::<u64>() {
                    *value = Value::from(number);
                    repairs.add(&path, "written as a number");
                }
            }
            Value::Number(number) if number.is_f64() && !own_keys => {
                let float = number.as_f64().unwrap_or(-1.0);
                if float >= 0.0 && float.fract() == 0.0 && float < 9e15 {
                    *value = Value::from(float as u64);
                    repairs.add(&path, "written as a whole number");
                }
            }
            Value::Object(headers) if name == "headers" => {
                for (header, value) in headers {
                    if value.is_string() {
                        *value = Value::Array(vec![value.clone()]);
                        repairs.add(&path.name(header), "made a list of one");
                    }
                }
            }
            Value::Object(inner) if !name.ends_with("_extensions") => tidy(&path, inner, repairs),
            Value::Array(items) => {
                for (at, item) in items.iter_mut().enumerate() {
                    if let Value::Object(item) = item {
                        tidy(&path.item(at), item, repairs);
                    }
                }
            }
            _ => {}
        }
    }
}

/// Removes properties that begin with `x_`. The standard gives them no meaning.
fn custom(path: &Path<'_>, object: &mut Map<String, Value>, repairs: &mut Repairs) {
    let names: Vec<String> = object.keys().cloned().collect();
    for name in names {
        let path = path.name(&name);
        if name.starts_with("x_") || name.starts_with("x-") {
            object.remove(&name);
            repairs.add(&path, "left out, because the standard has no custom properties");
            continue;
        }
        match object.get_mut(&name) {
            Some(Value::Object(inner)) if !["headers", "cases"].contains(&name.as_str()) => {
                custom(&path, inner, repairs);
            }
            Some(Value::Array(items)) => {
                for (at, item) in items.iter_mut().enumerate() {
                    if let Value::Object(item) = item {
                        custom(&path.item(at), item, repairs);
                    }
                }
            }
            _ => {}
        }
    }
}

fn modified(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    if let (None, Some(created)) = (root.get("modified"), root.get("created").cloned()) {
        root.insert("modified".to_owned(), created);
        repairs.add(
            &Path::Root.name("modified"),
            "added, as `created`: it is the first version",
        );
    }
}

fn variables(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    let each = |path: &Path<'_>, all: Option<&mut Value>, repairs: &mut Repairs| {
        for (name, variable) in all.and_then(Value::as_object_mut).into_iter().flatten() {
            if let Some(value) = variable.get_mut("value")
                && (value.is_number() || value.is_boolean())
            {
                *value = Value::String(value.to_string());
                repairs.add(&path.name(name).name("value"), "written as text");
            }
        }
    };
    let path = Path::Root;
    each(
        &path.name("playbook_variables"),
        root.get_mut("playbook_variables"),
        repairs,
    );
    let path = path.name("workflow");
    for (id, step) in steps_mut(root) {
        each(
            &path.name(id).name("step_variables"),
            step.get_mut("step_variables"),
            repairs,
        );
    }
}

/// Removes duplicate edges, and `:value` from the names of arguments.
fn edges_and_arguments(path: &Path<'_>, step: &mut Map<String, Value>, repairs: &mut Repairs) {
    for name in ["on_success", "on_failure"] {
        if step.contains_key("on_completion") && step.get(name) == step.get("on_completion") {
            step.remove(name);
            repairs.add(
                &path.name(name),
                "left out, because `on_completion` leads to the same step",
            );
        }
    }
    for name in ["in_args", "out_args"] {
        let path = path.name(name);
        let items = step
            .get_mut(name)
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten();
        for (at, item) in items.enumerate() {
            if let Some(bare) = item.as_str().and_then(whole_variable) {
                *item = Value::String(bare.to_owned());
                repairs.add(&path.item(at), "written as the name alone");
            }
        }
    }
}

/// Completes a condition that is only a boolean variable, and a switch without `:value`.
fn conditions(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    let booleans: BTreeSet<String> = {
        let declared = |object: &Map<String, Value>, name: &str| {
            let all = object.get(name).and_then(Value::as_object).into_iter().flatten();
            all.filter(|(_, variable)| variable.get("type").is_some_and(|kind| kind == "bool"))
                .map(|(name, _)| name.clone())
                .collect::<Vec<_>>()
        };
        let steps = root
            .get("workflow")
            .and_then(Value::as_object)
            .into_iter()
            .flatten();
        let own = steps
            .filter_map(|(_, step)| Some(declared(step.as_object()?, "step_variables")))
            .flatten();
        own.chain(declared(root, "playbook_variables")).collect()
    };
    let path = Path::Root;
    let path = path.name("workflow");
    for (id, step) in steps_mut(root) {
        let path = path.name(id);
        if let Some(Value::String(condition)) = step.get_mut("condition")
            && whole_variable(condition).is_some_and(|name| booleans.contains(name))
        {
            *condition = format!("{} = true", condition.trim());
            repairs.add(&path.name("condition"), "a boolean alone is compared with `true`");
        }
        if let Some(Value::String(switch)) = step.get_mut("switch")
            && is_variable(switch)
        {
            *switch = format!("{switch}:value");
            repairs.add(&path.name("switch"), "written as the variable's value");
        }
    }
}

/// Corrects the name `playbook_extension`, and removes the nameless extensions that editors leave in steps.
fn extensions(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    if !root.contains_key("playbook_extensions")
        && let Some(extensions) = root.remove("playbook_extension")
    {
        root.insert("playbook_extensions".to_owned(), extensions);
        repairs.add(
            &Path::Root.name("playbook_extension"),
            "read as `playbook_extensions`",
        );
    }
    let workflow = Path::Root.name("workflow");
    for (id, step) in steps_mut(root) {
        let Some(Value::Object(extensions)) = step.get_mut("step_extensions") else {
            continue;
        };
        extensions.retain(|name, _| {
            let is_named = Id::parse(name).is_some();
            if !is_named {
                repairs.add(
                    &workflow.name(id).name("step_extensions").name(name),
                    "left out, because it names no extension",
                );
            }
            is_named
        });
    }
}

/// Completes the request lines of HTTP commands.
fn requests(path: &Path<'_>, step: &mut Map<String, Value>, repairs: &mut Repairs) {
    for (at, command) in commands_mut(step) {
        if matches!(text(command, "type"), Some("http-api" | "openc2-http"))
            && let Some(Value::String(line)) = command.get_mut("command")
            && start_line(line).is_none()
            && let Some(complete) = complete_request(line)
        {
            *line = complete;
            repairs.add(
                &path.name("commands").item(at).name("command"),
                format!("written as `{line}`"),
            );
        }
    }
}

/// A request needs a version or an absolute path: `DELETE everything` is a sentence.
fn complete_request(line: &str) -> Option<String> {
    let (method, target) = match line.split_whitespace().collect::<Vec<_>>()[..] {
        [method, target] if target.starts_with('/') => (method, target),
        [method, target, "HTTP1.0" | "HTTP1.1" | "HTTP/1.0" | "HTTP/1.1"] => (method, target),
        _ => return None,
    };
    // A target with a colon may be a URL, or a variable that has one.
    let slash = if target.starts_with('/') || target.contains(':') {
        ""
    } else {
        "/"
    };
    let line = format!("{method} {slash}{target} HTTP/1.1");
    start_line(&line).is_some().then_some(line)
}
