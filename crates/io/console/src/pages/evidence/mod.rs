//! The evidence: a search, and downloads.

mod download;
mod file;
pub(super) mod mail;

use axum::{
    Router,
    extract::State,
    routing::{get, post},
};
use client::{Api, Client, words::size};
use maud::{Markup, html};
use proto::v1::{EvidenceRecord, EvidenceSearch, ListEvidenceRequest};

pub(super) use self::download::attachment;
use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, Tone, form},
};

const PATH: &str = "evidence";

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/evidence", get(list))
        .route("/evidence/export", post(download::export))
        .route("/evidence/{sha256}", get(file::show))
        .route("/evidence/{sha256}/download", post(download::file))
        .route("/evidence/{sha256}/verify", post(file::verify))
}

/// A link to evidence, by the start of its hash.
pub(super) fn link_to(sha256: &str) -> Markup {
    html! { a.mono.nowrap href=(link::evidence(sha256)) { (values::first_chars(sha256, 12)) } }
}

async fn list(State(console): State<Console>, query: Params) -> Page {
    let found = found(&mut console.client(), &query).await;
    let body = html! {
        (form::filter(PATH, "Search", html! {
            (form::text("Part of a path, or start of a hash", "text", query.text("text"), ""))
            (form::text("Host", "host", query.text("host"), ""))
            @if query.has("run") { (form::text("Run", "run", query.text("run"), "")) }
        }))
        (found.unwrap_or_else(|error| error.notice()))
    };
    let export = html! {
        @if query.has("run") { (form::button("evidence/export", "", "Export this run", &[("run", query.text("run"))])) }
        @else { a.button href="incidents?all=true" { "Export an incident" } }
    };
    let command = format!("cordon evidence list{}", query.flags(&["host", "run"]));
    Page::new(Section::Evidence, "Evidence", command, body).actions(export)
}

async fn found(client: &mut Client, query: &Params) -> Result<Markup> {
    let request = ListEvidenceRequest {
        run_id: query.text("run").to_owned(),
        agent_id: query.text("host").to_owned(),
        skip: query.number(ui::SKIP)?,
        search: Some(EvidenceSearch {
            text: query.text("text").to_owned(),
            limit: ui::ROWS,
        }),
    };
    let page = client.call(Api::list_evidence, &request).await?;
    let next = page
        .more
        .then(|| (request.skip as usize + page.records.len()).to_string());
    Ok(html! {
        @if !page.records.is_empty() {
            (table(&page.records))
            (ui::cursor(PATH, query, ui::SKIP, &next.unwrap_or_default()))
        }
        @else if ["text", "host", "run", ui::SKIP].iter().any(|field| query.has(field)) {
            (ui::empty("No evidence fits.", html! { "Search for less, or " a href=(PATH) { "show all evidence" } "." }))
        } @else {
            (ui::empty("There is no evidence yet.", html! { "Keep a file from the page of a " a href="hosts" { "host" } "." }))
        }
    })
}

fn table(files: &[EvidenceRecord]) -> Markup {
    ui::table(
        &["File", "From", "Size", "Hash", "Run", "Kept"],
        html! {
            @for file in files {
                tr {
                    td.long {
                        a.mono href=(link::evidence(&file.sha256)) { (ui::short(&file.path, 200)) }
                        @if file.quarantined { " " (ui::badge(Tone::Bad, "in quarantine")) }
                        @if file.changed_during_read { " " (ui::badge(Tone::Warn, "changed while read")) }
                    }
                    td {
                        @if !file.operator.is_empty() { (file.operator) span.muted { " for " (file.submission) } }
                        @else if !file.agent_id.is_empty() { (ui::host(&file.agent_id)) }
                    }
                    td.nowrap { (size(file.size_bytes)) }
                    td.mono.nowrap { (values::first_chars(&file.sha256, 12)) }
                    td { @if !file.run_id.is_empty() { (ui::run(&file.run_id)) } }
                    td { (ui::ago(file.collected_at_ms)) }
                }
            }
        },
    )
}
