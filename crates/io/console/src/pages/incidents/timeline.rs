//! The steps of the attack and of the response in one list, in which those that matter most stand out.

mod corrections;
mod response;
mod step;

use std::collections::BTreeSet;

use client::Client;
use maud::{Markup, html};
use report::Overview;

pub(super) use self::corrections::{correct, trace};
use crate::{
    error::Result,
    link,
    params::Params,
    ui::{self, Tone, form},
};

/// The fields of the query that narrow the list.
const HOST: &str = "host";
const SHOW: &str = "show";
/// The hosts that have a link of their own. The search finds the others.
const HOSTS_OFFERED: usize = 16;

struct Entry {
    at_ms: u64,
    side: Side,
    /// What makes it a key step. None: it is a minor one.
    label: Option<&'static str>,
    /// Its hosts, or its connection.
    places: Vec<String>,
    /// What a search looks in.
    text: String,
    body: Markup,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Attack,
    Response,
}

/// Which entries the query asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Usual,
    KeySteps,
    Attack,
    Everything,
}

impl Detail {
    /// Each with its value in the query, and its words.
    const ALL: [(Detail, &str, &str); 4] = [
        (Detail::Usual, "", "Attack and response"),
        (Detail::KeySteps, "key", "Key steps"),
        (Detail::Attack, "attack", "Attack only"),
        (Detail::Everything, "all", "Every detail"),
    ];

    fn of(query: &Params) -> Detail {
        let asked = Detail::ALL
            .iter()
            .find(|(_, value, _)| *value == query.text(SHOW));
        asked.map_or(Detail::Usual, |(detail, ..)| *detail)
    }
}

pub(super) async fn show(client: &mut Client, incident: &Overview, query: &Params) -> Result<Markup> {
    let path = link::incident(&incident.id);
    let target = format!("{path}/steps");
    let (response, unlisted) =
        response::read(client, incident, Detail::of(query) == Detail::Everything).await?;
    let steps = incident.attack.staged_steps().into_iter();
    let mut entries = Vec::from_iter(steps.map(|staged| step::entry(staged, &target)).chain(response));
    let returns = incident
        .attack
        .response
        .iter()
        .flat_map(|response| &response.returns);
    entries.extend(returns.map(|sign| Entry {
        at_ms: sign.at_ms,
        side: Side::Attack,
        label: Some("sign of a return"),
        places: Vec::new(),
        text: sign.text.clone(),
        body: html! { p { (ui::prose(&ui::short(&sign.text, 600))) } },
    }));
    entries.sort_by_key(|entry| entry.at_ms);
    let entered_ms = incident.attack.entry().map(|(at_ms, _)| at_ms);
    Ok(html! {
        @if incident.attack.is_corrected {
            (ui::notice(Tone::Warn, html! {
                p { "The steps were corrected. A new trace works out what follows from that." }
                (form::button(&format!("{path}/trace"), "", "Trace again", &[]))
            }))
        }
        section.card aria-label="Timeline" {
            (list(entries, entered_ms, &path, query)?)
            @if unlisted > 0 { p.muted { "There are " (unlisted) " more than the cluster lists here." } }
        }
        (ui::card("Corrections", corrections::forms(incident, &target)))
    })
}

fn list(mut entries: Vec<Entry>, entered_ms: Option<u64>, path: &str, query: &Params) -> Result<Markup> {
    let listing: ui::Listing<'_, Entry> = ui::Listing {
        path,
        text: Some(("words", |entry| {
            format!(
                "{} {} {}",
                ui::utc(entry.at_ms),
                entry.label.unwrap_or_default(),
                entry.text
            )
        })),
        usual: "Oldest first",
        orders: &[("Reverse order", |a, b| b.at_ms.cmp(&a.at_ms))],
    };
    let filters = filters(&entries, path, query);
    entries.retain(|entry| {
        // A sign of a return does not say its host in a field, and no filter may hide it.
        let is_anywhere = entry.side == Side::Attack && entry.places.is_empty();
        let is_on_host =
            !query.has(HOST) || is_anywhere || entry.places.iter().any(|place| place == query.text(HOST));
        is_on_host
            && match Detail::of(query) {
                Detail::Usual | Detail::Everything => true,
                Detail::KeySteps => entry.label.is_some(),
                Detail::Attack => entry.side == Side::Attack,
            }
    });
    let (shown, links) = listing.arrange(entries, query)?;
    let search = html! {
        @for name in ["view", HOST, SHOW] { @if query.has(name) { (form::hidden(name, query.text(name))) } }
        (listing.controls(query))
    };
    let all = html! { a href=(link::with(path, &[("view", "timeline")])) { "Show the whole timeline" } };
    Ok(html! {
        div.timeline-filters { (filters) (form::filter(path, "Show", search)) }
        @if shown.is_empty() { (ui::empty("Nothing fits", all)) }
        @for day in shown.chunk_by(|entry, next| date_and_clock(entry.at_ms).0 == date_and_clock(next.at_ms).0) {
            h2.timeline-day { (date_and_clock(day[0].at_ms).0) span.muted { " · UTC" } }
            ol.timeline { @for entry in day { (row(entry, entered_ms)) } }
        }
        (links)
    })
}

