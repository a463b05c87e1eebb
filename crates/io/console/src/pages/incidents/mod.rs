//! The incidents, and the form that opens one.

mod attack;
mod change;
mod contain;
mod drawing;
mod incident;
mod mutes;
mod notices;
mod parts;
mod report;
mod story;
mod timeline;
mod ways;

use axum::{
    Router,
    extract::State,
    routing::{get, post},
};
use client::{Api, Client, words::plural};
use maud::{Markup, html};
use proto::v1::{IncidentSummary, ListIncidentsRequest};

pub(super) use self::attack::for_approval;
use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, form},
};

const PATH: &str = "incidents";
/// The newest open incidents that a form offers.
const OFFERED: u32 = 20;
const SEVERITIES: [(&str, &str); 6] = [
    ("informational", "Informational"),
    ("low", "Low"),
    ("medium", "Medium"),
    ("high", "High"),
    ("critical", "Critical"),
    ("fatal", "Fatal"),
];

const LISTING: ui::Listing<'_, IncidentSummary> = ui::Listing {
    path: PATH,
    text: Some(("title, owner, host or indicator", |one| {
        let known = [&one.priority, &one.reason, &one.owner, &one.verdict]
            .map(|text| text.as_deref().unwrap_or_default());
        format!(
            "{} {} {} {} {} {}",
            one.id,
            one.title,
            one.severity,
            one.status,
            known.join(" "),
            one.words_found.join(" ")
        )
    })),
    usual: "Usual order",
    orders: &[
        ("Score", |a, b| b.score.cmp(&a.score)),
        ("Alerts", |a, b| b.alerts.cmp(&a.alerts)),
        ("Newest", |a, b| b.opened_at_ms.cmp(&a.opened_at_ms)),
        ("Oldest", |a, b| a.opened_at_ms.cmp(&b.opened_at_ms)),
        ("Owner", |a, b| a.owner.cmp(&b.owner)),
    ],
};

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/incidents", get(list).post(change::open))
        .route("/incidents/new", get(new))
        .route("/incidents/{id}", get(incident::show).post(change::change))
        .route("/incidents/{id}/attach", post(change::attach))
        .route("/incidents/{id}/files", post(change::attach_file))
        .route("/incidents/{id}/reopen", post(change::reopen))
        .route("/incidents/{id}/acknowledge", post(change::acknowledge))
        .route("/incidents/attach-alert", post(change::attach_alert))
        .route("/incidents/{id}/trace", post(timeline::trace))
        .route("/incidents/{id}/steps", post(timeline::correct))
        .route("/incidents/{id}/propose", post(contain::propose))
        .route("/incidents/{id}/contain", get(contain::show).post(contain::plan))
        .route("/incidents/{id}/accept", post(ways::accept))
        .route("/incidents/{id}/merge", post(change::merge))
        .route("/incidents/{id}/split", post(change::split))
        .route("/notices", get(notices::list).post(notices::decide))
        .route("/mutes", get(mutes::list).post(mutes::add))
        .route("/mutes/new", get(mutes::preview))
        .route("/mutes/end", post(mutes::end))
        .route("/incidents/{id}/report", get(report::show))
}

/// The control that chooses the incident of a new run. It is empty while no incident is open.
pub(super) async fn choice(client: &mut Client, chosen: &str) -> Result<Markup> {
    let request = ListIncidentsRequest {
        limit: OFFERED,
        ..ListIncidentsRequest::default()
    };
    let open = client.call(Api::list_incidents, &request).await?.incidents;
    let words = Vec::from_iter(
        open.iter()
            .map(|one| format!("{}: {}", one.id, ui::short(&one.title, 60))),
    );
    let mut options = vec![("", "None")];
    options.extend(
        open.iter()
            .zip(&words)
            .map(|(one, words)| (one.id.as_str(), words.as_str())),
    );
    if options.iter().all(|(id, _)| *id != chosen) {
        options.push((chosen, chosen));
    }
    Ok(html! { @if options.len() > 1 { (form::select("In incident", "incident", chosen, &options)) } })
}

/// The newest open incident that has one of these runs. Empty: there is none.
pub(super) async fn of_runs(client: &mut Client, run_ids: &[&str]) -> Result<String> {
    let request = ListIncidentsRequest {
        limit: OFFERED,
        ..ListIncidentsRequest::default()
    };
    for open in client.call(Api::list_incidents, &request).await?.incidents {
        let runs = incident::get(client, &open.id).await?.runs;
        if runs
            .iter()
            .any(|run| run_ids.contains(&run.id.to_string().as_str()))
        {
            return Ok(open.id);
        }
    }
    Ok(String::new())
}

