//! Type checks: the fields that an expression reads exist, and its value fits where it is used.

use std::collections::BTreeSet;

use expr::document::{QUOTED_CHARS_MAX, ReadFields, ReadTemplates};
use expr::eval::{self, EntryParameter, Read, fits, in_words, missing, types};
use serde_json::Value;
use values::shorten;

use super::Compiler;
use super::template::Context;
use super::view::View;
use crate::manifest::{Expression, Kind, Template};

/// The fields of a task.
const TASK_FIELDS: &[&str] = &[
    "target",
    "item",
    "status",
    "output",
    "coverage",
    "error",
    "attempts",
    "started_at",
    "ended_at",
];

impl Compiler {
    /// Reports a path that reads an unknown field.
    pub(super) fn check_fields(&mut self, view: &View<'_>, path: &[String]) {
        if let [steps] = path
            && steps == "steps"
        {
            // The planner binds only the steps that an expression names.
            let message = "`steps` must be followed by a literal step name";
            return self.problem("E0307", view.used.place, message, "write `steps.NAME`");
        }
        let Read::Missing(at, fields) = view.read(path) else {
            return;
        };
        let (message, hint) = match view.types(&path[..at]) {
            Some(types) if types.iter().eq(["array"]) => {
                let list = path[..at].join(".");
                // The results of tasks are under `output`.
                let is_of_tasks = path[0] == "steps" && (at == 3 || (at == 4 && view.is_passed_on(path)));
                let field = match path[at].as_str() {
                    field if is_of_tasks && !TASK_FIELDS.contains(&field) => format!("output.{field}"),
                    field => field.to_owned(),
                };
                let hint = format!(
                    "read it from one item, as in `{list}[0].{field}`, or from all: `{list}.map(i, i.{field})`"
                );
                (format!("`{list}` is a list, and has no `{}`", path[at]), hint)
            }
            _ if at == 3 && path[0] == "steps" && path[2] == "output" && fields.is_empty() => (
                format!("`{}` has no output to read", path[1]),
                format!("read `steps.{}.status` to see how it ended", path[1]),
            ),
            _ => missing(path, at, &fields),
        };
        self.problem("E0313", view.used.place, message, hint);
    }

    /// Reports iteration over a map.
    pub(super) fn check_ranges(&mut self, view: &View<'_>) {
        for range in &view.used.parsed.ranges {
            let types = view.types(range).unwrap_or_default();
            if types.contains("object") && types.iter().all(|of| of == "object" || of == "null") {
                let message = format!(
                    "cannot iterate over `{}`: it is a map, and its order is undefined",
                    range.join(".")
                );
                let hint = "iterate over a list, or read the fields that you need";
                self.focus_on(view.used, range);
                self.problem("E0305", view.used.place, message, hint);
            }
        }
        self.source.clear_focus();
    }

    /// Checks the types of the operands, and the type that the expression's field requires.
    pub(super) fn check_form(&mut self, view: &View<'_>) {
        let used = view.used;
        // All rounds of a loop have the same types.
        if used.repeated {
            return;
        }
        let (gives, mistakes) = eval::form_of(&used.parsed, &|path| view.schema(path));
        self.report_mistakes(used.place, mistakes);
        match (gives.filter(|gives| types(gives).is_some()), used.wanted) {
            (Some(gives), None) => self.check_given(view, &gives),
            (Some(gives), Some(wanted)) => self.check_wanted(&used.source, used.place, wanted, &gives),
            (None, _) => {}
        }
    }

    /// Checks the type of an expression that is a whole parameter.
    fn check_given(&mut self, view: &View<'_>, found: &Value) {
        let used = view.used;
        let (Some(own), Context::Task(_)) = (view.own, &used.at) else {
            return;
        };
        let Kind::Do { action, with } = &own.step.kind else {
            return;
        };
        let Some(declared) = own.step.action_named(action) else {
            return;
        };
        let mut given = Vec::new();
        if let Some(schemas) = declared.parameters_schema().get("properties") {
            for (parameter, template) in with {
                given_to(template, schemas.get(parameter), parameter.clone(), &mut given);
            }
        }
        for (parameter, expression, wanted) in given {
            if let Some((is, should)) = type_mismatch(found, wanted)
                && *expression == used.compiled
            {
                if takes_entries(wanted, found) {
                    self.needs_level_4 = true;
                    continue;
                }
                let message = format!(
                    "`{action}`: `{parameter}` must be {should}, but `{}` is {is}",
                    shorten(&used.source, QUOTED_CHARS_MAX)
                );
                // The same expression may stand in a longer text too.
                if self.found.iter().all(|known| known.message != message) {
                    let hint = format!("see `cordon action describe {action}`");
                    self.problem("E0314", used.place, message, hint);
                }
            }
        }
    }
}

