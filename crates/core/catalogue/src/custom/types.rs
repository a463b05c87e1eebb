//! The types that the parameters and outputs of custom actions can have, as JSON Schemas.

use serde_json::{Value, json};

use crate::CONNECTION;
use crate::schema::{self, TEXT_LENGTH_MAX};

/// Their names. Each can also stand within `list<...>`.
pub const NAMES: &[&str] = &[
    "string",
    "int",
    "bool",
    "json",
    "object",
    "duration",
    "timestamp",
    "sha256",
    "artifact",
    "secret",
    "ip",
    "cidr",
    "url",
    "email",
    "domain",
];
/// The characters of a `string`.
const STRING_LENGTH_MAX: u64 = 16 * TEXT_LENGTH_MAX;

/// The schema of the type with this name. That of an `object` has no fields yet.
pub fn named(name: &str) -> Option<Value> {
    Some(match name {
        "string" => schema::text(STRING_LENGTH_MAX),
        "int" => json!({"type": "integer"}),
        "bool" => schema::boolean(),
        "json" => schema::any_json(),
        "object" => schema::object(json!({}), &[]),
        "duration" => schema::duration(),
        "timestamp" => schema::timestamp(),
        "sha256" => schema::sha256(),
        "secret" => crate::secret::opened(),
        "artifact" => schema::artifact(),
        _ => {
            let kind = values::Kind::from_name(name).filter(|_| NAMES.contains(&name))?;
            schema::typed_text(kind, STRING_LENGTH_MAX)
        }
    })
}

/// The schema of a list.
pub fn list_of(items: Value) -> Value {
    schema::listing(items)
}

/// Adds `connection` to the schema of parameters. By default, a connection has the name of its integration.
pub fn with_connection(mut parameters: Value, integration: &str) -> Value {
    let about = format!("A connection of the kind `{integration}`. Default: {integration}.");
    parameters["properties"][CONNECTION] = schema::about(schema::name(), &about);
    parameters["properties"][CONNECTION]["default"] = integration.into();
    parameters
}

/// Lets an output that has `truncated` keep a list as evidence if it is too long for an answer.
pub fn with_whole_list(mut output: Value) -> Value {
    if output["properties"]["truncated"]["type"] == "boolean" {
        output["properties"]["whole_list"] = schema::whole_list();
    }
    output
}
