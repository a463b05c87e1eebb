//! Commits the events of a request once, and reports on each.
//!
//! A large request becomes several entries of the log. The receipt of each is filed under the position of its first
//! event and has its length. A retry therefore continues where the first try ended, however that one was split.

use std::sync::Arc;
use std::time::Duration;

use engine::Refusal;
use engine::events::Event;
use engine::id::Digest;
use engine::limits::EVENTS_MAX;
use serde::Serialize;
use tokio::time::Instant;

use super::Hooks;
use super::credentials::sha256;
use crate::control::SubmitError;
use crate::error::ApiError;
use crate::intake::body::{Entry, Line};
use crate::intake::runs::Runs;
use crate::intake::{Batch, CommittedBatch, Sender};

/// The events of one entry. An entry can hold each twice: for the triggers and for the event store.
const PART_BYTES_MAX: usize = crate::raft::ENTRY_BYTES_MAX * 2 / 5;
/// A part of this length is not split further while the queue of triggered runs is full.
const PART_EVENTS_MIN: usize = 16;
/// How long the answer waits for its runs to start.
const RUNS_WAIT: Duration = Duration::from_secs(1);
/// The length of each list in an answer. The counts are complete.
const HOOK_LISTED_MAX: usize = 1_000;
/// Different notes in an answer.
const NOTES_MAX: usize = 20;

/// The body of the answer. docs/reference/events.md describes the fields.
#[derive(Default, Serialize)]
pub(super) struct Report {
    accepted: usize,
    repeated: usize,
    ignored: usize,
    pub(super) refused: usize,
    matched: usize,
    deduplicated: u32,
    heard: u32,
    runs: RunsReport,
    problems: Vec<Problem>,
    notes: Vec<String>,
}

#[derive(Serialize)]
struct Problem {
    line: u64,
    problem: String,
}

#[derive(Default, Serialize)]
struct RunsReport {
    triggered: u32,
    refused: u32,
    dropped: u32,
    waiting: u32,
    duplicates_waiting: u32,
    duplicates_refused: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    blocked: Option<&'static str>,
    not_started: Vec<NotStarted>,
}

#[derive(Serialize)]
struct NotStarted {
    /// None if a retry maps to other events than the first try, as when the mapping uses the time of receipt.
    line: Option<u64>,
    trigger: String,
    reason: String,
    dropped: bool,
    /// Set if the run is that of an earlier event: the number of its duplicates, from `line` on.
    #[serde(skip_serializing_if = "Option::is_none")]
    duplicates: Option<u32>,
}

impl Hooks {
    /// After an error, some of the events may be committed.
    pub(super) async fn deliver(
        &self,
        hook: &str,
        key: Digest,
        lines: Vec<Line>,
        remembered: Vec<u64>,
    ) -> Result<Report, ApiError> {
        let mut report = Report::default();
        let (mut pending, mut origins) = (Vec::new(), Vec::new());
        for (line, entry) in lines {
            match entry {
                Entry::Event(event) => {
                    origins.push((line, event.sha256));
                    pending.push(event);
                }
                Entry::Ignored => report.ignored += 1,
                Entry::Refused(problem) => report.refuse(line, problem),
            }
        }
        let (mut length_max, mut awaited) = (EVENTS_MAX, Vec::new());
        while !pending.is_empty() {
            let (position, length) = (
                origins.len() - pending.len(),
                part_length(&pending).min(length_max),
            );
            let key = sha256(&[&key.0[..], &(position as u64).to_be_bytes()].concat());
            let batch = Arc::new(Batch {
                sender: Sender::Hook {
                    name: hook.to_owned(),
                    key,
                    // A retry counts positions, so it must be mapped with the same memory until the last part is in.
                    remembered: if length == pending.len() {
                        remembered.clone()
                    } else {
                        Vec::new()
                    },
                    precedes_critical_alert: pending[length..].iter().any(crate::intake::is_critical_alert),
                },
                events: pending.drain(..length).collect(),
            });
            let done = match self.intake.take_shared(&batch).await {
                Ok(taken) => {
                    let done = taken
                        .repeated
                        .unwrap_or(length)
                        .clamp(1, origins.len() - position);
                    awaited.extend(taken.awaited().map(|runs| (runs, position)));
                    report.count(taken, done);
                    done
                }
                Err(error) if should_split(&error, length) => {
                    length_max = length / 2;
                    0
                }
                Err(error) if is_too_much(&error) => {
                    report.refuse(origins[position].0, error.to_string());
                    1
                }
                Err(error) => return Err(error),
            };
            // An earlier try may have committed more or fewer events at this position than this part has.
            pending.splice(
                ..done.saturating_sub(length),
                batch.events.iter().skip(done).cloned(),
            );
        }
        let deadline = Instant::now() + RUNS_WAIT;
        for (runs, position) in awaited {
            report.count_runs(self.intake.runs(runs, deadline).await, &origins[position..]);
        }
        Ok(report)
    }
}

