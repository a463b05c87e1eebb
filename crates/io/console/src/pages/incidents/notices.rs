//! The notices that nobody has explained, and people's decisions about them.

use axum::extract::State;
use client::{Api, view};
use maud::{Markup, html};
use proto::v1;

use crate::{
    error::Result,
    page::{Page, Section, SeeOther},
    params::Params,
    state::Console,
    ui::{self, form},
};

pub(super) async fn list(State(console): State<Console>, query: Params) -> Result<Page> {
    let request = v1::ListNoticesRequest {
        all: query.has("all"),
        precedents: true,
        ..v1::ListNoticesRequest::default()
    };
    let reply = console.client().call(Api::list_notices, &request).await?;
    let listed = view::Notices::new(&reply);
    let precedents = Vec::from_iter(reply.precedents.iter().map(view::Precedent::new));
    let body = html! {
        @if listed.notices.is_empty() {
            (ui::empty("No notice waits for you", html! { "Cordon lists here what it has noticed, traced and could not explain." }))
        }
        @for notice in &listed.notices { (card(notice)) }
        @if listed.more { p.muted { "There are more." } }
        @for remark in listed.remarks() { p.muted { (ui::prose(&remark)) } }
        @if !request.all { p { a href="notices?all=1" { "Also show those that need nobody" } } }
        @if !precedents.is_empty() { (precedents_card(&precedents)) }
    };
    let command = if request.all {
        "cordon notice list --all"
    } else {
        "cordon notice list"
    };
    Ok(Page::new(Section::Notices, "Notices", command, body))
}

fn card(notice: &view::Notice) -> Markup {
    let id = notice.id.to_string();
    let signals = html! {
        @for signal in &notice.signals {
            tr {
                td { @if let Some(time_ms) = signal.time_ms { (ui::time(time_ms)) } }
                td { (signal.level) }
                td.wide { (ui::short(&signal.title, 200)) div.muted { (ui::short(&signal.about(), 300)) } }
            }
        }
    };
    let body = html! {
        p { (ui::short(&notice.summary, 500)) }
        @if let Some(at_ms) = notice.pages_at_ms {
            p { strong { "Unless somebody dismisses it, Cordon pages: " (ui::time(at_ms)) } }
        }
        (ui::table(&["Time", "Level", "Noticed"], signals))
        @if notice.alike > 0 {
            p.muted { "The same on other hosts, such as " (notice.alike_hosts.join(", ")) ": " (notice.alike) "." }
        }
        @if let Some(run) = &notice.trace_run_id { p { a href={ "runs/" (run) } { "How it was traced" } } }
        @if let Some(remark) = notice.remark_on_deleted_trace() { p.muted { (remark) } }
        @if let Some(incident) = &notice.incident { p { a href={ "incidents/" (incident) } { (incident) } } }
        @if let Some((by, reason)) = notice.dismissed_by.as_ref().zip(notice.reason.as_ref()) {
            p.muted { "Dismissed by " (by) ": " (ui::short(reason, 200)) }
        }
        @if ["unknown", "unread"].contains(&notice.status.as_str()) {
            @for effect in notice.effects_of_dismissal() { p.muted { (ui::short(&effect, 900)) } }
            (form::post("notices", html! {
                (form::hidden("id", &id))
                (form::required("Whose work was it?", "reason", ""))
                button { "Dismiss" }
            }))
            (form::button("notices", "primary", "Open an incident, and page", &[("id", &id), ("escalate", "1")]))
        }
    };
    ui::card_with(
        &format!("Notice {id} on {}", notice.host),
        html! { a href=(crate::link::host(&notice.host)) { "Open the host" } (ui::status(&notice.status)) },
        body,
    )
}

fn precedents_card(precedents: &[view::Precedent]) -> Markup {
    let rows = html! {
        @for precedent in precedents {
            tr {
                td { (precedent.id) }
                td.wide {
                    (ui::short(&precedent.in_words(), 900))
                    div.muted { (ui::short(&precedent.by, 100)) ": " (ui::short(&precedent.reason, 200)) }
                }
                td { (precedent.uses) }
                td { (ui::time(precedent.until_ms)) }
                td { (form::button("notices", "", "Withdraw", &[("id", &precedent.id.to_string()), ("withdraw", "1")])) }
            }
        }
    };
    let table = ui::table(&["Precedent", "Covers", "Uses", "Ends", ""], rows);
    ui::card("What your answers have taught", table)
}

pub(super) async fn decide(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    let id = form.number("id")?;
    let withdraw_precedent = form.has("withdraw").then_some(id);
    let request = v1::DecideNoticeRequest {
        // An older coordinator knows no withdrawal, and must find no notice to dismiss.
        id: if withdraw_precedent.is_some() { 0 } else { id },
        withdraw_precedent,
        escalate: form.has("escalate"),
        reason: form.text("reason").to_owned(),
        request_id: form::request_id(&form),
    };
    console.client().call(Api::decide_notice, &request).await?;
    Ok(SeeOther("notices".to_owned()))
}
