//! Appends proposals to the log and tracks their waiters.

use bytes::Bytes;
use engine::leader::{advanced_runs, decide_ahead};
use engine::{Actor, Command, Entry, Envelope};
use raft::eraftpb::{self, Message, MessageType};

use super::{MESSAGE_BYTES_MAX, Replica};
use crate::raft::codec;
use crate::raft::io::{Halt, ProposalId, Refused};
use crate::raft::membership::{Change, ChangeRefused};

/// The largest entry, apart from the parameters of one task. (The rule for commands is 64 KiB; plans and manifests may be larger.)
pub const ENTRY_BYTES_MAX: usize = 1 << 20;
/// Proposals are refused when more than this many committed entries are unapplied.
const APPLY_LAG_MAX: u64 = 10_000;
/// The leader decides ahead only on so few bytes of entries, because it applies them twice.
const AHEAD_BYTES_MAX: usize = 32 << 10;

/// A proposal that waits for its entry to be applied.
pub(super) struct Waiter {
    pub(super) index: u64,
    pub(super) id: ProposalId,
}

impl Replica {
    pub(super) fn propose(&mut self, id: ProposalId, mut envelope: Envelope) {
        if !self.is_leader() {
            let leader = self.leader();
            return self.refused.push((id, Refused::NotLeader { leader }));
        }
        if !self.knows_time() || self.commit_index() - self.applied_index() > APPLY_LAG_MAX {
            return self.refused.push((id, Refused::Busy));
        }
        if let Err(refused) = self.admit_level(&envelope.command) {
            return self.refused.push((id, refused));
        }
        // The entries of earlier leaders are applied, so only this node's own can take a manifest away.
        if matches!(envelope.command, Command::Archive(_)) {
            self.archive_index = u64::MAX;
        } else if self.archive_index <= self.applied_index() {
            envelope.command.omit_stored_manifest(&self.state.read());
        }
        let sets_back = matches!(envelope.command, Command::SetTimeBack(_));
        let limit_bytes = match envelope.command {
            Command::Decide { .. } => ENTRY_BYTES_MAX + engine::limits::DECISIONS_EXTRA_BYTES_MAX,
            _ => ENTRY_BYTES_MAX,
        };
        self.advances_runs |= !advanced_runs(&envelope.command).is_empty();
        let at = self.time.now();
        let bytes = codec::encode(&Entry { at, envelope });
        if bytes.len() > limit_bytes {
            let refused = Refused::TooLarge {
                size_bytes: bytes.len(),
                limit_bytes,
            };
            return self.refused.push((id, refused));
        }
        self.set_back = sets_back.then_some(id);
        self.proposals.push((id, bytes.into()));
    }

    /// Cluster time must be continuous. A leader knows it only after applying its predecessors' entries.
    pub(super) fn knows_time(&self) -> bool {
        self.role.ready && self.set_back.is_none()
    }

    /// Appends the pending proposals, split into messages within the size limit.
    pub(super) fn flush_proposals(&mut self) -> Result<(), Halt> {
        let mut ahead = self.decide_ahead();
        let mut batch = std::mem::take(&mut self.proposals).into_iter().peekable();
        while batch.peek().is_some() {
            let mut ids = Vec::new();
            let mut entries = Vec::new();
            let mut bytes = 0;
            while let Some((id, data)) =
                batch.next_if(|(_, data)| bytes == 0 || bytes + data.len() <= MESSAGE_BYTES_MAX as usize)
            {
                bytes += data.len();
                entries.push(eraftpb::Entry {
                    data,
                    ..eraftpb::Entry::default()
                });
                ids.push(id);
            }
            // Raft takes or drops a message as a whole, so the decisions never enter the log without their reasons.
            entries.extend(ahead.take().map(|data| eraftpb::Entry {
                data,
                ..eraftpb::Entry::default()
            }));
            if !self.is_leader() {
                let leader = self.leader();
                self.refused
                    .extend(ids.into_iter().map(|id| (id, Refused::NotLeader { leader })));
                continue;
            }
            let mut message = Message::default();
            message.set_msg_type(MessageType::MsgPropose);
            message.from = self.config.id;
            message.set_entries(entries.into());
            let first = self.last_index() + 1;
            match self.node.step(message) {
                Ok(()) => {
                    self.waiters_term = self.node.raft.term;
                    let waiters = ids
                        .into_iter()
                        .zip(first..)
                        .map(|(id, index)| Waiter { index, id });
                    self.waiters.extend(waiters);
                }
                // Too much is under way, or leadership is being handed over.
                Err(raft::Error::ProposalDropped) => {
                    self.refused.extend(ids.into_iter().map(|id| (id, Refused::Busy)));
                }
                Err(error) => return Err(Halt::Raft(error)),
            }
        }
        self.archive_index = self.archive_index.min(self.last_index());
        Ok(())
    }

    /// The entry with the decisions that follow from the pending proposals, if all of the log is applied. Otherwise the
    /// state that the proposals will meet is not at hand.
    fn decide_ahead(&mut self) -> Option<Bytes> {
        const _: () = assert!(
            AHEAD_BYTES_MAX < MESSAGE_BYTES_MAX as usize,
            "they must fit the first message"
        );
        let is_wanted = std::mem::take(&mut self.advances_runs) && self.is_leader() && self.knows_time();
        let bytes: usize = self.proposals.iter().map(|(_, data)| data.len()).sum();
        let state = self.state.read();
        if !is_wanted || bytes > AHEAD_BYTES_MAX || state.applied_index() != self.last_index() {
            return None;
        }
        // Decoded, the entries are exactly what every member will apply.
        let entries = self.proposals.iter().map(|(_, data)| codec::decode(data).ok());
        let command = decide_ahead(&state, &entries.collect::<Option<Vec<Entry>>>()?)?;
        if command.feature_level() > state.feature_level() {
            return None;
        }
        let envelope = Envelope {
            request: None,
            actor: Actor::Leader,
            command,
        };
        let at = self.time.now();
        Some(codec::encode(&Entry { at, envelope }).into())
    }

    pub(super) fn change_membership(&mut self, id: ProposalId, change: Change) {
        self.settle_waiters();
        if !self.is_leader() {
            let leader = self.leader();
            return self.refused.push((id, Refused::NotLeader { leader }));
        }
        let last = self.last_index();
        let lacks = |id: u64| {
            let progress = self.node.raft.prs().get(id);
            progress.map_or(u64::MAX, |p| last.saturating_sub(p.matched))
        };
        if let Err(why) = change.check(self.conf(), self.config.id, lacks) {
            return self.refused.push((id, Refused::Change(why)));
        }
        // A new leader does not know whether an older change is under way until it has applied its own term.
        if self.node.raft.has_pending_conf() || self.change.is_some() || !self.role.ready {
            return self.refused.push((id, Refused::Change(ChangeRefused::Pending)));
        }
        match self
            .node
            .propose_conf_change(change.encode().to_vec(), change.to_raft())
        {
            Ok(()) => {
                self.waiters_term = self.node.raft.term;
                let index = self.last_index();
                self.change = Some(Waiter { index, id });
            }
            Err(_) => self.refused.push((id, Refused::Busy)),
        }
    }

    /// Fails waiters from an ended term with an unknown outcome.
    pub(super) fn settle_waiters(&mut self) {
        if self.is_leader() && self.node.raft.term == self.waiters_term {
            return;
        }
        let lost = self.waiters.drain(..).chain(self.change.take());
        self.refused.extend(lost.map(|w| (w.id, Refused::OutcomeUnknown)));
    }
}
