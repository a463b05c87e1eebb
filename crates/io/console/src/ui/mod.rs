//! The parts of pages. `assets/console.css` gives them their look.
//!
//! Classes for layout: `stack` (a column with gaps), `columns` (side by side where there is room), `row` (a line that
//! wraps), `actions` (buttons). For text: `muted`, `mono`, `lines` (keeps line breaks), `nowrap`, and `number` on a cell.
//! A `button` or an `a.button` may be `primary`, `danger` or `quiet`.

pub mod chart;
mod data;
pub mod form;
pub mod graph;
mod list;
mod listing;
mod progress;
mod text;

use adhoc::standing::Standing;
use catalogue::findings::HostVerdict;
use maud::{Markup, Render, html};

pub use self::{
    data::data,
    list::*,
    listing::{ARRANGED_ROWS_MAX, Listing, SEARCH, SORT, fits, has_words, is_arranged, only_first},
    progress::progress,
    text::*,
};
use crate::link;

/// The most rows of a list on one page.
pub const ROWS: u32 = 50;

/// The colour of a state. It never stands without a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    Good,
    Busy,
    Warn,
    Bad,
    Plain,
}

impl Tone {
    /// The tone of a status, an impact or a severity, as the cluster spells it.
    pub fn of(word: &str) -> Tone {
        match word {
            "succeeded" | "approved" | "answered" | "online" | "healthy" | "leader" | "complete"
            | "started" => Tone::Good,
            "running" | "assigned" | "cancelling" | "rolling_back" | "open" | "collect" => Tone::Busy,
            "gated" | "pending" | "paused" | "unknown" | "offline" | "incomplete" | "isolated"
            | "contain" | "configure" | "medium" => Tone::Warn,
            "failed" | "expired" | "denied" | "rejected" | "refused" | "revoked" | "unreachable"
            | "destroy" | "high" | "critical" | "fatal" | "true_positive" => Tone::Bad,
            _ => Tone::Plain,
        }
    }

    /// The tone of a run. A verdict that we do not know is never green.
    pub fn of_run(status: &str, verdict: &str) -> Tone {
        match verdict {
            "found" | "intrusion" | "infected" | "entered" | "attacked" | "malicious" | "true_positive" => {
                Tone::Bad
            }
            "" | "clean" | "not_found" | "explained" | "benign" | "false_positive" | "nothing_striking"
            | "below_thresholds" => Tone::of(status),
            _ => Tone::Warn,
        }
    }

    pub fn of_host(verdict: HostVerdict) -> Tone {
        match verdict {
            HostVerdict::Compromised => Tone::Bad,
            HostVerdict::Suspicious | HostVerdict::Incomplete => Tone::Warn,
            HostVerdict::NothingFound => Tone::Good,
        }
    }

    pub fn of_standing(standing: Standing) -> Tone {
        match standing {
            Standing::Compromised => Tone::Bad,
            Standing::Suspicious | Standing::InIncident => Tone::Warn,
            Standing::Contained => Tone::Busy,
            Standing::Incomplete | Standing::Unknown => Tone::Plain,
            Standing::NothingFound => Tone::Good,
        }
    }

    pub fn class(self) -> &'static str {
        match self {
            Tone::Good => "good",
            Tone::Busy => "busy",
            Tone::Warn => "warn",
            Tone::Bad => "bad",
            Tone::Plain => "plain",
        }
    }
}

pub fn badge(tone: Tone, word: &str) -> Markup {
    html! { span class={ "badge " (tone.class()) } { (word) } }
}

/// The badge of a word that [`Tone::of`] knows.
pub fn status(word: &str) -> Markup {
    badge(Tone::of(word), &words(word))
}

/// The badge of a host's verdict.
pub fn standing(standing: Standing) -> Markup {
    badge(Tone::of_standing(standing), standing.words())
}

/// The badge of a run, from its status and its output `verdict`, which is empty if it has none.
pub fn outcome(status: &str, verdict: &str) -> Markup {
    let text = match (status, verdict) {
        (_, "") => words(status),
        ("succeeded", _) => words(verdict),
        _ => format!("{}: {}", words(status), words(verdict)),
    };
    badge(Tone::of_run(status, verdict), &values::shorten(&text, 60))
}

/// A status for people.
pub fn words(status: &str) -> String {
    match status {
        "gated" => "waiting for people".to_owned(),
        status => status.replace('_', " "),
    }
}

/// Something that must not be missed. The body is made of paragraphs or lists.
pub fn notice(tone: Tone, body: Markup) -> Markup {
    html! { div class={ "notice " (tone.class()) } { (body) } }
}

/// A notice with one line for each warning, or nothing.
pub fn warnings(warnings: &[String]) -> Markup {
    html! {
        @if !warnings.is_empty() {
            (notice(Tone::Warn, html! { @for warning in warnings { p.lines { (sentence(warning)) } } }))
        }
    }
}

