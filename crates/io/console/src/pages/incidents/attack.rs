//! The attack behind an incident: its summary and path, its alarms, and the measures against it.

use client::{Client, ErrorKind};
use engine::state::incidents::WayStatus;
use maud::{Markup, PreEscaped, html};
use report::{MeasureStatus, Overview};

use super::parts::{Part, Row};
use crate::{
    error::Result,
    link,
    ui::{self, Tone, form},
};

/// The alarms above the page. The list of measures has the others.
const ALARMS_SHOWN: usize = 8;

/// The same sentences and the same drawing as in the report, which has escaped them.
pub(super) fn summary(incident: &Overview) -> Markup {
    html! {
        div.attack {
            dl { @for (label, text) in incident.summary() { dt { (label) } dd { (PreEscaped(text.html())) } } }
            @if let Some(drawing) = incident.attack.drawing() { (PreEscaped(drawing)) }
        }
    }
}

pub(super) fn card(incident: &Overview) -> Markup {
    let path = link::incident(&incident.id);
    let is_tracing = incident
        .runs
        .iter()
        .any(|run| run.playbook == "trace" && !run.status.is_end());
    let is_traced = incident.attack.sha256.is_some();
    let actions = html! {
        @if is_tracing { (ui::badge(Tone::Busy, "tracing")) }
        @else { (form::button(&format!("{path}/trace"), "", if is_traced { "Trace again" } else { "Trace it" }, &[])) }
    };
    let body = html! {
        @if is_traced { (summary(incident)) }
        @else { p.muted { "A trace asks the hosts how it began and where it went. It changes nothing." } }
    };
    html! { @if is_traced || !incident.hosts.is_empty() { (ui::card_with("What happened", actions, body)) } }
}

pub(super) fn alarms(incident: &Overview) -> Markup {
    let alarms = incident.alarms();
    let body = html! {
        @for alarm in alarms.iter().take(ALARMS_SHOWN) { p { (PreEscaped(alarm.html())) } }
        @if alarms.len() > ALARMS_SHOWN { p { "There are " (alarms.len() - ALARMS_SHOWN) " more." } }
    };
    html! { @if !alarms.is_empty() { (ui::notice(Tone::Bad, body)) } }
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
            format!("{} {}", line.kind.as_str(), line.subject),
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
    let is_story = |label: &str| !["What was done", "What remains"].contains(&label);
    Ok(html! {
        section.card {
            p { a href=(link::incident(&incident.id)) { strong { (incident.id) ": " (ui::short(&incident.title, 120)) } } }
            @for (_, text) in incident.summary().iter().filter(|(label, _)| is_story(label)) { p { (PreEscaped(text.html())) } }
        }
    })
}
