//! The list of runs.

use std::collections::BTreeSet;

use axum::{Router, extract::State, routing::get};
use catalogue::{CONTAIN_PROPOSE, CONTAIN_WATCH, TRACE_FOLLOW};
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
    ui::{self, form},
};

const LISTING: ui::Listing<'_, v1::Run> = ui::Listing {
    path: "runs",
    text: Some(("playbook, subject, status, person or id", |run| {
        let state = Vec::from_iter(badges(run).into_iter().map(|(_, words)| words)).join(" ");
        format!(
            "{} {} {} {} {state} {} {}",
            run.playbook,
            run.subject,
            ui::words(&run.status),
            ui::words(verdict(run)),
            run.requester,
            run.id
        )
    })),
    usual: "Newest",
    orders: &[
        ("Oldest", |a, b| a.created_at_ms.cmp(&b.created_at_ms)),
        ("Playbook", |a, b| a.playbook.cmp(&b.playbook)),
        ("Status", |a, b| a.status.cmp(&b.status)),
        ("Started by", |a, b| a.requester.cmp(&b.requester)),
    ],
};

pub fn routes() -> Router<Console> {
    Router::new().route("/runs", get(list))
}

pub fn table(runs: &[v1::Run]) -> Markup {
    let rows = html! {
        @for run in runs {
            tr {
                td.nowrap.prose { a href=(link::run(&run.id)) { strong { (run.playbook) } } }
                td.any { (run.subject) }
                td { (state(run)) (steps(run)) }
                td data-label="By" { (run.trigger.as_ref().map_or(ui::person(&run.requester), |_| "a trigger")) }
                td { (ui::ago(run.created_at_ms)) }
                td.nowrap data-label="Took" { @if run.ended_at_ms > 0 { (ui::span(run.ended_at_ms.saturating_sub(run.created_at_ms))) } }
                td { (ui::run(&run.id)) }
            }
        }
    };
    ui::table(
        &[
            "Playbook",
            "About",
            "Status",
            "Started by",
            "Started",
            "Took",
            "Run",
        ],
        rows,
    )
}

/// How far an active run has come.
fn steps(run: &v1::Run) -> Markup {
    let is_open = |step: &&v1::Step| {
        matches!(
            StepStatus::of(&step.status),
            StepStatus::Waiting | StepStatus::Running
        )
    };
    let ended = run.steps.len() - run.steps.iter().filter(is_open).count();
    html! { @if run.ended_at_ms == 0 { progress aria-label="Steps that have ended" max=(run.steps.len()) value=(ended) {} } }
}

/// Whether it only looks at hosts, for an incident or on a schedule. People find its result in the incident or on the host.
pub fn is_internal(run: &v1::Run) -> bool {
    let inquiries = [TRACE_FOLLOW.name, CONTAIN_PROPOSE.name, CONTAIN_WATCH.name];
    run.playbook == adhoc::check::regular::PLAYBOOK
        || run
            .steps
            .iter()
            .any(|step| inquiries.contains(&step.action.as_str()))
}

/// The badges of a run: its status, and what the status alone would hide.
pub fn state(run: &v1::Run) -> Markup {
    html! {
        (ui::outcome(&run.status, verdict(run))) " "
        @for (tone, words) in badges(run) { (ui::badge(tone, &words)) " " }
    }
}

/// A run's verdict. Hosts that were left out make a clean result incomplete.
pub fn verdict(run: &v1::Run) -> &str {
    let is_clean = !run.verdict.is_empty() && ui::Tone::of_run(&run.status, &run.verdict) == ui::Tone::Good;
    match is_clean && !run.left_out.is_empty() {
        true => "incomplete",
        false => &run.verdict,
    }
}

fn badges(run: &v1::Run) -> Vec<(ui::Tone, String)> {
    let mut all =
        Vec::from_iter((!run.waits.is_empty()).then(|| (ui::Tone::of("gated"), ui::words("gated"))));
    match RollbackStatus::of(&run.rollback) {
        RollbackStatus::NotAsked | RollbackStatus::Running | RollbackStatus::Nothing => {}
        RollbackStatus::Succeeded => all.push((ui::Tone::Plain, "rolled back".to_owned())),
        other => all.push((ui::Tone::of(other.as_str()), format!("rollback {other}"))),
    }
    all
}

async fn list(State(console): State<Console>, params: Params) -> Result<Page> {
    let (shown, playbook) = (params.text("show"), params.text("playbook"));
    let mut request = v1::ListRunsRequest {
        playbook: playbook.to_owned(),
        ..Default::default()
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
        "internal" => "cordon run list --internal",
        _ => "cordon run list",
    };
    // A run that is active or has failed is shown whoever started it.
    let has_internal = matches!(shown, "active" | "failed" | "internal") || !playbook.is_empty();
    request.with_internal = has_internal;
    let fetch = |before, limit| {
        let (console, request) = (&console, &request);
        let page = move |before_id| async move {
            let request = v1::ListRunsRequest {
                limit,
                before_id,
                ..request.clone()
            };
            let reply = console.client().call(Api::list_runs, &request).await?;
            let ids = Vec::from_iter(reply.runs.iter().map(|run| run.id.clone()));
            Ok((
                reply.runs.into_iter().zip(ids).collect(),
                !reply.next_before_id.is_empty(),
            ))
        };
        ui::without_internal(before, limit, move |run| !has_internal && is_internal(run), page)
    };
    let (runs, links) = LISTING.read(&params, "before", fetch).await?;
    let published = adhoc::library::list(&mut console.client()).await?.playbooks;
    let names = published
        .iter()
        .map(|one| one.name.as_str())
        .chain(runs.iter().map(|run| run.playbook.as_str()));
    let names = BTreeSet::from_iter(names.chain([playbook, ""]));
    let choices = Vec::from_iter(
        names
            .into_iter()
            .map(|name| (name, if name.is_empty() { "All" } else { name })),
    );
    let tab = |words, show| {
        (
            words,
            link::with("runs", &[("playbook", playbook), ("show", show)]),
            shown == show,
        )
    };
    let body = html! {
        (ui::tabs(&[tab("Newest", ""), tab("Active", "active"), tab("Failed", "failed"), tab("With internal runs", "internal")]))
        (form::filter("runs", "Show", html! {
            @if !shown.is_empty() { (form::hidden("show", shown)) }
            (form::select("Playbook", "playbook", playbook, &choices))
            (LISTING.controls(&params))
        }))
        @if runs.is_empty() {
            (LISTING.empty(&params, ui::empty("No runs here", html! {
                "Start a " a href="playbooks" { "playbook" } ", or " a href="ask" { "ask the fleet" } "."
            })))
        } @else {
            (table(&runs))
        }
        (links)
        @if !has_internal { p.muted { "Traces, proposals, watches and regular checks are internal, and left out here." } }
    };
    let command = format!("{command}{}", params.flags(&["playbook"]));
    Ok(Page::new(Section::Runs, "Runs", command, body).live_list(&params))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trace_and_regular_check_are_internal_but_a_response_is_not() {
        let runs = [
            ("trace", TRACE_FOLLOW.name),
            (adhoc::check::regular::PLAYBOOK, "host.check"),
            ("check", "host.check"),
            ("contain", "ssh_key.remove"),
        ];
        let runs = runs.map(|(playbook, action)| v1::Run {
            playbook: playbook.to_owned(),
            steps: vec![v1::Step {
                action: action.to_owned(),
                ..Default::default()
            }],
            ..Default::default()
        });
        assert_eq!(runs.each_ref().map(is_internal), [true, true, false, false]);
    }
}
