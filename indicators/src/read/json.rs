//! JSON and JSON Lines: arrays of values, records, and the containers of STIX and MISP.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::classify::{Hint, classify};
use super::lines::MAYBE_REFERENCE;
use super::names::{self, Role};
use super::record::Layout;
use super::{misp, stix};
use crate::Kind;
use crate::list::{Collector, ReadError};

/// `[2001:db8::1]` and `[Section]` begin text.
pub(super) fn is_json(text: &str) -> bool {
    let text = text.trim_start();
    text.starts_with('{')
        || text
            .strip_prefix('[')
            .is_some_and(|rest| rest.trim_start().starts_with(['"', '{', '[', ']']))
}

pub(super) fn read(text: &str, columns: &[String], out: &mut Collector<'_>) -> Result<(), ReadError> {
    let mut reader = Reader {
        columns,
        fields: BTreeSet::new(),
    };
    let mut documents = serde_json::Deserializer::from_str(text).into_iter::<values::json::Strict>();
    let (mut line, mut offset) = (1, 0);
    while let Some(document) = documents.next() {
        let document = document.map_err(|error| ReadError::Json(error.to_string()))?.0;
        let end = documents.byte_offset();
        line += text[offset..end].matches('\n').count();
        let is_only = offset == 0 && text[end..].trim_start().is_empty();
        offset = end;
        let place = if is_only {
            String::new()
        } else {
            format!("line {line}")
        };
        reader.value(&place, &document, columns.is_empty().then_some(Hint::Any), out);
    }
    let exists = |column: &&String| {
        reader
            .fields
            .iter()
            .any(|field| field.eq_ignore_ascii_case(column))
    };
    match columns.iter().find(|column| !exists(column)) {
        Some(name) => Err(ReadError::NoColumn {
            name: name.clone(),
            known: Vec::from_iter(reader.fields).join(", "),
        }),
        None => Ok(()),
    }
}

struct Reader<'a> {
    columns: &'a [String],
    /// The names of all fields, if the user chose some.
    fields: BTreeSet<String>,
}

impl Reader<'_> {
    /// Without a hint, plain texts are not indicators.
    fn value(&mut self, place: &str, value: &Value, hint: Option<Hint>, out: &mut Collector<'_>) {
        match (value, hint) {
            (Value::Array(items), _) if items.iter().any(stix::is_object) => stix::read(place, items, out),
            (Value::Array(items), _) => {
                for (index, item) in items.iter().enumerate() {
                    self.value(&format!("{place}[{index}]"), item, hint, out);
                }
            }
            _ if stix::is_object(value) => stix::read(place, std::slice::from_ref(value), out),
            _ if misp::is_misp(value) => {
                self.fields.insert("value".to_owned());
                misp::read(place, value, out);
            }
            (Value::Object(fields), _) => self.record(place, fields, out),
            (Value::String(text), Some(hint)) => out.take(&place, text, hint),
            (other, Some(_)) => out.leave_out(&place, &other.to_string(), "not a text"),
            (_, None) => {}
        }
    }

    fn record(&mut self, place: &str, fields: &Map<String, Value>, out: &mut Collector<'_>) {
        let is_automatic = self.columns.is_empty();
        if !is_automatic {
            self.fields.extend(fields.keys().cloned());
        }
        let (mut names, mut cells, mut nested) = (Vec::new(), Vec::<Cow<'_, str>>::new(), Vec::new());
        for (name, value) in fields {
            if is_automatic
                && let Ok(key) = classify(name, Hint::Any)
                && key.is_unmistakable()
            {
                out.add(key);
            } else if value.is_array() || value.is_object() {
                nested.push((name, value));
            } else {
                names.push(name.clone());
                cells.push(value.as_str().map_or_else(|| value.to_string().into(), Cow::from));
            }
        }
        // The other fields of a document with a list of `indicators` describe the document.
        let is_envelope = is_automatic
            && nested
                .iter()
                .any(|(name, value)| value.is_array() && names::role(name) == Role::Value(Hint::Any));
        let layout = Layout::new(names, self.columns);
        let was_read = !is_envelope && layout.read(&place, &cells, out);
        for (index, cell) in cells.iter().enumerate().filter(|_| !was_read) {
            let is_open = is_automatic && !is_envelope && layout.roles[index] == Role::Unknown;
            match classify(cell, Hint::Any) {
                Ok(value) if is_open && (value.is_unmistakable() || value.kind == Kind::Domain) => {
                    out.add(value)
                }
                Ok(_) if is_open => out.leave_out(&place, cell, MAYBE_REFERENCE),
                Ok(_) => out.ignore_column(&layout.names[index]),
                Err(_) => {}
            }
        }
        for (name, value) in nested {
            let hint = names::hint(name).unwrap_or_default();
            let hint = match names::role(name) {
                _ if !is_automatic => self
                    .columns
                    .iter()
                    .any(|column| column.eq_ignore_ascii_case(name))
                    .then_some(hint),
                Role::Value(_) => Some(hint),
                Role::Unknown if !was_read && !is_envelope => Some(hint),
                _ => {
                    out.ignore_column(name);
                    continue;
                }
            };
            self.value(&format!("{place}.{name}"), value, hint, out);
        }
    }
}
