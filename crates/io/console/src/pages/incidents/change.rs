//! The forms that open and change incidents.

use axum::{
    extract::{Path, State},
    response::{IntoResponse, Response},
};
use client::Api;
use maud::html;
use proto::v1::{
    AcknowledgeIncidentRequest, AttachRunsRequest, ChangeIncidentReply, ChangeIncidentRequest,
    MergeIncidentsRequest, OpenIncidentRequest, SplitIncidentRequest,
};
use serde_json::{Map, json};

use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section, SeeOther},
    params::Params,
    state::Console,
    ui::{self, form},
};

pub(super) async fn open(State(console): State<Console>, form: Params) -> Result<Response> {
    let given = |name| form.has(name).then(|| form.text(name).to_owned());
    let request = OpenIncidentRequest {
        title: form.required("title")?.to_owned(),
        category: "other".to_owned(),
        description: given("description"),
        severity: given("severity"),
        hosts: form.words("hosts"),
        request_id: form::request_id(&form),
        ..OpenIncidentRequest::default()
    };
    Ok(done(console.client().call(Api::open_incident, &request).await?))
}

pub(super) async fn change(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<Response> {
    let client = &mut *console.client();
    let mut change = Map::new();
    for name in ["note", "owner", "severity", "verdict"] {
        change.extend(form.has(name).then(|| (name.to_owned(), form.text(name).into())));
    }
    if form.has("task") {
        change.insert("tasks".to_owned(), json!([form.text("task")]));
    }
    if form.has("done") {
        // By its text, because the cluster would take a number for the task that has this number as its text.
        let (number, tasks) = (
            form.number::<usize>("done")?,
            super::incident::get(client, &id).await?.tasks,
        );
        let task = tasks.iter().find(|task| task.number == number);
        let task = task
            .ok_or_else(|| Error::not_found(format!("there is no to-do {number}"), "reload the incident"))?;
        change.insert("done".to_owned(), json!([task.text]));
    }
    if change.is_empty() {
        return Err(Error::invalid("the form is empty", "go back and fill it in"));
    }
    let request = ChangeIncidentRequest {
        reopen_reason: String::new(),
        correction_json: String::new(),
        id,
        change_json: json!(change).to_string(),
        request_id: form::request_id(&form),
    };
    Ok(done(client.call(Api::change_incident, &request).await?))
}

pub(super) async fn reopen(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<Response> {
    let request = ChangeIncidentRequest {
        id,
        reopen_reason: form.required("reason")?.to_owned(),
        request_id: form::request_id(&form),
        ..ChangeIncidentRequest::default()
    };
    Ok(done(console.client().call(Api::change_incident, &request).await?))
}

pub(super) async fn attach_file(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<Response> {
    let file = form
        .file("file")?
        .ok_or_else(|| Error::invalid("no file was chosen", "go back and choose one"))?;
    let client = &mut *console.client();
    Ok(done(
        client::evidence::attach_file(client, &id, &file.name, &file.content).await?,
    ))
}

pub(super) async fn attach(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<Response> {
    let request = AttachRunsRequest {
        id,
        alert_id: String::new(),
        run_ids: vec![form.required("run")?.to_owned()],
        request_id: form::request_id(&form),
    };
    Ok(done(console.client().call(Api::attach_runs, &request).await?))
}

/// Without an incident, the alert opens one.
pub(super) async fn attach_alert(State(console): State<Console>, form: Params) -> Result<Response> {
    let client = &mut *console.client();
    let request = AttachRunsRequest {
        id: form.text("incident").to_owned(),
        run_ids: Vec::new(),
        request_id: form::request_id(&form),
        alert_id: form.required("alert")?.to_owned(),
    };
    Ok(done(client.call(Api::attach_runs, &request).await?))
}

pub(super) async fn acknowledge(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<Response> {
    let request = AcknowledgeIncidentRequest {
        id,
        request_id: form::request_id(&form),
    };
    Ok(done(
        console.client().call(Api::acknowledge_incident, &request).await?,
    ))
}

pub(super) async fn merge(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<Response> {
    let request = MergeIncidentsRequest {
        id,
        others: form.words("others"),
        request_id: form::request_id(&form),
    };
    Ok(done(console.client().call(Api::merge_incidents, &request).await?))
}

pub(super) async fn split(
    State(console): State<Console>,
    Path(id): Path<String>,
    form: Params,
) -> Result<Response> {
    let request = SplitIncidentRequest {
        id,
        selector: super::mutes::selector(&form),
        request_id: form::request_id(&form),
    };
    Ok(done(console.client().call(Api::split_incident, &request).await?))
}

/// Leads to the incident, by way of the cluster's warnings if it has any.
fn done(reply: ChangeIncidentReply) -> Response {
    let id = reply.incident.unwrap_or_default().id;
    if reply.warnings.is_empty() {
        return SeeOther(link::incident(&id)).into_response();
    }
    let body = html! {
        (ui::warnings(&reply.warnings))
        p { a.button.primary href=(link::incident(&id)) { "Go to " (id) } }
    };
    let command = ui::shell(["cordon", "incident", "show", &id]);
    Page::new(Section::Incidents, format!("{id} is saved"), command, body).into_response()
}
