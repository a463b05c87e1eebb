//! The typed values within parameters, and their canonical spelling.

use serde_json::Value;
use values::Kind;

use crate::host::ALLOWED_PATTERN;
use crate::net::{ADDRESS_PATTERN, parse_address};
use crate::schema::PATH_PATTERN;
use crate::units::{is_plain_duration, is_plain_size};

/// The type of a parameter or an output field, if its values have a canonical spelling.
pub fn kind_of(schema: &Value) -> Option<Kind> {
    match schema["title"].as_str()? {
        "artifact" => Some(Kind::Sha256),
        title => Kind::from_name(title),
    }
}

/// Rewrites typed values to the spelling that the schema, and so an agent of any version, accepts.
///
/// Text that does not parse is left for the schema check. Durations and sizes that the schema accepts stay as they
/// are written: no action compares their text, and people read `200MiB` more easily than its bytes.
pub fn canonical(schema: &Value, value: &mut Value) {
    match value {
        Value::String(text) => {
            if let Some(rewritten) = canonical_text(schema, text) {
                *value = rewritten;
            }
        }
        Value::Number(number) if number.is_f64() && is_integer(schema) => {
            // A number beyond 63 bits is left for the check.
            let is_whole = |float: &f64| float.fract() == 0.0 && float.abs() < i64::MAX as f64;
            if let Some(whole) = number.as_f64().filter(is_whole) {
                *number = (whole as i64).into();
            }
        }
        Value::Array(items) => {
            if let Some(schema) = schema.get("items") {
                items.iter_mut().for_each(|item| canonical(schema, item));
            }
        }
        Value::Object(file) if schema["pattern"] == PATH_PATTERN => {
            if let Some(path) = file.get_mut("path").filter(|path| path.is_string()) {
                canonical(schema, path);
            }
        }
        Value::Object(fields) => {
            let Some(properties) = schema.get("properties") else {
                return;
            };
            // An expression cannot leave a parameter out, so a schema may let empty text stand for that.
            fields.retain(|name, field| *field != "" || properties[name]["emptyMeansAbsent"] != true);
            let tagged = fields
                .get("type")
                .and_then(Value::as_str)
                .and_then(kind_of_observable);
            for (name, field) in fields {
                let Some(schema) = properties.get(name) else {
                    continue;
                };
                match (tagged, &*field) {
                    (Some(kind), Value::String(text)) if name == "value" => {
                        if let Ok(parsed) = values::parse(kind, text) {
                            *field = parsed.text.into();
                        }
                    }
                    _ => canonical(schema, field),
                }
            }
        }
        _ => {}
    }
}

/// Whether the only numbers that a schema takes are whole ones.
pub(crate) fn is_integer(schema: &Value) -> bool {
    match &schema["type"] {
        Value::Array(types) => types.contains(&"integer".into()) && !types.contains(&"number".into()),
        only => only == "integer",
    }
}

/// None: the text stays.
fn canonical_text(schema: &Value, text: &str) -> Option<Value> {
    match kind_of(schema) {
        Some(Kind::Duration) if is_plain_duration(text) => None,
        Some(Kind::Size) if is_plain_size(text) => None,
        Some(Kind::Size) => values::parse_size(text).ok().map(Value::from),
        Some(kind) => Some(values::parse(kind, text).ok()?.text.into()),
        None if schema["pattern"] == PATH_PATTERN => Some(values::path::canonical(text).into()),
        None if schema["pattern"] == ALLOWED_PATTERN => Some(allowed_address(text).into()),
        None if schema["pattern"] == ADDRESS_PATTERN => parse_address(text).ok().map(Value::from),
        None => None,
    }
}

/// An entry of an isolation's `allow`. The agent parses it, because it may have a port and a protocol.
fn allowed_address(text: &str) -> String {
    let text = values::refang(text.trim());
    let in_brackets = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    in_brackets.unwrap_or(&text).to_ascii_lowercase()
}

/// The type of `value` in `{type, value}`, by the names of STIX or of playbooks.
fn kind_of_observable(name: &str) -> Option<Kind> {
    match name {
        "ipv4-addr" | "ipv6-addr" => Some(Kind::Ip),
        "domain-name" => Some(Kind::Domain),
        "email-addr" => Some(Kind::Email),
        "file" => Some(Kind::Sha256),
        name => Kind::from_name(name),
    }
}

/// Adds the cause to a finding about a typed value. A schema only says that a pattern does not match.
pub(crate) fn with_cause(finding: String, schema: &Value, value: &Value) -> String {
    match parse_error(schema, value)
        .as_ref()
        .and_then(|error| error.specific_cause())
    {
        Some(cause) if !finding.contains(cause) => format!("{finding} ({cause})"),
        _ => finding,
    }
}

fn parse_error(schema: &Value, value: &Value) -> Option<values::ValueError> {
    values::parse(kind_of(schema)?, value.as_str()?).err()
}