/// Links that narrow the list at once. Each leads to its first page.
fn filters(entries: &[Entry], path: &str, query: &Params) -> Markup {
    let chip = |name: &str, value: &str, words: &str| {
        let kept = ["view", HOST, SHOW, ui::SEARCH, ui::SORT];
        let fields = kept.map(|field| (field, if field == name { value } else { query.text(field) }));
        html! { a href=(link::with(path, &fields)) aria-current=[(query.text(name) == value).then_some("true")] { (words) } }
    };
    let mut seen = BTreeSet::new();
    let places = entries.iter().flat_map(|entry| &entry.places);
    let places = Vec::from_iter(places.filter(|place| seen.insert(*place)).take(HOSTS_OFFERED));
    let has_attack = entries.iter().any(|entry| entry.side == Side::Attack);
    html! {
        div {
            div.choices {
                @for (detail, value, words) in Detail::ALL { @if has_attack || detail != Detail::Attack { (chip(SHOW, value, words)) } }
            }
            @if places.len() > 1 || query.has(HOST) {
                div.choices { (chip(HOST, "", "Everywhere")) @for place in places { (chip(HOST, place, &ui::short(place, 40))) } }
            }
        }
    }
}

fn row(entry: &Entry, entered_ms: Option<u64>) -> Markup {
    let after_ms = entered_ms.and_then(|entered_ms| entry.at_ms.checked_sub(entered_ms));
    let tone = match entry.side {
        Side::Attack => Tone::Bad,
        Side::Response => Tone::Busy,
    };
    html! {
        li.(tone.class()).key[entry.label.is_some()] {
            div.when {
                time { (date_and_clock(entry.at_ms).1) }
                @if let Some(ms @ 1_000..) = after_ms { " " span title="After the entry" { "+" (report::short_duration(ms)) } }
            }
            div.stage { (entry.label.unwrap_or(if entry.side == Side::Response { "response" } else { "" })) }
            div.what { (entry.body) }
        }
    }
}

fn date_and_clock(at_ms: u64) -> (String, String) {
    match i64::try_from(at_ms).map(jiff::Timestamp::from_millisecond) {
        Ok(Ok(at)) => (
            at.strftime("%A, %-d %B %Y").to_string(),
            at.strftime("%H:%M:%S").to_string(),
        ),
        _ => (ui::utc(at_ms), String::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(query: &str) -> String {
        let entries = [
            ("login", Side::Attack, Some("got in"), "web-1"),
            ("listing", Side::Attack, None, "db-1"),
            ("blocked", Side::Response, Some("measure"), "db-1"),
        ];
        let entries = entries.map(|(text, side, label, host)| Entry {
            at_ms: 125_000,
            side,
            label,
            places: vec![host.to_owned()],
            text: text.to_owned(),
            body: html! { p { (text) } },
        });
        list(entries.into(), Some(5_000), "i", &Params::parse(query.as_bytes()))
            .unwrap()
            .0
    }

    #[test]
    fn timeline_is_narrowed_by_host_and_by_detail() {
        let shown = |query| ["<p>login", "<p>listing", "<p>blocked"].map(|text| page(query).contains(text));
        assert_eq!(shown(""), [true, true, true]);
        assert_eq!(shown("host=db-1"), [false, true, true]);
        assert_eq!(shown("show=key"), [true, false, true]);
        assert_eq!(shown("show=attack&host=db-1"), [false, true, false]);
        assert!(page("host=gone").contains("Nothing fits"));
    }

    #[test]
    fn timeline_links_keep_the_other_filters_and_times_count_from_the_entry() {
        let page = page("view=timeline&show=key&skip=1");
        assert!(
            page.contains(r#"href="i?view=timeline&amp;host=db-1&amp;show=key""#),
            "{page}"
        );
        assert!(page.contains(">+2m<"), "{page}");
    }
}
