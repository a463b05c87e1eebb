//! What people and runs did about an incident, as its report tells it.

use client::{Client, ErrorKind};
use maud::html;
use report::Overview;
use serde_json::Value;

use super::super::{parts::person, report::fetch};
use super::{Entry, Side};
use crate::{
    error::{Error, Result},
    link, ui,
};

/// The entries, and the number of those that the report had no room for. `has_steps` asks for each step of each run, and for
/// what Cordon has written into the incident by itself.
pub(super) async fn read(
    client: &mut Client,
    incident: &Overview,
    has_steps: bool,
) -> Result<(Vec<Entry>, u64)> {
    let text = fetch(client, &incident.id, "json", &["timeline"]).await?;
    let report: Value = serde_json::from_str(&text).map_err(|error| {
        Error::new(
            ErrorKind::Internal,
            format!("the report cannot be read: {error}"),
            "use the `cordon` of the cluster's version",
        )
    })?;
    let (rows, omitted) = match report.get("milestones").filter(|_| !has_steps) {
        Some(milestones) => (milestones, &report["omitted_milestones"]),
        None => (&report["timeline"], &report["omitted_rows"]["timeline"]),
    };
    let rows = rows
        .as_array()
        .into_iter()
        .flatten()
        .filter(|row| row["skipped"] != true && row["kind"] != "update");
    Ok((
        rows.map(|row| entry(incident, row)).collect(),
        omitted.as_u64().unwrap_or(0),
    ))
}

fn entry(incident: &Overview, row: &Value) -> Entry {
    // The report counts the incident's runs from 1.
    let run = (row["run"].as_u64()).and_then(|number| incident.runs.get((number as usize).checked_sub(1)?));
    let [by, text, kind] = ["by", "text", "kind"].map(|field| row[field].as_str().unwrap_or_default());
    let hosts = row["hosts"].as_array().into_iter().flatten();
    Entry {
        at_ms: row["at_ms"].as_u64().unwrap_or(0),
        side: Side::Response,
        label: match kind {
            "alert" => Some("alert"),
            "change" => Some("measure"),
            "undo" => Some("undone"),
            "problem" => Some("problem"),
            _ => None,
        },
        places: hosts.filter_map(Value::as_str).map(str::to_owned).collect(),
        text: [run.map_or("", |run| &run.playbook), by, text].join(" "),
        body: html! {
            p {
                @if !by.is_empty() { strong { (person(by)) } " " }
                (ui::short(text, 600))
                @if let Some(run) = run { " " a href=(link::run(&run.id.to_string())) { @if kind.is_empty() { (run.playbook) } @else { "See the run" } } }
            }
        },
    }
}
