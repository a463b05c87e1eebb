//! The drawn timeline: a row for each milestone, with a bar that shows when it was and how long it took.

use std::collections::BTreeMap;

use engine::Timestamp;
use engine::state::incidents::EntryKind;
use serde_json::{Value, json};

use crate::deeds::{Deed, MERGED_GAP_MS_MAX};
use crate::markup::Markup;
use crate::text::{Names, Text, count, name, quote, quote_if_any, say, say_if_any, words};
use crate::{MILESTONES_MAX, Report, time};

/// The characters of a bar in Markdown.
const BAR_CHARS: u64 = 16;
/// A pause is drawn at most this many times as long as the median pause, or else [`PAUSE_MS_MIN`] long.
const PAUSE_FACTOR: u64 = 10;
const PAUSE_MS_MIN: u64 = 20_000;

#[derive(Clone, Debug)]
pub(crate) struct Milestone {
    at: Timestamp,
    until: Timestamp,
    kind: Kind,
    text: Text,
    /// The number of its run in the report.
    pub run: Option<usize>,
    /// The hosts that it changed, or that its alert is about.
    pub hosts: Names,
}

/// Milestones of the same time are in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Alert,
    Run,
    Incident,
    /// What Cordon or a run has written into the incident by itself.
    Update,
    People,
    Change,
    Undo,
    Problem,
}

/// Turns times into places. A closing after a week must not squeeze the response into one point.
struct Axis {
    /// Each time with its distance from the first.
    places: Vec<(Timestamp, u64)>,
    pause_ms_max: u64,
}

impl Milestone {
    pub fn at(at: Timestamp, kind: Kind, text: Text) -> Milestone {
        Milestone {
            at,
            until: at,
            kind,
            text,
            run: None,
            hosts: Names::new(),
        }
    }

    fn of_deed(deed: &Deed, text: Text) -> Milestone {
        let kind = if deed.is_undo { Kind::Undo } else { Kind::Change };
        Milestone {
            hosts: deed.hosts.clone(),
            ..Milestone::at(deed.at, kind, text).until(Some(deed.until))
        }
    }

    pub fn until(self, until: Option<Timestamp>) -> Milestone {
        let until = until.unwrap_or(self.at).max(self.at);
        Milestone { until, ..self }
    }
}

impl Kind {
    /// Its label, and its class in the style sheet.
    fn as_str(self) -> &'static str {
        match self {
            Kind::Alert => "alert",
            Kind::Run => "run",
            Kind::Incident => "incident",
            Kind::Update => "update",
            Kind::People => "people",
            Kind::Change => "change",
            Kind::Undo => "undo",
            Kind::Problem => "problem",
        }
    }
}

impl Report {
    /// The first `listed` deeds have their sentences elsewhere on the page, so the timeline only counts them.
    pub(crate) fn timeline(&self, markup: Markup, listed: usize) -> String {
        let mut milestones = self.milestones(listed);
        let omitted = milestones.len().saturating_sub(MILESTONES_MAX);
        // The end of a long incident says as much as its beginning.
        let kept_first = milestones.len().min(MILESTONES_MAX / 2);
        milestones.drain(kept_first..kept_first + omitted);
        let axis = Axis::new(&milestones);
        let (mut rows, mut day) = (String::new(), String::new());
        for (position, milestone) in milestones.iter().enumerate() {
            if position == kept_first && omitted > 0 {
                rows += &break_row(markup, &format!("Rows left out for lack of room: {omitted}"));
            }
            if day != time::date(milestone.at.0) {
                day = time::date(milestone.at.0);
                rows += &break_row(markup, &day);
            }
            rows += &row(markup, milestone, &axis);
        }
        let table = match markup {
            Markup::Markdown => markup.table(&["UTC", "drawn", "what"].map(str::to_owned), &rows),
            Markup::Html => format!(
                "<table class=\"timeline\">\n<thead><tr><th>UTC</th><th>{}</th><th>what</th></tr></thead>\n{rows}</table>\n",
                time::duration(axis.span_ms())
            ),
        };
        let note = axis.is_shortened().then(|| {
            let longest = time::duration(axis.pause_ms_max);
            markup.note(&format!(
                "Stretches of more than {longest} in which nothing began or ended are drawn shorter."
            ))
        });
        markup.heading("Timeline") + &table + &note.unwrap_or_default()
    }

    /// The rows of the drawn timeline, for programs.
    pub(crate) fn milestone_rows(&self) -> Vec<Value> {
        let rows = self.milestones(0).into_iter().map(|milestone| {
            json!({
                "at_ms": milestone.at, "kind": milestone.kind.as_str(), "text": milestone.text.plain(),
                "run": milestone.run, "hosts": milestone.hosts,
            })
        });
        rows.collect()
    }

