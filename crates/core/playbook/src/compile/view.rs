//! The schemas of the names that an expression can read.
//!
//! They come from the catalogue, the declarations of inputs and forms, and the values that a `decide` sets. Undeclared
//! values (events, facts, the outputs of another playbook) have no schema.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::coverage::Coverage;
use expr::eval::{self, Read, Schema, follow, list_of, types};
use serde_json::{Value, json};

use super::check::{has_coverage, is_unknown};
use super::index::Steps;
use super::step::{Placed, set_of};
use super::template::{Context, Use};
use crate::manifest::{Expression, FanOut, Kind, Manifest, Rule, Step, Template, Type};

/// The counts that `fail_when` reads.
const COUNTS: &[&str] = &["failed", "ok", "unknown", "total"];
/// The statuses of a step.
const STEP_STATUSES: &[&str] = &[
    "pending",
    "succeeded",
    "failed",
    "skipped",
    "cancelled",
    "unknown",
];
/// How a task ended.
const TASK_STATUSES: &[&str] = &[
    "succeeded",
    "failed",
    "skipped",
    "cancelled",
    "expired",
    "unknown",
];

/// An expression with its context.
pub(super) struct View<'a> {
    pub manifest: &'a Manifest,
    pub steps: &'a Steps<'a>,
    pub used: &'a Use,
    /// Its step.
    pub own: Option<&'a Placed>,
    /// The schema of the `foreach` item.
    pub item: Option<Value>,
}

impl<'a> View<'a> {
    /// Infers the schema of the `foreach` item, if the expression reads it.
    pub(crate) fn item_of(&self, uses: &'a [Use]) -> Option<Value> {
        let own = &self.own?.step;
        let FanOut::ForEach { name, .. } = &own.over else {
            return None;
        };
        let list = self
            .own?
            .list(uses)
            .filter(|_| self.used.parsed.names.contains(name))?;
        let view = View {
            used: list,
            item: None,
            ..*self
        };
        eval::form_of(&list.parsed, &|path| view.schema(path))
            .0?
            .get("items")
            .cloned()
    }

    pub fn schema(&self, path: &[String]) -> Schema<'a> {
        match self.read(path) {
            Read::Known(schema) => schema,
            Read::Missing(..) => None,
        }
    }

    pub fn types(&self, path: &[String]) -> Option<BTreeSet<String>> {
        types(self.schema(path)?.as_ref())
    }

    /// The path in the last round that a field of a loop's output copies.
    fn passed_on(&self, step: &Step, field: &str) -> Option<Vec<String>> {
        let Kind::Decide { rules } = &step.kind else {
            return None;
        };
        self.steps.loops.get(&step.name)?;
        match rules.first()?.set.get(field)? {
            Template::Expression(Expression(read)) => Some(read.split('.').map(str::to_owned).collect()),
            _ => None,
        }
    }

    /// Whether a field of a loop's output is a list of tasks.
    pub(crate) fn is_passed_on(&self, path: &[String]) -> bool {
        let step = self.steps.find(&path[1]).map(|placed| &placed.step);
        let read = step.and_then(|step| self.passed_on(step, &path[3]));
        read.is_some_and(|read| read[2] == "items")
    }

    pub fn read(&self, path: &[String]) -> Read<'a> {
        let text = || json!({"type": "string"});
        let from_here = |schema: Value, at: usize| follow(Some(Cow::Owned(schema)), path, at);
        let own = self.own.map(|own| &own.step);
        match path[0].as_str() {
            name if matches!(own.map(|own| &own.over), Some(FanOut::ForEach { name: item, .. }) if item == name) => {
                follow(self.item.clone().map(Cow::Owned), path, 1)
            }
            name if matches!(self.used.at, Context::FailWhen(_)) && COUNTS.contains(&name) => {
                from_here(json!({"type": "integer"}), 1)
            }
            "run" => from_here(
                closed([
                    ("id", text()),
                    ("started_at", moment("string")),
                    ("requester", text()),
                    ("playbook", text()),
                ]),
                1,
            ),
            "error" => from_here(error_schema(), 1),
            "coverage" => from_here(Coverage::schema(), 1),
            "target" => from_here(
                closed([
                    ("id", text()),
                    ("name", text()),
                    ("os", json!({"type": ["string", "null"]})),
                    ("labels", labels()),
                    ("facts", map()),
                ]),
                1,
            ),
            "agent" => from_here(
                closed([
                    ("id", text()),
                    ("online", json!({"type": "boolean"})),
                    ("labels", labels()),
                    ("facts", map()),
                    ("version", json!({})),
                    ("peers", json!({"type": "array"})),
                    ("isolated", json!({"type": "boolean"})),
                ]),
                1,
            ),
            "config" => from_here(map(), 1),
            "inputs" | "steps" if path.len() == 1 => from_here(map(), 1),
            "inputs" => match self.manifest.inputs.get(&path[1]) {
                Some(input) => follow(of_type(&input.kind).map(Cow::Owned), path, 2),
                None => Read::Known(None),
            },
            "output" if matches!(self.used.at, Context::Probe(_)) => {
                let probe = own.and_then(|own| own.action_named(&own.probe.as_ref()?.action));
                follow(probe.map(|probe| Cow::Borrowed(probe.output_schema())), path, 1)
            }
            "output" => follow(
                own.and_then(|own| output_of(own, path.get(1).map(String::as_str))),
                path,
                1,
            ),
            "steps" => {
                let steps = self.steps;
                let Some(at) = steps.position(&path[1]) else {
                    return Read::Known(None);
                };
                let step = &steps.steps[at].step;
                let tasks = move || steps.task_lists[at].get_or_init(|| list_of(item_of(step)));
                match path.get(2).map(String::as_str) {
                    None => from_here(map(), 2),
                    // E0312 reports this read.
                    Some("output") if step.over != FanOut::Once => Read::Known(None),
                    Some("output") => match path.get(3).and_then(|field| self.passed_on(step, field)) {
                        Some(other) => match self.read(&[&other, &path[4..]].concat()) {
                            Read::Missing(at, fields) => Read::Missing(at + 1, fields),
                            known => known,
                        },
                        None => follow(output_of(step, path.get(3).map(String::as_str)), path, 3),
                    },
                    Some("here") => follow(tasks().get("items").map(Cow::Borrowed), path, 3),
                    Some("items" | "ok" | "failed" | "unknown") => {
                        follow(Some(Cow::Borrowed(tasks())), path, 3)
                    }
                    // E0312 reports this read.
                    Some("all") if step.over == FanOut::Once => Read::Known(None),
                    Some("all") => {
                        let lists = steps.joined_lists[at].get_or_init(|| joined_lists_of(step));
                        follow(lists.as_ref().map(Cow::Borrowed), path, 3)
                    }
                    Some("gaps") => from_here(list_of(closed([("host", text()), ("code", text())])), 3),
                    Some("coverage") => from_here(Coverage::schema(), 3),
                    Some("status") => from_here(json!({"type": "string", "enum": STEP_STATUSES}), 3),
                    Some(_) => Read::Known(None),
                }
            }
            _ => Read::Known(None),
        }
    }
}

