//! The attack behind an incident: its summary and path, its findings, and the measures against it.

use client::{Client, ErrorKind};
use engine::state::incidents::WayStatus;
use maud::{Markup, PreEscaped, html};
use report::{MeasureStatus, Overview};
use triage::Entity;

use super::parts::{Part, Row};
use crate::{
    error::Result,
    link,
    ui::{self, Tone, form},
};

/// Whether a trace has something to start from: a host, or an account at a provider.
pub(super) fn can_trace(incident: &Overview) -> bool {
    let rows = incident.story.iter().flat_map(|story| &story.rows);
    let mut entities = rows.flat_map(|row| row.subject.iter().chain(&row.entities));
    !incident.hosts.is_empty()
        || incident.attack.sha256.is_some()
        || entities.any(|entity| matches!(entity, Entity::Account(_)))
}

pub(super) fn is_tracing(incident: &Overview) -> bool {
    (incident.runs.iter()).any(|run| run.playbook == "trace" && !run.status.is_end())
}

/// The same sentences and the same drawing as in the report, which has escaped them. Empty without a trace.
pub(super) fn card(incident: &Overview) -> Markup {
    let path = link::incident(&incident.id);
    let actions = html! {
        @if is_tracing(incident) { (ui::badge(Tone::Busy, "tracing")) }
        @else { (form::button(&format!("{path}/trace"), "quiet", "Trace again", &[])) }
    };
    let body = html! {
        dl.story {
            @for (label, text) in incident.summary_of_attack() { dt { (label) } dd { (PreEscaped(text.html())) } }
            @if let Some(drawing) = incident.attack.drawing() { dt.drawn { "The path" } dd.drawn { (PreEscaped(drawing)) } }
        }
    };
    html! {
        @if incident.attack.sha256.is_some() { (ui::card_with("What happened", actions, body)) }
        @if let Some((label, text)) = incident.summary_of_certainty() { (ui::card(label, html! { p { (PreEscaped(text.html())) } })) }
    }
}

/// How the watch for a return stands. Empty before a plan has run.
pub(super) fn watch(incident: &Overview) -> Markup {
    html! { @if let Some(response) = &incident.attack.response { p.muted { (PreEscaped(response.watch().html())) } } }
}

/// The items of the containment and the incident's other measures. What does not hold comes first.
pub(super) fn measures(incident: &Overview) -> Part {
    let ways = incident
        .attack
        .response
        .iter()
        .flat_map(|response| &response.ways)
        .map(|way| {
            let tone = match way.status {
                WayStatus::Closed => Tone::Good,
                WayStatus::Expired => Tone::Plain,
                WayStatus::LeftOut | WayStatus::Unconfirmed => Tone::Warn,
                WayStatus::Lost | WayStatus::Failed | WayStatus::Lifted => Tone::Bad,
            };
            (
                tone,
                way.status_in_words(),
                way.text.clone(),
                Row::new(
                    &[&way.places().join(" ")],
                    ui::places(way.connection.as_ref(), &way.hosts),
                ),
            )
        });
    let others = incident.other_measures().map(|line| {
        let tone = match line.status {
            MeasureStatus::InForce => Tone::Good,
            MeasureStatus::Ordered => Tone::Plain,
            MeasureStatus::Lost => Tone::Bad,
        };
        let place = html! { @if line.is_on_host { (ui::host(&line.place)) } @else { (line.place) } };
        (
            tone,
            line.status.in_words(),
            line.in_words(),
            Row::new(&[&line.place], place),
        )
    });
    let mut all = Vec::from_iter(ways.chain(others));
    all.sort_by_key(|(tone, ..)| *tone != Tone::Bad);
    let rows = all.into_iter().map(|(tone, status, text, place)| {
        let cells = html! { td.any { (ui::short(&text, 400)) div { (place.cells) } } td { (ui::badge(tone, status)) } };
        Row::new(&[&text, &place.text, status], cells)
    });
    Part::new("Measures", &["Measure", "State"], "None is in force.", rows)
}

pub(super) fn findings(incident: &Overview) -> Part {
    let rows = incident.findings.iter().map(|one| {
        let cells = html! {
            td.any { (ui::status(one.severity.as_str())) " " (ui::short(&one.title, 200)) div.mono.muted { (ui::short(&one.place, 200)) } }
            td { (ui::host(&one.host)) div { a href=(link::run(&one.run.to_string())) { (ui::ago(one.checked_at_ms)) } } }
        };
        Row::new(&[one.severity.as_str(), &one.title, &one.place, &one.host], cells)
    });
    Part::new(
        "Findings",
        &["Finding", "Checked"],
        "No check of this incident has found anything.",
        rows,
    )
}

/// What an approver must know of the incident behind a request. Empty if the approver may not see the incident.
pub(in crate::pages) async fn for_approval(client: &mut Client, id: &str) -> Result<Markup> {
    let incident = match super::incident::get(client, id).await {
        Err(error) if matches!(error.0.kind, ErrorKind::Denied | ErrorKind::NotFound) => return Ok(html! {}),
        other => other?,
    };
    let story = incident
        .summary_of_attack()
        .into_iter()
        .chain(incident.summary_of_certainty());
    Ok(html! {
        section.card {
            p { a href=(link::incident(&incident.id)) { strong { (incident.id) ": " (ui::short(&incident.title, 120)) } } }
            @for (_, text) in story { p { (PreEscaped(text.html())) } }
        }
    })
}
