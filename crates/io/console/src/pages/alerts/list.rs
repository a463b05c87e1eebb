//! The alerts, each with its incident.

use client::{Api, Client, view};
use maud::{Markup, html};
use proto::v1::{Alert, ListAlertsRequest};

use super::{PATH, SPANS, span_ms};
use crate::{
    error::Result,
    params::Params,
    ui::{self, Tone, form},
};

/// The newest alerts that are searched and sorted.
const READ_MAX: u32 = 1_000;
const SPAN_DEFAULT: &str = "7d";
pub const SPAN_MAX: &str = SPANS[SPANS.len() - 1].0;
const ENTITIES_SHOWN: usize = 3;

const LISTING: ui::Listing<'_, Alert> = ui::Listing {
    path: PATH,
    text: None,
    usual: "Newest",
    orders: &[
        ("Oldest", |a, b| a.number.cmp(&b.number)),
        ("Severity", |a, b| rank(b).cmp(&rank(a))),
        ("Host", |a, b| a.subject.cmp(&b.subject)),
        ("In no incident first", |a, b| {
            a.incident.is_some().cmp(&b.incident.is_some())
        }),
    ],
};

/// The content of the page, and its command.
pub(super) async fn show(client: &mut Client, query: &Params) -> (Markup, String) {
    let within = if query.has("within") {
        query.text("within")
    } else {
        SPAN_DEFAULT
    };
    let found = found(client, within, query).await;
    let content = html! {
        (form::filter(PATH, "Show", html! {
            div.grow { (form::search("Search for title, host, address or account", ui::SEARCH, query.text(ui::SEARCH))) }
            (form::select("Time", "within", within, &SPANS))
            (LISTING.controls(query))
        }))
        (found.unwrap_or_else(|error| error.notice()))
    };
    (content, ui::shell(["cordon", "alert", "list", "--since", within]))
}

async fn found(client: &mut Client, within: &str, query: &Params) -> Result<Markup> {
    let (alerts, gap) = read(client, within, query.text(ui::SEARCH)).await?;
    let (shown, links) = LISTING.arrange(alerts, query)?;
    Ok(html! {
        (ui::warnings(gap.as_slice()))
        @if shown.is_empty() {
            (LISTING.empty(query, ui::empty("No alert was found", html! {
                "Choose a longer time, or connect a " a href="alerts?view=senders" { "sender" } "."
            })))
        } @else {
            (table(&shown))
        }
        (links)
    })
}

/// The alerts of a span such as `7d` that have all these words, the newest first, and what was not read.
pub async fn read(client: &mut Client, within: &str, words: &str) -> Result<(Vec<Alert>, Option<String>)> {
    let request = ListAlertsRequest {
        since_ms: program::now_ms().saturating_sub(span_ms(within)?),
        limit: READ_MAX,
        ..ListAlertsRequest::default()
    };
    let mut reply = client
        .call_within(view::SEARCH_TIMEOUT, Api::list_alerts, &request)
        .await?;
    let cut = reply.more.then(|| {
        format!(
            "only the newest {} alerts were read: `cordon alert list` filters all of them",
            reply.alerts.len()
        )
    });
    reply.alerts.retain(|alert| {
        let incident = alert.incident.as_deref().unwrap_or_default();
        let names = alert.entities.join(" ");
        ui::has_words(
            &format!(
                "{} {} {} {names} {incident}",
                alert.title, alert.product, alert.subject
            ),
            words,
        )
    });
    Ok((reply.alerts, cut.or(reply.incomplete)))
}

pub fn table(alerts: &[Alert]) -> Markup {
    let columns = ["Alert", "Severity", "About", "Time", "Incident"];
    ui::table(&columns, html! { @for alert in alerts { (row(alert)) } })
}

fn row(alert: &Alert) -> Markup {
    let others = alert.entities.iter().filter(|name| **name != alert.subject);
    html! {
        tr {
            td.wide.prose { strong { (ui::short(&alert.title, 160)) } " " span.muted { (ui::short(&alert.product, 40)) } }
            td { (ui::status(&alert.severity)) }
            td.any {
                @for (at, name) in [&alert.subject].into_iter().chain(others).take(ENTITIES_SHOWN).enumerate() {
                    @if at > 0 { ", " }
                    a href=(crate::link::with("search", &[(ui::SEARCH, name)])) { (ui::short(name, 40)) }
                }
            }
            td { (ui::ago(alert.time_ms)) }
            td {
                @if let Some(id) = &alert.incident {
                    (ui::incident(id))
                } @else {
                    @if alert.mute.is_some() { a href="mutes" { (ui::badge(Tone::Plain, "muted")) } }
                    details id={ "alert-" (alert.number) } {
                        summary { "Put it in an incident" }
                        (form::post("incidents/attach-alert", html! {
                            (form::hidden("alert", &alert.number.to_string()))
                            (form::text("Incident", "incident", "", "Such as INC-7. Leave it empty to open a new one."))
                            button { "Attach the alert" }
                        }))
                    }
                }
            }
        }
    }
}

/// The id of its severity in OCSF.
fn rank(alert: &Alert) -> Option<u8> {
    (1..=6).find(|id| triage::severity_name(*id) == alert.severity)
}
