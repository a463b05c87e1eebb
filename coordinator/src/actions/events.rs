//! `events.search`.

use catalogue::events::Found;
use connect::CallError;
use serde_json::Value;

use super::{Context, Task};
use crate::events::Search;

/// Nothing was found, but not everything could be checked.
const INCOMPLETE: &str = "incomplete";

type Parameters = catalogue::events::Search;

pub(super) async fn search(context: &Context, task: &Task<'_>) -> Result<Found, CallError> {
    let parameters: Parameters = task.parse()?;
    let search = context.view_for(task, |_, run, view| Search {
        class: parameters.class,
        condition: parameters.r#where,
        inputs: run.inputs.clone(),
        config: run.config.clone(),
        within_ms: parameters.within.ms(),
        limit: parameters.limit,
        connections: parameters.sources,
        scope: view.scope().clone(),
    })?;
    let mut findings = context.events.search(search, &context.connections()).await?;
    // Playbooks test the size of `events`, so an empty list must mean that there is none.
    if let Some(reason) = findings
        .incomplete
        .as_ref()
        .filter(|_| findings.events.is_empty())
    {
        return Err(CallError::failed(INCOMPLETE, reason));
    }
    let action = &catalogue::EVENTS_SEARCH;
    for event in &mut findings.events {
        conform(event, &action.output_schema()["properties"]["events"]["items"]);
    }
    Ok(Found {
        events: findings.events,
        whole_list: None,
        incomplete: findings.incomplete,
        searched: Some(findings.searched),
        truncated: findings.truncated,
    })
}

/// Shortens long texts and drops fields of a wrong type. Returns whether the value itself fits.
///
/// Outputs must fit the catalogue. Otherwise one login with a very long user name would fail every search.
fn conform(value: &mut Value, schema: &Value) -> bool {
    match (schema["type"].as_str(), value) {
        (Some("object"), Value::Object(fields)) => {
            fields.retain(|name, field| conform(field, &schema["properties"][name]));
            true
        }
        (Some("string"), Value::String(text)) => {
            let excess = schema["maxLength"]
                .as_u64()
                .and_then(|length| text.char_indices().nth(length as usize));
            text.truncate(excess.map_or(text.len(), |(at, _)| at));
            true
        }
        (Some("integer"), value) => {
            let range = schema["minimum"].as_i64().unwrap_or(i64::MIN)
                ..=schema["maximum"].as_i64().unwrap_or(i64::MAX);
            value.as_i64().is_some_and(|number| range.contains(&number))
        }
        (kind, _) => !matches!(kind, Some("object" | "string")),
    }
}