/// The schema of a run's timestamp. All have the same text format, so lexical order is time order.
fn moment(types: impl Into<Value>) -> Value {
    json!({"type": types.into(), "format": "timestamp", "ordered": true})
}

/// A map of anything.
fn map() -> Value {
    json!({"type": "object"})
}

/// A map of just these fields.
fn closed<const N: usize>(fields: [(&str, Value); N]) -> Value {
    let fields: serde_json::Map<String, Value> = fields
        .into_iter()
        .map(|(name, of)| (name.to_owned(), of))
        .collect();
    let mut schema = json!({"type": "object", "additionalProperties": false});
    schema["properties"] = Value::Object(fields);
    schema
}

/// A missing label is null.
fn labels() -> Value {
    json!({"type": "object", "additionalProperties": {"type": ["string", "null"]}})
}

fn error_schema() -> Value {
    closed([
        ("code", json!({"type": "string"})),
        ("message", json!({"type": "string"})),
    ])
}

/// A task, as expressions see it.
fn item_of(step: &Step) -> Value {
    let time = || moment(["string", "null"]);
    let mut task = closed([
        (
            "target",
            closed([("id", json!({"type": "string"})), ("labels", labels())]),
        ),
        ("item", json!({})),
        ("status", json!({"type": "string", "enum": TASK_STATUSES})),
        (
            "output",
            output_of(step, None).map_or_else(|| json!({}), Cow::into_owned),
        ),
        ("error", error_schema()),
        ("attempts", json!({"type": "integer"})),
        ("started_at", time()),
        ("ended_at", time()),
    ]);
    if has_coverage(step) {
        task["properties"]["coverage"] = Coverage::schema();
    }
    task
}

/// The schema of `steps.NAME.all`: the lists of the output, with entries that say which task they are from.
fn joined_lists_of(step: &Step) -> Option<Value> {
    let output = output_of(step, None)?;
    let mut lists = closed([]);
    let fields = output.get("properties")?.as_object()?;
    for (name, list) in fields.iter().filter(|(_, field)| field["type"] == "array") {
        let mut entry = match types(&list["items"]) {
            Some(types) if !types.contains("object") => closed([("value", list["items"].clone())]),
            Some(_) => list["items"].clone(),
            None => map(),
        };
        if set_of(&step.over).is_some() {
            entry["properties"]["host"] = json!({"type": "string"});
            entry["properties"]["labels"] = labels();
        }
        if matches!(step.over, FanOut::ForEach { .. }) {
            entry["properties"]["item"] = json!({});
        }
        lists["properties"][name] = list_of(entry);
    }
    Some(lists)
}

