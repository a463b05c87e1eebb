//! The list of runs.

use axum::{Router, extract::State, routing::get};
use client::Api;
use client::view::{RollbackStatus, StepStatus};
use maud::{Markup, html};
use proto::v1;

use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui,
};

pub fn routes() -> Router<Console> {
    Router::new().route("/runs", get(list))
}

pub fn table(runs: &[v1::Run]) -> Markup {
    let rows = html! {
        @for run in runs {
            @let ended = run.steps.iter().filter(|step| !matches!(StepStatus::of(&step.status), StepStatus::Waiting | StepStatus::Running));
            tr {
                td.nowrap { a href=(link::run(&run.id)) { strong { (run.playbook) } } }
                td { (state(run)) }
                td.nowrap { (ended.count()) " of " (run.steps.len()) }
                td { (run.requester) }
                td { (ui::ago(run.created_at_ms)) }
                td { (ui::run(&run.id)) }
            }
        }
    };
    ui::table(
        &[
            "Playbook",
            "Status",
            "Steps ended",
            "Started by",
            "Started",
            "Run",
        ],
        rows,
    )
}

/// The badges of a run: its status, and what the status alone would hide.
pub fn state(run: &v1::Run) -> Markup {
    html! {
        (ui::status(&run.status))
        @if !run.waits.is_empty() { " " (ui::status("gated")) }
        @match RollbackStatus::of(&run.rollback) {
            RollbackStatus::NotAsked | RollbackStatus::Running | RollbackStatus::Nothing => {}
            RollbackStatus::Succeeded => { " " (ui::badge(ui::Tone::Plain, "rolled back")) }
            other => { " " (ui::badge(ui::Tone::of(other.as_str()), &format!("rollback {other}"))) }
        }
    }
}

async fn list(State(console): State<Console>, params: Params) -> Result<Page> {
    let shown = params.text("show");
    let mut request = v1::ListRunsRequest {
        limit: ui::ROWS,
        before_id: params.text("before").to_owned(),
        ..v1::ListRunsRequest::default()
    };
    let command = match shown {
        "active" => {
            request.active_only = true;
            "cordon run list --active"
        }
        "failed" => {
            request.statuses = vec!["failed".to_owned()];
            "cordon run list --status failed"
        }
        _ => "cordon run list",
    };
    let reply = console.client().call(Api::list_runs, &request).await?;
    let tab = |words, show| (words, link::with("runs", &[("show", show)]), shown == show);
    let page = |before: &str| params.link("runs", "before", before);
    let body = html! {
        (ui::tabs(&[tab("All", ""), tab("Active", "active"), tab("Failed", "failed")]))
        @if reply.runs.is_empty() {
            div.card {
                (ui::empty("No runs here", html! {
                    "Start a " a href="playbooks" { "playbook" } ", or " a href="ask" { "ask the fleet" } "."
                }))
            }
        } @else {
            (table(&reply.runs))
        }
        (ui::paging(
            params.has("before").then(|| page("")),
            (!reply.next_before_id.is_empty()).then(|| page(&reply.next_before_id)),
        ))
    };
    Ok(Page::new(Section::Runs, "Runs", command, body).live())
}
