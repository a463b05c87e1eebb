//! The language as JSON Schema (draft 2020-12), for editors.
//!
//! The fields come from the compiler's tables ([`fields`]), and the parameters of actions from the catalogue, so
//! neither can be forgotten here. A field without a schema panics, and a test builds the schema. Editors show the
//! descriptions in this file beside the fields.
//!
//! The schema refuses unknown fields, missing fields and values of the wrong type. Names, order and expressions are
//! left to `validate`. Unlike `validate`, the schema also checks the types in `info`.

use catalogue::RunsOn;

use serde_json::{Map, Value, json};

use super::fields::{self, FieldNames};
use super::{kinds, policy, triggers};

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
const DURATION_PATTERN: &str = "[0-9].*[A-Za-z]";
const SIZE_PATTERN: &str = "[0-9]";
const SHA256_PATTERN: &str = "(^|[^0-9A-Fa-f])([0-9A-Fa-f]{2}[ :-]?){31}[0-9A-Fa-f]{2}([^0-9A-Fa-f]|$)";
const PLAYBOOK_NAME: &str = "^[a-z0-9-]{1,63}$";
const IDENTIFIER: &str = "^[a-z][a-z0-9_]{0,62}$";

/// The language as JSON Schema, draft 2020-12.
pub fn schema() -> Value {
    let mut schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "Cordon playbook",
    });
    if let (Value::Object(whole), Value::Object(top)) = (
        &mut schema,
        closed(fields::TOP, &["playbook", "version", "steps"], top),
    ) {
        whole.extend(top);
    }
    schema["$defs"] = definitions();
    schema
}

fn definitions() -> Value {
    let mut with = Map::new();
    for action in catalogue::all() {
        with.insert(
            action.name.to_owned(),
            about(action.summary, or_expressions(action.parameters_schema())),
        );
    }
    json!({
        "value": {"description": "A value; `\"${...}\"` in it is an expression."},
        "expression_in_text": {"type": "string", "pattern": "\\$\\{"},
        "condition": {
            "anyOf": [{"type": "boolean"}, {"type": "string", "not": {"pattern": "^\\s*\\$\\{"}}],
        },
        "duration": {"type": "string", "pattern": DURATION_PATTERN, "examples": ["30s", "5m", "1h30m", "7d"]},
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
        "compensate": about(
            "The action that undoes this one. Optional if the catalogue declares an inverse.",
            add_action_rules(closed(fields::COMPENSATE, &["do"], action)),
        ),
        "probe": about(
            "Checks whether a task with an unknown outcome took effect: a read-only action and a \
             condition on its output.",
            add_action_rules(closed(fields::PROBE, &["do", "expect"], |field| match field {
                "expect" => about("A condition on the probe's `output`. True means that the task took effect.", refer("condition")),
                field => action(field),
            })),
        ),
        "step": step(),
        "with": with,
    })
}

fn top(field: &str) -> Value {
    match field {
        "playbook" => about(
            "The playbook's name.",
            json!({"type": "string", "pattern": PLAYBOOK_NAME}),
        ),
        "version" => about(
            "The version number. Increase it with each change.",
            count(u32::MAX),
        ),
        "info" => about(
            "Information for readers. It does not affect runs.",
            closed(fields::INFO, &[], info),
        ),
        "triggers" => about(
            "The triggers that start a run automatically.",
            json!({"type": "array", "items": trigger(), "maxItems": triggers::TRIGGERS_MAX}),
        ),
        "inputs" => about(
            "The inputs of a run.",
            named(closed(fields::INPUT, &["type"], input)),
        ),
        "limits" => about("Limits for the whole run.", closed(fields::LIMITS, &[], limit)),
        "targets" => about(
            "Named sets of hosts, frozen when the run is planned.",
            named(targets()),
        ),
        "steps" => {
            let mut steps = about(
                "The steps. Steps without `needs` start at once.",
                named(refer("step")),
            );
            steps["minProperties"] = 1.into();
            steps
        }
        "finally" => about(
            "Steps that always run, one at a time, after all other steps. They cannot fail the run.",
            named(json!({"allOf": [refer("step"), {"properties": {"needs": false}}]})),
        ),
        "outputs" => about("The values that the run returns.", named(refer("value"))),
        _ => missing("playbook", field),
    }
}

