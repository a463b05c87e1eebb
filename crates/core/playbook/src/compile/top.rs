//! The top-level sections of a playbook, except the steps.

use std::collections::BTreeMap;

use expr::Place;
use expr::document::{ReadFields, ReadTemplates};
use expr::yaml::{Data, Node};
use serde_json::Value;

use super::Compiler;
use super::fields::{self, Fields};
use super::template::Context;
use crate::bind;
use crate::manifest::{Input, Limits, TargetSet, TargetSource, Template, Type};

impl Compiler {
    pub(super) fn name_of(&mut self, root: &Node, fields: &Fields<'_>) -> String {
        let Some(node) = fields.get("playbook") else {
            self.problem(
                "E0108",
                root.place,
                "the playbook has no name",
                "add `playbook: some-name`",
            );
            return String::new();
        };
        let name = self.text(node, "the name of a playbook").unwrap_or_default();
        if !is_playbook_name(&name) {
            self.problem(
                "E0108",
                node.place,
                format!("`{name}` is not a valid playbook name"),
                "use 1 to 63 characters of a-z, 0-9 and -",
            );
        }
        name
    }

    pub(super) fn version_of(&mut self, root: &Node, fields: &Fields<'_>) -> u32 {
        match fields.get("version") {
            Some(node) => self.count(node, "`version`", 1, u32::MAX).unwrap_or(1),
            None => {
                self.problem(
                    "E0109",
                    root.place,
                    "the playbook has no version",
                    "add `version: 1`, and increase it with each change",
                );
                1
            }
        }
    }

    pub(super) fn info(&mut self, node: &Node) -> Value {
        match self.fields(node, "`info`", fields::INFO) {
            Some(fields) => {
                fields
                    .get("impact")
                    .and_then(|n| self.count(n, "`impact`", 0, 100));
                fields
                    .get("manual_minutes")
                    .and_then(|n| self.count(n, "`manual_minutes`", 1, 10_000));
                node.to_json()
            }
            None => Value::Null,
        }
    }

    pub(super) fn limits(&mut self, node: &Node) -> Limits {
        let Some(fields) = self.fields(node, "`limits`", fields::LIMITS) else {
            return Limits::default();
        };
        Limits {
            timeout_ms: fields.get("timeout").and_then(|n| self.deadline(n, "`timeout`")),
            max_targets: fields
                .get("max_targets")
                .and_then(|n| self.count(n, "`max_targets`", 1, u32::MAX)),
            concurrency: fields.get("concurrency").and_then(|n| self.concurrency(n)),
            lock: fields.get("lock").and_then(|n| self.lock(n)),
        }
    }

    pub(super) fn inputs(&mut self, node: &Node) -> BTreeMap<String, Input> {
        let mut inputs = BTreeMap::new();
        for (key, value) in self.entries(node, "`inputs`") {
            self.identifier(&key.name, key.place, "an input");
            let input = self.input(&key.name, value).unwrap_or_else(undeclared);
            inputs.insert(key.name.clone(), input);
        }
        inputs
    }

    fn input(&mut self, name: &str, node: &Node) -> Option<Input> {
        let fields = self.fields(node, "an input", fields::INPUT)?;
        let mut input = self.input_of(name, node.place, &fields)?;
        input.from = fields.get("from").and_then(|n| self.template(n, &Context::From));
        if let Some(default) = fields.get("default") {
            self.refuse_references(
                default,
                "a default cannot contain expressions: read the other value where the input is used",
            );
            input.default = self.default_of(name, &input, &default.to_json(), default.place);
        }
        if input.from.is_none() && (fields.contains_key("from") || fields.contains_key("default")) {
            // This avoids a second error about a missing value.
            input.default.get_or_insert(Value::Null);
        }
        let of_artifact = input.kind == Type::Artifact;
        for field in ["media", "max_bytes"] {
            if let Some(node) = fields.get(field).filter(|_| !of_artifact) {
                self.problem(
                    "E0110",
                    node.place,
                    format!("`{field}` applies only to the type `artifact`"),
                    "leave it out, or write `type: artifact`",
                );
            }
        }
        input.media = fields.get("media").and_then(|n| self.text(n, "`media`"));
        input.bytes_max = fields.get("max_bytes").and_then(|n| self.size(n, "`max_bytes`"));
        Some(input)
    }

    /// A literal default, checked against the input.
    pub(super) fn default_of(
        &mut self,
        name: &str,
        input: &Input,
        value: &Value,
        place: Place,
    ) -> Option<Value> {
        match bind::check(input, value) {
            Ok(canonical) => {
                self.warn_refanged(place, &bind::refanged(&input.kind, value));
                Some(canonical)
            }
            Err(why) => {
                self.problem("E0112", place, format!("the default of `{name}`: {why}"), "");
                None
            }
        }
    }

