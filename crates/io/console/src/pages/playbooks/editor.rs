//! Edits a playbook's text, with its problems and its graph beside it, and backtests it before it is published.

use std::time::Duration;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use client::{Api, Client, view};
use maud::{Markup, html};
use proto::v1;

use super::playbook::{LIBRARY, Source};
use crate::{
    error::Result,
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, Tone, form},
};

/// The coordinator ends a backtest sooner.
const BACKTEST_TIMEOUT: Duration = Duration::from_secs(180);
const DAY_MS: u64 = 86_400_000;
const RUNS_SHOWN: usize = 20;

/// The editor with the next version of a playbook.
pub(super) async fn open(client: &mut Client, source: &Source) -> Result<Markup> {
    let text = match source.version.parse::<u32>() {
        Ok(version) => with_next_version(&source.yaml, version),
        Err(_) => source.yaml.clone(),
    };
    let is_copy = source.version == LIBRARY;
    let editor = editor(client, &source.name, &text, None).await?;
    Ok(html! {
        @if is_copy { p.muted { "What you publish is your own copy. The library's playbook stays as it is." } }
        (editor)
    })
}

/// Handles the editor's buttons. Whatever fails, the answer has the text, so that nobody loses their work.
pub(super) async fn submit(
    State(console): State<Console>,
    Path(name): Path<String>,
    form: Params,
) -> Result<Response> {
    let client = &mut *console.client();
    // Browsers send the lines of a text area with CRLF.
    let text = form.text("text").replace("\r\n", "\n") + "\n";
    let result = match form.text("then") {
        "publish" => match publish(client, &text, &form).await {
            Ok(page) => return Ok(page.into_response()),
            Err(error) => Some(error.notice()),
        },
        "backtest" => Some(
            backtest(client, &text)
                .await
                .unwrap_or_else(|error| error.notice()),
        ),
        _ => None,
    };
    let body = editor(client, &name, &text, result).await?;
    let back = html! { a.button href=(link::playbook(&name)) { "Discard the changes" } };
    let page = Page::new(
        Section::Playbooks,
        format!("Edit {name}"),
        "cordon playbook backtest FILE",
        body,
    );
    Ok(page.actions(back).into_response())
}

/// `result` is that of a backtest. Only then can the text be published.
async fn editor(client: &mut Client, name: &str, text: &str, result: Option<Markup>) -> Result<Markup> {
    let actions = adhoc::custom_actions::for_playbook(client, text)
        .await
        .unwrap_or_default();
    let compiled = playbook::compile_with(text, &actions);
    let may_publish = result.is_some() && compiled.is_ok();
    let fields = html! {
        (form::field("Text", "", html! { textarea.code name="text" rows="24" wrap="off" spellcheck="false" { (text) } }))
        @if may_publish { (form::text("What has changed", "note", "", "")) }
        div.row {
            button name="then" value="check" { "Check" }
            button.primary[!may_publish] name="then" value="backtest" { "Backtest" }
            @if may_publish { button.primary name="then" value="publish" { "Publish" } }
        }
    };
    Ok(html! {
        @if let Some(result) = result { (result) }
        div.columns {
            div.card.editor { (form::post(&format!("{}/edit", link::playbook(name)), fields)) }
            div.stack {
                @match &compiled {
                    Err(problems) => (ui::card("Problems", html! { pre.whole { (problems) } })),
                    Ok(compiled) => {
                        @if !compiled.warnings.is_empty() {
                            (ui::card("Warnings", html! { pre.whole { (playbook::Problems::new(compiled.warnings.clone(), text)) } }))
                        }
                        (ui::card("Steps", ui::graph::draw(&compiled.manifest, None)))
                    }
                }
            }
        }
    })
}

