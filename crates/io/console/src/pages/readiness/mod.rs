//! Would we notice a break-in, could we trace it, and could we act?

mod fix;

use adhoc::readiness::{self, Answer, Gap, Readiness, Survey};
use axum::{Router, extract::State, routing::get};
use client::{
    health,
    words::{named, plural},
};
use maud::{Markup, html};

use crate::{
    error::Result,
    fleet::coverage,
    link,
    page::{Page, Section},
    state::Console,
    ui::{self, Tone},
};

const PATH: &str = "readiness";

pub fn routes() -> Router<Console> {
    Router::new().route("/readiness", get(show)).merge(fix::routes())
}

async fn show(State(console): State<Console>) -> Result<Page> {
    let mut client = console.client();
    let health = health::check(&mut client).await?;
    let readiness = readiness::assess(&client, &health, &Survey::default()).await;
    let gaps = html! { div { @for gap in &readiness.gaps { (entry(gap)) } } };
    let body = html! {
        (ui::card("If somebody broke in now", answers(&readiness)))
        @if !readiness.gaps.is_empty() { (ui::card("The gaps, the gravest first", gaps)) }
        (ui::card("Not examined", html! {
            @for sentence in &readiness.not_examined { p { (ui::sentence(sentence)) } }
        }))
    };
    Ok(Page::new(Section::Readiness, "Readiness", "cordon status", body))
}

/// The three answers, each with its gravest gap.
pub(super) fn answers(readiness: &Readiness) -> Markup {
    html! {
        dl.answers {
            @for (question, answer) in readiness.answers() {
                @let gaps = Vec::from_iter(readiness.gaps.iter().filter(|gap| gap.questions.contains(&question)));
                dt { (question.in_words()) }
                dd { (ui::badge(tone(answer), answer.as_str())) }
                dd.muted {
                    // A gap of all three questions would be named three times.
                    @if let Some(gap) = gaps.iter().min_by_key(|gap| (gap.answer, gap.questions.len())) {
                        (gap.problem) @if !gap.subjects.is_empty() { " (" (gap.subjects.len()) ")" }
                        @if gaps.len() > 1 { ", and " (plural(gaps.len() as u32 - 1, "more gap")) }
                    }
                }
            }
        }
    }
}

fn entry(gap: &Gap) -> Markup {
    html! {
        div.gap {
            div.row { h3 { (gap.problem) } (ui::badge(tone(gap.answer), &format!("affects: {}", gap.questions_in_words()))) }
            @if let Some(label) = coverage::label(gap.kind) {
                p { a href=(link::with("hosts", &[("gap", label)])) { (plural(gap.subjects.len() as u32, "host")) } ": " (named(&gap.subjects)) }
            } @else if !gap.subjects.is_empty() {
                p { (named(&gap.subjects)) }
            }
            (fix(gap))
        }
    }
}

/// How to close a gap.
pub(super) fn fix(gap: &Gap) -> Markup {
    html! {
        @if !gap.advice.is_empty() { p.muted { (ui::prose(&gap.advice)) } }
        @if !gap.commands.is_empty() { div.row { (fix::button(gap.kind)) @for command in &gap.commands { (ui::command(command)) } } }
    }
}

fn tone(answer: Answer) -> Tone {
    match answer {
        Answer::Yes => Tone::Good,
        Answer::Partly | Answer::Unknown => Tone::Warn,
        Answer::No => Tone::Bad,
    }
}
