//! One step with its tasks, and one task with its input and output.

use std::collections::BTreeSet;

use axum::{
    Router,
    extract::{Path, State},
    routing::get,
};
use catalogue::coverage::Coverage;
use client::{
    Api,
    view::{self, StepStatus, TaskStatus},
};
use maud::{Markup, html};
use proto::v1;

use super::{back, brief, explain, took};
use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section, SeeOther},
    params::Params,
    state::Console,
    ui::{self, Tone, form, graph},
};

pub fn routes() -> Router<Console> {
    Router::new()
        .route("/runs/{id}/steps/{step}", get(step))
        .route("/runs/{id}/steps/{step}/{item}", get(task).post(settle))
}

async fn step(
    State(console): State<Console>,
    Path((id, name)): Path<(String, String)>,
    params: Params,
) -> Result<Page> {
    let mut client = console.client();
    let request = v1::ListTasksRequest {
        run_id: id.clone(),
        step: name.clone(),
        after: params.number("after")?,
        limit: ui::ROWS,
    };
    let listed = client.call(Api::list_tasks, &request).await?;
    let why = explain(&mut client, &id, &name, "").await?;
    let find = |run: v1::Run| {
        let step = run.steps.into_iter().find(|step| step.name == name);
        step.ok_or_else(|| {
            Error::not_found(format!("the run has no step `{name}`"), "choose one on its page")
        })
    };
    let mut step = find(brief(&mut client, &id).await?)?;
    let counts = step.tasks.unwrap_or_default();
    // Only the whole run has the output of a step without tasks. That output is final.
    let is_final = counts.total == 0 && StepStatus::of(&step.status) == StepStatus::Succeeded;
    if is_final {
        step = find(client.run_without_targets(&id).await?)?;
    }
    let sent = match listed.tasks.iter().find(|task| task.attempts > 0) {
        Some(first) => sent_by(&mut client, &id, first, counts.total).await?,
        None => html! {},
    };
    let page = |after: u32| link::with(&link::step(&id, &name), &[("after", &after.to_string())]);
    let tasks = html! {
        div.row {
            @for (status, count) in graph::counts(&counts) {
                (ui::badge(Tone::of(status), &format!("{count} {}", ui::words(status))))
            }
        }
        (table(&id, &listed.tasks))
        (ui::paging(
            (request.after > 0).then(|| page(0)),
            (listed.next_after > 0).then(|| page(listed.next_after)),
        ))
    };
    let body = html! {
        (ui::notice(Tone::of(graph::word(&step)), html! { p { (ui::sentence(&why)) } }))
        @for left_out in &step.left_out {
            p { (left_out.hosts) " left out, because " (left_out.reason) ": " (ui::hosts(&left_out.agent_ids)) }
        }
        @if counts.total > 0 { (ui::card("Tasks", tasks)) }
        (sent)
        @if !step.output_json.is_empty() { (ui::card("Output", ui::json(&step.output_json))) }
    };
    let command = ui::shell(["cordon", "run", "explain", &id, &name]);
    let page = Page::new(Section::Runs, format!("Step {name}"), command, body)
        .state(ui::status(graph::word(&step)))
        .actions(back(&id));
    Ok(if is_final { page } else { page.live() })
}

/// The parameters of one task. Each of the others has its own on its page.
async fn sent_by(client: &mut client::Client, run_id: &str, task: &v1::Task, tasks: u32) -> Result<Markup> {
    let request = v1::GetTaskRequest {
        run_id: run_id.to_owned(),
        step: task.step.clone(),
        item: task.item,
    };
    let parameters = client.call(Api::get_task, &request).await?.parameters_json;
    let title = match tasks {
        1 => format!("What it sent to {}", task.action),
        _ => format!(
            "What the task {}/{} sent to {}",
            task.step, task.item, task.action
        ),
    };
    Ok(html! { @if !matches!(parameters.as_str(), "" | "{}") { (ui::card(&title, ui::json(&parameters))) } })
}