/// Whether a parameter for paths or processes gets entries of a result that name such things.
fn takes_entries(parameter: &Value, found: &Value) -> bool {
    let entry = found.get("items").unwrap_or(found);
    let names_one = |taken: EntryParameter<'_>| entry["properties"].get(taken.required_field()).is_some();
    parameter.get("items").is_some() == found.get("items").is_some()
        && EntryParameter::of(parameter).is_some_and(names_one)
}

/// The found and the wanted type in words, if they never match.
fn type_mismatch(found: &Value, wanted: &Value) -> Option<(String, String)> {
    // Timestamps and durations are passed as text.
    let as_given = |of: String| match of.as_str() {
        "timestamp" | "duration" => "string".to_owned(),
        _ => of,
    };
    let is: BTreeSet<String> = types(found)?.into_iter().map(as_given).collect();
    let should = types(wanted)?;
    if !fits(&is, &should) {
        return Some((in_words(&is), in_words(&should)));
    }
    let words = |of: &Value| {
        let all = of.get("enum")?.as_array()?.iter().map(Value::as_str);
        all.map(|word| word.map(str::to_owned))
            .collect::<Option<Vec<_>>>()
    };
    if let (Some(is), Some(should)) = (words(found), words(wanted))
        && !is.iter().any(|word| should.contains(word))
    {
        return Some((is.join(" or "), format!("one of {}", should.join(", "))));
    }
    if let (Some(is), Some(should)) = (found.get("items"), wanted.get("items")) {
        let of_list = |item: String| format!("a list, each item {item}");
        return type_mismatch(is, should).map(|(is, should)| (of_list(is), of_list(should)));
    }
    let is_closed = |of: &Value| of.get("additionalProperties") == Some(&Value::Bool(false));
    let fields = |of: &'_ Value| of.get("properties").and_then(Value::as_object).cloned();
    if let (true, Some(is), Some(should)) = (is_closed(wanted), fields(found), fields(wanted)) {
        let always = found
            .get("required")
            .and_then(Value::as_array)
            .into_iter()
            .flatten();
        let mut always = always
            .filter_map(Value::as_str)
            .filter(|name| is.contains_key(*name));
        if let Some(other) = always.find(|name| !should.contains_key(*name)) {
            let names: Vec<&str> = should.keys().map(String::as_str).collect();
            return Some((
                format!("a map with `{other}`"),
                format!("a map of {} only", names.join(", ")),
            ));
        }
    }
    None
}

/// Collects the expressions that are a whole parameter or field, each with its schema.
fn given_to<'a, 's>(
    template: &'a Template,
    schema: Option<&'s Value>,
    name: String,
    to: &mut Vec<(String, &'a Expression, &'s Value)>,
) {
    let Some(schema) = schema else { return };
    match template {
        Template::Expression(expression) => {
            to.push((name, expression, schema));
        }
        Template::Map(fields) => {
            for (field, template) in fields {
                let known = schema.get("properties").and_then(|known| known.get(field));
                let schema = known.or_else(|| schema.get("additionalProperties"));
                given_to(template, schema, format!("{name}.{field}"), to);
            }
        }
        Template::List(items) => {
            for template in items {
                given_to(template, schema.get("items"), format!("{name}[]"), to);
            }
        }
        Template::Literal(_) | Template::Text(_) => {}
    }
}

/// The template's type and the parameter's type in words, if they never match.
pub(super) fn cannot_give(
    action: &catalogue::Action,
    parameter: &str,
    template: &Template,
) -> Option<(&'static str, String)> {
    let (gives, what) = match template {
        Template::Text(_) => ("string", "text"),
        Template::List(_) => ("array", "a list"),
        Template::Map(_) => ("object", "a map"),
        Template::Literal(_) | Template::Expression(_) => return None,
    };
    let wanted = parameter_types(action, parameter)?;
    (!fits(&[gives.to_owned()].into(), &wanted)).then(|| (what, in_words(&wanted)))
}

fn parameter_types(action: &catalogue::Action, parameter: &str) -> Option<BTreeSet<String>> {
    types(action.parameters_schema().get("properties")?.get(parameter)?)
}
