//! Why a run asks, and what it has found so far.

use client::{
    Api, Client, ErrorKind,
    view::{self, StepStatus},
    words::{plural, size},
};
use maud::{Markup, html};
use proto::v1;
use serde_json::Value;

use crate::{
    error::{Error, Result},
    link,
    pages::evidence::mail,
    ui::{self, graph},
};

/// The most steps, files and fields that are listed.
const LISTED_MAX: usize = 20;

#[derive(Default)]
pub struct Grounds {
    /// The alert or the requester's reason. A phone shows it above the buttons.
    pub headline: Option<String>,
    pub cards: Markup,
}

pub async fn read(client: &mut Client, approval: &view::Approval) -> Result<Grounds> {
    if approval.run_id.is_empty() {
        return Ok(Grounds::default());
    }
    let run = match client.run_without_targets(&approval.run_id).await {
        Ok(run) => run,
        Err(error) if error.kind == ErrorKind::Unavailable => return Err(error.into()),
        // The request can be read although its run was pruned, or reaches beyond the person's scope.
        Err(error) => {
            return Ok(Grounds {
                headline: None,
                cards: Error(error).notice(),
            });
        }
    };
    let request = v1::ListEvidenceRequest {
        run_id: run.id.clone(),
        search: Some(v1::EvidenceSearch {
            text: String::new(),
            limit: LISTED_MAX as u32,
        }),
        ..v1::ListEvidenceRequest::default()
    };
    let evidence = client.call(Api::list_evidence, &request).await.map_err(Error);
    let first = first_run(client, &run).await?;
    let mails = mails(client, &run).await.unwrap_or_else(|error| error.notice());
    let found = html! {
        (steps(&run))
        @match &evidence {
            Ok(evidence) => { (files(&run.id, evidence)) }
            Err(error) => { (error.notice()) }
        }
    };
    let reason = view::Json::new(&run.inputs_json).value().get("reason").cloned();
    let headline = alert_of(first.as_ref().unwrap_or(&run)).or(reason);
    Ok(Grounds {
        headline: headline
            .map(|text| ui::value(&text, 120))
            .filter(|text| !text.is_empty()),
        cards: html! { (ui::card("Why", cause(&run, first.as_ref()))) (mails) (ui::card("The evidence so far", found)) },
    })
}

/// The mails that the run has read. An approver may lack the role for the files, and can still see this much.
async fn mails(client: &mut Client, run: &v1::Run) -> Result<Markup> {
    let mut cards = html! {};
    let has_read = |step: &&v1::Step| {
        step.action == catalogue::EMAIL_PARSE.name && StepStatus::of(&step.status) == StepStatus::Succeeded
    };
    for step in run.steps.iter().filter(has_read).take(LISTED_MAX) {
        let request = v1::GetTaskRequest {
            run_id: run.id.clone(),
            step: step.name.clone(),
            item: 0,
        };
        let reply = client.call(Api::get_task, &request).await?;
        let parameters = view::Json::new(&reply.parameters_json).value();
        let open = html! { @if let Some(sha256) = parameters["message"].as_str() { a.button href=(link::evidence(sha256)) { "Read it" } } };
        let summary = mail::summary(&reply.task.unwrap_or_default().output_json)?;
        cards.0 += &ui::card_with("The reported mail", open, summary).0;
    }
    Ok(cards)
}

/// The highest run above this one that the person may see. It has the alert.
async fn first_run(client: &mut Client, run: &v1::Run) -> Result<Option<v1::Run>> {
    let mut first: Option<v1::Run> = None;
    for _ in 0..playbook::manifest::DEPTH_MAX {
        let Some(parent) = &first.as_ref().unwrap_or(run).parent else {
            break;
        };
        match client.run_without_targets(&parent.run_id).await {
            Ok(above) => first = Some(above),
            Err(error) if matches!(error.kind, ErrorKind::Denied | ErrorKind::NotFound) => break,
            Err(error) => return Err(error.into()),
        }
    }
    Ok(first)
}

