//! A measure in words: what it is, whose it is, and why it is in force.

use catalogue::measure::{Kind, Subject};
use client::view::{self, Measure};
use maud::{Markup, html};

use crate::{
    link,
    ui::{self, Tone},
};

pub fn table(measures: &[Measure]) -> Markup {
    let rows = html! {
        @for measure in measures {
            @let (host, connection) = (measure.host.as_deref().unwrap_or_default(), measure.connection.as_deref().unwrap_or_default());
            @let key = [("kind", measure.kind.as_str()), ("host", host), ("connection", connection), ("subject", &measure.subject)];
            tr {
                td.long { (what(measure)) }
                td { @if host.is_empty() { "via " (connection) } @else { (ui::host(host)) } }
                td.wide { (why(measure)) }
                td { (state(measure)) div.muted.nowrap { (time_left(measure)) } }
                td { a.button href=(link::with("active/release", &key)) { "Release…" } }
            }
        }
    };
    html! { div.wrapping { (ui::table(&["What", "Where", "Why", "State", "Action"], rows)) } }
}

pub fn is_lost(measure: &Measure) -> bool {
    measure.observed.state == view::MeasureStatus::Absent
}

/// A notice for the top of a page, if any of these measures is lost.
pub fn lost_notice(measures: &[Measure]) -> Markup {
    const SHOWN: usize = 5;
    let lost = Vec::from_iter(measures.iter().filter(|one| is_lost(one)));
    let body = html! {
        p { strong { "No longer in force, although no run has released it:" } }
        @for one in lost.iter().take(SHOWN) {
            p {
                (words(&one.kind)) " " span.mono { (ui::short(&one.subject, 200)) }
                @if let Some(host) = &one.host { " on " (ui::host(host)) }
            }
        }
        @if lost.len() > SHOWN { p { a href="active" { "See all lost measures" } } }
    };
    html! { @if !lost.is_empty() { div #lost { (ui::notice(Tone::Bad, body)) } } }
}

/// The text in which a search looks.
pub fn searched_text(measure: &Measure) -> String {
    let place = measure
        .host
        .as_deref()
        .or(measure.connection.as_deref())
        .unwrap_or_default();
    format!(
        "{} {} {place} {}",
        words(&measure.kind),
        measure.subject,
        measure.incidents.join(" ")
    )
}

pub(super) fn words(kind: &str) -> &str {
    match Kind::named(kind) {
        Some(Kind::Isolation) => "Isolated host",
        Some(Kind::Container) => "Isolated container",
        Some(Kind::Account) => "Disabled account",
        Some(Kind::Process) => "Paused process",
        Some(Kind::Service) => "Disabled service",
        Some(Kind::Key) => "Removed SSH key",
        Some(Kind::File) => "Quarantined file",
        Some(Kind::Block) => "Blocked address",
        Some(Kind::Access) => "Disabled access",
        Some(Kind::Resource) => "Changed resource",
        None => kind,
    }
}

fn subject(measure: &Measure) -> Subject<'_> {
    Kind::named(&measure.kind).map_or(Subject::Whole(&measure.subject), |kind| {
        kind.parse_subject(&measure.subject)
    })
}

pub(super) fn what(measure: &Measure) -> Markup {
    let (title, detail) = match subject(measure) {
        Subject::Key { user, fingerprint } => (format!("Removed SSH key of the account {user}"), fingerprint),
        Subject::Line { path, text } => (format!("Removed line of {path}"), text),
        Subject::Trait { path } => ("File without its privileges".to_owned(), path),
        Subject::Move { path, to } => (format!("File moved back from {path}"), to),
        Subject::Password { user } => ("Locked password".to_owned(), user),
        Subject::Whole(name) => (words(&measure.kind).to_owned(), name),
    };
    html! { strong { (title) } div.mono { (detail) } }
}

/// Whether an incident's plan has used it against an intruder, and else who ordered it and with what reason.
pub(super) fn why(measure: &Measure) -> Markup {
    let incidents = html! {
        @for (at, id) in measure.incidents.iter().enumerate() { @if at > 0 { " and " } (ui::incident(id)) }
        @if measure.incidents.is_empty() { "an incident" }
    };
    let is_against_intruder = measure.if_lifted.iter().any(|one| one.is_warning);
    html! {
        @if is_against_intruder {
            div {
                @match (Kind::named(&measure.kind), subject(measure)) {
                    (Some(Kind::Key), _) => { "The intruder of " (incidents) " has this key." }
                    (_, Subject::Move { .. }) => { "The intruder of " (incidents) " had renamed it." }
                    (Some(Kind::File), _) | (_, Subject::Line { .. }) => { "An implant of the intruder of " (incidents) "." }
                    _ => { "It keeps the intruder of " (incidents) " out." }
                }
            }
        } @else if !measure.incidents.is_empty() {
            div { "For " (incidents) "." }
        }
        @if let Some(order) = measure.asked.first() {
            @if !order.reason.is_empty() && !is_against_intruder { div { q { (order.reason) } } }
            div.muted {
                a href=(link::run(&order.run_id)) { "Ordered" }
                @if !order.requester.is_empty() { " by " (ui::person(&order.requester)) }
                @if !is_against_intruder && order.reason.is_empty() && !order.playbook.is_empty() { " with the playbook " (order.playbook) }
                ", " (ui::ago(order.at_ms))
            }
        } @else {
            div.muted { "The host reports it, but the cluster knows no order for it." }
        }
    }
}

pub(super) fn time_left(measure: &Measure) -> String {
    match measure.left_ms {
        None => "until released".to_owned(),
        Some(_) if measure.is_host_away() => "end not known".to_owned(),
        Some(left_ms) => format!("{} left", ui::span(left_ms)),
    }
}

/// What the agent says. Where none does, what the runs say.
pub(super) fn state(measure: &Measure) -> Markup {
    match (measure.observed_text(), measure.asked_text()) {
        ("in force", _) => ui::badge(Tone::Good, "in force"),
        ("last seen", _) => ui::badge(Tone::Warn, "last seen in force"),
        ("ABSENT", _) if measure.host.is_none() => ui::badge(Tone::Bad, "absent in that system"),
        ("ABSENT", _) => ui::badge(Tone::Bad, "absent on the host"),
        (_, text @ ("pending" | "in doubt")) => ui::badge(Tone::Warn, text),
        _ => ui::badge(Tone::Plain, "done, not observed"),
    }
}

#[cfg(test)]
mod tests {
    use proto::v1;

    use super::*;

    #[test]
    fn measure_names_the_account_of_a_key_and_its_intruder() {
        let key = v1::ActiveMeasure {
            kind: "key".into(),
            host: "web-1".into(),
            subject: format!("root SHA256:{}", "A".repeat(43)),
            incidents: vec!["INC-7".into()],
            if_lifted: Some(v1::Consequence {
                text: String::new(),
                is_warning: true,
            }),
            ..Default::default()
        };
        let row = table(&[Measure::new(&key, 0)]).0;
        for words in [
            "key of the account root",
            "The intruder of <a",
            "INC-7</a> has this key",
        ] {
            assert!(row.contains(words), "{words}: {row}");
        }
    }
}