fn info(field: &str) -> Value {
    match field {
        "attack" => about("Techniques of MITRE ATT&CK.", list(text(), 0)),
        "category" => about("The kind of incident that the playbook handles.", text()),
        "impact" => about(
            "From 0 to 100, as in CACAO.",
            json!({"type": "integer", "minimum": 0, "maximum": 100}),
        ),
        "tlp" => about("Traffic Light Protocol: who may see it.", text()),
        "owner" => about("The person or team that maintains the playbook.", text()),
        "description" => about("A short description of the playbook.", text()),
        _ => missing("info", field),
    }
}

fn input(field: &str) -> Value {
    match field {
        "from" => about(
            "The input's value in a triggered run: an expression over `event` or `group`.",
            refer("value"),
        ),
        "media" => about("The media type of an artifact.", text()),
        "max_bytes" => about("The maximum size of an artifact.", refer("size")),
        other => form_field(other),
    }
}

fn form_field(field: &str) -> Value {
    match field {
        "type" => about("The type of the value.", refer("type")),
        "default" => about("The value to use if none is given.", refer("value")),
        "min" => about(
            "The minimum length of a text or list, or the minimum value of a number.",
            refer("number"),
        ),
        "max" => about(
            "The maximum length of a text or list, or the maximum value of a number.",
            refer("number"),
        ),
        "distinct" => about("Remove duplicates and keep the first of each.", flag()),
        "pattern" => about("A regular expression that the whole text must match.", text()),
        _ => missing("input", field),
    }
}

fn limit(field: &str) -> Value {
    match field {
        "timeout" => about("The run is cancelled when it takes longer.", refer("duration")),
        "max_targets" => about("A plan with more hosts is refused.", count(u32::MAX)),
        "concurrency" => about(
            "Limits the number of active runs of this playbook.",
            closed(fields::CONCURRENCY, &["max"], |field| match field {
                "key" => about("Runs with the same key count together.", refer("value")),
                "max" => about(
                    "The maximum number of active runs with the same key.",
                    count(triggers::CONCURRENCY_MAX),
                ),
                "on_conflict" => about(
                    "What to do with a run that exceeds the limit.",
                    json!({"enum": ["refuse", "drop"]}),
                ),
                _ => missing("concurrency", field),
            }),
        ),
        "lock" => about(
            "Values that only one active run may hold at a time.",
            closed(fields::LOCK, &["each"], |field| match field {
                "each" => about("A list; each of its items is locked.", refer("value")),
                "on_conflict" => about(
                    "What to do if another run has locked an item.",
                    json!({"enum": ["refuse", "drop_item"]}),
                ),
                _ => missing("lock", field),
            }),
        ),
        _ => missing("limits", field),
    }
}

fn trigger() -> Value {
    let mut schema = closed(fields::TRIGGER, &[], |field| match field {
        "event" => about("The OCSF class of the events that start a run.", refer("class")),
        "when" => about(
            "A condition on `event`. Only matching events start a run.",
            refer("condition"),
        ),
        "threshold" => about(
            "Starts a run when enough events with the same key arrive within a time window.",
            closed(
                fields::THRESHOLD,
                &["event", "by", "at_least", "within"],
                |field| match field {
                    "event" => about("The OCSF class of the events.", refer("class")),
                    "when" => about(
                        "A condition on `event`. Only matching events count.",
                        refer("condition"),
                    ),
                    "by" => about("The key: an expression over `event`.", refer("condition")),
                    "at_least" => about("The number of events needed.", count(triggers::AT_LEAST_MAX)),
                    "within" => about("The window, at most 31 days.", refer("duration")),
                    _ => missing("threshold", field),
                },
            ),
        ),
        "schedule" => about(
            "Minute, hour, day of month, month, day of week, as in cron.",
            json!({"type": "string", "examples": ["0 6 * * 1-5"]}),
        ),
        "time_zone" => about(
            "An IANA time zone name. Default: UTC.",
            json!({"type": "string", "examples": ["Europe/Zurich"]}),
        ),
        "catch_up" => about("Start one run to make up for missed scheduled runs.", flag()),
        "submission" => about(
            "Starts a run when a file is submitted under this name.",
            json!({"type": "string", "pattern": PLAYBOOK_NAME}),
        ),
        "webhook" => about(
            "Starts a run when a request arrives for this webhook.",
            json!({"type": "string", "pattern": PLAYBOOK_NAME}),
        ),
        "dedupe" => about(
            "One run for each key within the window.",
            closed(fields::DEDUPE, &["key", "window"], |field| match field {
                "key" => about("Firings with the same key are duplicates.", refer("value")),
                "window" => about(
                    "How long duplicates are ignored. At most 31 days.",
                    refer("duration"),
                ),
                _ => missing("dedupe", field),
            }),
        ),
        _ => missing("trigger", field),
    });
    schema["oneOf"] = one_of(triggers::KINDS);
    schema
}

