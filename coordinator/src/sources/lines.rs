//! Turns a host's lines into events, and commits them together with its cursor.

use std::sync::Arc;
use std::time::Duration;

use engine::command::SourceProgress;
use engine::events::Event;
use engine::id::AgentId;
use engine::limits::EVENTS_MAX;
use engine::names::{HostNames, Names};
use engine::state::Agent;
use engine::{Refusal, State};
use mapping::{Mapping, Received, Recent};
use serde_json::{Value, json};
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

/// What is needed to map the lines of one host.
struct Mapper {
    mapping: Arc<Mapping>,
    received: Received,
    recent: Recent,
    host: Agent,
    is_relay: bool,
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
        let agent = self.control.local(|state| state.agent(host).cloned());
        let mut mapper = Mapper {
            mapping,
            received,
            recent: self.recent(source, host, batch.sequence).await?,
            host: agent.ok_or_else(|| Refusal::State(format!("there is no host {host}")))?,
            is_relay: source.definition.is_relay,
        };
        let core = self.mapping.clone().acquire_owned().await.map_err(internal)?;
        let mapped = tokio::task::spawn_blocking(move || {
            let _core = core;
            (mapper.map_lines(&batch.lines), mapper.recent)
        });
        let (mapped, recent) = mapped.await.map_err(internal)?;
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
            remembered: recent.added(),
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

    /// What the mapping remembers of the batches before the one with this number.
    async fn recent(&self, source: &Published, host: &AgentId, sequence: u64) -> Result<Recent, ApiError> {
        let read = |state: &State| {
            let cursor = state.source_cursor(&source.definition.name, host);
            cursor.map_or_else(Default::default, |cursor| {
                (cursor.sequence, Recent::continuing(cursor.remembered.keys()))
            })
        };
        match self.control.local(read) {
            (applied, recent) if applied >= sequence => Ok(recent),
            // Another coordinator took the last batch, and this one has not applied it yet.
            _ => Ok(self.control.query(read).await?.1),
        }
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

impl Mapper {
    /// Maps as many lines as fit in one log entry, and at least one.
    fn map_lines(&mut self, lines: &[String]) -> Mapped {
        let (mut mapped, mut bytes) = (Mapped::default(), 0);
        for line in lines {
            let (events, mut unread) = self.map_line(line);
            bytes += events.iter().map(|event| event.text.len()).sum::<usize>();
            if mapped.lines > 0
                && (bytes > BATCH_EVENT_BYTES_MAX || mapped.events.len() + events.len() > EVENTS_MAX)
            {
                break;
            }
            let issue = |event: &Event| event.value["metadata"]["debug"][0].as_str().map(str::to_owned);
            unread = unread.or_else(|| events.iter().find_map(issue));
            if let Some(reason) = unread {
                let (count, last) = mapped.unreadable.get_or_insert_default();
                (*count, *last) = (*count + 1, note(&reason).unwrap_or_default());
            }
            mapped.events.extend(events);
            mapped.lines += 1;
        }
        mapped
    }

    /// The events of a line, and its first problem.
    fn map_line(&mut self, line: &str) -> (Vec<Event>, Option<String>) {
        let (mut events, mut first_problem) = (Vec::new(), None);
        for mapped in self.mapping.apply_after(&mut self.recent, line, self.received) {
            let event = mapped.map_err(|error| error.to_string()).and_then(|mut event| {
                self.set_device(&mut event);
                engine::events::from_value(event).map_err(|problem| problem.to_string())
            });
            match event {
                Ok(event) => events.push(event),
                Err(problem) => first_problem = first_problem.or(Some(problem)),
            }
        }
        (events, first_problem)
    }

    /// Playbooks contain the device of an event, so a host can name another one only if the source trusts it. But a
    /// sensor or a manager is not the device of what it reports.
    fn set_device(&self, event: &mut Value) {
        let own = json!({"uid": self.host.id, "hostname": self.host.id});
        let is_own = |device| Names::new([HostNames::of(&self.host)]).find_value(device).is_ok();
        if !(self.is_relay || self.mapping.is_relayed) || is_own(&event["device"]) {
            event["device"] = own;
            return;
        }
        if event["metadata"].is_object() {
            event["metadata"]["loggers"] = json!([{"device": own}]);
        }
        let named = event.as_object_mut().filter(|_| !self.is_relay);
        if let Some(device) = named.and_then(|fields| fields.shift_remove("device")) {
            let issue = format!(
                "the line is about {device}, but only a source with `relay: true` may name other hosts"
            );
            mapping::note_unread(event, &issue);
        }
    }
}

fn note(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| values::first_chars(text, NOTE_CHARS_MAX).to_owned())
}

fn internal(error: impl ToString) -> ApiError {
    ApiError::Internal(error.to_string())
}
