//! The hosts, filtered by name, labels and state.

mod host;
mod quick;
mod standing;

use adhoc::hosts::LabelTest;
use axum::{
    Router,
    extract::State,
    routing::{get, post},
};
use client::{Api, view::Agent};
use maud::{Markup, html};
use proto::v1;

use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, Tone, form},
};

const PATH: &str = "hosts";
const LABELS_SHOWN: usize = 6;
const STATES: [(&str, &str); 6] = [
    ("", "Any"),
    ("online", "Online"),
    ("offline", "Offline"),
    ("isolated", "Isolated"),
    ("problem", "With a problem"),
    ("revoked", "Revoked"),
];

const LISTING: ui::Listing<'_, Agent> = ui::Listing {
    path: PATH,
    text: None,
    usual: "Name",
    orders: &[
        ("Offline first", |a, b| a.online.cmp(&b.online)),
        ("Connected last", |a, b| {
            b.last_attached_ms.cmp(&a.last_attached_ms)
        }),
        ("Connected first", |a, b| {
            a.last_attached_ms.cmp(&b.last_attached_ms)
        }),
    ],
};

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/hosts", get(list))
        .route("/hosts/{id}", get(host::show))
        .route("/hosts/{id}/{action}", post(quick::plan))
}

async fn list(State(console): State<Console>, query: Params) -> Page {
    let found = found(&console, &query).await;
    let body = html! {
        (form::filter(PATH, "Filter", html! {
            (form::text("Name or address", "name", query.text("name"), ""))
            (form::text("Labels, such as role=web", "select", query.text("select"), ""))
            (form::select("State", "state", query.text("state"), &STATES))
            (LISTING.controls(&query))
        }))
        (found.unwrap_or_else(|error| error.notice()))
    };
    let mut command = format!("cordon agent list{}", query.flags(&["select"]));
    if let state @ ("online" | "isolated") = query.text("state") {
        command += &format!(" --{state}");
    }
    let ask = link::with("ask", &[("select", query.text("select"))]);
    Page::new(Section::Hosts, "Hosts", command, body)
        .actions(html! { a.button href=(ask) { "Ask the fleet" } })
}

async fn found(console: &Console, query: &Params) -> Result<Markup> {
    let (agents, links) = LISTING
        .read(query, "after", |after, limit| {
            search(console, query, after, limit)
        })
        .await?;
    let is_filtered = ["name", "select", "state", "after"]
        .iter()
        .any(|field| query.has(field));
    Ok(html! {
        @if !agents.is_empty() {
            (ui::table(
                &["Host", "State", "Labels", "System", "Address", "Last connected"],
                html! { @for agent in &agents { (row(agent)) } },
            ))
        } @else if is_filtered {
            (ui::empty("No host fits.", html! { "Change the filter, or " a href=(PATH) { "show all hosts" } "." }))
        } @else {
            (ui::empty("There is no host yet.", html! { code { "cordon agent installer" } " writes a script to run on each host." }))
        }
        (links)
    })
}

/// A page of fitting hosts, and the id after which the next page begins.
async fn search(
    console: &Console,
    query: &Params,
    after_id: String,
    limit: u32,
) -> Result<(Vec<Agent>, String)> {
    let tests = match query.text("select") {
        "" => Vec::new(),
        text => LabelTest::parse_all(text)?,
    };
    let labels = tests.into_iter().map(|test| v1::LabelTest {
        key: test.key,
        value: test.value.unwrap_or_default(),
        is_negated: test.is_negated,
    });
    let state = query.text("state");
    let (online_only, isolated_only) = (state == "online", state == "isolated");
    let request = v1::ListAgentsRequest {
        after_id,
        limit,
        online_only,
        isolated_only,
        search: Some(v1::AgentSearch {
            container: String::new(),
            name_part: query.text("name").to_owned(),
            labels: labels.collect(),
            state: if online_only || isolated_only { "" } else { state }.to_owned(),
        }),
    };
    let page = console.client().call(Api::list_agents, &request).await?;
    Ok((page.agents.iter().map(Agent::new).collect(), page.next_after_id))
}

fn row(agent: &Agent) -> Markup {
    let facts = agent.facts.value();
    let system = [&facts["os_version"], &facts["os"]].map(|fact| ui::value(fact, 32));
    html! {
        tr {
            td { strong { (ui::host(&agent.id)) } }
            td { div.row { (badges(agent)) } }
            td.wide.prose {
                @for (key, value) in agent.labels.iter().take(LABELS_SHOWN) {
                    span.label { (ui::short(&format!("{key}={value}"), 48)) } " "
                }
                @if agent.labels.len() > LABELS_SHOWN { span.muted { "and " (agent.labels.len() - LABELS_SHOWN) " more" } }
            }
            td.nowrap { (system.into_iter().find(|text| !text.is_empty()).unwrap_or_default()) }
            td.mono.nowrap { (ui::value(&facts["addresses"][0], 43)) }
            td { (ui::ago(agent.last_attached_ms)) }
        }
    }
}

fn badges(agent: &Agent) -> Markup {
    html! {
        @if agent.revoked { (ui::status("revoked")) }
        @else if agent.online { (ui::status("online")) }
        @else { (ui::status("offline")) }
        @if agent.isolation.is_some() { (ui::status("isolated")) }
        @if !agent.alarm.is_empty() { (ui::badge(Tone::Bad, "problem")) }
        @if agent.unconfirmed { (ui::badge(Tone::Plain, "unconfirmed")) }
    }
}
