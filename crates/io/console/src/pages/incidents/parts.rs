//! The lists of an incident.

use std::collections::BTreeSet;

use client::{Client, evidence::records, words::size};
use engine::state::incidents::EntryKind;
use maud::{Markup, html};
use proto::v1::ListEvidenceRequest;
use report::{Overview, observable_in_words};

use crate::{
    error::Result,
    link,
    pages::evidence::{is_internal, link_to},
    params::Params,
    ui::{self, Tone, form},
};

/// The newest runs whose files are listed with their hosts and paths. Those of older runs have only their hash.
const RUNS_READ_MAX: usize = 50;
const UNNAMED: &str = "a story, a plan or another file of the incident";

/// A row of a list.
pub(super) struct Row {
    /// What a search looks in. Unlike the cells, it is not shortened.
    pub text: String,
    pub cells: Markup,
}

impl Row {
    pub fn new(texts: &[&str], cells: Markup) -> Row {
        Row {
            text: texts.join(" "),
            cells,
        }
    }
}

pub(super) struct Part {
    pub title: &'static str,
    columns: &'static [&'static str],
    pub rows: Vec<Row>,
    /// What to do while there are no rows.
    advice: &'static str,
    /// The rows that the cluster did not name.
    pub unlisted: usize,
}

impl Part {
    pub fn new(
        title: &'static str,
        columns: &'static [&'static str],
        advice: &'static str,
        rows: impl Iterator<Item = Row>,
    ) -> Part {
        Part {
            title,
            columns,
            rows: rows.collect(),
            advice,
            unlisted: 0,
        }
    }

    /// All its rows, page by page.
    pub fn whole(&self, path: &str, query: &Params) -> Result<Markup> {
        let listing: ui::Listing<'_, (usize, &Row)> = ui::Listing {
            path,
            text: Some(("words", |(_, row)| row.text.clone())),
            usual: "Usual order",
            orders: &[("Reverse order", |a, b| b.0.cmp(&a.0))],
        };
        let list = listing.show(self.rows.iter().enumerate().collect(), query, |shown| {
            self.table(shown.iter().map(|&(_, row)| row))
        })?;
        Ok(ui::card(self.title, list))
    }

    /// Some of its rows.
    pub fn table<'a>(&self, rows: impl IntoIterator<Item = &'a Row>) -> Markup {
        html! {
            @if self.rows.is_empty() { p.muted { (ui::prose(self.advice)) } }
            @else { (ui::table(self.columns, html! { @for row in rows { tr { (row.cells) } } })) }
            @if self.unlisted > 0 { p.muted { "There are " (self.unlisted) " more than the cluster lists here." } }
        }
    }
}

pub(super) fn hosts(incident: &Overview) -> Part {
    let rows = incident.hosts.iter().map(|host| {
        let ask = link::with("ask", &[("hosts", host.as_str()), ("incident", &incident.id)]);
        Row::new(
            &[host.as_str()],
            html! { td { (ui::host(host.as_str())) } td { a href=(ask) { "Ask this host" } } },
        )
    });
    Part {
        unlisted: incident.hosts_total.saturating_sub(incident.hosts.len()),
        ..Part::new(
            "Hosts",
            &["Host", "Look closer"],
            "None is known to be affected.",
            rows,
        )
    }
}

pub(super) fn indicators(incident: &Overview) -> Part {
    let rows = incident.observables.iter().map(|seen| {
        let cells = html! {
            td.muted { (observable_in_words(&seen.kind)) }
            td.any { span.mono { (ui::short(&seen.value, 300)) } @if let Some(name) = &seen.name { " " span.muted { (ui::short(name, 200)) } } }
        };
        Row::new(&[&seen.kind, &observable_in_words(&seen.kind), &seen.value, seen.name.as_deref().unwrap_or_default()], cells)
    });
    Part::new(
        "Indicators",
        &["Kind", "Value"],
        "None yet. Playbooks add them with `incident.update`.",
        rows,
    )
}

