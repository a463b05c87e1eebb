//! The list of requests to people.

use axum::{Router, extract::State, routing::get};
use client::{Api, approvals::words, view};
use maud::{Markup, html};
use proto::v1::ListApprovalsRequest;

use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::{Params, number},
    state::Console,
    ui::{self, Tone},
};

const LISTING: ui::Listing<'_, view::Approval> = ui::Listing {
    path: "approvals",
    text: Some(("request, playbook or person", |one| {
        format!(
            "{} {} {} {} {}",
            one.id,
            words::describe_subject(one),
            one.sentence,
            one.playbook,
            one.status
        )
    })),
    usual: "Newest",
    orders: &[
        ("Oldest", |a, b| a.id.cmp(&b.id)),
        ("Time left", |a, b| {
            words::left_ms(a)
                .unwrap_or(u64::MAX)
                .cmp(&words::left_ms(b).unwrap_or(u64::MAX))
        }),
        ("Asked by", |a, b| a.requester.cmp(&b.requester)),
        ("Status", |a, b| a.status.as_str().cmp(b.status.as_str())),
    ],
};

pub fn routes() -> Router<Console> {
    Router::new().route("/approvals", get(list))
}

pub fn table(approvals: &[view::Approval], me: &str) -> Markup {
    let rows = html! {
        @for approval in approvals {
            @let subject = values::shorten(&words::describe_subject(approval), 120).into_owned();
            tr {
                td.wide {
                    a href=(link::approval(approval.id)) {
                        strong { (subject) }
                    }
                    div.muted {
                        "Approval " (approval.id)
                        // The subject of a change or a review has all of its text.
                        @if approval.text.is_empty() || !subject.contains(&approval.text) {
                            ": " (values::shorten(&approval.sentence, 160).as_ref())
                        }
                    }
                }
                td { (state(approval, me)) }
                td data-label="Asked by" { (approval.requester) }
                td data-label="Who answers" { (words::asks(approval)) }
                td.nowrap data-label="Time left" { (words::left_ms(approval).map(ui::span).unwrap_or_default()) (words::paused(approval)) }
            }
        }
    };
    let columns = ["Request", "Status", "Asked by", "Who answers", "Time left"];
    html! { div.wrapping { (ui::table(&columns, rows)) } }
}

pub fn is_for(approval: &view::Approval, me: &str) -> bool {
    approval.status == view::ApprovalStatus::Waiting && approval.can_answer.iter().any(|person| person == me)
}

pub fn state(approval: &view::Approval, me: &str) -> Markup {
    match &approval.status {
        view::ApprovalStatus::Waiting if is_for(approval, me) => ui::badge(Tone::Warn, "waits for you"),
        view::ApprovalStatus::Waiting => ui::badge(Tone::Busy, "waits for others"),
        status => ui::status(status.as_str()),
    }
}

async fn list(State(console): State<Console>, params: Params) -> Result<Page> {
    let all = params.has("all");
    let fetch = |before: String, limit| {
        let mut client = console.client();
        async move {
            let request = ListApprovalsRequest {
                limit,
                before_id: number("before", &before)?,
                all,
                run_id: String::new(),
            };
            let reply = client.call(Api::list_approvals, &request).await?;
            let next = (reply.next_before_id > 0).then(|| reply.next_before_id.to_string());
            Ok((view::list(&reply.approvals), next.unwrap_or_default()))
        }
    };
    let (approvals, links) = LISTING.read(&params, "before", fetch).await?;
    let body = html! {
        (ui::tabs(&[("Waiting", "approvals".to_owned(), !all), ("All", "approvals?all=true".to_owned(), all)]))
        (LISTING.form(&params, "all"))
        @if approvals.is_empty() {
            (LISTING.empty(&params, ui::empty("Nobody is asked for anything", html! {
                "A request appears here when a " a href="runs" { "run" } " reaches a step that people must approve."
            })))
        } @else {
            (table(&approvals, console.client().identity().spiffe().id()))
        }
        (links)
    };
    let command = if all {
        "cordon approval list --all"
    } else {
        "cordon approval list"
    };
    Ok(Page::new(Section::Approvals, "Approvals", command, body).live_list(&params))
}