fn targets() -> Value {
    let mut schema = closed(fields::TARGETS, &[], |field| match field {
        "hosts" => about("The ids of the agents.", refer("value")),
        "select" => about(
            "A condition on `agent`. Selects every matching agent.",
            refer("condition"),
        ),
        "max" => about(
            "The maximum number of hosts. A plan with more is refused.",
            count(u32::MAX),
        ),
        "allow_empty" => about("Allow the set to be empty.", flag()),
        _ => missing("targets", field),
    });
    schema["oneOf"] = one_of(&["hosts", "select"]);
    schema
}

fn step() -> Value {
    let mut schema = add_action_rules(closed(fields::STEP, &[], step_field));
    schema["oneOf"] = one_of(fields::KINDS);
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

fn step_field(field: &str) -> Value {
    match field {
        "do" | "with" => action(field),
        "decide" => about(
            "A list of rules. The first match sets the output. The last rule must be `else`.",
            decide(),
        ),
        "score" => about(
            "Rules whose points are added up. Each matching rule is recorded with its note.",
            list(
                closed(fields::SCORE_RULE, &["add", "when"], |field| match field {
                    "add" => about(
                        "The points to add.",
                        json!({"type": "integer", "minimum": i32::MIN, "maximum": i32::MAX}),
                    ),
                    "when" => about(
                        "The points are added if this condition is true.",
                        refer("condition"),
                    ),
                    "note" => about("An explanation for readers.", text()),
                    _ => missing("score", field),
                }),
                1,
            ),
        ),
        "ask" => about(
            "Asks people to fill in a form.",
            closed(fields::ASK, &["roles", "expires", "form"], |field| match field {
                "roles" => about("The roles that may answer.", refer("roles")),
                "expires" => about("How long to wait for an answer.", refer("duration")),
                "form" => about(
                    "The fields of the form.",
                    named(closed(fields::FIELD, &["type"], form_field)),
                ),
                "text" => about("The question.", refer("value")),
                _ => missing("ask", field),
            }),
        ),
        "notify" => about(
            "Sends a notification.",
            closed(fields::NOTIFY, &["to", "text"], |field| match field {
                "to" => about("The recipients, each as KIND:ADDRESS.", refer("recipients")),
                "severity" => about("The severity of the notification.", refer("value")),
                "text" => about("The message.", refer("value")),
                _ => missing("notify", field),
            }),
        ),
        "wait_event" => about(
            "Waits for an event.",
            closed(fields::WAIT_EVENT, &["event", "expires"], |field| match field {
                "event" => about("The OCSF class of the events.", refer("class")),
                "when" => about(
                    "A condition on `event`. Only a matching event ends the wait.",
                    refer("condition"),
                ),
                "expires" => about("How long to wait for the event.", refer("duration")),
                _ => missing("wait_event", field),
            }),
        ),
        "playbook" => about(
            "Runs another playbook; `with` gives its inputs.",
            closed(fields::SUB_PLAYBOOK, &["name"], |field| match field {
                "name" => about(
                    "The name of the playbook to run.",
                    json!({"type": "string", "pattern": PLAYBOOK_NAME}),
                ),
                "version" => about("The version to run. Default: the newest.", count(u32::MAX)),
                "wait" => about(
                    "Whether this step waits for the child run to end. Default: true.",
                    flag(),
                ),
                "max_depth" => about(
                    "The maximum nesting depth of playbooks.",
                    count(crate::manifest::DEPTH_MAX),
                ),
                _ => missing("playbook", field),
            }),
        ),
        "loop" => about(
            "Steps that are repeated.",
            closed(fields::LOOP, &["while", "max", "body"], |field| match field {
                "while" => about(
                    "The loop repeats while this condition is true.",
                    refer("condition"),
                ),
                "max" => about("The maximum number of rounds.", count(super::looping::ROUNDS_MAX)),
                "body" => about("The steps of a round.", named(refer("step"))),
                _ => missing("loop", field),
            }),
        ),
        other => common_field(other),
    }
}

/// The fields that all kinds of steps share.
fn common_field(field: &str) -> Value {
    match field {
        "needs" => about(
            "`a`: a succeeded; `b.done`: b ended in any way; `c.failed`: c failed. Default: start at once.",
            list(
                json!({"type": "string", "pattern": "^[a-z][a-z0-9_]{0,62}([.](done|failed))?$"}),
                0,
            ),
        ),
        "when" => about(
            "The step or task is skipped if this condition is false.",
            refer("condition"),
        ),
        "targets" => about(
            "The name of a target set. The step has one task for each host.",
            json!({"type": "string", "pattern": IDENTIFIER}),
        ),
        "foreach" => about(
            "One task for each item of a list.",
            closed(fields::FOREACH, &["in", "as"], |field| match field {
                "in" => about(
                    "The list: an expression, or its items.",
                    json!({"anyOf": [refer("condition"), {"type": "array"}]}),
                ),
                "as" => about(
                    "The variable name for the current item.",
                    json!({"type": "string", "pattern": IDENTIFIER}),
                ),
                "max_parallel" => about("The maximum number of tasks that run at once.", count(u32::MAX)),
                "distinct" => about("Remove duplicates and keep the first of each.", flag()),
                "host" => about(
                    "An expression that gives the host on which an item runs.",
                    refer("condition"),
                ),
                _ => missing("foreach", field),
            }),
        ),
        "strategy" => about(
            "Controls the rollout of the step's tasks.",
            closed(fields::STRATEGY, &[], strategy),
        ),
        "gate" => about(
            "Requires approval before tasks start.",
            closed(fields::GATE, &["approve"], gate),
        ),
        "retry" => about(
            "The retry policy for failed tasks.",
            closed(fields::RETRY, &["max"], retry),
        ),
        "timeout" => about(
            "Time limits for each task.",
            closed(fields::TIMEOUT, &[], |field| match field {
                "queue" => about("How long to wait for an offline host.", refer("duration")),
                "attempt" => about("How long one attempt may run.", refer("duration")),
                "total" => about("How long the task may take, retries included.", refer("duration")),
                "heartbeat" => about(
                    "How long a host may be silent during an attempt.",
                    refer("duration"),
                ),
                _ => missing("timeout", field),
            }),
        ),
        "delay" => about("How long to wait before the first task.", refer("duration")),
        "expect" => about(
            "A condition on `output`; false fails the task.",
            refer("condition"),
        ),
        "on_failure" => about(
            "How the run reacts if this step fails. Default: `fail`.",
            json!({"anyOf": [{"enum": ["fail", "continue"]}, closed(fields::ON_FAILURE, &[], |field| match field {
                "compensate" => about("Steps to undo.", list(json!({"type": "string", "pattern": IDENTIFIER}), 0)),
                "notify" => about("The recipients to notify.", refer("recipients")),
                _ => missing("on_failure", field),
            })]}),
        ),
        "compensate" => refer("compensate"),
        "probe" => refer("probe"),
        _ => missing("step", field),
    }
}

fn decide() -> Value {
    let mut rule = closed(fields::RULE, &[], |field| match field {
        "when" => about("The condition.", refer("condition")),
        "set" => about("The output values, by name.", json!({"type": "object"})),
        "else" => about(
            "The output if no rule matches. Must be the last rule.",
            json!({"type": "object"}),
        ),
        _ => missing("decide", field),
    });
    rule["oneOf"] = json!([{"required": ["when", "set"]}, {"required": ["else"]}]);
    let mut rules = list(rule, 1);
    rules["contains"] = json!({"required": ["else"]});
    rules["maxContains"] = 1.into();
    rules
}

fn strategy(field: &str) -> Value {
    match field {
        "max_parallel" => about("The maximum number of tasks that run at once.", count(u32::MAX)),
        "canary" => about(
            "The number of tasks to run first. The others run only if these succeed.",
            count(u32::MAX),
        ),
        "waves" => about(
            "The sizes of successive waves, each a number or a percentage of the tasks.",
            json!({
                "type": "array",
                "minItems": 1,
                "maxItems": policy::WAVES_MAX,
                "items": {"type": ["integer", "string"], "minimum": 1, "pattern": "^[0-9.eE+-]+\\s*%$"},
            }),
        ),
        "soak" => about("How long to wait between waves.", refer("duration")),
        "fail_when" => about(
            "A condition on `failed`, `ok`, `unknown` and `total` that fails the step. Default: `failed > 0`.",
            refer("condition"),
        ),
        "barrier" => about("Wait until the previous step has ended on all hosts.", flag()),
        _ => missing("strategy", field),
    }
}

fn gate(field: &str) -> Value {
    match field {
        "when" => about(
            "A condition that selects the tasks that need approval. Default: all tasks.",
            refer("condition"),
        ),
        "approve" => about(
            "Who must approve the tasks.",
            closed(fields::APPROVE, &["roles", "expires"], |field| match field {
                "roles" => about(
                    "The roles that may approve. Any one of them is enough.",
                    refer("roles"),
                ),
                "quorum" => about(
                    "The number of approvers needed. Default: 1.",
                    count(policy::QUORUM_MAX),
                ),
                "expires" => about("How long to wait for approval.", refer("duration")),
                "on_expiry" => about(
                    "What to do when the request expires. Default: `reject`.",
                    json!({"enum": ["reject", "escalate"]}),
                ),
                "escalate_to" => about("The roles to ask on escalation.", refer("roles")),
                "not" => about(
                    "Set to `requester` to forbid approval by the person who started the run.",
                    json!({"enum": ["requester"]}),
                ),
                _ => missing("approve", field),
            }),
        ),
        _ => missing("gate", field),
    }
}

fn retry(field: &str) -> Value {
    match field {
        "max" => about("The maximum number of retries.", count(policy::RETRIES_MAX)),
        "initial" => about(
            "The delay before the first retry. Default: `1s`.",
            refer("duration"),
        ),
        "factor" => about(
            "Each delay is the previous delay times this factor. Default: 2.",
            json!({"type": ["number", "string"], "minimum": 1, "maximum": 10, "pattern": SIZE_PATTERN}),
        ),
        "max_delay" => about(
            "The maximum delay between attempts. Default: `5m`.",
            refer("duration"),
        ),
        "jitter" => about(
            "Vary the delays, so that tasks do not all retry at once. Default: true.",
            flag(),
        ),
        "when" => about(
            "A condition on `error`. Only matching errors are retried.",
            refer("condition"),
        ),
        _ => missing("retry", field),
    }
}

/// `do` and `with`.
fn action(field: &str) -> Value {
    match field {
        "do" => {
            let names: Vec<&str> = catalogue::all().iter().map(|action| action.name).collect();
            about("An action of the catalogue.", json!({"enum": names}))
        }
        "with" => about("The parameters.", json!({"type": "object"})),
        _ => missing("action", field),
    }
}

/// Adds the rules of each action: its parameters, and whether it needs `targets`.
fn add_action_rules(mut schema: Value) -> Value {
    let is_step = schema["properties"].get("targets").is_some();
    let rules: Vec<Value> = catalogue::all()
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

/// A map with these fields and no others.
fn closed(known: FieldNames, required: &[&str], field: impl Fn(&str) -> Value) -> Value {
    let properties: Map<String, Value> = known
        .iter()
        .map(|name| ((*name).to_owned(), field(name)))
        .collect();
    json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false})
}

