//! The language as JSON Schema (draft 2020-12), for editors.
//!
//! The fields come from the compiler's tables ([`fields`]), and the parameters of actions from the catalogue, so
//! neither can be forgotten here.
//!
//! The schema refuses unknown fields, missing fields and values of the wrong type. Names, order and expressions are
//! left to `validate`. Unlike `validate`, the schema also checks the types in `info`.

use catalogue::RunsOn;
use expr::schema::{DURATION_PATTERN, about, bare_expression, document, duration};
pub(super) use expr::schema::{IDENTIFIER, count, flag, list, named, pattern, refer, text, with_one_of};
use serde_json::{Map, Value, json};

use super::{fields, kinds};

/// The names of the scalar types.
const TYPES: &[&str] = &[
    "string",
    "int",
    "float",
    "bool",
    "timestamp",
    "duration",
    "size",
    "ip",
    "cidr",
    "url",
    "email",
    "host",
    "sha256",
    "path",
    "artifact",
    "json",
];
// Typed values have many spellings. These patterns catch plain slips, and `validate` judges the rest.
pub(super) const SIZE_PATTERN: &str = "[0-9]";
const SHA256_PATTERN: &str = "(^|[^0-9A-Fa-f])([0-9A-Fa-f]{2}[ :-]?){31}[0-9A-Fa-f]{2}([^0-9A-Fa-f]|$)";
pub(super) const PLAYBOOK_NAME: &str = "^[a-z0-9-]{1,63}$";

/// The language as JSON Schema, draft 2020-12.
pub fn schema() -> Value {
    document("Cordon playbook", fields::top(), definitions())
}

fn definitions() -> Value {
    let mut with = Map::new();
    for action in crate::CustomActions::default().with_built_in() {
        with.insert(
            action.name.to_owned(),
            about(action.summary, or_expressions(action.parameters_schema())),
        );
    }
    json!({
        "value": {"description": "A value; `\"${...}\"` in it is an expression."},
        "expression_in_text": {"type": "string", "pattern": "\\$\\{"},
        "condition": bare_expression(),
        "duration": duration(),
        "size": {"type": ["integer", "string"], "minimum": 0, "pattern": SIZE_PATTERN, "examples": ["64KiB", "200MiB"]},
        "number": {"type": ["number", "string"], "pattern": SIZE_PATTERN},
        "class": {"type": "string", "pattern": IDENTIFIER, "examples": ["authentication", "detection_finding", "email_activity"]},
        "roles": {"type": "array", "items": {"type": "string", "pattern": PLAYBOOK_NAME}, "minItems": 1},
        "recipients": {
            "type": "array",
            "minItems": 1,
            "items": {"type": "string", "pattern": format!("^({}):", kinds::CHANNELS.join("|"))},
        },
        "type": {
            "anyOf": [
                {"enum": TYPES},
                {"type": "string", "pattern": format!("^\\s*((list|map)<\\s*)+({})(\\s*>)+\\s*$", TYPES.join("|"))},
                {
                    "type": "object",
                    "properties": {"enum": {"type": "array", "items": {"type": "string"}, "minItems": 1}},
                    "required": ["enum"],
                    "additionalProperties": false,
                },
            ],
        },
        "compensate": add_action_rules(fields::compensate()),
        "probe": add_action_rules(fields::probe()),
        "step": step(),
        "with": with,
    })
}

pub(super) fn steps() -> Value {
    let mut steps = named(refer("step"));
    steps["minProperties"] = 1.into();
    steps
}

fn step() -> Value {
    let mut schema = with_one_of(add_action_rules(fields::step()), fields::KINDS);
    if let Some(rules) = schema["allOf"].as_array_mut() {
        rules.push(
            json!({"if": {"required": ["loop"]}, "then": {"propertyNames": {"enum": fields::LOOP_STEP}}}),
        );
        rules.push(json!({
            "if": {"required": ["with"]},
            "then": {"anyOf": [{"required": ["do"]}, {"required": ["playbook"]}]},
        }));
    }
    schema
}