/// The open ones first.
pub(super) fn tasks(incident: &Overview) -> Part {
    let mut tasks = Vec::from_iter(&incident.tasks);
    tasks.sort_by_key(|task| task.done_by.is_some());
    let path = link::incident(&incident.id);
    let rows = tasks.into_iter().map(|task| {
        let cells = html! {
            td.any { (ui::prose(&ui::short(&task.text, 600))) }
            td {
                @if let Some(by) = &task.done_by { (ui::badge(Tone::Good, "done")) " " span.muted { (person(by)) } }
                @else { (form::button(&path, "", "Mark done", &[("done", &task.number.to_string())])) }
            }
        };
        match &task.done_by {
            Some(by) => Row::new(&[&task.text, "done", by], cells),
            None => Row::new(&[&task.text], cells),
        }
    });
    Part::new(
        "To-dos",
        &["To-do", "State"],
        "None yet. Add what is still to be done.",
        rows,
    )
}

/// The newest first.
pub(super) fn notes(incident: &Overview) -> Part {
    let entries = incident.timeline.iter().rev();
    let notes = entries.filter(|entry| entry.note().is_some());
    let rows = notes.map(|entry| {
        // A note that came with other changes is shown with them.
        let alone = entry.note().filter(|_| entry.facts().kind == EntryKind::Noted);
        let text = alone.unwrap_or(&entry.text);
        let cells = html! {
            td.any.lines { (values::shorten(text, 1000)) }
            td { (person(&entry.by)) br; span.muted { (ui::ago(entry.at_ms)) } }
        };
        Row::new(&[text, &entry.by], cells)
    });
    Part::new(
        "Notes",
        &["Note", "By"],
        "None yet. Write down what the next person must know.",
        rows,
    )
}

pub(super) async fn evidence(client: &mut Client, incident: &Overview) -> Result<Part> {
    let mut files = Vec::new();
    let runs_read = if incident.evidence_total > 0 {
        RUNS_READ_MAX
    } else {
        0
    };
    for run in incident.runs.iter().rev().take(runs_read) {
        let request = ListEvidenceRequest {
            run_id: run.id.to_string(),
            ..ListEvidenceRequest::default()
        };
        files.extend(records(client, request).await?);
    }
    files.sort_by_key(is_internal);
    let known = BTreeSet::from_iter(files.iter().map(|file| file.sha256.as_str()));
    let others = incident
        .evidence
        .iter()
        .map(ToString::to_string)
        .filter(|sha256| !known.contains(sha256.as_str()));
    let others = others.map(|sha256| {
        Row::new(
            &[&sha256],
            html! { td colspan="3" { (link_to(&sha256)) " " span.muted { (UNNAMED) } } },
        )
    });
    let collected = files.iter().map(|file| {
        let cells = html! {
            td.any { a.mono href=(link::evidence(&file.sha256)) { (ui::short(&file.path, 200)) } }
            td { @if !file.agent_id.is_empty() { (ui::host(&file.agent_id)) } }
            td.nowrap { (size(file.size_bytes)) }
        };
        Row::new(&[&file.path, &file.agent_id, &file.sha256], cells)
    });
    let advice = "None yet. Keep a file from a host's page, or run `linux-triage`.";
    let mut part = Part::new(
        "Evidence",
        &["File", "Host", "Size"],
        advice,
        collected.chain(others),
    );
    part.unlisted = incident.evidence_total.saturating_sub(part.rows.len());
    Ok(part)
}

pub(super) fn person(actor: &str) -> Markup {
    match actor.strip_prefix("run/") {
        Some(run) => html! { "run " (ui::run(run)) },
        None => html! { (ui::short(actor.strip_prefix("operator/").unwrap_or(actor), 80)) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_of_tasks_has_their_whole_text_and_no_label_of_a_button() {
        let text = "<a> & b ".repeat(100);
        let mut incident = Overview::of(
            &engine::State::default(),
            &engine::state::incidents::Incident::default(),
            None,
        );
        incident.tasks = serde_json::from_value(serde_json::json!([{"number": 1, "text": text}])).unwrap();
        assert_eq!(tasks(&incident).rows[0].text, text);
    }
}