/// A map from names to values of this schema.
fn named(schema: Value) -> Value {
    json!({"type": "object", "propertyNames": {"pattern": IDENTIFIER}, "additionalProperties": schema})
}

/// Requires exactly one of these fields.
fn one_of(names: &[&str]) -> Value {
    names.iter().map(|name| json!({"required": [name]})).collect()
}

fn refer(name: &str) -> Value {
    json!({"$ref": format!("#/$defs/{name}")})
}

fn about(description: &str, mut schema: Value) -> Value {
    schema["description"] = description.into();
    schema
}

fn list(items: Value, least: u32) -> Value {
    json!({"type": "array", "items": items, "minItems": least})
}

fn count(most: u32) -> Value {
    json!({"type": "integer", "minimum": 1, "maximum": most})
}

fn text() -> Value {
    json!({"type": "string"})
}

fn flag() -> Value {
    json!({"type": "boolean"})
}

/// A test builds the schema, so only a developer who adds a field sees this panic.
fn missing(construct: &str, field: &str) -> Value {
    panic!("the field `{field}` of `{construct}` has no schema")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_types_are_those_of_inputs() {
        for name in TYPES {
            assert!(crate::bind::parse_type(name).is_some(), "{name}");
        }
        let known = crate::explain::explain("E0110").expect("a code");
        assert!(
            TYPES.iter().all(|name| known.reason.contains(name)),
            "{}",
            known.reason
        );
    }
}
