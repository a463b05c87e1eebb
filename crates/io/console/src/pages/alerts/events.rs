//! The stored events, each with what became of it.
//!
//! The cluster records the runs that an event started or was refused, but not why a trigger passed it by. For such an
//! event, the page asks what today's triggers would do with it, and says so.

use std::collections::BTreeSet;

use aws_lc_rs::digest::{SHA256, digest};
use client::{
    Api, Client, ErrorKind, audit,
    view::{self, AuditRecord, Json, TestedEvent},
};
use expr::ocsf;
use maud::{Markup, html};
use proto::v1::{SearchEventsRequest, TestEventsRequest};
use serde_json::Value;

use super::{PATH, SPANS, decisions, span_ms};
use crate::{
    error::Result,
    params::Params,
    ui::{self, Tone, form},
};

const EVENTS_SHOWN: usize = 20;
/// The most events that a search returns.
const EVENTS_MAX: usize = 10_000;
/// The newest events of a class that are read to search or sort them.
const EVENTS_ARRANGED: usize = 1_000;
/// The newest decisions in which events are looked up, and the most runs that are read to find their events.
const DECISIONS_READ: u32 = 500;
const RUNS_READ: usize = 50;
const TRIGGERS_SHOWN: usize = 3;
const EVENT_CHARS_MAX: usize = 1_200;
const ALERTS: &str = "detection_finding";

const LISTING: ui::Listing<'_, Event> = ui::Listing {
    path: PATH,
    text: Some(("words", |event| event.text.clone())),
    usual: "Newest",
    orders: &[
        ("Oldest", |a, b| {
            engine::events::time_ms(&a.value).cmp(&engine::events::time_ms(&b.value))
        }),
        ("Severity", |a, b| {
            triage::severity_of(&b.value).cmp(&triage::severity_of(&a.value))
        }),
        ("Host", |a, b| {
            view::event_cells(&a.value).cmp(&view::event_cells(&b.value))
        }),
    ],
};

struct Event {
    class: String,
    text: String,
    value: Value,
    decisions: Vec<AuditRecord>,
}

impl Event {
    /// What may have been sent, each with its hash. A search adds `time` to an event that came without one.
    fn as_sent(&self) -> [(String, Value); 2] {
        let hash = |text: &str| hex::encode(digest(&SHA256, text.as_bytes()));
        let mut timeless = self.value.clone();
        if let Some(fields) = timeless.as_object_mut() {
            fields.retain(|name, _| name != "time");
        }
        [
            (hash(&self.text), self.value.clone()),
            (hash(&timeless.to_string()), timeless),
        ]
    }
}

/// The content of the page, and its command.
pub(super) async fn show(
    client: &mut Client,
    triggers: &[view::Trigger],
    query: &Params,
) -> (Markup, String) {
    let within = Some(query.text("within"))
        .filter(|span| !span.is_empty())
        .unwrap_or("24h");
    let classes = match query.text("class") {
        "" => triggers.iter().filter_map(class_of).chain([ALERTS]).collect(),
        class => BTreeSet::from([class]),
    };
    let mut options = vec![("", "Alerts, and what triggers listen to")];
    options.extend(ocsf::CLASSES.iter().map(|(_, name)| (*name, *name)));
    let found = found(client, &classes, within, query).await;
    let content = html! {
        (form::filter(PATH, "Search", html! {
            (form::hidden("view", "events"))
            div.grow { (form::select("Class", "class", query.text("class"), &options)) }
            (form::select("Time", "within", within, &SPANS))
            div.grow { (form::text("Where (event.…)", "where", query.text("where"), "")) }
            (LISTING.controls(query))
        }))
        (found.unwrap_or_else(|error| error.notice()))
    };
    let search = |class: &&str| {
        ui::shell(["cordon", "event", "search", class, "--within", within]) + &query.flags(&["where"])
    };
    (content, Vec::from_iter(classes.iter().map(search)).join("; "))
}

/// The class that a trigger listens to. It is the first that its description names.
fn class_of(trigger: &view::Trigger) -> Option<&str> {
    let mut words = trigger
        .what
        .split([' ', ','])
        .filter(|_| matches!(trigger.on.as_str(), "event" | "threshold"));
    words.find(|word| ocsf::CLASSES.iter().any(|(_, name)| name == word))
}