async fn backtest(client: &mut Client, text: &str) -> Result<Markup> {
    let now_ms = program::now_ms();
    let request = v1::BacktestPlaybookRequest {
        playbook_yaml: text.to_owned(),
        since_ms: now_ms - 7 * DAY_MS,
        runs_since_ms: Some(now_ms - 30 * DAY_MS),
        ..Default::default()
    };
    let reply = client
        .call_within(BACKTEST_TIMEOUT, Api::backtest_playbook, &request)
        .await?;
    let test = view::Backtest::new(&reply);
    let replay = test
        .replays
        .first()
        .filter(|replay| replay.same + replay.different + replay.unknown > 0);
    let body = html! {
        (ui::warnings(&test.left_out))
        @if let Some(replay) = replay.filter(|replay| replay.failing > 0) {
            (ui::notice(Tone::Warn, html! { p { (client::words::plural(replay.failing as u32, "run")) " that succeeded would fail." } }))
        }
        @if let Some(replay) = replay { (replayed(replay)) } @else { p { "No run has ended in the last 30 days, so the steps were not tested." } }
        @if test.has_tested_events {
            p { "From the stored events of the last 7 days, its triggers would have started " (client::words::plural(test.file.runs as u32, "run")) ". That adds " (test.runs_added) " and drops " (test.runs_removed) "." }
        }
    };
    Ok(ui::card("Backtest", body))
}

fn replayed(replay: &view::ReplayedRuns) -> Markup {
    let row = |name: &str, cases: &view::JudgedCases| {
        html! {
            tr {
                td { (name) }
                td data-label="Right" { (cases.right) }
                td data-label="False alarms" { (cases.false_alarms) }
                td data-label="Missed" { (cases.missed) }
                td data-label="Undecided" { (cases.undecided) }
            }
        }
    };
    let runs = html! {
        @for run in replay.runs.iter().take(RUNS_SHOWN) {
            tr {
                td { (ui::run(&run.run_id)) }
                td data-label="Step" { (run.step) }
                td data-label="Judged as" { (ui::words(run.judged_as.as_deref().unwrap_or_default())) }
                td.any {
                    @if run.is_unknown { (ui::badge(Tone::Warn, "unknown")) " " } @else { (ui::short(&run.before, 200)) " → " }
                    (ui::short(&run.after, 200))
                    @if let Some(step) = &run.unanswered_step { ". No answer to " (step) " was recorded." }
                }
            }
        }
    };
    html! {
        p { "Of the runs of the last 30 days, " strong { (replay.different) " would end differently" } ", " (replay.same) " alike, and " (replay.unknown) " cannot be told." }
        div.wrapping { (ui::table(&["Cases that people judged", "Right", "False alarms", "Missed", "Undecided"], html! {
            (row("As it was", &replay.before)) (row("With this text", &replay.after))
        })) }
        @if !replay.runs.is_empty() { div.wrapping { (ui::table(&["Newest runs", "Step", "Judged as", "With this text"], runs)) } }
    }
}

async fn publish(client: &mut Client, text: &str, form: &Params) -> Result<Page> {
    let request = v1::PublishPlaybookRequest {
        playbook_yaml: text.to_owned(),
        note: form.text("note").to_owned(),
        request_id: form::request_id(form),
    };
    let published = client.call(Api::publish_playbook, &request).await?;
    let lacks = Vec::from_iter(
        published
            .lacks
            .iter()
            .map(|lack| format!("it is not ready: {lack}")),
    );
    let body = html! {
        (ui::notice(Tone::Plain, html! { p { "Version " (published.version) " is published." } }))
        (ui::warnings(&lacks))
        (ui::warnings(&published.warnings))
    };
    let open = html! { a.button.primary href=(link::playbook(&published.name)) { "Open it" } };
    Ok(Page::new(
        Section::Playbooks,
        &published.name,
        "cordon playbook publish FILE",
        body,
    )
    .actions(open))
}

/// A published version never changes. If the text spells its version in another way, publishing says what to do.
fn with_next_version(text: &str, version: u32) -> String {
    let line = |version: u32| format!("\nversion: {version}\n");
    text.replacen(&line(version), &line(version + 1), 1)
}