/// The rules of `decide`.
pub(super) fn rules() -> Value {
    let mut rule = fields::rule();
    rule["oneOf"] = json!([{"required": ["when", "set"]}, {"required": ["else"]}]);
    let mut rules = list(rule, 1);
    rules["contains"] = json!({"required": ["else"]});
    rules["maxContains"] = 1.into();
    rules
}

pub(super) fn action_name() -> Value {
    let known = Vec::from_iter(
        crate::CustomActions::default()
            .with_built_in()
            .iter()
            .map(|action| action.name),
    );
    // A cluster may have further custom actions. An unknown verb after one of these nouns is more likely a slip.
    let mut nouns = Vec::from_iter(known.iter().filter_map(|name| name.split('.').next()));
    nouns.dedup();
    let custom = json!({"type": "string", "pattern": "^[a-z][a-z0-9_]*[.][a-z][a-z0-9_]*$", "not": {"pattern": format!("^({})[.]", nouns.join("|"))}});
    json!({"anyOf": [{"enum": known}, custom]})
}

/// Adds the rules of each action: its parameters, and whether it needs `targets`.
fn add_action_rules(mut schema: Value) -> Value {
    let is_step = schema["properties"].get("targets").is_some();
    let rules: Vec<Value> = crate::CustomActions::default()
        .with_built_in()
        .iter()
        .map(|action| {
            let mut then = json!({"properties": {"with": {"$ref": format!("#/$defs/with/{}", action.name)}}});
            let mut required = Vec::new();
            if action.parameters().iter().any(|parameter| parameter.required) {
                required.push("with");
            }
            match action.runs_on {
                RunsOn::Agent if is_step => required.push("targets"),
                RunsOn::Coordinator if is_step => then["properties"]["targets"] = false.into(),
                RunsOn::Either if is_step => {
                    then["if"] = json!({"required": ["targets"]});
                    then["then"] = placed(action.on_hosts());
                    then["else"] = placed(action.over_connection());
                }
                RunsOn::Agent | RunsOn::Coordinator | RunsOn::Either => {}
            }
            then["required"] = required.into();
            json!({"if": {"properties": {"do": {"const": action.name}}, "required": ["do"]}, "then": then})
        })
        .collect();
    schema["allOf"] = rules.into();
    schema
}

/// The rules for a step's `with` in one of the places where its action can run.
fn placed(placement: catalogue::Placement) -> Value {
    let refused: Map<_, _> = placement
        .refused
        .iter()
        .map(|name| ((*name).to_owned(), false.into()))
        .collect();
    let mut step = json!({"properties": {"with": {"required": placement.required, "properties": refused}}});
    if !placement.required.is_empty() {
        step["required"] = json!(["with"]);
    }
    step
}

/// Relaxes a schema to accept other spellings, and an expression in place of any part.
fn or_expressions(schema: &Value) -> Value {
    let mut relaxed = schema.clone();
    if let Some(kind) = catalogue::kind_of(schema) {
        relaxed["pattern"] = Value::from(match kind {
            values::Kind::Duration => DURATION_PATTERN,
            values::Kind::Size => SIZE_PATTERN,
            values::Kind::Sha256 => SHA256_PATTERN,
            _ => r"\S",
        });
    }
    if let Some(properties) = relaxed.get_mut("properties").and_then(Value::as_object_mut) {
        for property in properties.values_mut() {
            *property = in_place_of(property);
        }
    }
    for part in ["items", "additionalProperties"] {
        if schema[part].is_object() {
            relaxed[part] = in_place_of(&schema[part]);
        }
    }
    relaxed
}

fn in_place_of(schema: &Value) -> Value {
    let mut relaxed = json!({"anyOf": [or_expressions(schema), refer("expression_in_text")]});
    if let Some(description) = schema.get("description") {
        relaxed["description"] = description.clone();
    }
    relaxed
}
