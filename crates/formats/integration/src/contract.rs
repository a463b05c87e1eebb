//! What an integration gets and must give, for each action that it can provide.

use std::sync::{Arc, LazyLock, OnceLock};

use catalogue::Impact;
use jsonschema::Validator;
use serde_json::{Map, Value, json};

use crate::mirrors;

/// The action behind `cordon connection test`.
pub const PREFLIGHT: &str = "preflight";
/// With the name of an action after it, the call that reads its measure back.
pub(crate) const READ_BACK: &str = "read_back/";

static ALL: LazyLock<Vec<Contract>> = LazyLock::new(|| {
    let forwarded = catalogue::all()
        .iter()
        .filter_map(|action| Some(Contract::forwarded(action, action.forwarding()?)));
    let mut all: Vec<Contract> = forwarded
        .chain(lookups())
        .chain(messages())
        .chain(mirrors::contracts())
        .collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
});

/// What an action does to the other system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    /// A message or a ticket. A duplicate is better than none, so a doubt never prevents a retry.
    Informs,
    Changes,
}

/// The interface of one action.
#[derive(Clone, Debug)]
pub struct Contract {
    /// The action's name.
    pub name: String,
    /// The JSON Schema of `with`.
    pub parameters: Value,
    /// The JSON Schema of `output`.
    pub output: Value,
    pub(crate) effect: Effect,
    /// Required output fields that only mean something for Cordon's agent.
    pub(crate) output_defaults: Map<String, Value>,
    output_validator: Arc<OnceLock<Validator>>,
}

impl Contract {
    /// All contracts, sorted by name.
    pub fn all() -> &'static [Contract] {
        &ALL
    }

    pub(crate) fn find(name: &str) -> Option<&'static Contract> {
        ALL.iter().find(|contract| contract.name == name)
    }

    /// Checks the parameters of a call.
    ///
    /// # Errors
    /// They do not fit. The text names the field.
    pub fn check_parameters(&self, parameters: &Value) -> Result<(), String> {
        check(&validator(&self.parameters), "with", parameters)
    }

    pub(crate) fn check_output(&self, output: &Value) -> Result<(), String> {
        check(
            self.output_validator.get_or_init(|| validator(&self.output)),
            "output",
            output,
        )
    }

    pub(crate) fn new(name: &str, effect: Effect, parameters: Value, output: Value) -> Contract {
        Contract {
            name: name.to_owned(),
            parameters,
            output,
            effect,
            output_defaults: Map::new(),
            output_validator: Arc::default(),
        }
    }

    /// Of a poll for alerts.
    pub(crate) fn of_alerts(name: &str) -> Contract {
        let alert = object(
            json!({"id": {"type": "string", "minLength": 1}, "record": {}}),
            &["id", "record"],
        );
        Contract::new(
            name,
            Effect::Reads,
            object(json!({"since": text(), "until": text(), "position": text()}), &[]),
            object(
                json!({"alerts": list(&alert), "more": {"type": "boolean"}, "position": {"type": "string", "maxLength": 4096}, "receipt": {}}),
                &["alerts"],
            ),
        )
    }

    /// Of the call that tells a queue that its alerts are stored.
    pub(crate) fn of_acknowledgement(name: &str) -> Contract {
        Contract::new(
            name,
            Effect::Informs,
            object(json!({"receipt": {}}), &["receipt"]),
            object(json!({}), &[]),
        )
    }

    /// Of the call that reads the measure of an action back.
    pub(crate) fn of_read_back(action: &str, inverse: &Contract) -> Contract {
        Contract::new(
            &format!("{READ_BACK}{action}"),
            Effect::Reads,
            inverse.parameters.clone(),
            object(
                json!({"state": one_of(&["in_force", "absent", "gone"])}),
                &["state"],
            ),
        )
    }

    fn forwarded(action: &'static catalogue::Action, forwarding: catalogue::Forwarding) -> Contract {
        let placement = forwarding.over_connection;
        let mut parameters = action.parameters_schema().clone();
        let required = required_fields(&parameters).chain(placement.required.iter().copied());
        let required: std::collections::BTreeSet<_> = required.filter(|name| *name != "connection").collect();
        parameters["required"] = json!(required);
        if let Some(fields) = parameters["properties"].as_object_mut() {
            fields.retain(|name, _| name != "connection" && !placement.refused.contains(&name.as_str()));
        }
        let effect = if action.impact == Impact::Observe {
            Effect::Reads
        } else {
            Effect::Changes
        };
        let defaults = forwarding.output_defaults.unwrap_or("{}");
        Contract {
            output_defaults: serde_json::from_str(defaults).expect("the catalogue's tests read them"),
            ..Contract::new(action.name, effect, parameters, action.output_schema().clone())
        }
    }
}

