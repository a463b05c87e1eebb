//! Makes a complete OCSF event of the fields that a rule has rendered.

use std::ops::Range;

use serde_json::{Value, json};

use crate::{Received, syslog};

/// The version of OCSF that mappings write.
const OCSF_VERSION: &str = "1.6.0";
/// A longer event is shortened. The margin to the limit of events is for canonical spellings.
const MAPPED_BYTES_MAX: usize = 56 << 10;
/// Deeper values are cut off. This is below the limit of events.
pub(crate) const DEPTH_MAX: usize = 24;

/// The issues that an event names.
const UNREAD_MAX: usize = 10;
const UNREAD_BYTES_MAX: usize = 500;

/// The times that a number can mean.
const UNIX_TIMES_MS: Range<i64> = 100_000_000_000..10_000_000_000_000;

/// Integer fields of OCSF that products write as text.
const NUMBERS: [&str; 4] = ["pid", "port", "risk_score", "tid"];

/// `event` is an object.
pub(crate) fn complete(
    mut event: Value,
    class_uid: u64,
    attacks: Option<Vec<Value>>,
    mut unread: Vec<String>,
    received: Received,
) -> Value {
    prune(&mut event);
    restore_numbers(&mut event);
    if !event["time"].is_null() {
        let given = event["time"].take();
        let time = time_ms(&given, received);
        unread.extend(
            time.is_none()
                .then(|| format!("the time of receipt replaces {given}, which is not a valid time")),
        );
        event["time"] = time.into();
    }
    for (object, name) in [
        ("", "start_time"),
        ("", "end_time"),
        ("/finding_info", "modified_time"),
    ] {
        if let Some(Value::Object(fields)) = event.pointer_mut(object)
            && fields.get(name).is_some_and(Value::is_string)
            && let Some(given) = fields.shift_remove(name)
        {
            match time_ms(&given, received) {
                Some(time) => drop(fields.insert(name.to_owned(), time.into())),
                None => unread.push(format!("{given} is not a valid `{name}`")),
            }
        }
    }
    if let Some(attacks) = attacks {
        set_default(&mut event, "finding_info", "attacks", attacks.into());
    }
    set_default(&mut event, "metadata", "version", OCSF_VERSION.into());
    for (name, default) in [("activity_id", 0), ("severity_id", 0), ("time", received.at_ms)] {
        if event[name].is_null() {
            event[name] = default.into();
        }
    }
    event["class_uid"] = class_uid.into();
    event["category_uid"] = expr::ocsf::category_uid(class_uid).into();
    event["type_uid"] = (class_uid * 100)
        .saturating_add(event["activity_id"].as_u64().unwrap_or(0))
        .into();
    unread.iter().for_each(|issue| note_unread(&mut event, issue));
    fit(&mut event);
    event
}

/// Reads the text of a time, or a Unix time in seconds, milliseconds, microseconds or nanoseconds.
fn time_ms(given: &Value, received: Received) -> Option<i64> {
    let text = given
        .as_str()
        .map_or_else(|| given.to_string(), |text| text.trim().to_owned());
    let Ok(number) = text.parse::<f64>() else {
        return syslog::parse_time(&text, received);
    };
    // Only one unit gives a year from 1973 to 2286. Whole microseconds are exact in a float.
    let in_us = [1e6, 1e3, 1.0, 1e-3].map(|factor| (number * factor).round() as i64);
    let in_ms = in_us.map(|time| time / 1_000);
    in_ms.into_iter().find(|time| UNIX_TIMES_MS.contains(time))
}

/// Says in `metadata.debug` that a part of the event's record was not understood.
pub fn note_unread(event: &mut Value, issue: &str) {
    set_default(event, "metadata", "debug", json!([]));
    if let Some(Value::Array(issues)) = event.pointer_mut("/metadata/debug")
        && issues.len() < UNREAD_MAX
    {
        issues.push(values::first_bytes(issue, UNREAD_BYTES_MAX).into());
    }
}

fn set_default(event: &mut Value, object: &str, name: &str, value: Value) {
    let object = &mut event[object];
    if (object.is_null() || object.is_object()) && object[name].is_null() {
        object[name] = value;
    }
}

/// Removes nulls, and the objects that are empty then. Returns whether the value itself stays.
pub(crate) fn prune(value: &mut Value) -> bool {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| prune(field));
            !fields.is_empty()
        }
        Value::Array(items) => {
            items.retain_mut(prune);
            true
        }
        other => !other.is_null(),
    }
}

/// Turns `"22"` into `22` in the [`NUMBERS`], so that conditions can compare them. Other text stays.
fn restore_numbers(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(restore_numbers),
        Value::Object(fields) => {
            for (name, field) in fields.iter_mut().filter(|(name, _)| *name != "unmapped") {
                let text = field.as_str().filter(|_| NUMBERS.contains(&name.as_str()));
                match text.and_then(|text| text.trim().parse::<i64>().ok()) {
                    Some(number) => *field = number.into(),
                    None => restore_numbers(field),
                }
            }
        }
        _ => {}
    }
}

/// Shortens an oversized event. A refusal would let an intruder suppress an alert with a long command line.
fn fit(event: &mut Value) {
    for (text_bytes, items, keeps_unmapped) in [(4_096, 200, true), (4_096, 200, false), (256, 20, false)] {
        if size_bytes(event, DEPTH_MAX) <= MAPPED_BYTES_MAX {
            return;
        }
        if let Some(fields) = event.as_object_mut().filter(|_| !keeps_unmapped) {
            fields.shift_remove("unmapped");
        }
        shorten(event, text_bytes, items, DEPTH_MAX);
        set_default(event, "metadata", "is_truncated", true.into());
    }
}

/// An upper bound of the size as JSON. A value that is too deep counts as too long.
fn size_bytes(value: &Value, depth: usize) -> usize {
    let quoted = |text: &str| {
        3 + text.len()
            + 5 * text
                .bytes()
                .filter(|byte| matches!(byte, ..b' ' | b'"' | b'\\'))
                .count()
    };
    match value {
        Value::Array(_) | Value::Object(_) if depth == 0 => MAPPED_BYTES_MAX,
        Value::Array(items) => items
            .iter()
            .fold(3, |sum, item| sum + size_bytes(item, depth - 1)),
        Value::Object(fields) => fields.iter().fold(3, |sum, (name, field)| {
            sum + quoted(name) + size_bytes(field, depth - 1)
        }),
        Value::String(text) => quoted(text),
        _ => "-1.7976931348623157e+308,".len(),
    }
}

fn shorten(value: &mut Value, text_bytes: usize, items: usize, depth: usize) {
    let inner = |value: &mut Value| shorten(value, text_bytes, items, depth - 1);
    match value {
        Value::Array(_) | Value::Object(_) if depth == 0 => *value = Value::Null,
        Value::Array(list) => {
            list.truncate(items);
            list.iter_mut().for_each(inner);
        }
        Value::Object(fields) => fields.values_mut().for_each(inner),
        Value::String(text) => text.truncate(values::first_bytes(text, text_bytes).len()),
        _ => {}
    }
}
