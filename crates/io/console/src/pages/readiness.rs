//! Would we notice a break-in, could we trace it, and could we act?

use adhoc::readiness::{self, Answer, Gap, Survey};
use axum::{Router, extract::State, routing::get};
use client::{health, words::named};
use maud::{Markup, html};

use crate::{
    error::Result,
    page::{Page, Section},
    state::Console,
    ui::{self, Tone},
};

pub fn routes() -> Router<Console> {
    Router::new().route("/readiness", get(show))
}

async fn show(State(console): State<Console>) -> Result<Page> {
    let mut client = console.client();
    let health = health::check(&mut client).await?;
    let readiness = readiness::assess(&client, &health, &Survey::default()).await;
    let answers = readiness
        .answers()
        .map(|(question, answer)| (question.in_words(), ui::badge(tone(answer), answer.as_str())));
    let body = html! {
        (ui::card("If somebody broke in now", ui::facts(&answers)))
        @for gap in &readiness.gaps { (card(gap)) }
        (ui::card("Not examined", html! {
            @for sentence in &readiness.not_examined { p { (ui::sentence(sentence)) } }
        }))
    };
    Ok(Page::new(Section::Readiness, "Readiness", "cordon status", body))
}

fn card(gap: &Gap) -> Markup {
    let body = html! {
        @if !gap.subjects.is_empty() { p { strong { (named(&gap.subjects)) } } }
        @if !gap.advice.is_empty() { p { (ui::prose(gap.advice)) } }
        @for command in gap.commands { (ui::command(command)) }
    };
    ui::card_with(
        &gap.problem,
        ui::badge(tone(gap.answer), &gap.questions_in_words()),
        body,
    )
}

fn tone(answer: Answer) -> Tone {
    match answer {
        Answer::Yes => Tone::Good,
        Answer::Partly | Answer::Unknown => Tone::Warn,
        Answer::No => Tone::Bad,
    }
}