    fn milestones(&self, listed: usize) -> Vec<Milestone> {
        let mut all = self.story.milestones.clone();
        let (listed, others) = self.story.deeds.split_at(listed);
        let bursts = listed.chunk_by(|deed, next| {
            deed.is_undo == next.is_undo && next.at.0.saturating_sub(deed.until.0) <= MERGED_GAP_MS_MAX
        });
        all.extend(bursts.map(|deeds| {
            let hosts = deeds.iter().flat_map(|deed| deed.hosts.clone()).collect();
            let changes = count(deeds.len(), "change", "changes");
            let text = say("{}{}, as listed above.", [changes, say_if_any(" on {}", &hosts)]);
            Milestone::of_deed(&deeds[0], text).until(deeds.iter().map(|deed| deed.until).max())
        }));
        all.extend(
            others
                .iter()
                .map(|deed| Milestone::of_deed(deed, deed.sentence())),
        );
        let mut last_updates = BTreeMap::new();
        for entry in &self.incident.timeline {
            let by = self.author(&entry.by);
            let author = by.plain();
            let (kind, text) = match (entry.facts().kind, entry.note()) {
                // The runs have rows of their own.
                (EntryKind::RunsAttached, _) => continue,
                (EntryKind::Opened, _) => (Kind::Incident, say("{} opened the incident.", [by])),
                (EntryKind::Noted, Some(note)) => (Kind::Incident, say("{} noted: {}.", [by, quote(note)])),
                (EntryKind::Closed, reason) => (
                    Kind::Incident,
                    say("{} closed the incident.", [by])
                        + quote_if_any(" Reason: {}.", reason.unwrap_or_default()),
                ),
                (EntryKind::Notified(to), _) => (Kind::People, say("{} notified {}.", [by, name(&to)])),
                (kind, _) => (
                    match kind {
                        EntryKind::NotDelivered(_) => Kind::Problem,
                        _ if entry.by.starts_with("operator/") => Kind::Incident,
                        _ => Kind::Update,
                    },
                    say("{} updated the incident: {}.", [by, quote(&entry.text)]),
                ),
            };
            // Each trace writes its result, also if that is the same as before.
            if kind == Kind::Update && last_updates.insert(author, text.clone()).as_ref() == Some(&text) {
                continue;
            }
            all.push(Milestone::at(Timestamp(entry.at_ms), kind, text));
        }
        all.sort_by_key(|milestone| (milestone.at, milestone.kind));
        all
    }
}

fn row(markup: Markup, milestone: &Milestone, axis: &Axis) -> String {
    let took_ms = milestone.until.0 - milestone.at.0;
    let took = (took_ms >= 1_000).then(|| words(format!(" It took {}.", time::duration(took_ms))));
    let text = markup.line(&(milestone.text.clone() + took.unwrap_or_default()));
    let (clock, kind) = (time::clock(milestone.at.0), milestone.kind.as_str());
    let places = |scale| [milestone.at, milestone.until].map(|at| axis.place(at, scale));
    match markup {
        Markup::Markdown => {
            let [from, to] = places(BAR_CHARS - 1);
            let bar = (0..BAR_CHARS).map(|place| if (from..=to).contains(&place) { '█' } else { '·' });
            markup.row(&[clock, format!("`{}`", String::from_iter(bar)), text])
        }
        Markup::Html => {
            // The margins leave room for the round ends.
            let [from, to] = places(92).map(|percent| percent + 4);
            format!(
                "<tr class=\"{kind}\"><td>{clock}</td><td><svg width=\"100%\" height=\"20\" aria-hidden=\"true\">\
                 <line class=\"axis\" x1=\"0\" x2=\"100%\" y1=\"10\" y2=\"10\"/>\
                 <line x1=\"{from}%\" x2=\"{to}%\" y1=\"10\" y2=\"10\"/></svg></td>\
                 <td><span class=\"kind\">{kind}</span> {text}</td></tr>\n"
            )
        }
    }
}

fn break_row(markup: Markup, text: &str) -> String {
    match markup {
        Markup::Markdown => markup.row(&[String::new(), String::new(), format!("**{text}**")]),
        Markup::Html => format!("<tr class=\"day\"><td colspan=\"3\">{text}</td></tr>\n"),
    }
}

impl Axis {
    fn new(milestones: &[Milestone]) -> Axis {
        let mut times = Vec::from_iter(milestones.iter().flat_map(|one| [one.at, one.until]));
        times.sort_unstable();
        times.dedup();
        let mut pauses = Vec::from_iter(times.windows(2).map(|pair| pair[1].0 - pair[0].0));
        pauses.sort_unstable();
        let median_ms = pauses
            .get(pauses.len().saturating_sub(1) / 2)
            .copied()
            .unwrap_or(0);
        let pause_ms_max = median_ms.saturating_mul(PAUSE_FACTOR).max(PAUSE_MS_MIN);
        let mut places: Vec<(Timestamp, u64)> = Vec::new();
        for at in times {
            let place = places
                .last()
                .map_or(0, |(last, place)| place + (at.0 - last.0).min(pause_ms_max));
            places.push((at, place));
        }
        Axis { places, pause_ms_max }
    }

    /// From 0 to `scale`.
    fn place(&self, at: Timestamp, scale: u64) -> u64 {
        let place = self
            .places
            .get(self.places.partition_point(|(time, _)| *time < at));
        place.map_or(0, |(_, place)| place * scale / self.length().max(1))
    }

    fn length(&self) -> u64 {
        self.places.last().map_or(0, |(_, place)| *place)
    }

    fn span_ms(&self) -> u64 {
        let ends = self.places.first().zip(self.places.last());
        ends.map_or(0, |((first, _), (last, _))| last.0 - first.0)
    }

    fn is_shortened(&self) -> bool {
        self.length() < self.span_ms()
    }
}
