//! Whether the intruder is out, the ways back, and the form that accepts one.

use axum::extract::{Path, State};
use client::Api;
use engine::command::attack::Correction;
use engine::state::incidents::{Containment, WayBack, WayState};
use maud::{Markup, html};
use proto::v1::ChangeIncidentRequest;
use report::Overview;
use serde_json::json;

use super::parts::{Part, Row};
use crate::{
    error::Result,
    link,
    page::SeeOther,
    params::Params,
    state::Console,
    ui::{self, Tone, form},
};

/// The ways on the first view of an incident.
const WAYS_SHOWN: usize = 6;

/// `state` is the name of a [`Containment`].
pub(super) fn badge(state: &str) -> Markup {
    let tone = match serde_json::from_value(json!(state)) {
        Ok(Containment::Contained) => Tone::Good,
        Ok(Containment::Returned | Containment::NotContained) => Tone::Bad,
        Ok(Containment::Unconfirmed) | Err(_) => Tone::Warn,
    };
    ui::badge(tone, &state.replace('_', " "))
}

pub(super) fn list(incident: &Overview) -> Part {
    let rows = incident.attack.ways_back.iter().map(|way| {
        let cells = html! { td.any { (describe(incident, way)) } td { (state(way)) } };
        Row::new(&[&way.text, &way.places().join(" "), way.status.as_str()], cells)
    });
    Part::new("Ways back", &["Way back", "State"], "None is known.", rows)
}

/// The ways that need attention. The others are only counted.
pub(super) fn card(incident: &Overview) -> Markup {
    let ways = &incident.attack.ways_back;
    let unsettled = Vec::from_iter(ways.iter().filter(|way| way.status.needs_attention()));
    let counts = [WayState::Closed, WayState::Accepted]
        .into_iter()
        .filter_map(|status| {
            let count = ways.iter().filter(|way| way.status == status).count();
            (count > 0).then(|| format!("{count} {}", status.as_str()))
        });
    let more =
        (unsettled.len() > WAYS_SHOWN).then(|| format!("{} more to settle", unsettled.len() - WAYS_SHOWN));
    let rest = Vec::from_iter(more.into_iter().chain(counts));
    let all = link::with(&link::incident(&incident.id), &[("view", "ways back")]);
    let body = html! {
        @if unsettled.is_empty() { p { "None is known to be open." } } @else {
            ul.ways { @for way in unsettled.iter().take(WAYS_SHOWN) { li { div { (describe(incident, way)) } (state(way)) } } }
        }
        @if !rest.is_empty() { p.muted { (rest.join(", ")) "." } }
    };
    html! {
        @if !ways.is_empty() {
            div #ways { (ui::card_with("Ways back", html! { a href=(all) { "All " (ways.len()) } }, body)) }
        }
    }
}

fn state(way: &WayBack) -> Markup {
    let tone = match way.status {
        WayState::Open => Tone::Bad,
        WayState::Unknown => Tone::Warn,
        WayState::Accepted => Tone::Plain,
        WayState::Closed => Tone::Good,
    };
    ui::badge(tone, way.status.as_str())
}

fn describe(incident: &Overview, way: &WayBack) -> Markup {
    let address = format!("{}/accept", link::incident(&incident.id));
    html! {
        (ui::short(&way.text, 400))
        div.way {
            @if !way.places().is_empty() { span { (ui::places(way.connection.as_ref(), &way.hosts)) } }
            @if let Some(accepted) = &way.accepted {
                span.muted { (accepted.by) ": " (ui::short(&accepted.reason, 400)) }
                (form::button(&address, "", "Withdraw", &[("way", &way.id), ("withdraw", "true")]))
            } @else if way.status.needs_attention() {
                span.muted { @if way.closed_by.is_empty() { "needs a person" } @else { "a plan can close it" } }
                details id={ "way-" (way.id) } {
                    summary { "Accept it" }
                    (form::post(&address, html! {
                        (form::hidden("way", &way.id))
                        (form::required("Why it is accepted", "reason", "What you did about it, or why it may stay open."))
                        button { "Accept in my name" }
                    }))
                }
            }
        }
    }
}

pub(super) async fn accept(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<SeeOther> {
    let ways = [form.required("way")?.to_owned()].into();
    let correction = match form.has("withdraw") {
        true => Correction::WithdrawAcceptance(ways),
        false => Correction::Accept {
            ways,
            reason: form.required("reason")?.to_owned(),
        },
    };
    let next = link::incident(&id);
    let request = ChangeIncidentRequest {
        reopen_reason: String::new(),
        id,
        change_json: String::new(),
        request_id: form::request_id(&form),
        correction_json: json!(correction).to_string(),
    };
    console.client().call(Api::change_incident, &request).await?;
    Ok(SeeOther(next))
}
