//! How far the host has looked for signals, which it has raised before, and which the cluster has not taken yet.
//!
//! Without the file, the next look only learns what is usual, and misses what has just happened. So it is written durably.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use catalogue::signal::{SIGNALS_MAX, keep_each_rule};
use certs::files::{SECRET_MODE, replace};
use host::threads::blocking;
use serde::{Deserialize, Serialize};
use values::habit::Habit;

use super::Found;
use super::tampering::RecorderSeen;

const FILE: &str = "signals.json";
const DAY_MS: i64 = 86_400_000;
/// The first look reads the logs of this time.
pub(super) const REMEMBERED_MS: i64 = Habit::LAPSE_MS;
const KEYS_MAX: usize = 10_000;
/// Each look reads this much again, because logs and the record are written a moment after the event.
const OVERLAP_MS: i64 = 15_000;
/// How far back a host raises signals after it was offline.
const BACKLOG_MS_MAX: i64 = DAY_MS;
/// How often the file is written while no key changes.
const SAVE_EVERY_MS: i64 = 3_600_000;

/// A clone is cheap.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Memory {
    /// The times of the first and the last look.
    looked_ms: Option<(i64, i64)>,
    /// The day on which each key was last seen.
    seen: Arc<BTreeMap<u64, i64>>,
    /// The signals that the cluster has not committed yet, and how many more there were.
    #[serde(default)]
    unreported: (Vec<Found>, u64),
    #[serde(default)]
    recorder: RecorderSeen,
    /// 0: something other than the time of the last look has changed since.
    #[serde(skip)]
    saved_ms: i64,
}

impl Memory {
    pub fn load(state_dir: &Path) -> Memory {
        let read = std::fs::read(state_dir.join(FILE)).and_then(|text| Ok(serde_json::from_slice(&text)?));
        read.unwrap_or_else(|error| {
            tracing::debug!(%error, "the host learns anew what is usual");
            Memory::default()
        })
    }

    /// A full disk must not stop the signals, so a failure is only logged.
    pub async fn save(&mut self, state_dir: PathBuf) {
        let now_ms = self.looked_ms.map_or(0, |(_, last_ms)| last_ms);
        if self.saved_ms == 0 || now_ms.abs_diff(self.saved_ms) >= SAVE_EVERY_MS.unsigned_abs() {
            let text = serde_json::json!(self).to_string();
            let write = move || Ok(replace(&state_dir.join(FILE), text.as_bytes(), SECRET_MODE));
            if let Ok(Err(error)) = blocking(write).await {
                tracing::info!(%error, "cannot store which signals were raised; a restart may repeat them");
            }
            self.saved_ms = now_ms;
        }
    }

    /// The signals that wait for a report, and how many more there were.
    pub fn unreported(&self) -> (&[Found], u64) {
        (&self.unreported.0, self.unreported.1)
    }

    /// Keeps signals until [`Memory::forget_reported`]. The gravest stay if they do not fit one report.
    pub fn add_unreported(&mut self, new: Vec<Found>) {
        if !new.is_empty() {
            let (all, left_out) = &mut self.unreported;
            all.extend(new);
            *left_out += keep_each_rule(all, SIGNALS_MAX, |found| &found.signal);
            self.saved_ms = 0;
        }
    }

    /// Gives access to the waiting signals, to complete them.
    pub fn unreported_mut(&mut self) -> &mut [Found] {
        self.saved_ms = 0;
        &mut self.unreported.0
    }

    pub fn forget_reported(&mut self) {
        if !std::mem::take(&mut self.unreported).0.is_empty() {
            self.saved_ms = 0;
        }
    }

    pub fn recorder(&self) -> &RecorderSeen {
        &self.recorder
    }

    pub fn set_recorder(&mut self, seen: RecorderSeen) {
        if self.recorder != seen {
            (self.recorder, self.saved_ms) = (seen, 0);
        }
    }

    /// The time from which events are news. None: this is the first look, which only learns.
    pub fn news_since_ms(&self, now_ms: i64) -> Option<i64> {
        let (first_ms, last_ms) = self.looked_ms?;
        Some(
            (last_ms - OVERLAP_MS)
                .max(first_ms)
                .clamp(now_ms - BACKLOG_MS_MAX, now_ms - 1_000),
        )
    }

    pub fn has_looked(&self) -> bool {
        self.looked_ms.is_some()
    }

    pub fn watched_ms(&self, now_ms: i64) -> i64 {
        self.looked_ms.map_or(0, |(first_ms, _)| now_ms - first_ms)
    }

    /// Notes a key, and returns whether it is new.
    pub fn insert(&mut self, key: u64, now_ms: i64) -> bool {
        let (today, last_day) = (now_ms / DAY_MS, self.seen.get(&key).copied());
        if last_day != Some(today) {
            Arc::make_mut(&mut self.seen).insert(key, today);
            self.saved_ms = 0;
        }
        let habit = last_day.map(|day| Habit::between(day * DAY_MS, day * DAY_MS));
        habit.is_none_or(|habit| habit.has_lapsed(today * DAY_MS))
    }

    /// Ends a look that has read everything up to this time.
    pub fn advance(&mut self, now_ms: i64) {
        let first_ms = self
            .looked_ms
            .map_or(now_ms, |(first_ms, _)| first_ms.min(now_ms));
        self.looked_ms = Some((first_ms, now_ms));
    }

    /// Forgets the keys that were not seen for longest, if there are too many. They can then be raised again.
    pub fn make_room(&mut self) {
        if self.seen.len() > KEYS_MAX {
            let mut all = Vec::from_iter(self.seen.iter().map(|(key, day)| (*key, *day)));
            all.sort_by_key(|(_, day)| std::cmp::Reverse(*day));
            self.seen = Arc::new(all.into_iter().take(KEYS_MAX * 3 / 4).collect());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn signal_memory_outlasts_a_restart_and_forgets_after_a_month() {
        let (folder, now_ms) = (tempfile::tempdir().unwrap(), 100 * DAY_MS);
        let mut memory = Memory::load(folder.path());
        assert_eq!(memory.news_since_ms(now_ms), None);
        assert_eq!([7, 7].map(|key| memory.insert(key, now_ms)), [true, false]);
        memory.advance(now_ms);
        memory.save(folder.path().to_owned()).await;
        memory.add_unreported(vec![Found::tampering("rule", String::new()); SIGNALS_MAX + 2]);
        memory.save(folder.path().to_owned()).await;

        let mut memory = Memory::load(folder.path());
        assert_eq!(
            (memory.unreported().0.len(), memory.unreported().1),
            (SIGNALS_MAX, 2)
        );
        // What the installer did before the first look is no news, and a clock that is set back hides nothing.
        for (later_ms, since_ms) in [(5_000, 0), (3 * DAY_MS, 2 * DAY_MS), (-DAY_MS, -DAY_MS - 1_000)] {
            assert_eq!(memory.news_since_ms(now_ms + later_ms), Some(now_ms + since_ms));
        }
        assert_eq!(
            [29, 58, 90].map(|days| memory.insert(7, now_ms + days * DAY_MS)),
            [false, false, true]
        );
    }

    #[test]
    fn signal_memory_of_an_older_agent_is_read() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE), r#"{"looked_ms":[0,9],"seen":{"7":0}}"#).unwrap();
        assert!(!Memory::load(folder.path()).insert(7, DAY_MS));
    }
}
