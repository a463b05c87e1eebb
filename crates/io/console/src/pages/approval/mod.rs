//! One request to people: who wants what, where and why, and the answer.
//!
//! An answer names the request as the person first saw it. The live page never swaps in another one: if the request
//! changes, the form goes away until the person has opened the page again.

mod answer;
mod grounds;
mod passkeys;

use adhoc::confirmed::{has_only, works_alone};
use axum::{
    Router,
    extract::{Path, State},
    routing::get,
};
use client::{
    approvals::{self, signing, words},
    view,
};
use maud::{Markup, html};

use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, Tone},
};

/// A signature needs all tasks. More than these are too costly to read again and again.
const LIVE_TASKS_MAX: usize = 1_000;
/// A page of tasks ends after this much HTML. No task is cut, because approvers must see all of it.
const TASKS_BYTES_MAX: usize = 32 << 10;

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/approvals/{id}", get(show).post(answer::send))
        .route("/approvals/{id}/statement", get(answer::statement))
}

async fn show(State(console): State<Console>, Path(id): Path<u64>, params: Params) -> Result<Page> {
    let mut client = console.client();
    let from_item = params.number("from")?;
    let mut approval = approvals::get(&mut client, id, from_item, ui::ROWS + 1).await?;
    let is_waiting = approval.status == view::ApprovalStatus::Waiting;
    if is_waiting && approval.signatures > 0 {
        approval = approvals::whole(&mut client, id).await?;
    }
    let staged = if is_waiting {
        approvals::staged_with(&mut client, &approval).await?
    } else {
        Vec::new()
    };
    let incident = match approval.incident_ids.first() {
        Some(id) => super::incidents::for_approval(&mut client, id).await?,
        None => html! {},
    };
    let grounds = grounds::read(&mut client, &approval).await?;
    // While roles are off, the mark in a certificate alone says who signs, so the cluster cannot list these people.
    let is_open_to_signers = is_waiting && approval.signatures > 0 && client.status().await?.roles_off;
    let needs_signing = is_waiting
        && [&approval]
            .into_iter()
            .chain(&staged)
            .any(|one| one.signatures > 0);
    let (mut passkeys, mut signs_own_plan) = (None, false);
    if needs_signing {
        passkeys = passkeys::Passkeys::read(&console, &mut client).await?;
        let is_own = approval.requester == client.identity().spiffe().id();
        signs_own_plan = is_own && works_alone(&mut client).await?;
    }
    let confirmed = console.confirmed.lock().tasks_of(&approval.run_id).to_vec();
    let identity = client.identity();
    let me = identity.spiffe().id();
    let is_mine =
        super::approvals::is_for(&approval, me) || is_open_to_signers && identity.leaf().is_approver;
    let digest = signing::digest(&approval, identity).unwrap_or_default();
    let seen = String::from_iter(
        [&approval]
            .into_iter()
            .chain(&staged)
            .map(|one| one.binding.clone() + &signing::digest(one, identity).unwrap_or_default()),
    );
    let has_changed = is_waiting && params.has("seen") && params.text("seen") != seen;
    let has_approved = approval
        .answers
        .iter()
        .any(|answer| answer.yes && answer.operator_id == me);
    let reader = answer::Reader {
        identity,
        passkeys: passkeys.as_ref(),
        may_answer: is_mine,
        signs_own_plan: signs_own_plan && is_mine,
        has_confirmed: signs_own_plan
            && [&approval]
                .into_iter()
                .chain(&staged)
                .all(|one| has_only(one, &confirmed)),
    };
    let card = html! {
        @if has_changed {
            (ui::notice(Tone::Warn, html! {
                p { strong { "This request has changed since you opened it." } }
                p { a href=(link::approval(id)) { "Read it again" } " before you answer." }
            }))
        } @else if is_waiting {
            (answer::card(&approval, &staged, &digest, &reader)?)
        }
    };
    // The statements in the card have all that is signed, and the person knows the rest from the plan.
    let own_plan = reader.signs_own_plan.then(|| {
        html! {
            p.lead { "These steps of your plan run only with your signature." }
            (card)
        }
    });
    let body = html! {
        @if !approval.sentence.is_empty() { p.lead { (lead(&approval)) } }
        @if !staged.is_empty() { p { strong { "This request has " (staged.len() + 1) " parts. Your answer counts for all of them." } } }
        (incident)
        @if let Some(why) = &grounds.headline { p { span.muted { "Why: " } q { (why) } } }
        @if has_approved { (ui::warnings(&signing::shortfalls(&approval, identity))) }
        (subject(&approval, from_item))
        @for other in &staged { (subject(other, 0)) }
        div.columns {
            (card)
            (ui::card("Request", facts(&approval)))
        }
        (answers(&approval))
        (grounds.cards)
    };
    let command = format!("cordon approval show {id}");
    let (title, body) = match own_plan {
        Some(own_plan) => ("Sign your plan".to_owned(), own_plan),
        None => (format!("Approval {id}"), body),
    };
    let page =
        Page::new(Section::Approvals, title, command, body).state(super::approvals::state(&approval, me));
    let is_live = is_waiting && !has_changed && approval.tasks.len() <= LIVE_TASKS_MAX;
    Ok(match is_live {
        true => page.live_at(params.link(&link::approval(id), "seen", &seen)),
        false => page,
    })
}