async fn found(
    client: &mut Client,
    classes: &BTreeSet<&str>,
    within: &str,
    query: &Params,
) -> Result<Markup> {
    let skip = query.number::<usize>(ui::SKIP)?.min(EVENTS_MAX);
    let within_ms = span_ms(within)?;
    let (mut events, mut warnings) = (Vec::new(), Vec::new());
    let is_arranged = ui::is_arranged(query);
    let limit = if is_arranged {
        EVENTS_ARRANGED
    } else {
        (skip + EVENTS_SHOWN + 1).min(EVENTS_MAX)
    };
    for class in classes {
        let request = SearchEventsRequest {
            class: (*class).to_owned(),
            condition: query.text("where").to_owned(),
            within_ms,
            limit: limit as u32,
            connections: Vec::new(),
        };
        let reply = client
            .call_within(view::SEARCH_TIMEOUT, Api::search_events, &request)
            .await?;
        warnings.extend(
            (!reply.incomplete.is_empty()).then(|| format!("the search is incomplete: {}", reply.incomplete)),
        );
        if is_arranged && reply.events_json.len() == limit {
            warnings.push(format!(
                "only the newest {limit} events of {class} were searched and sorted: choose a shorter time, or write a condition"
            ));
        }
        events.extend(reply.events_json.into_iter().map(|text| Event {
            class: request.class.clone(),
            value: Json::new(&text).value(),
            text,
            decisions: Vec::new(),
        }));
    }
    events.sort_by_key(|event| std::cmp::Reverse(engine::events::time_ms(&event.value)));
    LISTING.apply(&mut events, query);
    let next = if events.len() > skip + EVENTS_SHOWN {
        (skip + EVENTS_SHOWN).to_string()
    } else {
        String::new()
    };
    let mut events = Vec::from_iter(events.into_iter().skip(skip).take(EVENTS_SHOWN));
    if events.is_empty() {
        return Ok(html! {
            (ui::warnings(&warnings))
            (ui::empty(if warnings.is_empty() { "No such event came in." } else { "No such event was found." }, html! {
                "Search a longer time, or connect a " a href="alerts?view=senders" { "sender" } ". Reported mails and webhooks are under "
                a href="alerts?view=decisions" { "What was triggered" } "."
            }))
        });
    }
    add_decisions(client, &mut events).await?;
    let mut tests = match test_undecided(client, &events).await {
        Ok(tests) => tests.into_iter(),
        Err(error) => {
            warnings.push(format!(
                "cannot say why some events started nothing: {}",
                error.0.message
            ));
            Vec::new().into_iter()
        }
    };
    let rows = html! {
        @for event in &events { (row(event, event.decisions.is_empty().then(|| tests.next()).flatten().as_ref())) }
    };
    Ok(html! {
        (ui::warnings(&warnings))
        (ui::table(&["Time", "Event", "About", "What it started"], rows))
        (ui::cursor(PATH, query, ui::SKIP, &next))
    })
}

/// A decision names its event by the hash of what was sent. The stored text may be spelled differently, so a run's own
/// event is compared too.
async fn add_decisions(client: &mut Client, events: &mut [Event]) -> Result<()> {
    let sent = Vec::from_iter(events.iter().map(Event::as_sent));
    let records = audit::newest(client, DECISIONS_READ, &decisions::filter())
        .await?
        .records;
    let mut runs_left = RUNS_READ;
    for record in records.iter().rev() {
        let record = AuditRecord::new(record);
        let detail = record.detail.value();
        let named = sent.iter().flatten().find(|(hash, _)| detail["sha256"] == **hash);
        let mut causes = Vec::from_iter(named.map(|(_, value)| value.clone()));
        if let Some(id) = detail["run"]
            .as_str()
            .filter(|_| causes.is_empty() && runs_left > 0)
        {
            runs_left -= 1;
            causes = events_of_run(client, id).await?;
        }
        // Of equal events, the first one started the run.
        for cause in causes {
            let is_free = |event: &Event| {
                event
                    .decisions
                    .iter()
                    .all(|known| known.subject != record.subject)
            };
            if let Some((event, _)) = events
                .iter_mut()
                .zip(&sent)
                .rev()
                .filter(|(event, sent)| sent.iter().any(|(_, value)| *value == cause) && is_free(event))
                .min_by_key(|(event, _)| engine::events::time_ms(&event.value))
            {
                event.decisions.push(record.clone());
            }
        }
    }
    Ok(())
}

