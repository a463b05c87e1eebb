//! The story of an incident: why it ranks here, what to do next, and its alerts.

use maud::{Markup, html};
use report::Overview;
use triage::{Story, StoryRow};

use super::drawing;
use crate::{
    link,
    ui::{self, Tone, form},
};

/// The hosts or mutes that the next actions name.
const OFFERED: usize = 3;
const BAR_WIDTH: u64 = 96;
const MARK_WIDTH: u64 = 4;

pub(super) fn show(incident: &Overview, story: &Story) -> Markup {
    let shown = &story.rows[..story.rows.len().min(ui::ROWS as usize)];
    let all = html! {
        span.muted { (story.alerts) " in all" }
        @if shown.len() < story.rows.len() {
            a href=(link::with(&link::incident(&incident.id), &[("view", "alerts")])) { "All " (story.rows.len()) " rows" }
        }
    };
    html! {
        (ui::card_with("Alerts by rule and time", all, html! { div.narrow { (alerts(incident, story, shown)) } }))
        (reasons(story))
    }
}

/// What the alerts name, and what can be done about it.
pub(super) fn aside(incident: &Overview, story: &Story) -> Markup {
    html! {
        (ui::card(if incident.verdict.is_some() { "After the verdict" } else { "Look closer" }, next_actions(incident, story)))
        (drawing::draw(story))
    }
}

pub(super) fn reasons(story: &Story) -> Markup {
    let reasons = html! {
        @for reason in &story.reasons {
            tr { td.number { strong { "+" (reason.points) } } td.any { (ui::short(&reason.text, 400)) } }
        }
    };
    ui::card_with(
        "Why it ranks here",
        html! { strong { "Score " (story.score) } },
        ui::table(&["Points", "Reason"], reasons),
    )
}

pub(super) fn alerts(incident: &Overview, story: &Story, rows: &[StoryRow]) -> Markup {
    let x = |at_ms: u64| {
        (at_ms - story.first_ms) * (BAR_WIDTH - MARK_WIDTH) / (story.last_ms - story.first_ms).max(1)
    };
    let split = format!("{}/split", link::incident(&incident.id));
    let rows = html! {
        @for row in rows {
            tr {
                td.wide.prose {
                    (ui::short(&row.title, 200))
                    div.muted { (ui::short(&row.product, 40)) @for tactic in &row.tactics { " · " (ui::words(tactic)) } }
                }
                td { (ui::status(&row.severity)) }
                td { (ui::short(&row.place, 40)) }
                td.nowrap { (row.alerts) "×" }
                td {
                    (ui::time(row.first_ms))
                    div { svg.bar aria-hidden="true" {
                        rect.busy x=(x(row.first_ms)) width=(x(row.last_ms) - x(row.first_ms) + MARK_WIDTH) height="6" {}
                    } }
                }
                td.nowrap {
                    @if row.may_suggest_mute() { a.button.quiet href=(mute_link(row)) { "Mute" } }
                    @if incident.verdict.is_none() && story.rows.len() > 1 {
                        (form::button(&split, "quiet", "Split off", &row.selector_fields()))
                    }
                }
            }
        }
    };
    ui::table(&["Rule", "Severity", "About", "Alerts", "First", "Actions"], rows)
}

/// The badge of `P1` to `P4`.
pub(super) fn priority(priority: Option<&str>) -> Markup {
    match priority {
        None => html! {},
        Some(word @ "P1") => ui::badge(Tone::Bad, word),
        Some(word @ "P2") => ui::badge(Tone::Warn, word),
        Some(word) => ui::badge(Tone::Plain, word),
    }
}

fn next_actions(incident: &Overview, story: &Story) -> Markup {
    match incident.verdict.map(|verdict| verdict.as_str()) {
        Some("false_positive" | "benign") if !story.rows_to_mute().is_empty() => html! {
            p { "A mute keeps such alerts out of the queue. You first see what it would have hidden." }
            ul { @for row in story.rows_to_mute().into_iter().take(OFFERED) {
                li { a href=(mute_link(row)) { "Mute " (ui::short(&row.title, 80)) } " " span.muted { (ui::short(&row.place, 40)) } }
            } }
        },
        Some(_) => html! { p { "It is closed. Check what is still " a href="active" { "in force" } "." } },
        None => html! {
            div.actions {
                @for host in incident.hosts.iter().take(OFFERED) {
                    a.button href=(link::with(&link::host(host.as_str()), &[("incident", &incident.id)])) { "Examine or isolate " (host.as_str()) }
                }
                a.button href=(link::with("ask", &[("incident", &incident.id)])) { "Ask the fleet" }
            }
            @if incident.hosts.is_empty() { p.muted { "Its alerts name no host that has an agent, so there is none to examine or isolate." } }
        },
    }
}

fn mute_link(row: &StoryRow) -> String {
    link::with("mutes/new", &row.selector_fields())
}

/// How the rows of [`alerts`] are searched and sorted.
pub(super) fn listing(path: &str) -> ui::Listing<'_, StoryRow> {
    ui::Listing {
        path,
        text: Some(("rule, product or host", |row| {
            format!("{} {} {} {}", row.title, row.product, row.place, row.severity)
        })),
        usual: "Usual order",
        orders: &[
            ("Newest", |a, b| b.last_ms.cmp(&a.last_ms)),
            ("Most alerts", |a, b| b.alerts.cmp(&a.alerts)),
            ("About", |a, b| a.place.cmp(&b.place)),
        ],
    }
}