fn lookups() -> [Contract; 4] {
    let filter = object(
        json!({"field": text(), "values": {"type": "array"}}),
        &["field", "values"],
    );
    let event = json!({"type": "object", "properties": {"class_uid": count(), "time": count()}, "required": ["class_uid", "time"]});
    let reputation = |name: &str, schema: Value, required: &[&str]| {
        let fields = json!({
            "verdict": one_of(&["malicious", "suspicious", "benign", "unknown"]),
            "score": {"type": "integer", "minimum": 0, "maximum": 100},
            "tags": list(&text()),
            "last_seen_ms": count(),
            "link": text(),
            name: schema,
        });
        object(fields, required)
    };
    let entry = reputation("indicator", json!({}), &["indicator", "verdict", "score"]);
    [
        Contract::new(
            PREFLIGHT,
            Effect::Reads,
            object(json!({}), &[]),
            object(json!({"detail": text()}), &[]),
        ),
        Contract::new(
            "domain.lookup",
            Effect::Reads,
            object(json!({"domain": text()}), &["domain"]),
            object(json!({"registered_at_ms": count()}), &[]),
        ),
        Contract::new(
            "intel.lookup",
            Effect::Reads,
            object(
                json!({"type": one_of(&["ip", "domain", "url", "email", "sha256"]), "value": text(), "hosts": list(&text())}),
                &["type", "value"],
            ),
            reputation("entries", list(&entry), &["verdict", "score"]),
        ),
        Contract::new(
            "events.search",
            Effect::Reads,
            object(
                json!({
                    "class": text(), "class_uid": count(), "limit": count(), "filter": list(&filter),
                    "since": text(), "until": text(), "since_ms": count(), "until_ms": count(),
                }),
                &[],
            ),
            object(
                json!({"events": list(&event), "truncated": {"type": "boolean"}, "incomplete": text()}),
                &["events", "truncated"],
            ),
        ),
    ]
}

fn messages() -> [Contract; 3] {
    let nothing = || object(json!({}), &[]);
    let observable = object(
        json!({"type": text(), "value": text(), "name": text()}),
        &["type", "value"],
    );
    [
        Contract::new(
            "notify",
            Effect::Informs,
            object(
                json!({"to": text(), "severity": text(), "subject": text(), "text": text(), "key": text(), "run": text(), "link": text(), "buttons": mirrors::buttons()}),
                &[],
            ),
            nothing(),
        ),
        Contract::new(
            "incident.open",
            Effect::Informs,
            object(
                json!({
                    "incident": text(), "dedupe_key": text(), "title": text(), "category": text(), "severity": text(),
                    "priority": text(), "description": text(), "observables": list(&observable),
                }),
                &[],
            ),
            object(json!({"id": text(), "url": text()}), &["id"]),
        ),
        Contract::new(
            "incident.update",
            Effect::Informs,
            object(
                json!({
                    "incident": text(), "note": text(), "severity": text(),
                    "status": one_of(&["open", "closed"]), "verdict": text(), "reopens": {"type": "boolean"},
                }),
                &[],
            ),
            nothing(),
        ),
    ]
}

fn validator(schema: &Value) -> Validator {
    jsonschema::draft202012::new(schema).expect("a test compiles the schemas of all contracts")
}

/// The message leaves out the value, which comes from another system and can be large.
fn check(validator: &Validator, root: &str, value: &Value) -> Result<(), String> {
    validator.validate(value).map_err(|error| {
        let path = error.instance_path().as_str().replace('/', ".");
        format!("`{root}{path}`: {}", error.masked())
    })
}

/// The schema of a map with exactly these fields.
pub(crate) fn object(properties: Value, required: &[&str]) -> Value {
    let mut schema = json!({"type": "object", "required": required, "additionalProperties": false});
    schema["properties"] = properties;
    schema
}

pub(crate) fn required_fields(schema: &Value) -> impl Iterator<Item = &str> {
    schema["required"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
}

pub(crate) fn text() -> Value {
    json!({"type": "string"})
}

pub(crate) fn count() -> Value {
    json!({"type": "integer", "minimum": 0})
}

pub(crate) fn one_of(words: &[&str]) -> Value {
    json!({"type": "string", "enum": words})
}

pub(crate) fn list(items: &Value) -> Value {
    json!({"type": "array", "items": items})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_contract_has_valid_schemas_and_is_documented() {
        let page = include_str!("../../../../docs/reference/integrations.md");
        for contract in Contract::all() {
            assert!(
                contract.check_parameters(&json!(1)).is_err() && contract.check_output(&json!(1)).is_err()
            );
            let start = format!("| `{}` |", contract.name);
            let row = page
                .lines()
                .rfind(|line| line.starts_with(&start))
                .expect(&contract.name);
            let parameters = contract.parameters["properties"].as_object().unwrap().keys();
            let outputs = required_fields(&contract.output)
                .filter(|name| !contract.output_defaults.contains_key(*name));
            for field in parameters.map(String::as_str).chain(outputs) {
                assert!(row.contains(&format!("`{field}`")), "{}: {field}", contract.name);
            }
        }
    }
}
