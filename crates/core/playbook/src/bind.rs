//! Binds values to the inputs and forms of a manifest, and resolves its targets.

mod candidates;
mod hosts;
mod targets;
mod type_names;
mod value;

use std::collections::BTreeMap;
use std::sync::Arc;

use expr::eval::{HostAliases, Scope};
use expr::nearest;
use expr::{Place, Problem, Problems};
use serde_json::{Map, Value};

use crate::manifest::{Field, Input, Manifest, Template};
pub use candidates::{Candidate, Candidates};
pub use hosts::{by_id, hosts_in, name_hosts};
pub use targets::{
    FindHost, Resolved, UnevaluatedHosts, disruptive_step, named_hosts, reads_facts, reads_ids,
    resolve_targets,
};
use type_names::{how_given, how_written};
pub use type_names::{parse_type, type_name};
pub use value::{canonical_value, check};
pub(crate) use value::{pattern, refanged};

/// Binds the given values to the declared inputs. Returns an object with every input, defaults included.
///
/// # Errors
/// Every input that is missing, unknown or not of its type.
pub fn bind_inputs(manifest: &Manifest, given: &Value) -> Result<Value, Problems> {
    let empty = Map::new();
    let given = match given {
        Value::Object(given) => given,
        Value::Null => &empty,
        _ => {
            return Err(problems(vec![problem(
                "E0501",
                "the inputs must be a map of names to values".to_owned(),
                String::new(),
            )]));
        }
    };
    let mut found = Vec::new();
    let mut bound = Map::new();
    for name in given.keys().filter(|name| !manifest.inputs.contains_key(*name)) {
        let hint = nearest::hint(name, manifest.inputs.keys().map(String::as_str));
        found.push(problem(
            "E0502",
            format!("`{}` has no input `{name}`", manifest.playbook),
            hint,
        ));
    }
    for (name, input) in &manifest.inputs {
        match given.get(name).or(input.default.as_ref()) {
            None => {
                let hint = format!("give it with --input {name}=VALUE ({})", type_name(&input.kind));
                found.push(problem("E0503", format!("input `{name}` is missing"), hint));
            }
            Some(value) => match check(input, value) {
                Ok(value) => {
                    bound.insert(name.clone(), value);
                }
                Err(why) => found.push(problem(
                    "E0504",
                    format!("input `{name}`: {why}"),
                    how_given(name, &input.kind),
                )),
            },
        }
    }
    if found.is_empty() {
        Ok(Value::Object(bound))
    } else {
        Err(problems(found))
    }
}

/// Binds an answer to the fields of a form. Returns an object with every field, defaults included.
///
/// # Errors
/// Every field that is missing, unknown or not of its type.
pub fn bind_form(form: &BTreeMap<String, Field>, defaults: &Value, given: &Value) -> Result<Value, Problems> {
    let empty = Map::new();
    let given = given.as_object().unwrap_or(&empty);
    let mut found = Vec::new();
    let mut bound = Map::new();
    for name in given.keys().filter(|name| !form.contains_key(*name)) {
        let hint = nearest::hint(name, form.keys().map(String::as_str));
        found.push(problem("E0502", format!("the form has no field `{name}`"), hint));
    }
    for (name, field) in form {
        match given.get(name).or_else(|| defaults.get(name)) {
            None => {
                let hint = format!(
                    "give it with --set {name}=VALUE ({})",
                    type_name(&field.input.kind)
                );
                found.push(problem("E0503", format!("field `{name}` is missing"), hint));
            }
            Some(value) => match check_field(field, value) {
                Ok(value) => {
                    bound.insert(name.clone(), value);
                }
                Err(why) => found.push(problem(
                    "E0504",
                    format!("field `{name}`: {why}"),
                    how_written(&field.input.kind),
                )),
            },
        }
    }
    if found.is_empty() {
        Ok(Value::Object(bound))
    } else {
        Err(problems(found))
    }
}

/// The value that is bound to a field of a form. An optional field also takes null.
///
/// # Errors
/// Why it is not of its type, or not within its bounds.
pub fn check_field(field: &Field, given: &Value) -> Result<Value, String> {
    match (&field.default, given) {
        (Some(Template::Literal(Value::Null)), Value::Null) => Ok(Value::Null),
        _ => check(&field.input, given),
    }
}

/// Evaluates the `from` of each input for an event or a group. The result is passed to [`bind_inputs`].
///
/// # Errors
/// Every `from` that cannot be evaluated.
pub fn inputs_of_event(
    manifest: &Manifest,
    event: &Value,
    group: &Value,
    config: &Value,
    aliases: &Arc<HostAliases>,
) -> Result<Map<String, Value>, Problems> {
    let mut scope = Scope::new();
    scope.add_aliases(aliases);
    scope.bind("event", event);
    scope.bind("group", group);
    scope.bind("config", config);
    let (mut given, mut found) = (Map::new(), Vec::new());
    for (name, input) in &manifest.inputs {
        let Some(from) = &input.from else { continue };
        match scope.render(from) {
            Ok(value) => {
                given.insert(name.clone(), value);
            }
            Err(why) => found.push(problem(
                "E0505",
                format!("input `{name}`: {why}"),
                "`from` reads a field that this event lacks; check with `has(event.a.b)` first".to_owned(),
            )),
        }
    }
    if found.is_empty() {
        Ok(given)
    } else {
        Err(problems(found))
    }
}

/// A note for each input that is given defanged, with the values that the run uses.
pub fn refanged_inputs(manifest: &Manifest, given: &Value) -> Vec<String> {
    let note = |(name, input): (&String, &Input)| {
        let all = value::refanged(&input.kind, given.get(name)?);
        Some(format!("input {name} was {}", values::summarize_refanged(&all)?))
    };
    manifest.inputs.iter().filter_map(note).collect()
}

fn problem(code: &'static str, message: String, hint: String) -> Problem {
    Problem {
        code,
        place: Place::default(),
        message,
        hint,
    }
}

fn problems(list: Vec<Problem>) -> Problems {
    Problems::new(list, "")
}
