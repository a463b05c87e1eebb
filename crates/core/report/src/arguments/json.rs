//! Hides arguments in the results of runs and in events.
//!
//! A playbook can copy a row, a step or an event to any place of its outputs. So they are recognised by their fields,
//! at any depth, and not by the action that returned them.

use catalogue::contain::Step;
use catalogue::table::timeline::EventKind;
use serde_json::{Map, Value};

use super::{hide_in_line, hide_in_sentence};
use crate::record::LEFT_OUT;

/// What a field holds.
#[derive(Clone, Copy)]
enum Content {
    /// Sentences, or objects whose fields decide for themselves.
    Sentences,
    /// Each text in it, at any depth, is a line as a host has recorded it.
    Lines,
    /// A command line, as one text or as a list of words.
    Command,
    /// The description of a measure that removes a line.
    RemovedLine,
    /// Foreign data without a known form.
    Unknown,
}

/// Hides the arguments in a text of JSON. An empty text stays empty, and an invalid one is left out.
pub fn hide_in_json(json: &str) -> String {
    match serde_json::from_str(json) {
        Ok(mut value) => {
            hide_in_value(&mut value);
            value.to_string()
        }
        Err(_) if json.is_empty() => String::new(),
        Err(_) => LEFT_OUT.to_owned(),
    }
}

pub(super) fn hide_in_value(value: &mut Value) {
    hide(value, Content::Sentences);
}

fn hide(value: &mut Value, content: Content) {
    match (value, content) {
        (value, Content::Unknown) => *value = Value::Null,
        (Value::String(text), Content::Sentences) => *text = hide_in_sentence(text),
        (Value::String(text), Content::RemovedLine) => "Take a line out of a file".clone_into(text),
        (Value::String(text), _) => *text = hide_in_line(text),
        (Value::Array(items), _) => {
            if matches!(content, Content::Command) {
                items.truncate(1);
            }
            for item in items {
                hide(item, content);
            }
        }
        (Value::Object(fields), Content::Sentences) => {
            let contents = Vec::from_iter(fields.keys().map(|name| content_of(name, fields)));
            for (field, content) in fields.values_mut().zip(contents) {
                hide(field, content);
            }
        }
        (Value::Object(fields), _) => fields.values_mut().for_each(|field| hide(field, content)),
        (Value::Null | Value::Bool(_) | Value::Number(_), _) => {}
    }
}

fn content_of(name: &str, object: &Map<String, Value>) -> Content {
    let has = |field: &str| object.contains_key(field);
    let is = |field: &str, text: &str| object.get(field).is_some_and(|value| value == text);
    match name {
        "cmd_line" | "cmdline" | "command" => Content::Command,
        "added_block" | "environment" | "on_host" | "query_string" => Content::Lines,
        // A row of `timeline`, and a line of a file.
        "text" if (has("time_ms") || has("path")) && !is("kind", EventKind::Source.as_str()) => {
            Content::Lines
        }
        // A step of a story, a match of a check, an SSH key with its forced command, and an item of a plan.
        "record" if has("certainty") => Content::Lines,
        "detail" if has("check") => Content::Lines,
        "options" if has("fingerprint") => Content::Lines,
        "why" if is("step", Step::Lines.name()) => Content::RemovedLine,
        // A match of a Sigma rule in a host's record.
        "record" if is("path", catalogue::recorder::PLACE) => Content::Lines,
        // An event repeats the line of its log in several places.
        "message" if has("class_uid") => Content::Lines,
        "url" if object[name].is_object() => Content::Lines,
        "raw_data" | "remediation" | "unmapped" if has("class_uid") => Content::Unknown,
        _ => Content::Sentences,
    }
}
