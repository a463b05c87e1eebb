//! `event search`: stored events, or those of other systems.

use std::mem::discriminant;

use client::{Api, Client, view};
use expr::eval::{Condition, Requirement};
use proto::v1::SearchEventsRequest;
use serde_json::Value;

use crate::{
    args::SearchEvents,
    error::Result,
    exit_codes,
    output::{Format, Output, clean, column, moment, print_stderr},
};

const EXAMPLE_CHARS_MAX: usize = 100;
/// How many events are read to explain an empty result.
const SAMPLE_EVENTS: u32 = 100;
pub async fn run(out: Output, client: &mut Client, args: SearchEvents) -> Result<u8> {
    let request = SearchEventsRequest {
        class: args.class,
        condition: args.condition.unwrap_or_default(),
        within_ms: args.within,
        limit: args.limit,
        connections: args.connection,
    };
    let refanged = values::refang(&request.condition);
    if refanged != request.condition {
        crate::commands::warn(&[format!(
            "values that are compared with typed fields are refanged: {refanged}"
        )]);
    }
    let reply = client
        .call_within(view::SEARCH_TIMEOUT, Api::search_events, &request)
        .await?;
    let found = view::EventSearch::new(&reply);
    let (events, incomplete) = (&found.events, &found.incomplete);

    let mut table = String::new();
    if !events.is_empty() || out.format == Format::Csv {
        let texts = view::EVENT_COLUMNS.map(|(name, _)| column::text(name));
        let columns: Vec<_> = [column::time("time")]
            .into_iter()
            .chain(texts)
            .chain([column::text("severity")])
            .collect();
        let missing = if out.format == Format::Csv { "" } else { "-" };
        let rows: Vec<_> = events.iter().map(|event| row(event, missing)).collect();
        table = out.table(&columns, &rows);
    }
    let summary = match reply.truncated && incomplete.is_none() {
        true => format!(
            "These are the newest {}. There are more: raise --limit, or narrow the search.\n",
            events.len()
        ),
        false => format!("Found {} of {} searched.\n", events.len(), reply.searched),
    };
    out.list_within("", &table, &summary, &found)?;
    let Some(reason) = incomplete else {
        if events.is_empty() && reply.searched > 0 && request.connections.is_empty() {
            explain_empty_result(client, request).await;
        }
        return Ok(exit_codes::OK);
    };
    print_stderr(format!("The search is incomplete: {}", clean(reason)));
    Ok(exit_codes::INCOMPLETE)
}

/// A misspelled field finds nothing too. This is only advice, so its failure does not fail the search.
async fn explain_empty_result(client: &mut Client, mut request: SearchEventsRequest) {
    let condition = std::mem::take(&mut request.condition);
    request.limit = SAMPLE_EVENTS;
    let reply = client.call(Api::search_events, &request).await;
    if let (Ok(reply), Ok(condition)) = (reply, Condition::new(&condition, &Value::Null, &Value::Null)) {
        let sample = view::EventSearch::new(&reply).events;
        for warning in mismatches(&condition.requirement(), &sample) {
            print_stderr(format!("warning: {}", clean(&warning)));
        }
    }
}

/// Describes the fields that no event of the sample has, or has with the type that it is compared to.
fn mismatches(requirement: &Requirement<'_>, sample: &[Value]) -> Vec<String> {
    let test = match requirement {
        Requirement::All(parts) | Requirement::Any(parts) => {
            return parts.iter().flat_map(|part| mismatches(part, sample)).collect();
        }
        Requirement::Field(test) => test,
    };
    let field = test.path.join(".");
    let found: Vec<&Value> = sample
        .iter()
        .filter_map(|event| test.path.iter().try_fold(event, |value, name| value.get(name)))
        .collect();
    let has_type_of = |wanted: &Value| {
        found
            .iter()
            .any(|value| discriminant(*value) == discriminant(wanted))
    };
    match (found.first(), test.values()) {
        (None, _) if !sample.is_empty() => vec![format!(
            "the newest events have no `event.{field}`; `-o json` without --where shows their fields"
        )],
        (Some(example), Some(wanted)) if !wanted.iter().any(has_type_of) => vec![format!(
            "`event.{field}` is compared with another type; its values look like {:.EXAMPLE_CHARS_MAX$}",
            example.to_string()
        )],
        _ => Vec::new(),
    }
}

fn row(event: &Value, missing: &'static str) -> Vec<String> {
    let cells = view::event_cells(event).map(|cell| cell.unwrap_or(missing).to_owned());
    [engine::events::time_ms(event).map_or_else(|| missing.to_owned(), moment)]
        .into_iter()
        .chain(cells)
        .chain([triage::severity_of(event)
            .map_or(missing, triage::severity_name)
            .to_owned()])
        .collect()
}
