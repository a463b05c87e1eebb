//! Builds the JSON Schemas (draft 2020-12) that editors use for playbooks, their tests and integrations.
//!
//! [`constructs!`](crate::constructs) declares the fields of a map once, for its reader and for its schema. So neither
//! can have a field that the other lacks.

pub use serde_json::Value;
use serde_json::{Map, json};

/// Typed values have many spellings. This pattern catches plain slips, and the reader judges the rest.
pub const DURATION_PATTERN: &str = "[0-9].*[A-Za-z]";
/// A name that expressions can use.
pub const IDENTIFIER: &str = "^[a-z][a-z0-9_]{0,62}$";

/// For each kind of map, declares a constant with the names of its fields and a function that builds its schema.
/// A field is `NAME: DESCRIPTION => SCHEMA`. Editors show the description beside the field.
#[macro_export]
macro_rules! constructs {
    ($($names:ident, $schema:ident, required $required:tt { $($name:literal: $about:literal => $value:expr,)* })*) => {$(
        pub(super) const $names: &[&str] = &[$($name),*];

        pub(super) fn $schema() -> $crate::schema::Value {
            $crate::schema::closed(&$required, [$(($name, $about, $value)),*])
        }
    )*};
}

/// A whole schema. `definitions` has the parts that [`refer`] names.
pub fn document(title: &str, top: Value, definitions: Value) -> Value {
    let mut schema = json!({"$schema": "https://json-schema.org/draft/2020-12/schema", "title": title});
    if let (Value::Object(whole), Value::Object(top)) = (&mut schema, top) {
        whole.extend(top);
    }
    schema["$defs"] = definitions;
    schema
}

/// A map with these fields and no others. Each has its name, its description and its schema.
pub fn closed<const N: usize>(required: &[&str], fields: [(&str, &str, Value); N]) -> Value {
    let properties = Map::from_iter(
        fields.map(|(name, description, schema)| (name.to_owned(), about(description, schema))),
    );
    json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false})
}

/// A map from names that expressions can use to values of this schema.
pub fn named(schema: Value) -> Value {
    json!({"type": "object", "propertyNames": {"pattern": IDENTIFIER}, "additionalProperties": schema})
}

/// A map from any names to values of this schema.
pub fn map_of(schema: Value) -> Value {
    json!({"type": "object", "additionalProperties": schema})
}

/// Requires exactly one of these fields.
pub fn with_one_of(mut schema: Value, names: &[&str]) -> Value {
    schema["oneOf"] = names.iter().map(|name| json!({"required": [name]})).collect();
    schema
}

/// A value of either schema.
pub fn either(first: Value, second: Value) -> Value {
    json!({"anyOf": [first, second]})
}

/// A text that matches a regular expression.
pub fn pattern(pattern: &str) -> Value {
    json!({"type": "string", "pattern": pattern})
}

/// One of these words.
pub fn word(words: &[&str]) -> Value {
    json!({"enum": words})
}

/// The schema of this name among the definitions.
pub fn refer(name: &str) -> Value {
    json!({"$ref": format!("#/$defs/{name}")})
}

/// Adds a description.
pub fn about(description: &str, mut schema: Value) -> Value {
    schema["description"] = description.into();
    schema
}

/// A list with at least `least` items.
pub fn list(items: Value, least: u32) -> Value {
    json!({"type": "array", "items": items, "minItems": least})
}

/// An integer from 1 to `most`.
pub fn count(most: u32) -> Value {
    json!({"type": "integer", "minimum": 1, "maximum": most})
}

/// A duration, such as `1h30m`.
pub fn duration() -> Value {
    json!({"type": "string", "pattern": DURATION_PATTERN, "examples": ["30s", "5m", "1h30m", "7d"]})
}

/// An expression that is written without `${...}`.
pub fn bare_expression() -> Value {
    json!({"anyOf": [{"type": "boolean"}, {"type": "string", "not": {"pattern": "^\\s*\\$\\{"}}]})
}

/// Any text.
pub fn text() -> Value {
    json!({"type": "string"})
}

/// True or false.
pub fn flag() -> Value {
    json!({"type": "boolean"})
}

/// Any value.
pub fn anything() -> Value {
    json!({})
}
