//! Compiles the parameters and the output fields of custom actions to JSON Schemas.

use catalogue::custom::types;
use expr::document::Fields;
use expr::nearest;
use expr::yaml::Node;
use serde_json::{Value, json};

use super::{Compiler, schema};
use crate::contract::object;

/// Each constraint of a field, with its keyword in JSON Schema and the types that can have it.
const CONSTRAINTS: [(&str, &str, &[&str]); 5] = [
    ("pattern", "pattern", &["string"]),
    ("one_of", "enum", &["string", "int"]),
    ("min", "minimum", &["int"]),
    ("max", "maximum", &["int"]),
    ("fields", "properties", &["object"]),
];
/// The names to which Cordon gives a meaning of its own.
const RESERVED: [&str; 3] = [catalogue::CONNECTION, "dry_run", "whole_list"];

impl Compiler {
    /// The schema of the object whose fields stand under `section`.
    pub(super) fn object_schema(&mut self, parent: &Fields<'_>, section: &str) -> Value {
        let (mut properties, mut required) = (json!({}), Vec::new());
        for (key, node) in self.entries(parent, section) {
            self.reader.identifier(key, "a field");
            if RESERVED.contains(&key.name.as_str()) {
                self.reader.invalid(
                    key.place,
                    format!("Cordon itself uses the name `{}`", key.name),
                    "choose another one",
                );
            }
            let (schema, is_required) = self.field(node, section).unwrap_or((json!({}), true));
            properties[&key.name] = schema;
            required.extend(is_required.then_some(key.name.as_str()));
        }
        object(properties, &required)
    }

    /// Its schema, and whether it is required.
    fn field(&mut self, node: &Node, section: &str) -> Option<(Value, bool)> {
        let fields = self.reader.fields(node, "a field", schema::FIELD)?;
        let written = self.required_text(&fields, "type")?;
        let of_items = written
            .strip_prefix("list<")
            .and_then(|rest| rest.strip_suffix('>'));
        let mut schema = self.constrained(&fields, of_items.unwrap_or(&written))?;
        if of_items.is_some() {
            schema = types::list_of(schema);
        }
        let invalid = |error| {
            self.reader.invalid(
                node.place,
                format!("a constraint of this field is not valid: {error}"),
                "",
            );
        };
        let validator = jsonschema::draft202012::new(&schema).map_err(invalid).ok()?;
        let mut about = Vec::from_iter(self.optional_text(&fields, "about"));
        if let Some(node) = fields.get("default") {
            let default = node.to_json();
            if section != "parameters" {
                self.reader
                    .invalid(node.place, "only a parameter can have a default", "leave it out");
            } else if let Err(error) = validator.validate(&default) {
                self.reader.invalid(
                    node.place,
                    format!("the default does not fit the field: {error}"),
                    "",
                );
            }
            about.push(format!("Default: {}.", crate::call::as_text(default.clone())));
            schema["default"] = default;
        }
        schema["description"] = about.join(" ").into();
        Some((
            schema,
            !self.flag(&fields, "optional") && fields.get("default").is_none(),
        ))
    }

    fn constrained(&mut self, fields: &Fields<'_>, kind: &str) -> Option<Value> {
        let Some(mut schema) = types::named(kind) else {
            let hint = nearest::hint(kind, types::NAMES.iter().copied());
            self.reader.invalid(
                fields.get("type")?.place,
                format!("there is no type `{kind}`"),
                hint,
            );
            return None;
        };
        for (name, keyword, kinds) in CONSTRAINTS {
            let Some(node) = fields.get(name) else { continue };
            match name {
                _ if !kinds.contains(&kind) => {
                    self.reader.invalid(
                        node.place,
                        format!("`{name}` is only for `{}`", kinds.join("` and `")),
                        "leave it out",
                    );
                }
                "fields" => schema = self.object_schema(fields, name),
                // This refuses the patterns that need backtracking.
                "pattern" if self.reader.pattern(node, "`pattern`").is_none() => {}
                _ => schema[keyword] = node.to_json(),
            }
        }
        Some(schema)
    }
}
