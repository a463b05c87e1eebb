//! A host's incidents, and the verdict of its last check.

use adhoc::check::{self, words};
use catalogue::findings::JUDGE;
use client::{
    Api, Client,
    view::{Run, StepStatus},
};
use maud::{Markup, html};
use proto::v1;

use crate::{
    error::{Error, Result},
    link,
    pages::incidents::queue,
    ui::{self, Tone},
};

const INCIDENTS_SHOWN: u32 = 10;
/// The last check is looked for among so many runs of the host, and so many days.
const RUNS_READ: u32 = 100;
const DAYS_READ: u64 = 30;

/// A part that cannot be read says so, because the rest of the page is needed to contain the host.
pub(super) async fn cards(client: &mut Client, host: &str) -> Markup {
    let open = incidents(client, host, false).await;
    let verdict = verdict(client, host, open.is_some()).await;
    html! {
        @if let Some(open) = open { (ui::card("Open incidents", open)) }
        (ui::card("Verdict of the last check", verdict.unwrap_or_else(|error| error.notice())))
    }
}

/// The host's incidents, or why they are not known. None: it has none.
pub(super) async fn incidents(client: &mut Client, host: &str, include_closed: bool) -> Option<Markup> {
    let request = v1::ListIncidentsRequest {
        host: host.to_owned(),
        include_closed,
        by_priority: !include_closed,
        limit: INCIDENTS_SHOWN,
        ..v1::ListIncidentsRequest::default()
    };
    Some(match client.call(Api::list_incidents, &request).await {
        Err(error) => Error(error).notice(),
        Ok(reply) if reply.incidents.is_empty() => return None,
        Ok(reply) if !reply.filtered => {
            html! { p.muted { "Upgrade the coordinators to see a host's incidents." } }
        }
        Ok(reply) => html! {
            (queue(&reply.incidents))
            @if reply.more { p { a href=(link::with("incidents", &[(ui::SEARCH, host)])) { "Search for more" } } }
        },
    })
}

async fn verdict(client: &mut Client, host: &str, has_incident: bool) -> Result<Markup> {
    let request = v1::ListRunsRequest {
        hosts: vec![host.to_owned()],
        limit: RUNS_READ,
        since_ms: program::now_ms().saturating_sub(DAYS_READ * 86_400_000),
        ..v1::ListRunsRequest::default()
    };
    let runs = client.call(Api::list_runs, &request).await?.runs;
    let Some(run) = runs.into_iter().find(has_judged) else {
        let address = link::with("ask", &[("view", "check"), ("hosts", host)]);
        return Ok(html! { p { "No recent run has checked this host. " a href=(address) { "Check it" } } });
    };
    let judged = check::load(client, &Run::new(&run)).await?;
    let own = judged.hosts.iter().flatten().find(|one| one.host == host);
    // A check does not see everything, so it cannot clear a host that has an open incident.
    let tone = |verdict| match Tone::of_host(verdict) {
        Tone::Good if has_incident => Tone::Plain,
        tone => tone,
    };
    Ok(html! {
        @if let Some(own) = own {
            p { (ui::badge(tone(own.verdict), words::verdict(own.verdict))) " " (ui::short(&own.reason, 400)) }
        } @else {
            p { "This host is not among those that the check ranks. " (words::further_hosts(&judged).unwrap_or_default()) }
        }
        p.muted { "Checked " (ui::ago(run.created_at_ms)) ". " a href=(link::to("ask", &run.id)) { "See the findings" } }
    })
}

fn has_judged(run: &v1::Run) -> bool {
    run.steps
        .iter()
        .any(|step| step.action == JUDGE && StepStatus::of(&step.status) == StepStatus::Succeeded)
}
