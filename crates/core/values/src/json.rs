//! JSON in which no name is given twice. `serde_json` alone keeps the last value and drops the others.

use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::map::Entry;
use serde_json::{Map, Value};

use crate::QUOTED_CHARS_MAX;
use crate::text::skip_bom;

/// Reads one JSON value, after a byte-order mark if there is one.
///
/// # Errors
/// The text is no JSON, or an object has a name twice. The error has the line and the column.
pub fn parse(text: &str) -> Result<Value, serde_json::Error> {
    serde_json::from_str(skip_bom(text)).map(|Strict(value)| value)
}

/// A JSON value that fails to deserialize if an object has a name twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Strict(pub Value);

impl<'de> Deserialize<'de> for Strict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Strict, D::Error> {
        deserializer.deserialize_any(StrictVisitor).map(Strict)
    }
}

struct StrictVisitor;

impl<'de> Visitor<'de> for StrictVisitor {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(Strict(item)) = items.next_element()? {
            list.push(item);
        }
        Ok(Value::Array(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some(name) = entries.next_key::<String>()? {
            match map.entry(name) {
                Entry::Vacant(entry) => entry.insert(entries.next_value::<Strict>()?.0),
                Entry::Occupied(entry) => {
                    let name: String = entry.key().escape_debug().take(QUOTED_CHARS_MAX).collect();
                    return Err(A::Error::custom(format!("the name `{name}` is given twice")));
                }
            };
        }
        Ok(Value::Object(map))
    }
}
