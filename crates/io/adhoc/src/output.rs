//! The parts of one task's output: rows, long lists and gaps.

use catalogue::{Action, Impact, WHOLE_LIST_BYTES_MAX, gaps::GAP_LISTS};
use client::{Client, Result};
use serde::Serialize;
use serde_json::Value;

use crate::{Row, columns::AGENT, invalid};

const WHOLE_LIST: &str = "whole_list";
/// The fields that say how complete an output is.
const MARKS: [&str; 3] = [WHOLE_LIST, "truncated", "complete"];

/// Something that an answer lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Gap {
    /// A path or another name. Empty: the answer as a whole.
    pub place: String,
    /// The action's code, or a sentence.
    pub why: String,
}

impl Gap {
    pub(crate) fn of_all(why: impl Into<String>) -> Gap {
        Gap {
            place: String::new(),
            why: why.into(),
        }
    }
}

/// The list whose entries are the rows of an action that reads. None: each output is one row.
pub(crate) fn row_list(action: &Action) -> Option<&str> {
    let schema = action.output_schema();
    let list = first_list(schema).filter(|_| action.impact <= Impact::Collect)?;
    (action.gives_whole_lists() || schema["required"][0] == list).then_some(list)
}

fn first_list(schema: &Value) -> Option<&str> {
    let mut required = schema["required"].as_array()?.iter().filter_map(Value::as_str);
    required.find(|name| schema["properties"][name]["type"] == "array")
}

/// Reads a long list from evidence.
///
/// # Errors
/// The evidence cannot be read, or is not a list.
pub async fn read_list(client: &mut Client, sha256: &str) -> Result<Vec<Value>> {
    let wrong = |why: String| invalid(format!("evidence {sha256} {why}"), "ask the host again");
    let mut lines = Vec::new();
    let append = |data: &[u8]| {
        lines.extend_from_slice(data);
        match lines.len() as u64 > WHOLE_LIST_BYTES_MAX {
            true => Err(wrong("is larger than a list can be".to_owned())),
            false => Ok(()),
        }
    };
    client.download(sha256, false, append).await?;
    let entries: serde_json::Result<_> = serde_json::Deserializer::from_slice(&lines).into_iter().collect();
    entries.map_err(|error| wrong(format!("is not a list: {error}")))
}

/// Puts the whole lists into an output, and returns its gaps.
pub(crate) async fn complete(client: &mut Client, action: &Action, output: &mut Value) -> Vec<Gap> {
    let schema = action.output_schema();
    let fields = schema["properties"].as_object().into_iter().flatten();
    let inner = fields.filter(|(_, part)| part["properties"][WHOLE_LIST].is_object());
    let parts = inner.map(|(name, part)| (format!("/{name}"), part));
    let (mut gaps, mut is_cut, mut has_whole_list) = (Vec::new(), false, false);
    for (pointer, schema) in parts.chain([(String::new(), schema)]).collect::<Vec<_>>() {
        let Some(part) = output.pointer_mut(&pointer) else {
            continue;
        };
        gaps.extend(named_gaps(part));
        is_cut |= !pointer.is_empty() && part["truncated"] == true && part[WHOLE_LIST].is_null();
        let (Some(sha256), Some(list)) = (part[WHOLE_LIST]["sha256"].as_str(), first_list(schema)) else {
            continue;
        };
        has_whole_list = true;
        is_cut |= part[WHOLE_LIST]["truncated"] != false;
        match read_list(client, sha256).await {
            Ok(entries) => part[list] = entries.into(),
            Err(error) => gaps.push(Gap::of_all(format!(
                "only the start of the list could be read: {error}"
            ))),
        }
    }
    if is_cut || (!has_whole_list && output["truncated"] == true) || output["stopped"] == true {
        gaps.push(Gap::of_all("a limit cut the answer; ask for less"));
    }
    if gaps.is_empty() && output["complete"] == false {
        gaps.push(Gap::of_all("the answer says that it is not complete"));
    }
    gaps
}

fn named_gaps(output: &Value) -> Vec<Gap> {
    let mut gaps = Vec::new();
    for list in GAP_LISTS {
        gaps.extend(output[list].as_array().into_iter().flatten().map(|entry| Gap {
            place: match entry.get("path").unwrap_or(entry) {
                Value::String(place) => place.clone(),
                other => other.to_string(),
            },
            why: entry["code"].as_str().unwrap_or(list).to_owned(),
        }));
    }
    if let Some(unseen @ 1..) = output["unseen"].as_u64() {
        gaps.push(Gap::of_all(format!(
            "the programs of {unseen} processes could not be seen"
        )));
    }
    gaps
}

/// An entry of a list as a row of this host. A host cannot put another host's name on it.
pub(crate) fn row(agent_id: &str, entry: Value) -> Row {
    let mut row = match entry {
        Value::Object(fields) => fields,
        value => Row::from_iter([("value".to_owned(), value)]),
    };
    if !agent_id.is_empty() {
        row.shift_insert(0, AGENT.to_owned(), agent_id.into());
    }
    row
}

/// The fields of an output that fit one row. None: it has none.
pub(crate) fn summary(agent_id: &str, output: &Value) -> Option<Row> {
    let Value::Object(fields) = output else {
        return (!output.is_null()).then(|| row(agent_id, output.clone()));
    };
    let fits = |(name, value): &(&String, &Value)| {
        let is_empty = value.as_array().is_some_and(Vec::is_empty);
        let is_part = MARKS.iter().any(|mark| value.get(mark).is_some());
        !MARKS.contains(&name.as_str()) && !is_empty && !is_table(value) && !is_part
    };
    let fields = fields.iter().filter(fits);
    let fields: Row = fields
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    (!fields.is_empty()).then(|| row(agent_id, fields.into()))
}

/// The lists of objects in an output and in its fields, by name, without the gaps.
pub(crate) fn tables(output: &Value) -> Vec<(String, &[Value])> {
    let mut tables = Vec::new();
    for (name, value) in output.as_object().into_iter().flatten() {
        match value {
            _ if GAP_LISTS.contains(&name.as_str()) => {}
            Value::Array(entries) if is_table(value) => tables.push((name.clone(), entries.as_slice())),
            Value::Object(_) => {
                let inner = self::tables(value).into_iter();
                tables.extend(inner.map(|(inner, entries)| (format!("{name}.{inner}"), entries)));
            }
            _ => {}
        }
    }
    tables
}

fn is_table(value: &Value) -> bool {
    value[0].is_object()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_list_of_paths_with_codes_counts_as_gaps() {
        for action in catalogue::all() {
            for (name, schema) in action.output_schema()["properties"].as_object().unwrap() {
                let is_gap = schema["items"]["required"] == json!(["path", "code"]);
                assert!(
                    !is_gap || GAP_LISTS.contains(&name.as_str()),
                    "{}: {name}",
                    action.name
                );
            }
        }
    }

    #[test]
    fn row_names_the_host_that_sent_it() {
        assert_eq!(
            row("web-1", json!({"pid": 1, "agent": "web-2"}))["agent"],
            "web-1"
        );
    }
}
