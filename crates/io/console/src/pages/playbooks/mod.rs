//! The published playbooks, and those of the library.

mod editor;
mod figures;
mod inputs;
mod playbook;

use axum::{
    Router,
    extract::State,
    routing::{get, post},
};
use client::Api;
use maud::html;
use proto::v1::{LibraryPlaybook, ListRunsRequest, ListTriggersRequest, PublishedPlaybook};

use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, Tone},
};

const PATH: &str = "playbooks";
/// The newest active runs that are searched for open requests.
const ACTIVE_RUNS_MAX: u32 = 200;

const LISTING: ui::Listing<'_, PublishedPlaybook> = ui::Listing {
    path: PATH,
    text: Some(("name or publisher", |one| {
        format!("{} {}", one.name, one.published_by)
    })),
    usual: "Name",
    orders: &[
        ("Newest", |a, b| b.published_at_ms.cmp(&a.published_at_ms)),
        ("Published by", |a, b| a.published_by.cmp(&b.published_by)),
    ],
};

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/playbooks", get(list))
        .route("/playbooks/{name}", get(playbook::show))
        .route("/playbooks/{name}/plan", post(inputs::plan))
        .route("/playbooks/{name}/edit", post(editor::submit))
}

async fn list(State(console): State<Console>, query: Params) -> Result<Page> {
    let client = &mut *console.client();
    let listed = adhoc::library::list(client).await?;
    let triggers = client
        .call(Api::list_triggers, &ListTriggersRequest::default())
        .await?
        .triggers;
    let request = ListRunsRequest {
        active_only: true,
        limit: ACTIVE_RUNS_MAX,
        ..Default::default()
    };
    let active = client.call(Api::list_runs, &request).await?.runs;
    let report = figures::fetch(client, "", figures::DAYS_DEFAULT).await;
    let figures_of = |name: &str| {
        Some(
            &report
                .as_ref()
                .ok()?
                .playbooks
                .iter()
                .find(|one| one.playbook == name)?
                .total,
        )
    };
    let (shown, links) = LISTING.arrange(listed.playbooks, &query)?;
    let own = html! {
        @if shown.is_empty() {
            (LISTING.empty(&query, ui::empty("No playbook is published.", html! { "Start one of the library, or publish your own: " code { "cordon playbook publish FILE" } })))
        } @else {
            (ui::table(&["Playbook", "Version", "Starts", "Runs in 30 days", "Failed", "Waiting for people", "Median time", "Accuracy", "Published"], html! {
                @for one in &shown {
                    @let is_armed = triggers.iter().any(|trigger| trigger.disabled_by.is_empty() && trigger.id.split('/').next() == Some(&one.name));
                    @let waiting = active.iter().filter(|run| run.playbook == one.name && !run.waits.is_empty()).count();
                    @let runs = |show| link::with("runs", &[("playbook", &one.name), ("show", show)]);
                    tr {
                        td.prose { strong { a.nowrap href=(link::playbook(&one.name)) { (one.name) } } }
                        td data-label="Version" { (one.version) }
                        td { @if is_armed { (ui::badge(Tone::Good, "by a trigger")) } @else { (ui::badge(Tone::Plain, "by hand")) } }
                        @if let Some(total) = figures_of(&one.name) {
                            td data-label="Runs" { a href=(runs("")) { (total.runs) } @if total.active > 0 { span.muted { ", " (total.active) " under way" } } }
                            td data-label="Failed" { @if total.failed > 0 { a.badge.bad href=(runs("failed")) { (total.failed) } } @else { "0" } }
                            td data-label="Waiting" { @if waiting > 0 { a.badge.warn href=(runs("active")) { (waiting) } } @else { "0" } }
                            td.nowrap data-label="Median" { (figures::median(total.duration.as_ref())) }
                            td data-label="Accuracy" { (total.accuracy_in_words()) }
                        } @else { td data-label="Runs" { @if report.is_ok() { "0" } } td {} td {} td {} td {} }
                        td.nowrap { (ui::ago(one.published_at_ms)) span.muted { " by " (one.published_by) } }
                    }
                }
            }))
            (links)
        }
    };
    let is_sought = |playbook: &&LibraryPlaybook| {
        !::playbook::library::INTERNAL.contains(&playbook.name.as_str())
            && ui::fits(&format!("{} {}", playbook.name, playbook.description), &query)
    };
    let library = ui::table(
        &["Playbook", "What it does", "Run it"],
        html! {
            @for LibraryPlaybook { name, description, .. } in listed.library.iter().filter(is_sought) {
                @let address = |view| link::with(&link::playbook(name), &[("version", playbook::LIBRARY), ("view", view)]);
                tr {
                    td { strong { a.nowrap href=(address("")) { (name) } } }
                    td.prose { (description) }
                    td { a.button href=(address("start")) { "Start" } }
                }
            }
        },
    );
    let body = html! {
        @if let Err(error) = &report { (error.notice()) }
        (LISTING.form(&query, ""))
        (ui::card("Published", own))
        (ui::card("Library", library))
    };
    Ok(Page::new(
        Section::Playbooks,
        "Playbooks",
        "cordon playbook list",
        body,
    ))
}