/// A section with a heading.
pub fn card(title: &str, body: Markup) -> Markup {
    card_with(title, html! {}, body)
}

/// A section with links or buttons beside its heading.
pub fn card_with(title: &str, aside: Markup, body: Markup) -> Markup {
    html! {
        section.card {
            header { h2 { (title) } div.actions { (aside) } }
            (body)
        }
    }
}

/// A table whose `rows` are `tr` elements. Where it is too wide, it scrolls, also by keyboard.
pub fn table(columns: &[&str], rows: Markup) -> Markup {
    html! {
        div.scroll tabindex="0" {
            table {
                thead { tr { @for column in columns { th scope="col" { (column) } } } }
                tbody { (rows) }
            }
        }
    }
}

/// Names with their values. An empty value is left out.
pub fn facts(facts: &[(&str, Markup)]) -> Markup {
    html! {
        dl.facts {
            @for (name, value) in facts {
                @if !value.0.is_empty() { dt { (name) } dd { (value) } }
            }
        }
    }
}

/// In place of an empty list: what is missing, and what to do next.
pub fn empty(what: &str, next: Markup) -> Markup {
    html! { div.empty { p { strong { (what.trim_end_matches('.')) } } p { (next) } } }
}

/// Links to the first and the next page of a list, where there are any. [`crate::params::Params::link`] makes them.
pub fn paging(first: Option<String>, next: Option<String>) -> Markup {
    html! {
        @if first.is_some() || next.is_some() {
            div.paging {
                @if let Some(first) = first { a.button href=(first) { "First page" } }
                @if let Some(next) = next { a.button href=(next) rel="next" { "Next page" } }
            }
        }
    }
}

/// Links to the views of one page: the words, the address, and whether it is the one that is shown.
pub fn tabs(tabs: &[(&str, String, bool)]) -> Markup {
    html! {
        div.tabs {
            @for (words, address, is_shown) in tabs {
                a href=(address) aria-current=[is_shown.then_some("true")] { (words) }
            }
        }
    }
}

/// A part that is folded until somebody opens it.
pub fn folded(summary: impl Render, body: Markup) -> Markup {
    html! { details { summary { (summary) } div.stack { (body) } } }
}

/// A command with a button that copies it.
pub fn command(line: &str) -> Markup {
    html! { div.command { code { (line) } button.quiet type="button" data-copy { "Copy" } } }
}

/// A link to a run, by the end of its id.
pub fn run(id: &str) -> Markup {
    html! { a.mono.nowrap href=(link::run(id)) { (run_name(id)) } }
}

/// The end of a run's id, which the command takes too.
pub fn run_name(id: &str) -> &str {
    id.get(id.len().saturating_sub(8)..).unwrap_or(id)
}

pub fn incident(id: &str) -> Markup {
    html! { a.nowrap href=(link::incident(id)) { (id) } }
}

/// Who started a run. The cluster's leader is Cordon itself.
pub fn person(requester: &str) -> &str {
    if requester == engine::Actor::Leader.to_string() {
        "Cordon"
    } else {
        requester
    }
}

pub fn host(id: &str) -> Markup {
    html! { a.host href=(link::host(id)) { (id) } }
}

/// Links to the first hosts, and the number of the others.
pub fn hosts(ids: &[impl AsRef<str>]) -> Markup {
    const SHOWN: usize = 12;
    html! {
        @for (at, id) in ids.iter().take(SHOWN).enumerate() { @if at > 0 { ", " } (host(id.as_ref())) }
        @if ids.len() > SHOWN { " and " (ids.len() - SHOWN) " more" }
    }
}

/// The connection of something that is at a provider, or else links to its hosts.
pub fn places(connection: Option<&String>, ids: &[String]) -> Markup {
    html! { @if let Some(name) = connection { (name) } @else { (hosts(ids)) } }
}

/// Labels as `key=value`, in the order of their keys.
pub fn labels<'a>(labels: impl IntoIterator<Item = (&'a String, &'a String)>) -> Markup {
    let mut labels: Vec<_> = labels.into_iter().collect();
    labels.sort();
    html! { @for (key, value) in labels { span.label { (key) "=" (value) } " " } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outcome_is_green_only_if_nothing_was_found_or_missed() {
        for (status, verdict, tone, text) in [
            ("succeeded", "", Tone::Good, "succeeded"),
            ("succeeded", "not_found", Tone::Good, "not found"),
            ("succeeded", "found", Tone::Bad, "found"),
            ("succeeded", "intrusion", Tone::Bad, "intrusion"),
            ("succeeded", "incomplete", Tone::Warn, "incomplete"),
            ("succeeded", "odd", Tone::Warn, "odd"),
            ("failed", "clean", Tone::Bad, "failed: clean"),
        ] {
            assert_eq!(outcome(status, verdict).0, badge(tone, text).0);
        }
    }
}