    /// Compiles the fields that inputs and forms share.
    pub(super) fn input_of(&mut self, name: &str, place: Place, fields: &Fields<'_>) -> Option<Input> {
        let Some(kind) = fields.get("type") else {
            self.problem(
                "E0110",
                place,
                format!("`{name}` has no type"),
                "add `type:`, for example `type: string`",
            );
            return None;
        };
        let kind = self.type_of(kind)?;
        let pattern = fields
            .get("pattern")
            .and_then(|n| Some((n.place, self.text(n, "`pattern`")?)));
        if let Some((place, pattern)) = &pattern
            && let Err(why) = bind::pattern(pattern)
        {
            self.problem(
                "E0111",
                *place,
                format!("`pattern`: {why}"),
                "write a regular expression that the whole text must match",
            );
        }
        let min = fields.get("min").and_then(|n| self.number(n, "`min`"));
        let max = fields.get("max").and_then(|n| self.number(n, "`max`"));
        if let (Some(least), Some(most), Some(node)) = (min, max, fields.get("min"))
            && least > most
        {
            self.problem(
                "E0110",
                node.place,
                format!("`{name}` accepts no value: its minimum {least} is above its maximum {most}"),
                "swap `min` and `max`",
            );
        }
        Some(Input {
            kind,
            from: None,
            default: None,
            min,
            max,
            distinct: fields.get("distinct").is_some_and(|n| self.flag(n, "`distinct`")),
            pattern: pattern.map(|(_, pattern)| pattern),
            media: None,
            bytes_max: None,
        })
    }

    fn type_of(&mut self, node: &Node) -> Option<Type> {
        let found = match &node.data {
            Data::Text(text) => bind::parse_type(text),
            Data::Map(_) => match node.get("enum").map(|n| &n.data) {
                Some(Data::List(items)) => {
                    let names: Option<Vec<String>> = items
                        .iter()
                        .map(|n| match &n.data {
                            Data::Text(text) => Some(text.clone()),
                            _ => None,
                        })
                        .collect();
                    names.filter(|n| !n.is_empty()).map(Type::Enum)
                }
                _ => None,
            },
            _ => None,
        };
        if found.is_none() {
            self.problem(
                "E0110",
                node.place,
                format!("unknown type {}", node.to_json()),
                "string, int, float, bool, timestamp, duration, size, ip, cidr, url, email, host, sha256, path, artifact, json, \
                 list<T>, map<T> or {enum: [a, b]}",
            );
        }
        found
    }

    pub(super) fn targets(&mut self, node: &Node) -> BTreeMap<String, TargetSet> {
        let mut sets = BTreeMap::new();
        let entries = self.entries(node, "`targets`").iter();
        let (narrowed, frozen): (Vec<_>, Vec<_>) = entries.partition(|(_, set)| set.get("within").is_some());
        for (key, value) in frozen {
            self.identifier(&key.name, key.place, "a target set");
            let set = self.target_set(&key.name, value).unwrap_or_else(|| TargetSet {
                source: TargetSource::Hosts(Template::List(Vec::new())),
                max: None,
                allow_empty: false,
            });
            sets.insert(key.name.clone(), set);
        }
        for (key, value) in narrowed {
            self.identifier(&key.name, key.place, "a target set");
            self.narrowed_set(&key.name, key.place, value, &sets);
        }
        sets
    }

    fn target_set(&mut self, name: &str, node: &Node) -> Option<TargetSet> {
        let fields = self.fields(node, "a target set", fields::TARGETS)?;
        let source = match (fields.get("hosts"), fields.get("select")) {
            (Some(hosts), None) => {
                let list = self.list(hosts, &Context::Targets, "`hosts`", "E0113");
                list.map(TargetSource::Hosts)
            }
            (None, Some(select)) => self.condition(select, &Context::Select).map(TargetSource::Select),
            _ => {
                self.problem(
                    "E0113",
                    node.place,
                    format!("target set `{name}` needs exactly one of `hosts` and `select`"),
                    "`hosts: \"${inputs.hosts}\"`, or `select:` with a condition on `agent`",
                );
                None
            }
        };
        let max = fields
            .get("max")
            .and_then(|n| self.count(n, "`max`", 1, u32::MAX));
        let allow_empty = fields
            .get("allow_empty")
            .is_some_and(|n| self.flag(n, "`allow_empty`"));
        Some(TargetSet {
            source: source?,
            max,
            allow_empty,
        })
    }

    pub(super) fn outputs(&mut self, node: &Node) -> BTreeMap<String, Template> {
        let mut outputs = BTreeMap::new();
        for (key, value) in self.entries(node, "`outputs`") {
            self.identifier(&key.name, key.place, "an output");
            if let Some(template) = self.template(value, &Context::Outputs) {
                outputs.insert(key.name.clone(), template);
            }
        }
        outputs
    }

    /// The entries of a map of names.
    pub(super) fn entries<'a>(&mut self, node: &'a Node, what: &str) -> &'a [(expr::yaml::Key, Node)] {
        match &node.data {
            Data::Map(entries) => entries,
            _ => {
                self.not_maps.push(what.to_owned());
                self.problem(
                    "E0101",
                    node.place,
                    format!("{what} must be a map of names, found {}", node.kind()),
                    match (what, &node.data) {
                        ("`steps`" | "`finally`", Data::List(_)) => super::habits::NAMED_STEPS,
                        _ => "write `name: value` lines beneath it",
                    },
                );
                &[]
            }
        }
    }
}

/// The placeholder of an input that did not compile. It causes no further errors.
pub(super) fn undeclared() -> Input {
    Input {
        kind: Type::Json,
        from: None,
        default: Some(Value::Null),
        min: None,
        max: None,
        distinct: false,
        pattern: None,
        media: None,
        bytes_max: None,
    }
}

/// `[a-z0-9-]{1,63}`: playbooks, roles, webhooks.
pub(super) fn is_playbook_name(name: &str) -> bool {
    (1..=63).contains(&name.len())
        && name
            .bytes()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
}
