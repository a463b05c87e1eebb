//! Whether the intruder is out, the ways back, and the form that accepts one.

use axum::extract::{Path, State};
use client::Api;
use engine::command::attack::Correction;
use engine::state::incidents::{Containment, WayState};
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
    let address = format!("{}/accept", link::incident(&incident.id));
    let rows = incident.attack.ways_back.iter().map(|way| {
        let tone = match way.status {
            WayState::Open => Tone::Bad,
            WayState::Unknown => Tone::Warn,
            WayState::Accepted => Tone::Plain,
            WayState::Closed => Tone::Good,
        };
        let cells = html! {
            td.any {
                (ui::short(&way.text, 400)) div { (ui::places(way.connection.as_ref(), &way.hosts)) }
                @if let Some(accepted) = &way.accepted {
                    div.muted { (accepted.by) ": " (ui::short(&accepted.reason, 400)) }
                    (form::button(&address, "", "Withdraw", &[("way", &way.id), ("withdraw", "true")]))
                } @else if way.status.needs_attention() {
                    details.quick id={ "way-" (way.id) } {
                        summary { "Accept it" }
                        (form::post(&address, html! {
                            (form::hidden("way", &way.id))
                            (form::required("Why it is accepted", "reason", "What you did about it, or why it may stay open."))
                            button { "Accept in my name" }
                        }))
                    }
                }
            }
            td { (ui::badge(tone, way.status.as_str())) }
        };
        Row::new(&[&way.text, &way.places().join(" "), way.status.as_str()], cells)
    });
    Part::new("Ways back", &["Way back", "State"], "None is known.", rows)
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
        id,
        change_json: String::new(),
        request_id: form::request_id(&form),
        correction_json: json!(correction).to_string(),
    };
    console.client().call(Api::change_incident, &request).await?;
    Ok(SeeOther(next))
}
