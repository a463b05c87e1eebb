//! The parts of one task's output: rows and long lists.

use catalogue::{
    Action, Impact, Json, WHOLE_LIST_BYTES_MAX,
    coverage::{self, Gap},
};
use client::{Client, Result};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{Row, columns::AGENT, invalid};

const WHOLE_LIST: &str = "whole_list";
/// The fields that say how complete an output is.
const MARKS: [&str; 3] = [WHOLE_LIST, "truncated", "complete"];
/// The lists of objects that are shown as gaps, and so not as tables.
const GAP_LISTS: [&str; 4] = ["gaps", "errors", "skipped", "unsearched"];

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
pub async fn read_list<T: DeserializeOwned>(client: &mut Client, sha256: &str) -> Result<Vec<T>> {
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

/// Puts the whole lists into an output. Returns a gap for each that cannot be read.
pub(crate) async fn load_lists(client: &mut Client, action: &Action, output: &mut Value) -> Vec<Gap> {
    let schema = action.output_schema();
    let fields = schema["properties"].as_object().into_iter().flatten();
    let inner = fields.filter(|(_, part)| part["properties"][WHOLE_LIST].is_object());
    let parts = inner.map(|(name, part)| (format!("/{name}"), part));
    let mut gaps = Vec::new();
    for (pointer, schema) in parts.chain([(String::new(), schema)]).collect::<Vec<_>>() {
        let Some(part) = output.pointer_mut(&pointer) else {
            continue;
        };
        let (Some(sha256), Some(list)) = (part[WHOLE_LIST]["sha256"].as_str(), first_list(schema)) else {
            continue;
        };
        match read_list(client, sha256).await {
            Ok(entries) => part[list] = Value::Array(entries),
            Err(error) if part[list][0].is_null() => gaps.push(Gap::of_all(
                coverage::TRUNCATED,
                format!("the list could not be read: {error}"),
            )),
            Err(error) => gaps.push(Gap::of_all(
                coverage::TRUNCATED,
                format!("only the start of the list could be read: {error}"),
            )),
        }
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

/// A row as the catalogue's type of its entry.
///
/// # Errors
/// The row is not such an entry.
pub fn entry<T: Json>(row: &Row) -> Result<T> {
    T::from_json(&Value::Object(row.clone())).map_err(|error| {
        invalid(
            format!("the answer cannot be read: {error}"),
            "use the `cordon` of the cluster's version",
        )
    })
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
