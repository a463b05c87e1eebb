//! The numbering of event blocks, and the cursors of log sources. The events themselves are in the event store.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::command::{DocumentKind, SourceProgress, TakeEvents};
use crate::error::Refusal;
use crate::id::AgentId;
use crate::limits::REMEMBERED_KEYS_MAX;
use crate::state::State;
use crate::time::Timestamp;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct EventLog {
    last_block: LastBlock,
    /// By source, then by host.
    pub(in crate::state) cursors: BTreeMap<String, OrdMap<AgentId, Arc<SourceCursor>>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) polled: BTreeMap<String, super::polls::PolledSource>,
}

/// The newest accepted block of events. Numbers have no holes, so each event store knows which blocks it lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastBlock {
    /// Counts from 1. 0: there is no block yet.
    pub number: u64,
    /// When the block was accepted.
    pub at: Timestamp,
}

/// The committed progress of one host in one log source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceCursor {
    /// The version of the source in the last batch.
    pub version: u64,
    /// The number of committed batches.
    pub sequence: u64,
    /// The agent's position after the last batch.
    pub cursor: String,
    /// When the last batch was committed.
    pub at: Timestamp,
    /// All lines so far.
    pub lines: u64,
    /// All events so far.
    pub events: u64,
    /// Lines that the mapping refused.
    pub unreadable: FailureCounts,
    /// Occasions on which lines may have been lost.
    pub losses: FailureCounts,
    /// Why the host cannot follow the source now.
    pub problem: Option<String>,
    /// What the mapping remembers of the lines so far.
    #[serde(default, skip_serializing_if = "Remembered::is_empty")]
    pub remembered: Remembered,
}

/// The newest keys that a mapping remembers of one log. They are committed with the events of their lines, so the next
/// lines give the same events on every coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remembered(Vec<u64>);

impl Remembered {
    /// The oldest first.
    pub fn keys(&self) -> &[u64] {
        &self.0
    }

    pub(in crate::state) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(in crate::state) fn add(&mut self, keys: &[u64]) {
        self.0.extend(keys);
        self.0.drain(..self.0.len().saturating_sub(REMEMBERED_KEYS_MAX));
    }
}

/// How often something went wrong.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureCounts {
    /// The total.
    pub count: u64,
    /// The time and description of the last one.
    pub last: Option<(Timestamp, String)>,
}

impl FailureCounts {
    fn add(&mut self, count: u32, at: Timestamp, description: &str) {
        self.count += u64::from(count);
        self.last = Some((at, description.to_owned()));
    }
}

impl EventLog {
    pub(crate) fn is_unused(&self) -> bool {
        self.last_block.number == 0 && self.cursors.is_empty() && self.polled.is_empty()
    }
}

impl State {
    /// The newest accepted block of events.
    pub fn last_event_block(&self) -> LastBlock {
        self.event_log.last_block
    }

    /// How far a host has read a log source.
    pub fn source_cursor(&self, source: &str, host: &AgentId) -> Option<&SourceCursor> {
        self.event_log.cursors.get(source)?.get(host).map(Arc::as_ref)
    }

    /// Numbers a batch's block and advances its cursor. The batch must not be refused after this.
    pub(super) fn log_events(&mut self, taken: &TakeEvents) -> Result<(), Refusal> {
        if let Some(progress) = &taken.progress {
            self.advance_cursor(progress)?;
        }
        if let Some(poll) = &taken.poll {
            self.advance_poll(poll)?;
        }
        if taken.block.is_some() {
            self.event_log.last_block.number += 1;
            self.event_log.last_block.at = self.now;
        }
        Ok(())
    }

    fn advance_cursor(&mut self, progress: &SourceProgress) -> Result<(), Refusal> {
        let SourceProgress { source, host, .. } = progress;
        let version = self
            .document(DocumentKind::Source, source)
            .map(|document| document.version);
        let sequence = self
            .source_cursor(source, host)
            .map_or(0, |cursor| cursor.sequence);
        if version != Some(progress.version) || sequence != progress.sequence {
            return Err(Refusal::State(format!(
                "these lines of {host} do not continue the source {source}"
            )));
        }
        let hosts = self.event_log.cursors.entry(source.clone()).or_default();
        let cursor = Arc::make_mut(hosts.entry(host.clone()).or_default());
        cursor.version = progress.version;
        cursor.sequence += 1;
        cursor.cursor.clone_from(&progress.cursor);
        cursor.at = self.now;
        cursor.lines += u64::from(progress.lines);
        cursor.events += u64::from(progress.events);
        cursor.problem.clone_from(&progress.problem);
        cursor.remembered.add(&progress.remembered);
        if let Some((count, reason)) = &progress.unreadable {
            cursor.unreadable.add(*count, self.now, reason);
        }
        if let Some(loss) = &progress.loss {
            cursor.losses.add(1, self.now, loss);
        }
        Ok(())
    }
}
