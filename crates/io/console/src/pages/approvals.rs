//! The list of requests to people.

use axum::{Router, extract::State, routing::get};
use client::{Api, approvals::words, view};
use maud::{Markup, html};
use proto::v1::ListApprovalsRequest;

use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, Tone},
};

pub fn routes() -> Router<Console> {
    Router::new().route("/approvals", get(list))
}

pub fn table(approvals: &[view::Approval], me: &str) -> Markup {
    let rows = html! {
        @for approval in approvals {
            tr {
                td.wide {
                    a href=(link::approval(approval.id)) {
                        strong { (values::shorten(&words::describe_subject(approval), 120).as_ref()) }
                    }
                    div.muted { "Approval " (approval.id) ": " (values::shorten(&approval.sentence, 160).as_ref()) }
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
    let mut client = console.client();
    let request = ListApprovalsRequest {
        limit: ui::ROWS,
        before_id: params.number("before")?,
        all: params.has("all"),
        run_id: String::new(),
    };
    let reply = client.call(Api::list_approvals, &request).await?;
    let page = |before: &str| params.link("approvals", "before", before);
    let body = html! {
        (ui::tabs(&[
            ("Waiting", "approvals".to_owned(), !request.all),
            ("All", "approvals?all=true".to_owned(), request.all),
        ]))
        @if reply.approvals.is_empty() {
            div.card {
                (ui::empty("Nobody is asked for anything", html! {
                    "A request appears here when a " a href="runs" { "run" } " reaches a step that people must approve."
                }))
            }
        } @else {
            (table(&view::list::<_, view::Approval>(&reply.approvals), client.identity().spiffe().id()))
        }
        (ui::paging(
            params.has("before").then(|| page("")),
            (reply.next_before_id > 0).then(|| page(&reply.next_before_id.to_string())),
        ))
    };
    let command = if request.all {
        "cordon approval list --all"
    } else {
        "cordon approval list"
    };
    Ok(Page::new(Section::Approvals, "Approvals", command, body).live())
}
