//! The audit: who did what, the newest first.

use axum::{Router, extract::State, routing::get};
use client::{audit, timeline, view::AuditRecord};
use maud::{Markup, html};
use proto::v1::ListAuditRequest;

use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section},
    params::{self, Params},
    state::Console,
    ui::{self, form},
};

const PATH: &str = "audit";
/// The fields of the filter. The command has a flag of the same name for each.
const FILTERS: [&str; 5] = ["person", "host", "action", "run", "since"];
const SPANS: [(&str, &str); 5] = [
    ("", "Any time"),
    ("1h", "Last hour"),
    ("24h", "Last day"),
    ("7d", "Last 7 days"),
    ("30d", "Last 30 days"),
];

const RECORDS_PER_CALL: u32 = 500;

pub fn routes() -> Router<Console> {
    Router::new().route("/audit", get(show))
}

async fn show(State(console): State<Console>, query: Params) -> Page {
    let found = found(&console, &query).await;
    let body = html! {
        (form::filter(PATH, "Search", html! {
            (form::text("Person", "person", query.text("person"), ""))
            (form::text("Host", "host", query.text("host"), ""))
            (form::text("Action", "action", query.text("action"), ""))
            (form::select("Time", "since", query.text("since"), &SPANS))
            @if query.has("run") { (form::text("Run", "run", query.text("run"), "")) }
            (listing(PATH).controls(&query))
            (routine_control(&query))
        }))
        (found.unwrap_or_else(|error| error.notice()))
    };
    let command = ui::shell(["cordon", "audit", "list"]) + &query.flags(&FILTERS);
    Page::new(Section::Audit, "Audit", command, body)
}

async fn found(console: &Console, query: &Params) -> Result<Markup> {
    let since_ms = match query.text("since") {
        "" => 0,
        span => {
            let span_ms = values::parse_duration(span)
                .map_err(|error| Error::invalid(error.to_string(), "write 24h or 7d"))?;
            program::now_ms().saturating_sub(span_ms)
        }
    };
    let filter = ListAuditRequest {
        person: query.text("person").to_owned(),
        host: query.text("host").to_owned(),
        action: query.text("action").to_owned(),
        run_id: query.text("run").to_owned(),
        since_ms,
        ..ListAuditRequest::default()
    };
    let (records, links) = read(console, &filter, PATH, query).await?;
    Ok(html! {
        @if records.is_empty() {
            (ui::empty("No record fits.", html! { "Search for less, or " a href=(PATH) { "show all records" } "." }))
        } @else {
            (table(&records))
        }
        (links)
    })
}

/// How a list of records at this path is searched and sorted.
pub(super) fn listing(path: &str) -> ui::Listing<'_, AuditRecord> {
    ui::Listing {
        path,
        text: Some(("words", |record| {
            let (who, detail) = (record.who(), timeline::in_words(record));
            format!(
                "{who} {} {} {} {detail}",
                record.verb, record.action, record.subject
            )
        })),
        usual: "Newest",
        orders: &[
            ("Oldest", |a, b| a.sequence.cmp(&b.sequence)),
            ("Who", |a, b| a.who().cmp(&b.who())),
            ("What", |a, b| (&a.verb, &a.action).cmp(&(&b.verb, &b.action))),
            ("About", |a, b| a.subject.cmp(&b.subject)),
        ],
    }
}

/// The page of records that the query asks for, and the links to other pages.
pub(super) async fn read(
    console: &Console,
    filter: &ListAuditRequest,
    path: &str,
    query: &Params,
) -> Result<(Vec<AuditRecord>, Markup)> {
    // Whoever asks for a run, an action or words gets every record.
    let is_whole = [ui::INTERNAL, "run", "action", ui::SEARCH]
        .iter()
        .any(|field| query.has(field));
    let fetch = |before, limit: u32| {
        let count = if is_whole { limit + 1 } else { RECORDS_PER_CALL };
        let page = move |before: String| async move {
            let filter = ListAuditRequest {
                before_sequence: params::number("before", &before)?,
                ..filter.clone()
            };
            let page = audit::newest(&mut console.client(), count, &filter)
                .await?
                .records;
            let rows = page
                .iter()
                .rev()
                .map(|record| (AuditRecord::new(record), record.sequence.to_string()));
            Ok((rows.collect(), page.len() >= count as usize))
        };
        ui::without_internal(before, limit, move |record| !is_whole && is_routine(record), page)
    };
    listing(path).read(query, "before", fetch).await
}

/// Whether it only records the progress of a run that reads, or a file that the cluster keeps for itself.
fn is_routine(record: &AuditRecord) -> bool {
    let reads =
        catalogue::find(&record.action).is_some_and(|action| action.impact == catalogue::Impact::Observe);
    match record.verb.as_str() {
        "task.assign" | "task.start" | "task.end" | "evidence.custody" => reads,
        "evidence.handed_in" => record.detail.value()["operator"] == super::evidence::CLUSTER,
        "step.end" => reads || record.action.is_empty(),
        "run.start" | "run.end" => record.person == engine::Actor::Leader.to_string(),
        _ => false,
    }
}

/// The control that shows the records which [`read`] leaves out.
pub(super) fn routine_control(query: &Params) -> Markup {
    form::checkbox(
        "With routine records: steps that only read, and Cordon's own runs and files",
        ui::INTERNAL,
        query.has(ui::INTERNAL),
    )
}

pub(super) fn table(records: &[AuditRecord]) -> Markup {
    let rows = html! {
        @for record in records {
            tr {
                td { (ui::time(record.at_ms)) }
                td { (ui::short(&who(record), 80)) }
                td { span.mono { (record.verb) } @if !record.action.is_empty() { " " span.muted { (record.action) } } }
                td { (subject(record)) }
                td.wide.prose { (ui::short(&timeline::in_words(record), 300)) }
            }
        }
    };
    ui::table(&["Time", "Who", "What", "About", "Detail"], rows)
}

/// The person, unless Cordon acted for nobody.
fn who(record: &AuditRecord) -> String {
    match record.person == engine::Actor::Leader.to_string() {
        true => ui::person(&record.person).to_owned(),
        false => record.who().replace("operator/", ""),
    }
}

fn subject(record: &AuditRecord) -> Markup {
    let subject = record.subject.as_str();
    match record.verb.split('.').next() {
        _ if subject.len() == 36
            && subject.matches('-').count() == 4
            && !record.verb.starts_with("cluster") =>
        {
            html! { span.nowrap { "run " (ui::run(subject)) } }
        }
        Some("incident") => html! { a.nowrap href=(link::incident(subject)) { (subject) } },
        Some("agent") => ui::host(subject),
        Some("evidence") if subject.len() == 64 => super::evidence::link_to(subject),
        _ => html! { (ui::short(subject, 32)) },
    }
}
