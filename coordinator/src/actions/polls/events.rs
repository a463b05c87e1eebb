//! Turns fetched alerts into events, in batches that fit an entry of the log.

use std::collections::VecDeque;

use engine::Timestamp;
use engine::events::{Event, from_value};
use mapping::{Mapping, Received};
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::intake::is_critical_alert;

/// The events of one batch, and their size as JSON.
const BATCH_EVENTS_MAX: usize = 100;
const BATCH_BYTES_MAX: usize = 256 << 10;
/// What is kept of an alert that cannot be read.
const UNREAD_CHARS_MAX: usize = 8_000;

#[derive(Deserialize)]
pub(super) struct Alert {
    id: String,
    record: Value,
}

/// Some alerts, each with its events.
pub(super) type Batch = Vec<(Alert, Vec<Event>)>;

/// Critical alerts come first, because a cluster that has no room for others still takes those.
pub(super) fn in_batches(
    source: &str,
    mapping: &Mapping,
    alerts: Vec<Alert>,
    now: Timestamp,
) -> Result<VecDeque<Batch>, String> {
    let mut all = Vec::new();
    for alert in alerts {
        let events = alert
            .events(mapping, now)
            .or_else(|why| alert.unread(source, &why, now))?;
        all.push((alert, events));
    }
    all.sort_by_key(|(_, events)| !events.iter().any(is_critical_alert));
    let mut batches = VecDeque::<Batch>::new();
    for next in all {
        match batches.back_mut().filter(|batch| {
            batch.len() < BATCH_EVENTS_MAX && fit(batch.iter().chain([&next]).flat_map(|(_, events)| events))
        }) {
            Some(batch) => batch.push(next),
            None => batches.push_back(vec![next]),
        }
    }
    Ok(batches)
}

fn fit<'a>(events: impl Iterator<Item = &'a Event> + Clone) -> bool {
    events.clone().count() <= BATCH_EVENTS_MAX
        && events.map(|event| event.text.len()).sum::<usize>() <= BATCH_BYTES_MAX
}

impl Alert {
    pub(super) fn hash(&self) -> u64 {
        let digest = Sha256::digest(&self.id);
        u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
    }

    /// A queue holds its records as text.
    fn text(&self) -> String {
        self.record
            .as_str()
            .map_or_else(|| self.record.to_string(), str::to_owned)
    }

    fn events(&self, mapping: &Mapping, now: Timestamp) -> Result<Vec<Event>, String> {
        let received = Received {
            at_ms: now.0 as i64,
            ..Received::default()
        };
        let mapped = mapping
            .apply(&self.text(), received)
            .map_err(|error| error.to_string())?;
        let events = mapped
            .into_iter()
            .map(from_value)
            .collect::<Result<Vec<_>, _>>()
            .map_err(|problem| problem.to_string())?;
        fit(events.iter())
            .then_some(events)
            .ok_or_else(|| "it gives too many events".to_owned())
    }

    /// One bad alert must neither hold back the others nor vanish, so it becomes an alert that says so.
    pub(super) fn unread(&self, source: &str, why: &str, now: Timestamp) -> Result<Vec<Event>, String> {
        let event = json!({
            "class_uid": 2004, "activity_id": 1, "severity_id": 4, "time": now.0,
            "finding_info": {
                "uid": values::first_chars(&self.id, 200),
                "title": format!("An alert of {source} could not be read"),
                "desc": values::first_chars(why, 500),
            },
            "raw_data": values::first_chars(&self.text(), UNREAD_CHARS_MAX),
            "metadata": {"product": {"name": source}},
        });
        Ok(vec![from_value(event).map_err(|problem| problem.to_string())?])
    }
}