/// The request in one sentence. A person's name keeps its spelling.
fn lead(approval: &view::Approval) -> Markup {
    match approval.sentence.starts_with(&format!("{} ", approval.requester)) {
        true => ui::prose(&approval.sentence),
        false => ui::sentence(&approval.sentence),
    }
}

fn facts(approval: &view::Approval) -> Markup {
    let mut who = Vec::new();
    if approval.status == view::ApprovalStatus::Waiting {
        words::who_must_answer(approval, &mut |line| who.push(line));
    }
    let left = words::left_ms(approval).map(ui::span).unwrap_or_default();
    ui::facts(&[
        (
            "Asked by",
            html! { (approval.requester) ", " (ui::ago(approval.created_at_ms)) },
        ),
        (
            "Wants",
            html! {
                @if !approval.action.is_empty() { strong { (approval.action) } " " (ui::status(&approval.impact)) }
            },
        ),
        (
            "Run",
            html! {
                @if !approval.run_id.is_empty() { a href=(link::run(&approval.run_id)) { (approval.playbook) " v" (approval.version) } }
                @if !approval.step.is_empty() { ", step " (approval.step) }
            },
        ),
        (
            "Time left",
            html! {
                @if !left.is_empty() { strong { (left) } (words::paused(approval)) ", then " (words::on_expiry(approval)) }
            },
        ),
        ("Ended", ui::time(approval.ended_at_ms)),
        ("Who answers", html! { (who.join(" ")) }),
        (
            "Who still can",
            html! { @if approval.status == view::ApprovalStatus::Waiting { (client::words::named(&approval.can_answer)) } },
        ),
        ("Note", html! { (approval.note) }),
    ])
}

