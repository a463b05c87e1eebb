//! The first page: the queue of incidents, what waits for me, active runs, what is in force, and the cluster's health.

use axum::{Router, extract::State, routing::get};
use client::{
    Api,
    health::{self, Health},
    view,
};
use maud::{Markup, html};
use proto::v1;

use super::{active, approvals, runs};
use crate::{
    error::Result,
    page::{Page, Section},
    state::Console,
    ui::{self, Tone},
};

/// The most rows of each list.
const ROWS: usize = 6;
const QUEUE_ROWS: usize = 15;
/// The most requests, incidents and measures that are counted.
const COUNTED_MAX: u32 = 200;

pub fn routes() -> Router<Console> {
    Router::new().route("/", get(show))
}

async fn show(State(console): State<Console>) -> Result<Page> {
    let mut client = console.client();
    let request = v1::ListApprovalsRequest {
        limit: COUNTED_MAX,
        ..v1::ListApprovalsRequest::default()
    };
    let waiting = client.call(Api::list_approvals, &request).await?;
    let request = v1::ListIncidentsRequest {
        limit: COUNTED_MAX,
        by_priority: true,
        ..v1::ListIncidentsRequest::default()
    };
    let incidents = client.call(Api::list_incidents, &request).await?;
    let request = v1::ListRunsRequest {
        limit: ROWS as u32,
        active_only: true,
        ..v1::ListRunsRequest::default()
    };
    let running = client.call(Api::list_runs, &request).await?.runs;
    let request = v1::ListActiveRequest {
        limit: COUNTED_MAX + 1,
        lost_first: true,
        ..v1::ListActiveRequest::default()
    };
    let mut in_force = client.call(Api::list_active, &request).await?;
    let measures = in_force.measures.len() + in_force.left_out as usize;
    in_force.measures.truncate(ROWS);
    let in_force = view::Active::new(&in_force);
    let health = health::check(&mut client).await?;
    let request = v1::ListNoticesRequest {
        limit: ROWS as u32,
        ..v1::ListNoticesRequest::default()
    };
    // An older coordinator has no notices. The warnings of `health` count those of a newer one, whatever fails here.
    let unexplained = client.call(Api::list_notices, &request).await.unwrap_or_default();

    let (status, me) = (&health.status, client.identity().spiffe().id());
    let all = waiting.approvals.iter().map(view::Approval::new);
    let (mine, others): (Vec<_>, Vec<_>) = all.partition(|approval| approvals::is_for(approval, me));
    let count = |count: usize, has_more: bool| format!("{count}{}", if has_more { "+" } else { "" });
    let one_or_more = |count: usize, one, more| if count == 1 { one } else { more };
    let tone = |tone, is_on: bool| if is_on { tone } else { Tone::Plain };
    let online = format!("{} of {}", status.agents_online, status.agents_total);
    let more = |address: &str, words: &str| html! { a href=(address) { (words) } };
    let body = html! {
        (active::lost_notice(&in_force.measures))
        div.figures {
            (ui::figure(tone(Tone::Warn, !mine.is_empty()), count(mine.len(), waiting.next_before_id > 0), "waiting for you", "approvals"))
            (ui::figure(Tone::Plain, count(incidents.incidents.len(), incidents.more), one_or_more(incidents.incidents.len(), "open incident", "open incidents"), "incidents"))
            (ui::figure(Tone::Plain, status.runs_active, one_or_more(status.runs_active as usize, "active run", "active runs"), "runs?show=active"))
            (ui::figure(Tone::Plain, count(measures.min(COUNTED_MAX as usize), measures > COUNTED_MAX as usize), "in force", "active"))
            (ui::figure(tone(Tone::Warn, status.agents_online < status.agents_total), online, "hosts online", "hosts"))
        }
        @if status.agents_total == 0 {
            div.card {
                (ui::empty("No host has joined yet", ui::prose("`cordon agent installer` writes a script to run on each host.")))
            }
        }
        (ui::card_with("Open incidents", more("incidents", "All incidents"), html! {
            (ui::warnings(&Vec::from_iter(status.triage_warnings.iter().map(|warning| format!("Triage: {warning}")))))
            @if incidents.incidents.is_empty() {
                p.muted { "None is open. Alerts and playbooks open them, and " a href="incidents" { "so can you" } "." }
            } @else {
                (super::incidents::queue(&incidents.incidents[..incidents.incidents.len().min(QUEUE_ROWS)]))
            }
        }))
        @if !unexplained.notices.is_empty() {
            (ui::card_with("Noticed, and not explained", more("notices", "Decide about them"), html! {
                @for notice in &unexplained.notices { p { strong { (notice.host) } ": " (ui::short(&notice.summary, 300)) } }
            }))
        }
        (ui::card_with("Waiting for you", more("approvals", "All approvals"), html! {
            @if mine.is_empty() {
                p.muted {
                    "Nothing waits for you."
                    @if !others.is_empty() { " Waiting for others: " (others.len()) "." }
                }
            } @else {
                (approvals::table(first(&mine), me))
            }
        }))
        (ui::card_with("Active runs", more("runs", "All runs"), html! {
            @if running.is_empty() {
                p.muted { "Nothing runs. Start a " a href="playbooks" { "playbook" } ", or " a href="ask" { "ask the fleet" } "." }
            } @else {
                (runs::table(&running))
            }
        }))
        (ui::card_with("In force", more("active", "All that is in force"), html! {
            @if measures == 0 {
                p.muted { "No host is isolated, and nothing is blocked or disabled." }
            } @else {
                (active::table(&in_force.measures))
            }
        }))
        (ui::card_with("Health", more("cluster", "The cluster"), problems(&health)))
    };
    Ok(Page::new(Section::Home, "Home", "cordon status", body).live())
}

fn first<T>(all: &[T]) -> &[T] {
    &all[..all.len().min(ROWS)]
}

fn problems(Health { status, unready, .. }: &Health) -> Markup {
    let mut problems = status.problems.clone();
    problems.extend(
        unready
            .iter()
            .map(|one| format!("the playbook {} is not ready: {}", one.name, one.lacks.join("; "))),
    );
    problems.extend(status.warnings.iter().chain(&status.team_warnings).cloned());
    if status.roles_off {
        problems.push(
            "roles are off, so every operator may do everything: `cordon user grant` turns them on"
                .to_owned(),
        );
    }
    html! {
        @if problems.is_empty() {
            p { (ui::status("healthy")) " " (status.leader_id) " leads, and no member reports a problem." }
        } @else {
            (ui::warnings(&problems))
        }
    }
}
