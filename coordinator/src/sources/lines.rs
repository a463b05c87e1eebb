//! Turns a host's lines into events, and commits them together with its cursor.

use std::time::Duration;

use engine::Refusal;
use engine::command::SourceProgress;
use engine::events::Event;
use engine::id::AgentId;
use engine::limits::EVENTS_MAX;
use mapping::{Mapping, Received};
use serde_json::json;
use tokio::time::Instant;

use super::{Published, Sources};
use crate::control::SubmitError;
use crate::error::ApiError;
use crate::intake::{Batch, Sender};

/// The events of one batch, as JSON.
const BATCH_EVENT_BYTES_MAX: usize = 512 << 10;
/// The least that a batch counts against a host's rate.
const BATCH_COST_MIN: Duration = Duration::from_millis(40);
/// A host that is further ahead of its rate is refused.
const RATE_WAIT_MAX: Duration = Duration::from_secs(2);
/// The state keeps this much of a loss, a problem or a mapping's error.
const NOTE_CHARS_MAX: usize = 300;

/// A batch from an agent.
pub(crate) struct Lines {
    pub sequence: u64,
    pub lines: Vec<String>,
    pub cursor: String,
    pub utc_offset_seconds: i32,
    pub loss: String,
    pub problem: String,
}

#[derive(Default)]
struct Mapped {
    events: Vec<Event>,
    /// How many lines these are from.
    lines: usize,
    unreadable: Option<(u32, String)>,
}

impl Sources {
    /// Commits a batch, unless it does not continue the host's cursor. If the batch is too large, this commits nothing
    /// and returns how many lines the host should send instead.
    pub async fn take(
        &self,
        source: &Published,
        host: &AgentId,
        batch: Lines,
    ) -> Result<Option<usize>, ApiError> {
        let count = batch.lines.len();
        tokio::time::sleep_until(source.reserve(host, count)?).await;
        let _in_flight = self.in_flight.acquire().await.map_err(internal)?;
        let mapping = self.intake.mapping(&source.definition.mapping).await?;
        let received = Received {
            at_ms: self.control.raft().now().0 as i64,
            utc_offset_seconds: batch.utc_offset_seconds,
        };
        let (core, device) = (
            self.mapping.clone().acquire_owned().await.map_err(internal)?,
            host.clone(),
        );
        let mapped = tokio::task::spawn_blocking(move || {
            let _core = core;
            map_lines(&mapping, &batch.lines, received, &device)
        });
        let mapped = mapped.await.map_err(internal)?;
        if mapped.lines < count {
            return Ok(Some(mapped.lines));
        }
        let mut progress = SourceProgress {
            source: source.definition.name.clone(),
            version: source.version,
            host: host.clone(),
            sequence: batch.sequence,
            cursor: batch.cursor,
            lines: count as u32,
            events: mapped.events.len() as u32,
            unreadable: mapped.unreadable,
            loss: note(&batch.loss),
            problem: note(&batch.problem),
        };
        match self.commit(progress.clone(), mapped.events).await {
            Err(error @ (ApiError::TooCostly { .. } | ApiError::Submit(SubmitError::TooLarge))) => {
                if count > 1 {
                    return Ok(Some(count / 2));
                }
                // One line must not hold back all later ones.
                (progress.events, progress.loss) = (0, note(&format!("a line was skipped: {error}")));
                self.commit(progress, Vec::new()).await?;
            }
            result => result?,
        }
        Ok(None)
    }

    async fn commit(&self, progress: SourceProgress, events: Vec<Event>) -> Result<(), ApiError> {
        let sender = Sender::Host {
            agent: progress.host.clone(),
            progress,
        };
        match self.intake.take(Batch { sender, events }).await {
            // The cursor refused a repeat. The agent continues from the committed cursor in both cases.
            Ok(_) | Err(ApiError::Refused(Refusal::State(_))) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

impl Published {
    /// When a batch may be taken. Agents keep to the rate themselves, but a compromised host would not.
    fn reserve(&self, host: &AgentId, lines: usize) -> Result<Instant, Refusal> {
        let (now, mut next_batch) = (Instant::now(), self.next_batch.lock());
        let next = next_batch.entry(host.clone()).or_insert(now);
        let turn = now.max(*next);
        if turn > now + RATE_WAIT_MAX {
            return Err(Refusal::Full(
                "the host is over the source's `lines_per_second`".to_owned(),
            ));
        }
        *next =
            turn + (Duration::from_secs(lines as u64) / self.definition.lines_per_second).max(BATCH_COST_MIN);
        Ok(turn)
    }
}

/// Maps as many lines as fit in one log entry, and at least one.
fn map_lines(mapping: &Mapping, lines: &[String], received: Received, host: &AgentId) -> Mapped {
    let (mut mapped, mut bytes) = (Mapped::default(), 0);
    for line in lines {
        match map_line(mapping, line, received, host) {
            Ok(events) => {
                bytes += events.iter().map(|event| event.text.len()).sum::<usize>();
                if mapped.lines > 0
                    && (bytes > BATCH_EVENT_BYTES_MAX || mapped.events.len() + events.len() > EVENTS_MAX)
                {
                    break;
                }
                mapped.events.extend(events);
            }
            Err(reason) => {
                let (count, last) = mapped.unreadable.get_or_insert_default();
                (*count, *last) = (*count + 1, note(&reason).unwrap_or_default());
            }
        }
        mapped.lines += 1;
    }
    mapped
}

fn map_line(mapping: &Mapping, line: &str, received: Received, host: &AgentId) -> Result<Vec<Event>, String> {
    let events = mapping.apply(line, received).map_err(|error| error.to_string())?;
    let events = events.into_iter().map(|mut event| {
        // Playbooks contain the device of an event, so a host must not be able to name another one.
        if let Some(fields) = event.as_object_mut() {
            fields.insert("device".to_owned(), json!({"uid": host, "hostname": host}));
        }
        engine::events::from_value(event).map_err(|problem| problem.to_string())
    });
    events.collect()
}

fn note(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| values::first_chars(text, NOTE_CHARS_MAX).to_owned())
}

fn internal(error: impl ToString) -> ApiError {
    ApiError::Internal(error.to_string())
}
