//! The positions of the sources that the leader polls for alerts.

use imbl::Vector;
use serde::{Deserialize, Serialize};

use crate::command::polls::{PollEnd, PollProgress};
use crate::error::Refusal;
use crate::state::State;
use crate::time::Timestamp;

/// The alerts of one source that are recognised when they come again.
const POLLED_IDS_MAX: usize = 50_000;

/// The committed progress in one source.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PolledSource {
    /// The number of committed batches.
    pub sequence: u64,
    /// The alerts up to this time have been read. At first it is the time of the first poll, even if that failed.
    pub read_until: Timestamp,
    /// What the last poll has left for the next.
    pub position: Option<String>,
    /// When the last new alert came, or else the first poll.
    pub silent_since: Timestamp,
    /// The error code of the last poll.
    pub failure: Option<String>,
    /// When the last alert came that could not be read. From feature level 5 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread_at: Option<Timestamp>,
    /// The newest [`PollProgress::ids`].
    pub ids: Vector<u64>,
}

impl PolledSource {
    /// A source that was never polled.
    pub fn new(now: Timestamp) -> PolledSource {
        PolledSource {
            read_until: now,
            silent_since: now,
            ..PolledSource::default()
        }
    }
}

impl State {
    /// The progress in the source `CONNECTION/SOURCE`.
    pub fn polled_source(&self, source: &str) -> Option<&PolledSource> {
        self.event_log.polled.get(source)
    }

    pub(super) fn advance_poll(&mut self, poll: &PollProgress) -> Result<(), Refusal> {
        if self
            .polled_source(&poll.source)
            .map_or(0, |source| source.sequence)
            != poll.sequence
        {
            return Err(Refusal::State(format!(
                "these alerts do not continue the source {}",
                poll.source
            )));
        }
        let source = self
            .event_log
            .polled
            .entry(poll.source.clone())
            .or_insert_with(|| PolledSource::new(self.now));
        source.sequence += 1;
        if !poll.ids.is_empty() {
            source.silent_since = self.now;
            source.ids.extend(poll.ids.iter().copied());
            source.ids = source.ids.skip(source.ids.len().saturating_sub(POLLED_IDS_MAX));
        }
        if poll.is_unread {
            source.unread_at = Some(self.now);
        }
        match poll.end.clone() {
            Some(PollEnd::Read { until, position }) => {
                (source.read_until, source.position, source.failure) = (until, position, None);
            }
            Some(PollEnd::Failed(code)) => source.failure = Some(code),
            None => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_counts_once_and_a_failure_keeps_the_position() {
        let mut state = State::default();
        let read = PollProgress {
            source: "aws/guardduty".into(),
            ids: (0..=POLLED_IDS_MAX as u64).collect(),
            end: Some(PollEnd::Read {
                until: Timestamp(5),
                position: Some("p".into()),
            }),
            ..PollProgress::default()
        };
        state.advance_poll(&read).unwrap();
        state.advance_poll(&read).unwrap_err();
        let failed = PollProgress {
            sequence: 1,
            ids: Vec::new(),
            end: Some(PollEnd::Failed("denied".into())),
            ..read
        };
        state.advance_poll(&failed).unwrap();
        let source = state.polled_source(&failed.source).unwrap();
        assert_eq!(
            (source.read_until, source.position.as_deref()),
            (Timestamp(5), Some("p"))
        );
        assert_eq!((source.ids.len(), source.ids[0]), (POLLED_IDS_MAX, 1));
    }
}
