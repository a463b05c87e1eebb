//! The answer to a question: the fields of its form, from text.

use serde_json::{Map, Value};

use crate::{Error, ErrorKind, Result};

/// Sets a field of the type `kind`, and returns the value that it replaces. A list may be given item by item.
///
/// # Errors
/// The text is JSON that cannot be taken, such as an object with a name twice.
pub fn set(fields: &mut Map<String, Value>, name: &str, kind: &str, value: &str) -> Result<Option<Value>> {
    let inner = kind.strip_prefix("list<").and_then(|rest| rest.strip_suffix('>'));
    let value = match inner {
        // An IPv6 address in brackets is not a list.
        Some(inner) if !value.starts_with('[') || values::parse(values::Kind::Cidr, value).is_ok() => {
            let element = typed(name, inner, value)?;
            match fields.remove(name) {
                Some(Value::Array(mut all)) => {
                    all.push(element);
                    Value::Array(all)
                }
                _ => Value::Array(vec![element]),
            }
        }
        _ => typed(name, kind, value)?,
    };
    Ok(fields.insert(name.to_owned(), value))
}

fn typed(name: &str, kind: &str, text: &str) -> Result<Value> {
    let is_json = matches!(kind, "int" | "float" | "bool" | "json")
        || kind.starts_with("list<")
        || kind.starts_with("map<");
    match is_json.then(|| values::json::parse(text)) {
        Some(Ok(value)) => Ok(value),
        Some(Err(error)) if error.is_data() => {
            Err(Error::new(ErrorKind::Invalid, format!("field `{name}`: {error}")))
        }
        _ => Ok(text.into()),
    }
}