/// The event that started a run, or those of its group, as they are stored.
async fn events_of_run(client: &mut Client, id: &str) -> Result<Vec<Value>> {
    let run = match client.run_without_targets(id).await {
        Err(error) if matches!(error.kind, ErrorKind::NotFound | ErrorKind::Denied) => return Ok(Vec::new()),
        run => run?,
    };
    let group = Json::new(&run.group_json).value();
    let mut events = group["events"]
        .as_array()
        .cloned()
        .unwrap_or_else(|| vec![Json::new(&run.event_json).value()]);
    events.iter_mut().for_each(ocsf::remove_nulls);
    Ok(events)
}

/// One test for each event without a decision.
async fn test_undecided(client: &mut Client, events: &[Event]) -> Result<Vec<TestedEvent>> {
    let undecided = events.iter().filter(|event| event.decisions.is_empty());
    let lines = Vec::from_iter(undecided.map(|event| event.text.as_str()));
    if lines.is_empty() {
        return Ok(Vec::new());
    }
    let request = TestEventsRequest {
        body: lines.join("\n").into(),
        ..TestEventsRequest::default()
    };
    Ok(view::list(&client.call(Api::test_events, &request).await?.events))
}

fn row(event: &Event, test: Option<&TestedEvent>) -> Markup {
    let [device, user, from, what] = view::event_cells(&event.value);
    html! {
        tr {
            td { (ui::time(engine::events::time_ms(&event.value).unwrap_or(0))) }
            td.wide {
                strong { (ui::short(what.unwrap_or(&event.class), 160)) }
                @if let Some(id) = triage::severity_of(&event.value) { " " (ui::status(triage::severity_name(id))) }
                details {
                    summary.muted { (event.class) }
                    pre tabindex="0" { (values::shorten(&format!("{:#}", event.value), EVENT_CHARS_MAX)) }
                }
            }
            td {
                @for (name, value) in [("on", device), ("user", user), ("from", from)] {
                    @if let Some(value) = value { p.nowrap { span.muted { (name) } " " (ui::short(value, 40)) } }
                }
            }
            td.wide.prose {
                @for decision in event.decisions.iter().take(TRIGGERS_SHOWN) { (decisions::outcome(decision)) }
                @if event.decisions.is_empty() { (why_not(test)) }
            }
        }
    }
}

fn why_not(test: Option<&TestedEvent>) -> Markup {
    // What does not match says the least.
    let mut triggers = Vec::from_iter(test.iter().flat_map(|test| &test.triggers));
    triggers.sort_by_key(|tested| tested.outcome == "no_match");
    html! {
        p { (ui::badge(Tone::Plain, "started no playbook")) }
        @if let Some(test) = test {
            @if !test.problem.is_empty() { p.muted { (ui::sentence(&ui::short(&test.problem, 200))) } }
            @else if triggers.is_empty() { p.muted { "No trigger listens to this class now." } }
        }
        @for tested in triggers.iter().take(TRIGGERS_SHOWN) {
            p.muted {
                "Sent now, " (super::trigger_link(&tested.trigger)) " "
                @match tested.outcome.as_str() {
                    "runs" => "would start a run",
                    "no_match" => "would not match",
                    "deduplicated" => "would take it for a duplicate",
                    "counted" => "would only count it",
                    "disabled" => "is disabled",
                    "waits" => "would wait",
                    _ => "would start no run",
                }
                @if !tested.reason.is_empty() { ": " (ui::prose(&ui::short(&tested.reason, 200))) }
            }
        }
        @if triggers.len() > TRIGGERS_SHOWN { p.muted { "And " (triggers.len() - TRIGGERS_SHOWN) " more triggers." } }
    }
}
