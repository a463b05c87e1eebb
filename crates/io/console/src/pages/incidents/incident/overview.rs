//! The first view of an incident: the story and the open ways back, then the start of each other part.

use maud::{Markup, html};
use report::Overview;

use super::super::parts::{self, Part};
use super::super::{SEVERITIES, attack, story, ways};
use crate::{
    link,
    ui::{self, form},
};

/// The rows of each part.
const ROWS_SHOWN: usize = 6;

pub(super) fn show(incident: &Overview) -> Markup {
    let path = link::incident(&incident.id);
    let start = |part: Part, below: Markup| {
        let all = html! {
            @if part.rows.len() > ROWS_SHOWN {
                a href=(link::with(&path, &[("view", &part.title.to_lowercase())])) { "All " (part.rows.len()) }
            }
        };
        let rows = &part.rows[..part.rows.len().min(ROWS_SHOWN)];
        html! {
            @if !rows.is_empty() || !below.0.is_empty() {
                (ui::card_with(part.title, all, html! { @if !rows.is_empty() { (part.table(rows)) } (below) }))
            }
        }
    };
    let add = |summary: &str, label: &str, name: &str| {
        html! {
            details id=(name) {
                summary { (summary) }
                (form::post(&path, html! { (form::required(label, name, "")) button.primary { "Add " (name) } }))
            }
        }
    };
    // Once the attack is known, the alerts that led to it have their own tab.
    let alerts = incident
        .story
        .as_ref()
        .filter(|_| incident.attack.intrusion().is_none());
    html! {
        div.overview {
            div.stack {
                (attack::card(incident))
                @if !incident.description.is_empty() {
                    (ui::card("Description", html! { p.lines { (values::shorten(&incident.description, 4000)) } }))
                }
                @if let Some(all) = alerts { (story::show(incident, all)) }
                (start(attack::findings(incident), html! {}))
                (start(attack::measures(incident), attack::watch(incident)))
                (start(parts::indicators(incident), hunt(incident)))
                (start(parts::notes(incident), add("Write a note", "New note", "note")))
            }
            div.stack {
                (ways::card(incident))
                @if let Some(all) = alerts { (story::aside(incident, all)) }
                (start(parts::tasks(incident), add("Write a to-do", "New to-do", "task")))
                (start(parts::hosts(incident), html! {}))
                (ui::card("Details", html! { (details(incident, &path)) (manage(incident, &path)) }))
            }
        }
    }
}

fn details(incident: &Overview, path: &str) -> Markup {
    let text = |text: &Option<String>| html! { (values::shorten(text.as_deref().unwrap_or_default(), 1000)) };
    let report = |format| link::with(&format!("{path}/report"), &[("format", format)]);
    html! {
        (ui::facts(&[
            ("Owner", html! { (incident.owner.as_deref().unwrap_or("nobody")) }),
            ("Severity", html! { (incident.severity.as_str()) }),
            ("Category", html! { (incident.category.replace('_', " ")) }),
            ("Acknowledged by", text(&incident.acknowledged_by)),
            ("Opened", ui::time(incident.opened_at_ms)),
            ("Closed", ui::time(incident.closed_at_ms.unwrap_or(0))),
            ("Closed by", html! { @if let Some(by) = &incident.closed_by { (parts::person(by)) } }),
            ("Reason", text(&incident.verdict_reason)),
            // Another system wrote the address, so it is no link.
            ("Ticket", text(&incident.ticket_url.clone().or_else(|| incident.ticket.clone()))),
            ("Mirrored in", text(&Some(incident.mirror_names()))),
            ("Report as", html! { a href=(report("markdown")) { "Markdown" } ", " a href=(report("json")) { "JSON" } }),
        ]))
        @if incident.offered_total > 0 {
            p.muted { a href=(link::with(path, &[("view", "runs")])) { "Other runs on its hosts" } " may belong to this incident." }
        }
    }
}

fn manage(incident: &Overview, path: &str) -> Markup {
    html! {
        div {
            details #assign .quick {
                summary { "Change the owner or the severity" }
                (form::post(path, html! {
                    (form::text("Owner", "owner", incident.owner.as_deref().unwrap_or_default(), ""))
                    (form::select("Severity", "severity", incident.severity.as_str(), &SEVERITIES))
                    button.primary { "Save" }
                }))
            }
            details #merge .quick {
                summary { "Merge other incidents into this one" }
                (form::post(&format!("{path}/merge"), html! {
                    (form::required("Incidents", "others", "Such as INC-8, INC-9. Their ids lead here from then on."))
                    button.primary { "Merge" }
                }))
            }
        }
        (form::button("evidence/export", "", "Export evidence", &[("incident", &incident.id)]))
    }
}

/// A link to a hunt for the indicators that hosts can be searched for, if they fit an address.
fn hunt(incident: &Overview) -> Markup {
    const LIST_BYTES_MAX: usize = 4_000;
    let searchable = ["file", "ipv4-addr", "ipv6-addr", "domain-name", "url"];
    let values = incident
        .observables
        .iter()
        .filter(|seen| searchable.contains(&seen.kind.as_str()));
    let list = Vec::from_iter(values.map(|seen| seen.value.as_str())).join("\n");
    let address = link::with(
        "ask",
        &[
            ("view", "hunt"),
            ("incident", &incident.id),
            ("indicators", &list),
        ],
    );
    html! { @if (1..LIST_BYTES_MAX).contains(&list.len()) { p { a.button href=(address) { "Hunt for them" } } } }
}