fn table(run_id: &str, tasks: &[v1::Task]) -> Markup {
    let rows = html! {
        @for task in tasks {
            @let result = if task.error_message.is_empty() { &task.output_json } else { &task.error_message };
            tr {
                td.nowrap { a href=(link::task(run_id, &task.step, task.item)) { strong { (task.step) "/" (task.item) } } }
                td { (ui::status(&task.status)) }
                td {
                    @if !task.agent_id.is_empty() { (ui::host(&task.agent_id)) " " }
                    (values::shorten(&view::Task::new(task).item_text(), 60).as_ref())
                }
                td.wide.mono.prose { (values::shorten(result, 120).as_ref()) }
                td.nowrap { (took(task.started_at_ms, task.ended_at_ms)) }
            }
        }
    };
    ui::table(&["Task", "Status", "For", "Result", "Time"], rows)
}

async fn task(
    State(console): State<Console>,
    Path((id, step, item)): Path<(String, String, u32)>,
) -> Result<Page> {
    let mut client = console.client();
    let request = v1::GetTaskRequest {
        run_id: id.clone(),
        step: step.clone(),
        item,
    };
    let reply = client.call(Api::get_task, &request).await?;
    let (task, name) = (reply.task.unwrap_or_default(), format!("{step}/{item}"));
    let why = explain(&mut client, &id, &step, &name).await?;
    let facts = ui::facts(&[
        ("Step", html! { a href=(link::step(&id, &step)) { (step) } }),
        ("Action", html! { (task.action) " " (ui::status(&task.impact)) }),
        (
            "Host",
            html! { @if !task.agent_id.is_empty() { (ui::host(&task.agent_id)) } },
        ),
        (
            "Item",
            html! { (values::shorten(&task.item_json, 2_000).as_ref()) },
        ),
        ("Attempts", html! { (task.attempts) }),
        ("Started", ui::time(task.started_at_ms)),
        ("Ended", ui::time(task.ended_at_ms)),
        (
            "Error",
            html! { @if !task.error_code.is_empty() { code { (task.error_code) } " " span.lines { (task.error_message) } } },
        ),
        ("Runs", html! { @for run in &task.run_ids { (ui::run(run)) " " } }),
    ]);
    let json = |text: &str, missing: &str| html! { @if text.is_empty() { p.muted { (missing) } } @else { (ui::json(text)) } };
    let coverage = view::Task::new(&task).coverage;
    let codes = BTreeSet::from_iter(
        coverage
            .iter()
            .flat_map(Coverage::gaps)
            .map(|gap| gap.code.as_str()),
    );
    let codes = client::words::named(&Vec::from_iter(codes));
    let is_partial = coverage.is_some_and(|coverage| !coverage.is_complete());
    let outcomes = [
        ("", "Choose one"),
        ("succeeded", "It took effect"),
        ("failed", "It did not take effect"),
    ];
    let body = html! {
        (ui::notice(Tone::of(&task.status), html! { p { (ui::sentence(&why)) } }))
        @if is_partial { (ui::warnings(&[format!("it did not look at everything: {codes}")])) }
        div.card { (facts) }
        div.columns {
            (ui::card("Input", json(&reply.parameters_json, "It has no parameters.")))
            (ui::card("Output", json(&task.output_json, "It has reported none.")))
        }
        @if TaskStatus::of(&task.status) == TaskStatus::Unknown {
            (ui::card("Record what became of it", form::post(&link::task(&id, &step, item), html! {
                (form::select("Outcome", "outcome", "", &outcomes))
                (form::required("How you found out", "reason", ""))
                button { "Settle the task" }
            })))
        }
    };
    let command = ui::shell(["cordon", "run", "show", &id, "--tasks", "-o", "json"]);
    Ok(Page::new(Section::Runs, format!("Task {name}"), command, body)
        .state(ui::status(&task.status))
        .actions(back(&id))
        .live())
}

async fn settle(
    State(console): State<Console>,
    Path((run_id, step, item)): Path<(String, String, u32)>,
    form: Params,
) -> Result<SeeOther> {
    let request = v1::SettleTaskRequest {
        run_id,
        step,
        item,
        outcome: form.required("outcome")?.to_owned(),
        reason: form.required("reason")?.to_owned(),
        request_id: form::request_id(&form),
    };
    console.client().call(Api::settle_task, &request).await?;
    Ok(SeeOther(link::run(&request.run_id)))
}