/// What is asked: the tasks of a gate, or the text of a question or a change.
fn subject(approval: &view::Approval, from_item: u32) -> Markup {
    if approval.kind != "gate" {
        let body = html! {
            p.lines { (approval.text) }
            // Approvers must see all of it, however long it is.
            @if !approval.document_text.is_empty() { pre tabindex="0" { (approval.document_text) } }
            @if !approval.output.text.is_empty() { (ui::data("", &approval.output.value())) }
        };
        return ui::card(
            if approval.kind == "question" {
                "Question"
            } else {
                "Change"
            },
            body,
        );
    }
    let tasks = &approval.tasks[approval.tasks.partition_point(|task| task.item < from_item)..];
    let (rows, count) = task_rows(tasks);
    let shown = &tasks[..count];
    // A coordinator sends fewer tasks than a page holds if their parameters are long.
    let may_go_on =
        tasks.len() > shown.len() || (from_item == 0 && tasks.len() < approval.tasks_total as usize);
    let is_cut = shown.iter().map(|task| task.parameters.text.len()).sum::<usize>() > 256 << 10;
    let next = shown
        .last()
        .filter(|_| may_go_on || is_cut)
        .map(|task| task.item + 1);
    let page = |from: u32| format!("{}?from={from}", link::approval(approval.id));
    let body = html! {
        @if let Some(action) = catalogue::custom::or_built_in(approval.custom_action, &approval.action) {
            p {
                (ui::prose(action.summary))
                @if action.impact == catalogue::Impact::Destroy && action.inverse.is_none() { " " strong { "It cannot be undone." } }
            }
        }
        (rows)
        (ui::paging((from_item > 0).then(|| page(0)), next.map(page)))
    };
    ui::card(&words::describe_subject(approval), body)
}

/// The first tasks, and their number. Tasks with the same parameters stand together above them.
fn task_rows(tasks: &[view::GatedTask]) -> (Markup, usize) {
    let (mut shown, mut count) = (html! {}, 0);
    let page = &tasks[..tasks.len().min(ui::ROWS as usize)];
    for alike in page.chunk_by(|one, next| one.parameters == next.parameters && purpose(one) == purpose(next))
    {
        if shown.0.len() >= TASKS_BYTES_MAX {
            break;
        }
        let (parameters, purpose) = (&alike[0].parameters, purpose(&alike[0]));
        let group = html! {
            div.task {
                @for task in alike.iter().filter(|task| !task.agent_id.is_empty()) {
                    p {
                        "On " strong { (ui::host(&task.agent_id)) } " "
                        @if !task.online { (ui::status("offline")) " " }
                        (ui::labels(&task.labels))
                    }
                }
                @if let Some(purpose) = &purpose { (ui::facts(&[("for", ui::data("", purpose))])) }
                (ui::data("", &parameters.value()))
            }
        };
        shown.0 += &group.0;
        count += alike.len();
    }
    (shown, count)
}

/// The item of a task. One that has a `why` is shown by that alone.
fn purpose(task: &view::GatedTask) -> Option<serde_json::Value> {
    let item = (!task.item_value.text.is_empty()).then(|| task.item_value.value())?;
    Some(
        item.get("why")
            .filter(|why| why.is_string())
            .cloned()
            .unwrap_or(item),
    )
}

fn answers(approval: &view::Approval) -> Markup {
    let rows = html! {
        @for answer in &approval.answers {
            tr {
                td { strong { (answer.operator_id) } " " span.muted { (answer.role) } }
                td { (ui::badge(if answer.yes { Tone::Good } else { Tone::Bad }, words::verb(approval, answer))) }
                td.wide.prose.lines { (answer.reason) }
                td { (ui::time(answer.at_ms)) }
            }
        }
    };
    html! { @if !approval.answers.is_empty() { (ui::card("Answers", ui::table(&["Who", "Answer", "Reason", "When"], rows))) } }
}

#[cfg(test)]
mod tests {
    use proto::v1;

    use super::*;

    #[test]
    fn tasks_with_long_parameters_are_whole_and_go_on_on_the_next_page() {
        let task = |item| v1::ApprovalTask {
            item,
            parameters_json: format!(r#"{{"path":"{}end{item}"}}"#, "x".repeat(10_000)),
            ..v1::ApprovalTask::default()
        };
        let approval = view::Approval::new(&v1::Approval {
            id: 7,
            kind: "gate".into(),
            tasks: (0..50).map(task).collect(),
            tasks_total: 50,
            ..v1::Approval::default()
        });
        let page = subject(&approval, 4).0;
        assert!(page.len() < 50_000);
        let parts = ["end3", "end4", "end7", "end8", "approvals/7?from=8"];
        assert_eq!(
            parts.map(|part| page.contains(part)),
            [false, true, true, false, true]
        );
    }
}
