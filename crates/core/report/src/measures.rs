//! The measures that an incident's runs have ordered, as their hosts last reported them.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::measure::{Kind, Subject};
use engine::State;
use engine::active::{Filter, Observation, Place, active};
use engine::state::Run;
use serde::{Deserialize, Serialize};

use crate::text::{Names, Text, list, name, say, say_if_any, words};
use crate::time;

#[derive(Debug, Serialize, Deserialize)]
pub struct MeasureLine {
    pub status: MeasureStatus,
    pub kind: Kind,
    /// Empty for an agent's isolation.
    pub subject: String,
    /// A host, or else a connection.
    pub place: String,
    pub is_on_host: bool,
    pub until_ms: Option<u64>,
}

/// The worst comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MeasureStatus {
    /// It has ended on its host, and not by a run.
    Lost,
    /// No agent has confirmed it.
    Ordered,
    InForce,
}

impl MeasureStatus {
    pub fn in_words(self) -> &'static str {
        match self {
            MeasureStatus::Lost => "lost",
            MeasureStatus::Ordered => "ordered",
            MeasureStatus::InForce => "in force",
        }
    }
}

impl MeasureLine {
    pub(crate) fn of_runs(state: &State, runs: &[&Run], reader: Option<&str>) -> Vec<MeasureLine> {
        let actions = runs
            .iter()
            .flat_map(|run| (0..run.manifest().step_count()).filter_map(|step| run.action(step)));
        let actions = BTreeMap::from_iter(actions.map(|action| (action.name, action)));
        let kinds = Vec::from_iter(actions.values().filter_map(|action| Some(action.measure()?.0)));
        if kinds.is_empty() {
            return Vec::new();
        }
        let ids = BTreeSet::from_iter(runs.iter().map(|run| run.id));
        let filter = Filter {
            kinds: &kinds,
            host: None,
        };
        let own = active(
            state,
            state.view_of(reader.unwrap_or_default()),
            filter,
            state.now(),
        )
        .filter(|(_, measure)| {
            let holders = measure.observed_runs.iter().filter_map(|run| run.parse().ok());
            measure
                .asked
                .keys()
                .copied()
                .chain(holders)
                .any(|run| ids.contains(&run))
        });
        let mut lines = Vec::from_iter(own.map(|(key, measure)| {
            MeasureLine {
                status: match measure.observed {
                    Observation::Absent => MeasureStatus::Lost,
                    Observation::Unknown => MeasureStatus::Ordered,
                    Observation::InForce => MeasureStatus::InForce,
                },
                kind: key.kind,
                subject: key.subject,
                is_on_host: matches!(key.place, Place::Host(_)),
                place: match key.place {
                    Place::Host(host) => host.to_string(),
                    Place::Connection(name) => name,
                },
                until_ms: (measure.observed_until)
                    .or(measure.asked.values().filter_map(|order| order.until).max())
                    .map(|at| at.0),
            }
        }));
        lines.sort_by_key(|line| line.status);
        lines
    }

    /// What it is, without its state. Only an isolation names its host.
    pub fn in_words(&self) -> String {
        let subject = if self.subject.is_empty() {
            &self.place
        } else {
            &self.subject
        };
        say(template(self.kind), [name(&subject_in_words(self.kind, subject))]).plain()
    }

    /// Whether somebody still has to see to it. A removal is meant to last, and a block ends by itself.
    pub(crate) fn is_open(&self) -> bool {
        self.status == MeasureStatus::Lost
            || !matches!(self.kind, Kind::Service | Kind::Key | Kind::File | Kind::Block)
    }
}

/// Measures share a sentence if they have the same kind, status and places.
pub(crate) fn sentences<'a>(lines: impl Iterator<Item = &'a MeasureLine>) -> Vec<Text> {
    let mut by_subject = BTreeMap::<_, (Names, BTreeSet<Option<u64>>)>::new();
    for line in lines {
        let (subject, place) = match line.subject.as_str() {
            "" => (&line.place, None),
            _ => (&line.subject, Some(line.place.clone())),
        };
        let (places, ends) = by_subject.entry((line.status, line.kind, subject)).or_default();
        places.extend(place);
        ends.insert(line.until_ms);
    }
    let mut by_places = BTreeMap::<_, (Names, BTreeSet<Option<u64>>)>::new();
    for ((status, kind, subject), (places, ends)) in by_subject {
        let (subjects, all_ends) = by_places.entry((status, kind, places)).or_default();
        subjects.insert(subject_in_words(kind, subject));
        all_ends.extend(ends);
    }
    let sentences = by_places
        .into_iter()
        .map(|((status, kind, places), (subjects, ends))| {
            let minutes = BTreeSet::from_iter(ends.iter().map(|end| end.map(time::date_and_minute)));
            let last = ends.last().copied().flatten().filter(|_| !ends.contains(&None));
            let latest = if minutes.len() > 1 { " at the latest" } else { "" };
            let until = last.map_or(String::new(), |end_ms| {
                format!(" until {}{latest}", time::date_and_minute(end_ms))
            });
            let state = match status {
                MeasureStatus::Lost => " no longer holds: something on the host has undone it.".to_owned(),
                MeasureStatus::Ordered => format!(" was ordered{until}, and Cordon has not lifted it."),
                MeasureStatus::InForce => format!(" is in force{until}."),
            };
            say(template(kind), [list(&subjects)]) + say_if_any(" on {}", &places) + words(state)
        });
    sentences.collect()
}

fn subject_in_words(kind: Kind, subject: &str) -> String {
    match kind.parse_subject(subject) {
        Subject::Key { user, .. } => user.to_owned(),
        _ => crate::arguments::hide_in_measure(kind, subject),
    }
}

fn template(kind: Kind) -> &'static str {
    match kind {
        Kind::Isolation => "The isolation of {}",
        Kind::Container => "The isolation of the container {}",
        Kind::Account => "The lock on the account {}",
        Kind::Process => "The pause of the process {}",
        Kind::Service => "The disabling of {}",
        Kind::Key => "The removal of an SSH key of {}",
        Kind::File => "The quarantine of {}",
        Kind::Block => "The block of {}",
        Kind::Access => "The disabling of the access {}",
        Kind::Resource => "The containment by {}",
    }
}