fn alert_of(run: &v1::Run) -> Option<Value> {
    let event = view::Json::new(&run.event_json).value();
    event
        .pointer("/finding_info/title")
        .or(event.get("message"))
        .cloned()
}

fn cause(run: &v1::Run, first: Option<&v1::Run>) -> Markup {
    let root = first.unwrap_or(run);
    let alert = alert_of(root);
    let inputs = view::Json::new(&run.inputs_json).value();
    let mut facts = vec![(
        "Started by",
        html! { (run.requester) ", " (ui::time(run.created_at_ms)) },
    )];
    facts.extend(alert.map(|title| ("Alert", html! { strong { (ui::value(&title, 300)) } })));
    facts.extend(first.map(|first| {
        (
            "Part of",
            html! { a href=(link::run(&first.id)) { (first.playbook) } },
        )
    }));
    facts.extend(
        inputs
            .get("reason")
            .map(|reason| ("Reason", html! { (ui::value(reason, 1000)) })),
    );
    let given = inputs.as_object().into_iter().flatten();
    let given =
        given.filter(|(name, value)| *name != "reason" && !value.as_array().is_some_and(Vec::is_empty));
    let given = Vec::from_iter(
        given.map(|(name, value)| (name.as_str(), html! { span.mono { (ui::value(value, 300)) } })),
    );
    html! {
        (ui::facts(&facts))
        @if !given.is_empty() {
            (ui::folded("The inputs of the run", html! {
                (ui::facts(&given[..given.len().min(LISTED_MAX)]))
                p { a href={ (link::run(&run.id)) "/data" } { "All inputs in full" } }
            }))
        }
        @for json in [&root.event_json, &root.group_json] {
            @if !json.is_empty() { (ui::folded("The alert that started the run", ui::json(json))) }
        }
    }
}

/// The last steps that have done something.
fn steps(run: &v1::Run) -> Markup {
    let is_done = |step: &&v1::Step| {
        matches!(
            StepStatus::of(&step.status),
            StepStatus::Succeeded | StepStatus::Failed | StepStatus::Unknown
        )
    };
    let done: Vec<_> = run.steps.iter().filter(is_done).collect();
    let rows = html! {
        @for step in &done[done.len().saturating_sub(LISTED_MAX)..] {
            tr {
                td.nowrap { a href=(link::step(&run.id, &step.name)) { strong { (step.name) } } }
                td { (ui::status(&step.status)) }
                td.wide {
                    @for (at, (status, count)) in graph::counts(&step.tasks.unwrap_or_default()).enumerate() {
                        @if at > 0 { ", " } @else { (step.action) ": " } (count) " " (status)
                    }
                    @if let Value::Object(output) = view::Json::new(&step.output_json).value() {
                        @for (name, value) in output.iter().take(6) {
                            div { span.muted { (name) ": " } (in_short(value)) }
                        }
                    }
                }
            }
        }
    };
    match done.is_empty() {
        true => html! { p.muted { "No step has ended yet." } },
        false => ui::table(&["Step", "Status", "Result"], rows),
    }
}

/// The page of the step has what a list or an object holds.
fn in_short(value: &Value) -> String {
    match value {
        Value::Array(items) => plural(items.len() as u32, "item"),
        Value::Object(fields) => plural(fields.len() as u32, "field"),
        value => ui::value(value, 160),
    }
}

fn files(run_id: &str, evidence: &v1::ListEvidenceReply) -> Markup {
    let rows = html! {
        @for record in &evidence.records {
            tr {
                td.wide { a.mono href=(link::evidence(&record.sha256)) { (values::shorten(&record.path, 160).as_ref()) } }
                td { (ui::host(&record.agent_id)) }
                td.nowrap { (size(record.size_bytes)) }
            }
        }
    };
    html! {
        @if evidence.records.is_empty() { p.muted { "The run has collected no files." } } @else {
            (ui::table(&["File", "Host", "Size"], rows))
        }
        @if evidence.more {
            p { a href=(link::with("evidence", &[("run", run_id)])) { "All files of the run" } }
        }
    }
}