/// How many of these events fit into one entry. One always does.
fn part_length(events: &[Event]) -> usize {
    let mut size_bytes = 0;
    let fits = |event: &&Event| {
        size_bytes += event.text.len();
        size_bytes <= PART_BYTES_MAX
    };
    events.iter().take_while(fits).count()
}

fn is_too_much(error: &ApiError) -> bool {
    matches!(
        error,
        ApiError::TooCostly { .. } | ApiError::Submit(SubmitError::TooLarge)
    )
}

fn should_split(error: &ApiError, length: usize) -> bool {
    match error {
        ApiError::Refused(Refusal::Full(_)) => length > PART_EVENTS_MIN,
        _ => length > 1 && is_too_much(error),
    }
}

impl Report {
    pub(super) fn first_problem(&self) -> Option<String> {
        self.problems
            .first()
            .map(|Problem { line, problem }| format!("line {line}: {problem}"))
    }

    fn refuse(&mut self, line: u64, problem: String) {
        self.refused += 1;
        if self.problems.len() < HOOK_LISTED_MAX {
            self.problems.push(Problem { line, problem });
        }
    }

    fn count(&mut self, taken: CommittedBatch, events: usize) {
        self.accepted += events;
        self.repeated += taken.repeated.map_or(0, |_| events);
        self.deduplicated += taken.deduplicated;
        self.heard += taken.heard;
        self.runs.triggered += taken.fired;
        for matched in taken.matched.into_iter().take(events) {
            self.matched += usize::from(matched.triggers + matched.waits > 0);
            self.add_notes(matched.into_notes());
        }
    }

    fn add_notes(&mut self, notes: impl IntoIterator<Item = String>) {
        for note in notes {
            if self.notes.len() < NOTES_MAX && !self.notes.contains(&note) {
                self.notes.push(note);
            }
        }
    }

    /// `origins` has the line and the hash of each event, from the first of the part on.
    fn count_runs(&mut self, Runs { outcome, blocked, .. }: Runs, origins: &[(u64, Digest)]) {
        self.add_notes(outcome.notes.into_iter().map(|(_, note)| note));
        self.deduplicated += outcome.deduplicated;
        let runs = &mut self.runs;
        runs.triggered -= outcome.deduplicated;
        runs.waiting += outcome.waiting;
        runs.duplicates_waiting += outcome.duplicates_waiting;
        runs.blocked = runs.blocked.or(blocked);
        let own = outcome
            .not_started
            .into_iter()
            .map(|(cause, run)| (cause, None, run));
        let duplicates = outcome.duplicates_not_started.into_iter();
        let duplicates = duplicates.map(|(events, run)| (events.first, Some(events.count), run));
        for (cause, duplicates, run) in own.chain(duplicates) {
            match (duplicates, run.is_dropped) {
                (None, true) => runs.dropped += 1,
                (None, false) => runs.refused += 1,
                (Some(_), true) => {}
                (Some(events), false) => runs.duplicates_refused += events,
            }
            if runs.not_started.len() < HOOK_LISTED_MAX {
                let mut identical = origins.iter().filter(|(_, sha256)| *sha256 == cause.sha256);
                runs.not_started.push(NotStarted {
                    line: identical.nth(cause.occurrence as usize).map(|(line, _)| *line),
                    trigger: run.trigger.to_string(),
                    reason: run.reason,
                    dropped: run.is_dropped,
                    duplicates,
                });
            }
        }
    }
}