/// The schema of a step's or task's output. With `field`, the other fields of a `decide` get no type.
fn output_of<'a>(step: &'a Step, field: Option<&str>) -> Option<Cow<'a, Value>> {
    let object = |fields: BTreeMap<String, Value>| json!({"type": "object", "properties": fields, "additionalProperties": false});
    match &step.kind {
        _ if is_unknown(step) => None,
        Kind::Do { action, .. } => Some(Cow::Borrowed(step.action_named(action)?.output_schema())),
        Kind::Score { .. } => {
            let number = || json!({"type": "integer"});
            let rule = closed([
                ("rule", number()),
                ("add", number()),
                ("note", json!({"type": "string"})),
            ]);
            let fired = json!({"type": "array", "items": rule});
            Some(Cow::Owned(closed([("value", number()), ("fired", fired)])))
        }
        Kind::Decide { rules } => {
            let mut fields = BTreeMap::new();
            for name in rules.iter().flat_map(|rule| rule.set.keys()) {
                if !fields.contains_key(name) {
                    let wanted = field.is_none_or(|field| field == name);
                    let of = if wanted { of_rules(rules, name) } else { json!({}) };
                    fields.insert(name.clone(), of);
                }
            }
            Some(Cow::Owned(object(fields)))
        }
        Kind::Ask { form, .. } => {
            let fields = form.iter().map(|(name, field)| {
                (
                    name.clone(),
                    of_type(&field.input.kind).unwrap_or_else(|| json!({})),
                )
            });
            Some(Cow::Owned(object(fields.collect())))
        }
        // A notification has no output fields.
        Kind::Notify { .. } => Some(Cow::Owned(closed([]))),
        Kind::WaitEvent { .. } | Kind::Playbook { .. } => Some(Cow::Owned(map())),
    }
}

/// The schema of a value that the rules set.
fn of_rules(rules: &[Rule], name: &str) -> Value {
    let set = || rules.iter().filter_map(|rule| rule.set.get(name));
    let words: Option<BTreeSet<&str>> = set()
        .map(|template| match template {
            Template::Literal(Value::String(word)) => Some(word.as_str()),
            _ => None,
        })
        .collect();
    if let Some(words) = words {
        return json!({"type": "string", "enum": words, "chosen": true});
    }
    let mut all = set().map(of_template);
    let first = all.next().unwrap_or_default();
    match all.all(|other| other == first) {
        true => first,
        // The type depends on the rule.
        false => json!({}),
    }
}

/// The schema of a template.
fn of_template(template: &Template) -> Value {
    let name = match template {
        Template::Expression(_) | Template::Literal(Value::Null) => return json!({}),
        Template::Text(_) | Template::Literal(Value::String(_)) => "string",
        Template::List(_) | Template::Literal(Value::Array(_)) => "array",
        Template::Map(_) | Template::Literal(Value::Object(_)) => "object",
        Template::Literal(Value::Bool(_)) => "boolean",
        Template::Literal(Value::Number(number)) if number.is_f64() => "number",
        Template::Literal(Value::Number(_)) => "integer",
    };
    json!({"type": name})
}

/// The schema of an input type.
fn of_type(kind: &Type) -> Option<Value> {
    let name = match kind {
        Type::Int | Type::Size => "integer",
        Type::Float => "number",
        Type::Bool => "boolean",
        Type::List(item) => {
            let items = of_type(item).unwrap_or_else(|| json!({}));
            return Some(json!({"type": "array", "items": items}));
        }
        Type::Map(value) => {
            let values = of_type(value).unwrap_or_else(|| json!({}));
            return Some(json!({"type": "object", "additionalProperties": values}));
        }
        // Both are text, and `duration(...)` or `timestamp(...)` reads it.
        Type::Duration => return Some(json!({"type": "string", "format": "duration"})),
        Type::Timestamp => return Some(json!({"type": "string", "format": "timestamp"})),
        Type::Enum(names) => return Some(json!({"type": "string", "enum": names})),
        Type::Json | Type::Artifact => return None,
        Type::String
        | Type::Ip
        | Type::Cidr
        | Type::Url
        | Type::Email
        | Type::Host
        | Type::Sha256
        | Type::Path => "string",
    };
    Some(json!({"type": name}))
}
