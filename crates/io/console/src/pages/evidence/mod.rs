//! The evidence: a search, and downloads.

mod download;
mod file;
pub(super) mod mail;

use axum::{
    Router,
    extract::State,
    routing::{get, post},
};
use client::{Api, words::size};
use maud::{Markup, html};
use proto::v1::{EvidenceRecord, EvidenceSearch, ListEvidenceRequest};

pub(super) use self::download::attachment;
use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::{Params, number},
    state::Console,
    ui::{self, Tone, form},
};

const PATH: &str = "evidence";
const RECORDS_PER_CALL: u32 = 1_000;
/// The submitter of what the cluster keeps by itself.
pub(super) const CLUSTER: &str = "cluster/leader";

const LISTING: ui::Listing<'_, EvidenceRecord> = ui::Listing {
    path: PATH,
    text: None,
    usual: "Newest",
    orders: &[
        ("Oldest", |a, b| a.collected_at_ms.cmp(&b.collected_at_ms)),
        ("Largest", |a, b| b.size_bytes.cmp(&a.size_bytes)),
        ("Path", |a, b| a.path.cmp(&b.path)),
        ("Host", |a, b| a.agent_id.cmp(&b.agent_id)),
    ],
};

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
    let found = found(&console, &query).await;
    let body = html! {
        (form::filter(PATH, "Search", html! {
            div.grow { (form::search("Part of a path, or start of a hash", "text", query.text("text"))) }
            (form::text("Host", "host", query.text("host"), ""))
            @if query.has("run") { (form::text("Run", "run", query.text("run"), "")) }
            (LISTING.controls(&query))
            (form::checkbox("With Cordon's own files", ui::INTERNAL, query.has(ui::INTERNAL)))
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

/// Fitting records, each with the number of those up to it, and whether more follow.
async fn search(
    console: &Console,
    query: &Params,
    skip: String,
    limit: u32,
) -> Result<(Vec<(EvidenceRecord, String)>, bool)> {
    let request = ListEvidenceRequest {
        run_id: query.text("run").to_owned(),
        agent_id: query.text("host").to_owned(),
        skip: number(ui::SKIP, &skip)?,
        search: Some(EvidenceSearch {
            text: query.text("text").to_owned(),
            limit,
        }),
    };
    let page = console.client().call(Api::list_evidence, &request).await?;
    let numbers = (u64::from(request.skip) + 1..).map(|number| number.to_string());
    Ok((page.records.into_iter().zip(numbers).collect(), page.more))
}

/// Whether it is the rows of a task, the inventory of a check, the installer, or a record that the cluster keeps of an incident.
pub(super) fn is_internal(record: &EvidenceRecord) -> bool {
    match record.operator.as_str() {
        "" => {
            engine::lists::is_list_name(record.path.as_bytes())
                || record.path.split('/').next() == Some(catalogue::findings::CHECK)
        }
        operator => operator == CLUSTER || record.submission == proto::limits::INSTALLER_SUBMISSION,
    }
}

async fn found(console: &Console, query: &Params) -> Result<Markup> {
    let is_whole = [ui::INTERNAL, "text", "run"].iter().any(|field| query.has(field));
    let fetch = |skip, limit| {
        let count = if is_whole { limit } else { RECORDS_PER_CALL };
        let page = move |skip| search(console, query, skip, count);
        ui::without_internal(skip, limit, move |record| !is_whole && is_internal(record), page)
    };
    let (records, links) = LISTING.read(query, ui::SKIP, fetch).await?;
    Ok(html! {
        @if !records.is_empty() {
            (table(&records))
            (links)
        } @else if !links.0.is_empty() && !is_whole {
            (ui::empty("This part of the list has only Cordon's own files", html! { "Go on to the next page, or search for a path." }))
            (links)
        } @else if ["text", "host", "run", ui::SKIP].iter().any(|field| query.has(field)) {
            (ui::empty("No evidence fits.", html! { "Search for less, or " a href=(PATH) { "show all evidence" } "." }))
        } @else {
            (ui::empty("Nobody has collected a file yet.", html! { "Keep a file from the page of a " a href="hosts" { "host" } "." }))
        }
    })
}

pub(super) fn table(files: &[EvidenceRecord]) -> Markup {
    ui::table(
        &["File", "From", "Size", "Hash", "Run", "Kept"],
        html! {
            @for file in files {
                tr {
                    td.long.prose {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evidence_that_people_collected_or_submitted_is_not_internal() {
        for (operator, path, expected) in [
            ("", "host.query/rows.jsonl", true),
            ("", "host.check/inventory.json", true),
            (CLUSTER, "story.json", true),
            ("", "/var/log/app.jsonl", false),
            ("ann", "events.jsonl", false),
        ] {
            let record = EvidenceRecord {
                operator: operator.to_owned(),
                path: path.to_owned(),
                ..Default::default()
            };
            assert_eq!(is_internal(&record), expected, "{path}");
        }
    }
}