async fn list(State(console): State<Console>, query: Params) -> Result<Page> {
    let is_all = query.has("all");
    let fetch = |before, limit| {
        let request = ListIncidentsRequest {
            include_closed: is_all,
            by_priority: !is_all,
            find_words: query.text(ui::SEARCH).to_owned(),
            before,
            limit,
            ..ListIncidentsRequest::default()
        };
        let mut client = console.client();
        async move {
            let page = client.call(Api::list_incidents, &request).await?;
            let next = page
                .incidents
                .last()
                .filter(|_| page.more)
                .map(|last| last.id.clone());
            Ok((page.incidents, next.unwrap_or_default()))
        }
    };
    let (incidents, links) = LISTING.read(&query, "before", fetch).await?;
    let body = html! {
        (ui::tabs(&[("Open", PATH.to_owned(), !is_all), ("All", format!("{PATH}?all=true"), is_all)]))
        (LISTING.form(&query, "all"))
        @if incidents.is_empty() {
            (LISTING.empty(&query, ui::empty(if is_all { "There is no incident yet." } else { "No incident is open." }, html! {
                "Triage and playbooks open them from " a href="alerts" { "alerts" } ", or you can " a href="incidents/new" { "open one" } "."
            })))
        } @else {
            (queue(&incidents))
        }
        (links)
    };
    let command = if is_all {
        "cordon incident list --all"
    } else {
        "cordon incident list"
    };
    let open = html! { a.button.primary href="incidents/new" { "Open an incident" } };
    Ok(Page::new(Section::Incidents, "Incidents", command, body)
        .actions(open)
        .live_list(&query))
}

/// The table of incidents, here and on the first page.
pub(super) fn queue(incidents: &[IncidentSummary]) -> Markup {
    let rows = html! {
        @for incident in incidents {
            tr {
                td.nowrap { (urgency(incident)) }
                td.wide.prose {
                    strong { a href=(link::incident(&incident.id)) { (incident.id) ": " (ui::short(&incident.title, 200)) } }
                    div.meta {
                        (hosts(incident))
                        @if let Some(score) = incident.score {
                            span title=[incident.reason.as_deref()] { "Score " (score) ", " (plural(incident.alerts as u32, "alert")) }
                        }
                    }
                }
                td {
                    @if incident.verdict.is_none() && incident.acknowledged_by.is_none() {
                        (ui::badge(ui::Tone::Warn, "not acknowledged"))
                    } @else {
                        (ui::status(incident.verdict.as_ref().unwrap_or(&incident.status)))
                    }
                    @if let Some(state) = &incident.containment { " " (ways::badge(state)) }
                    @if incident.open_tasks > 0 { div.muted { (plural(incident.open_tasks, "open to-do")) } }
                }
                td { (incident.owner.as_deref().unwrap_or_default()) }
                td { (ui::ago(incident.opened_at_ms)) }
            }
        }
    };
    ui::table(&["Priority", "Incident", "Status", "Owner", "Opened"], rows)
}

/// Its priority, or else its severity.
pub(super) fn urgency(incident: &IncidentSummary) -> Markup {
    match incident.priority.as_deref() {
        // A closed incident is no longer urgent.
        word if incident.verdict.is_some() => ui::badge(ui::Tone::Plain, word.unwrap_or(&incident.severity)),
        None => ui::status(&incident.severity),
        priority => story::priority(priority),
    }
}

/// The first hosts of an open incident.
pub(super) fn hosts(incident: &IncidentSummary) -> Markup {
    let ids = incident.hosts.as_ref().map_or(&[][..], |hosts| &hosts.affected);
    html! { @if !ids.is_empty() { span { (ui::few_hosts(ids.iter().map(String::as_str), ids.len())) } } }
}

async fn new() -> Page {
    let form = form::post(
        PATH,
        html! {
            (form::required("Title", "title", "What you saw, in a few words."))
            (form::select("Severity", "severity", "medium", &SEVERITIES))
            (form::text("Hosts", "hosts", "", "Their names, with commas between them."))
            (form::area("Description", "description", "", ""))
            button.primary { "Open the incident" }
        },
    );
    Page::new(
        Section::Incidents,
        "Open an incident",
        "cordon incident open TITLE --host HOST",
        ui::card("What is known", form),
    )
}
