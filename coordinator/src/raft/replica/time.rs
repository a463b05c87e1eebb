//! A replica's cluster time and its exchange of clock reports.

use std::collections::BTreeMap;

use engine::Timestamp;
use raft::eraftpb::MessageType;

use super::Replica;
use crate::raft::io::{Output, ProposalId};
use crate::raft::message::PeerMessage;
use crate::raft::time::ClockReading;

impl Replica {
    /// The cluster's time as of the last [`Input::Clock`](crate::raft::Input::Clock).
    pub fn now(&self) -> Timestamp {
        self.time.now()
    }

    /// The date according to a majority of the members.
    pub fn wall(&self) -> Timestamp {
        self.time.wall()
    }

    /// How far each member's clock is ahead of the majority's, in milliseconds. Empty unless a majority agrees.
    pub fn clocks(&self) -> &BTreeMap<u64, i64> {
        self.time.clocks()
    }

    /// How far the members' clocks are apart, where this node leads and no majority agrees.
    pub(crate) fn clock_disagreement_ms(&self) -> Option<u64> {
        self.time.disagreement_ms()
    }

    /// Clears a pending time correction once it is applied or refused. Proposals are refused until then, because later
    /// entries must carry the corrected time.
    pub(super) fn settle_set_back(&mut self, output: &Output) {
        let is_over = |id: &mut ProposalId| {
            let mut refused = output.refused.iter().map(|(refused, _)| refused);
            refused.any(|refused| *refused == *id)
                || output.applied.iter().any(|entry| entry.proposal == Some(*id))
        };
        self.set_back.take_if(is_over);
    }

    pub(super) fn read_clock(&mut self, reading: ClockReading) {
        let applied = self.state.read().now();
        let voters = self.is_leader().then_some(&self.node.store().conf().voters[..]);
        self.time.read(reading, applied, voters);
    }

    /// Records the clock report in a message of the current or a newer term.
    pub(super) fn record_clock_report(&mut self, message: &PeerMessage) {
        let is_from_leader = message.raft.msg_type == MessageType::MsgHeartbeat;
        if message.tells_time() {
            self.time
                .record_report(message.from(), message.time.as_ref(), is_from_leader);
        }
    }

    /// Adds clock reports just before sending, because the messages may have waited for the disk.
    pub(super) fn attach_clock_reports(&self, messages: &mut [PeerMessage]) {
        for message in messages.iter_mut().filter(|message| message.tells_time()) {
            message.time = Some(
                self.time
                    .clock_report(self.is_leader(), self.state.read().applied_index()),
            );
        }
    }
}
