//! The forms that correct the steps of the attack, and trace it again.

use axum::extract::{Path, State};
use client::Api;
use engine::Timestamp;
use engine::command::attack::{AddedStep, Correction};
use maud::{Markup, html};
use proto::v1::ChangeIncidentRequest;
use report::Overview;
use serde_json::{Map, json};

use super::super::incident;
use crate::{
    error::{Error, Result},
    link,
    page::SeeOther,
    params::Params,
    start::{self, Proposal},
    state::Console,
    ui::{self, form},
};

pub(super) fn forms(incident: &Overview, target: &str) -> Markup {
    html! {
        @for (id, text) in &incident.attack.innocent {
            div.row { span { "Innocent: " (ui::prose(&ui::short(text, 400))) } (form::button(target, "quiet", "Take the mark back", &[("not_innocent", id)])) }
        }
        (ui::folded("Add a step that the logs do not show", form::post(target, html! {
            (form::required("What the intruder did", "text", ""))
            (form::required("Host", "host", "Its id, such as `web-1`."))
            (form::required("Time", "at", &form::type_hint("timestamp")))
            (form::text("Account", "account", "", "If you know it."))
            (form::text("Address that they came from", "address", "", "If you know it."))
            button.primary { "Add the step" }
        })))
    }
}

pub async fn correct(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<SeeOther> {
    let client = &mut *console.client();
    let correction = if form.has("innocent") {
        let attack = incident::get(client, &id).await?.attack;
        let found = attack
            .steps()
            .into_iter()
            .find(|(_, step)| step.id == form.text("innocent"));
        let (_, step) = found
            .ok_or_else(|| Error::not_found("the story no longer has this step", "reload the incident"))?;
        Correction::Innocent {
            step: step.id.clone(),
            text: step.text.clone(),
        }
    } else if form.has("not_innocent") {
        Correction::NotInnocent(form.text("not_innocent").to_owned())
    } else {
        Correction::Add(added_step(&form)?)
    };
    let next = link::with(&link::incident(&id), &[("view", "timeline")]);
    let request = ChangeIncidentRequest {
        reopen_reason: String::new(),
        id,
        change_json: String::new(),
        request_id: form::request_id(&form),
        correction_json: json!(correction).to_string(),
    };
    client.call(Api::change_incident, &request).await?;
    Ok(SeeOther(next))
}

fn added_step(form: &Params) -> Result<AddedStep> {
    let wrong = |field: &str, kind: &str| {
        Error::invalid(
            format!("`{}` cannot be read", form.text(field)),
            form::type_hint(kind),
        )
    };
    let at_ms = form
        .required("at")?
        .parse()
        .ok()
        .and_then(|at: jiff::Timestamp| u64::try_from(at.as_millisecond()).ok());
    let address = form
        .has("address")
        .then(|| form.text("address").parse::<std::net::IpAddr>());
    Ok(AddedStep {
        host: form
            .required("host")?
            .parse()
            .map_err(|_| wrong("host", "host"))?,
        at: Timestamp(at_ms.ok_or_else(|| wrong("at", "timestamp"))?),
        text: form.required("text")?.to_owned(),
        account: form.has("account").then(|| form.text("account").to_owned()),
        address: address
            .transpose()
            .map_err(|_| wrong("address", "ip"))?
            .map(|address| address.to_canonical().to_string()),
    })
}

pub async fn trace(State(console): State<Console>, Path(id): Path<String>) -> Result<SeeOther> {
    let job = adhoc::trace::job(Map::from_iter([("incident".to_owned(), json!(id))]))?;
    let proposal = Proposal {
        incident_id: id.clone(),
        then: link::incident(&id),
        ..Proposal::of_job(format!("Trace {id}"), ui::shell(["cordon", "trace", &id]), &job)
    };
    start::observe(&console, proposal).await
}
