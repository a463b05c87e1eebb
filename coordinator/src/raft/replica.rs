//! A replica: raft and the state machine together, without a clock, a disk or a network.
//!
//! # The drive loop
//!
//! Whoever drives a replica (the driver of a real node, the simulation) does this, single-threaded:
//!
//! 1. [`Boot::load`] from the disk, then [`Replica::new`].
//! 2. Any number of [`Replica::step`], then [`Replica::ready`] until it gives `None`. (Batching inputs between
//!    two rounds of `ready` is group commit: all proposals of a batch go into one message and one write.)
//! 3. Each [`Output`] is done whole, in the order of its fields: `messages` are sent at once, before and without
//!    waiting for `write`. `write` is durable when its checkpoint (if any) is, then its log part
//!    ([`Write::to_log`]) and a [`LogStore::sync`](crate::storage::LogStore::sync); then, and only then,
//!    [`Input::Persisted`] with its number is stepped. Writes are made in order, one sync may cover several, and
//!    the caller does not wait: it goes on stepping and asking for outputs meanwhile.
//! 4. A crash is: drop the replica, lose what was not synced, and start at 1 with another `incarnation`.
//!
//! Messages that must not leave before a write is durable (votes, acknowledgements) are held back inside the
//! replica and come out in `messages` after `Persisted`. With [`Fault::SkipFsync`] the replica takes every
//! write for durable at once: the simulation must catch that.
//!
//! An `Err` of `step` or `ready`, and any panic, ends the node.
//!
//! Identical inputs give identical outputs if `election_ticks_fixed` is set.

mod health;
mod level;
mod proposals;
mod time;
mod view;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use catalogue::fault::Fault;
use engine::id::Digest;
use engine::state::event_log::LastBlock;
use engine::{Command, State};
use parking_lot::RwLock;
use raft::eraftpb::{Entry, EntryType, Message, MessageType};
use raft::{RawNode, SnapshotStatus, StateRole};

use health::{LeadershipTransfer, PRIORITY_HEALTHY};
pub(super) use level::check_level;
pub(crate) use level::explain_held_level;
pub use proposals::ENTRY_BYTES_MAX;
use proposals::Waiter;

use super::boot::Boot;
use super::cache::Cache;
use super::contact::Contact;
use super::io::*;
use super::membership::Change;
use super::memory;
use super::message::{PeerMessage, conf_from_raft, describe, entry_to_log};
use super::reads::Reads;
use super::snapshots::{IncomingSnapshot, SnapshotTransfers};
use super::time::ClusterTime;
use crate::storage::{CheckpointMeta, ConfState, HardState};

/// The size limit for the entries of one append message.
const MESSAGE_BYTES_MAX: u64 = 512 << 10;
/// Append messages under way to a follower.
const INFLIGHT_MESSAGES_MAX: usize = 256;
/// Proposals under way, in bytes. More are refused as busy.
const UNCOMMITTED_BYTES_MAX: u64 = 32 << 20;
/// The maximum bytes of commands applied per round. This limits how long other inputs wait.
const APPLY_BYTES_MAX: u64 = 256 << 10;
/// The entries that are kept for lagging followers. Entries with events are large, and the log is also in memory.
const RETAINED_BYTES_MAX: usize = 64 << 20;
/// The maximum number of pending reads. Further ones fail immediately.
const READS_MAX: usize = 65_536;
/// Hashes of this node's own state that are kept to be compared with the leader's.
const HASHES_KEPT: usize = 16;
/// Up to this [`State::hash_cost`], a state is hashed as often as configured.
const HASH_COST_SMALL: usize = 2_048;

/// Raft and the state machine, without IO. The module doc describes the drive loop.
pub struct Replica {
    config: ReplicaConfig,
    node: RawNode<Cache>,
    state: Arc<RwLock<State>>,
    role: Role,
    /// The tick at which the role last changed.
    role_since: u64,
    /// The term in which this node last proposed a higher feature level, and that level.
    raised: Option<(u64, u32)>,
    conf_told: ConfState,

    /// Proposals since the last round: (id, encoded entry).
    proposals: Vec<(ProposalId, Bytes)>,
    /// One of these proposals may call for a decision about a run.
    advances_runs: bool,
    /// Pending proposals from `waiters_term`, in index order.
    waiters: VecDeque<Waiter>,
    waiters_term: u64,
    change: Option<Waiter>,
    refused: Vec<(ProposalId, Refused)>,

    reads: Reads,
    reads_failed: Vec<u64>,
    contact: Contact,
    time: ClusterTime,
    /// The proposal that sets the cluster's time back, while its outcome is open.
    set_back: Option<ProposalId>,
    arriving: IncomingSnapshot,
    fetch: Option<SnapshotWanted>,
    leaving: SnapshotTransfers,

    /// Writes that were asked for and are not durable.
    writing: VecDeque<PendingWrite>,
    disk_is_full: bool,
    transfer: LeadershipTransfer,
    /// The number of the last ready.
    last_ready: u64,
    /// Messages that wait for a write: (number, messages).
    held: VecDeque<(u64, Vec<PeerMessage>)>,
    released: Vec<PeerMessage>,
    installing: Option<(u64, CheckpointMeta)>,

    checkpoint_running: Option<u64>,
    checkpoint_wanted: bool,
    bytes_since_checkpoint: u64,
    compact: Option<u64>,

    hashes: BTreeMap<u64, Digest>,
    leader_hash: Option<(u64, u64, Digest)>,
}

/// A write under way.
struct PendingWrite {
    number: u64,
    /// Whether the write changes the term or the vote.
    votes: bool,
    /// The tick at which it was asked for.
    since: u64,
}

impl Replica {
    /// A replica from what is on the disk.
    pub fn new(config: ReplicaConfig, boot: Boot) -> Result<Replica, Halt> {
        let Boot {
            log,
            checkpoint,
            state,
        } = boot;
        check_level(state.feature_level(), config.feature_level)?;
        let raft_config = raft::Config {
            id: config.id,
            election_tick: config.election_ticks as usize,
            heartbeat_tick: config.heartbeat_ticks as usize,
            min_election_tick: config.election_ticks_fixed.unwrap_or(0) as usize,
            max_election_tick: config.election_ticks_fixed.map_or(0, |t| t as usize + 1),
            applied: checkpoint.as_ref().map_or(0, |c| c.index),
            max_size_per_msg: MESSAGE_BYTES_MAX,
            max_inflight_msgs: INFLIGHT_MESSAGES_MAX,
            check_quorum: true,
            pre_vote: true,
            max_uncommitted_size: UNCOMMITTED_BYTES_MAX,
            max_committed_size_per_ready: APPLY_BYTES_MAX,
            ..raft::Config::default()
        };
        let cache = Cache::new(log, checkpoint);
        let conf = cache.conf().clone();
        let node = RawNode::new(&raft_config, cache, &super::logger::logger())?;
        let role = Role {
            term: node.raft.term,
            ..Role::default()
        };
        let mut time = ClusterTime::new(config.id, state.now(), config.clocks_count_for);
        time.reset(state.now(), state.applied_index());
        Ok(Replica {
            time,
            reads: Reads::new(
                config.id,
                config.incarnation,
                config.heartbeat_ticks,
                config.election_ticks * 4,
            ),
            leaving: SnapshotTransfers::new(config.election_ticks * 4),
            config,
            node,
            state: Arc::new(RwLock::new(state)),
            role,
            role_since: 0,
            raised: None,
            conf_told: conf,
            proposals: Vec::new(),
            advances_runs: false,
            waiters: VecDeque::new(),
            waiters_term: 0,
            change: None,
            refused: Vec::new(),
            reads_failed: Vec::new(),
            contact: Contact::default(),
            set_back: None,
            arriving: IncomingSnapshot::default(),
            fetch: None,
            writing: VecDeque::new(),
            disk_is_full: false,
            transfer: LeadershipTransfer::default(),
            last_ready: 0,
            held: VecDeque::new(),
            released: Vec::new(),
            installing: None,
            checkpoint_running: None,
            checkpoint_wanted: false,
            bytes_since_checkpoint: 0,
            compact: None,
            hashes: BTreeMap::new(),
            leader_hash: None,
        })
    }

    /// Handles an input. [`Replica::ready`] returns the resulting work.
    pub fn step(&mut self, input: Input) -> Result<(), Halt> {
        match input {
            Input::Tick => self.tick(),
            Input::Message(message) => return self.message(message),
            Input::Clock(reading) => self.read_clock(reading),
            Input::Propose { id, envelope } => self.propose(id, *envelope),
            Input::Read { id } if self.reads.len() >= READS_MAX || self.is_stale() => {
                self.reads_failed.push(id);
            }
            Input::Read { id } => self.reads.add(id),
            Input::Persisted(number) => self.persisted(number),
            Input::SnapshotArrived(fetched) => {
                if self.is_installing() || self.node.snap().is_some() {
                    // Install one snapshot at a time. The leader will announce this one again.
                    self.arriving.failed(fetched.checkpoint.meta.index);
                } else if let Some(message) = self.arriving.arrived(*fetched) {
                    self.raft_step(message)?;
                }
            }
            Input::SnapshotFailed { index } => self.arriving.failed(index),
            Input::SnapshotServed { to } => self.leaving.served(to),
            Input::Unreachable { to, snapshot } => {
                self.node.report_unreachable(to);
                if snapshot {
                    self.leaving.ended(to);
                    self.node.report_snapshot(to, SnapshotStatus::Failure);
                }
            }
            Input::ChangeMembership { id, change } => self.change_membership(id, change),
            Input::TransferLeader { to } => {
                if self.is_leader() {
                    self.node.transfer_leader(to);
                }
            }
            Input::Room { is_full } => self.disk_is_full = is_full,
            Input::CheckpointDurable(meta) => self.checkpoint_durable(meta),
            Input::Hashed { index, hash } => {
                self.hashes.insert(index, hash);
                while self.hashes.len() > HASHES_KEPT {
                    self.hashes.pop_first();
                }
                return self.compare_hashes();
            }
            Input::PeerHash { from, index, hash } => {
                if Some(from) == self.leader() && from != self.config.id {
                    self.leader_hash = Some((index, from, hash));
                }
                return self.compare_hashes();
            }
        }
        Ok(())
    }

    /// The next thing to do, if there is any.
    pub fn ready(&mut self) -> Result<Option<Output>, Halt> {
        self.settle_waiters();
        self.flush_proposals()?;
        self.raise_level()?;
        if let Some(context) = self.reads.begin() {
            self.node.read_index(context);
        }

        let mut output = Output::default();
        if self.node.has_ready() {
            self.raft_ready(&mut output)?;
        }
        self.settle_waiters();
        self.note_role(&mut output);
        output.messages.append(&mut self.released);
        self.attach_clock_reports(&mut output.messages);
        self.attach_levels(&mut output.messages);
        output.refused.append(&mut self.refused);
        self.settle_set_back(&output);
        output.reads = self.reads.take_finished(self.applied_index());
        output.reads_failed.append(&mut self.reads_failed);
        output.fetch = self.fetch.take();
        output.compact = self.compact.take();
        output.checkpoint = self.begin_checkpoint();
        Ok(has_pending_work(&output).then_some(output))
    }

    fn is_leader(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    fn leader(&self) -> Option<u64> {
        Some(self.node.raft.leader_id).filter(|&id| id != 0)
    }

    /// Whether a snapshot has replaced the log in memory but is not durable yet. Raft gets no ticks or messages
    /// meanwhile, because an election would look for entries that are gone.
    fn is_installing(&self) -> bool {
        self.installing.is_some()
    }

    fn tick(&mut self) {
        self.contact.tick();
        if self.is_installing() {
            return;
        }
        self.hand_over_if_unhealthy();
        self.node.tick();
        self.reads_failed.append(&mut self.reads.tick());
        let prs = self.node.raft.prs();
        let still = |to: u64| {
            prs.get(to)
                .is_some_and(|p| p.state == raft::ProgressState::Snapshot)
        };
        for to in self.leaving.tick(still) {
            self.node.report_snapshot(to, SnapshotStatus::Failure);
        }
    }

    fn message(&mut self, message: PeerMessage) -> Result<(), Halt> {
        if self.is_installing() {
            return Ok(());
        }
        check_level(message.levels.cluster, self.config.feature_level)?;
        if message.term() >= self.node.raft.term {
            self.record_clock_report(&message);
        }
        let (offer, message) = (message.levels.offered, message.raft);
        let raft = &self.node.raft;
        match message.msg_type {
            // A peer never sends these; a proposal that raft forwarded would lose its waiter.
            MessageType::MsgPropose | MessageType::MsgTransferLeader => return Ok(()),
            MessageType::MsgTimeoutNow if self.problem().is_some() => return Ok(()),
            MessageType::MsgAppend | MessageType::MsgHeartbeat | MessageType::MsgSnapshot
                if message.term >= raft.term =>
            {
                self.contact
                    .record_contact(message.from, message.term, PRIORITY_HEALTHY, offer);
            }
            MessageType::MsgAppendResponse | MessageType::MsgHeartbeatResponse
                if message.term == raft.term =>
            {
                self.contact
                    .record_contact(message.from, message.term, message.priority, offer);
            }
            _ => {}
        }
        match message.msg_type {
            MessageType::MsgSnapshot => return self.snapshot_announced(message),
            MessageType::MsgHeartbeat => {
                memory::check_acknowledged_entries(&raft.raft_log, raft.term, &message)?;
            }
            MessageType::MsgAppend => {
                memory::check_committed_entries(&raft.raft_log, raft.term, &message)?;
            }
            _ => {}
        }
        self.raft_step(message)
    }

    fn snapshot_announced(&mut self, message: Message) -> Result<(), Halt> {
        let Some(meta) = describe(message.get_snapshot()) else {
            return Ok(());
        };
        let log = &self.node.raft.raft_log;
        if message.term >= self.node.raft.term {
            memory::check_committed_term(log, meta.index, meta.term, message.from)?;
        }
        let known = meta.index <= log.committed || log.match_term(meta.index, meta.term);
        if message.term < self.node.raft.term || known {
            return self.raft_step(message);
        }
        if let Some(wanted) = self.arriving.announced(message, meta) {
            self.fetch = Some(wanted);
        }
        Ok(())
    }

    fn raft_step(&mut self, message: Message) -> Result<(), Halt> {
        match self.node.step(message) {
            Ok(())
            | Err(raft::Error::StepLocalMsg | raft::Error::StepPeerNotFound | raft::Error::ProposalDropped) => {
                Ok(())
            }
            Err(error) => Err(Halt::Raft(error)),
        }
    }

    fn persisted(&mut self, number: u64) {
        while self.writing.front().is_some_and(|write| write.number <= number) {
            self.writing.pop_front();
        }
        self.advance_persisted();
        if let Some((_, meta)) = self.installing.take_if(|(n, _)| *n <= number) {
            self.node.advance_apply_to(meta.index);
            self.checkpoint_durable(meta);
        }
    }

    /// Reports the durable position to Raft and releases the messages that waited for it.
    fn advance_persisted(&mut self) {
        let durable = match self.writing.front() {
            Some(next) => next.number - 1,
            None => self.last_ready,
        };
        self.node.on_persist_ready(durable);
        while let Some((_, messages)) = self.held.pop_front_if(|(number, _)| *number <= durable) {
            self.released.extend(messages);
        }
    }

    fn raft_ready(&mut self, output: &mut Output) -> Result<(), Halt> {
        let mut ready = self.node.ready();
        self.last_ready = ready.number();
        let old = self.node.store().hard_state();
        let hard_state = ready.hs().map_or(old, |hs| HardState {
            term: hs.term,
            vote: hs.vote,
            commit: hs.commit,
        });
        let install = self.take_install(&ready);
        let entries = ready.take_entries();
        let committed = ready.take_committed_entries();
        let direct = ready.take_messages();
        let after = ready.take_persisted_messages();
        for state in ready.take_read_states() {
            self.reads.confirm(&state.request_ctx, state.index);
        }

        let must_write = ready.must_sync();
        let store = self.node.mut_store();
        if let Some(fetched) = &install {
            store.reset(&fetched.checkpoint.meta);
        }
        store.append(&entries);
        store.set_hard_state(hard_state);
        self.node.advance_append_async(ready);

        if let Some(fetched) = install {
            output.write = Some(self.install(fetched, hard_state));
        }
        if must_write {
            let votes = (old.term, old.vote) != (hard_state.term, hard_state.vote);
            self.writing.push_back(PendingWrite {
                number: self.last_ready,
                votes,
                since: self.contact.now(),
            });
            let write = output.write.get_or_insert_with(|| Write {
                number: self.last_ready,
                install: None,
                entries: Vec::new(),
                hard_state,
            });
            write.entries = entries.iter().map(entry_to_log).collect();
        }
        // A leader's appends need not wait for its own disk, unless even its term is not on it yet: a sole voter
        // elects itself without asking anyone.
        let own_term_unsaved = self.writing.iter().any(|write| write.votes);
        let (now, later) = if own_term_unsaved {
            (Vec::new(), direct.into_iter().chain(after).collect())
        } else {
            (direct, after)
        };
        self.send(now, &mut output.messages);
        let mut held = Vec::new();
        self.send(later, &mut held);
        if !held.is_empty() {
            self.held.push_back((self.last_ready, held));
        }
        if Fault::SkipFsync.is_planted() {
            self.persisted(self.last_ready);
        }
        if self.writing.is_empty() {
            self.advance_persisted();
        }
        self.apply(committed, output)
    }

    fn send(&mut self, messages: Vec<Message>, to: &mut Vec<PeerMessage>) {
        for mut message in messages {
            // Raft sets the priority only on vote requests. On replies, it shows the leader which peers can take over.
            message.priority = self.node.raft.priority;
            let message = PeerMessage::new(message);
            // Drop proposals and transfers that Raft tries to forward. The coordinator forwards these itself.
            if matches!(
                message.raft.msg_type,
                MessageType::MsgPropose | MessageType::MsgTransferLeader
            ) {
                continue;
            }
            if message.is_snapshot() {
                self.leaving.began(message.to());
            }
            to.push(message);
        }
    }

    fn take_install(&mut self, ready: &raft::Ready) -> Option<Fetched> {
        let arrived = self.arriving.take();
        if ready.snapshot().is_empty() {
            return None;
        }
        let index = ready.snapshot().get_metadata().index;
        let fetched = arrived.expect("raft restores only a snapshot that has arrived");
        assert_eq!(
            fetched.checkpoint.meta.index, index,
            "raft restores the snapshot that has arrived"
        );
        Some(fetched)
    }

    fn install(&mut self, fetched: Fetched, hard_state: HardState) -> Write {
        self.time
            .reset(fetched.state.now(), fetched.state.applied_index());
        *self.state.write() = fetched.state;
        self.hashes.clear();
        self.bytes_since_checkpoint = 0;
        self.installing = Some((self.last_ready, fetched.checkpoint.meta.clone()));
        Write {
            number: self.last_ready,
            install: Some(fetched.checkpoint),
            entries: Vec::new(),
            hard_state,
        }
    }

    fn apply(&mut self, committed: Vec<Entry>, output: &mut Output) -> Result<(), Halt> {
        let Some(last) = committed.last() else {
            return Ok(());
        };
        let last_index = last.index;
        let state = Arc::clone(&self.state);
        let mut state = state.write();
        for entry in committed {
            self.bytes_since_checkpoint += (entry.data.len() + 24) as u64;
            let index = entry.index;
            match entry.entry_type {
                EntryType::EntryNormal if entry.data.is_empty() => state.skip_to(index),
                EntryType::EntryNormal => {
                    let command =
                        super::codec::decode(&entry.data).map_err(|why| Halt::Entry { index, why })?;
                    check_level(
                        command.envelope.command.feature_level(),
                        self.config.feature_level,
                    )?;
                    let before = state.now();
                    let last_block = state.last_event_block();
                    let applied = state.apply(index, command.at, &command.envelope);
                    if state.now() < before {
                        self.time.reset(state.now(), index);
                    }
                    let proposal = self.waiters.pop_front_if(|w| w.index == index).map(|w| w.id);
                    output.applied.push(AppliedEntry {
                        index,
                        proposal,
                        reply: applied.reply,
                        effects: Arc::new(applied.effects),
                        archived: applied.archived.map(Arc::new),
                        events: accepted_events(command.envelope.command, last_block, &state),
                    });
                }
                EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => {
                    state.skip_to(index);
                    self.apply_change(index, &entry.context, output)?;
                }
            }
            if is_hash_due(&state, self.config.hash_entries) {
                output.hash = Some(state.clone());
            }
        }
        drop(state);
        self.node.advance_apply_to(last_index);
        Ok(())
    }

    fn apply_change(&mut self, index: u64, context: &[u8], output: &mut Output) -> Result<(), Halt> {
        let change = Change::decode(context).ok_or_else(|| Halt::Entry {
            index,
            why: "not a membership change".to_owned(),
        })?;
        let conf = conf_from_raft(&self.node.apply_conf_change(&change.to_raft())?);
        self.node.mut_store().set_conf(conf.clone());
        // Raft 0.7 panics in a leader that is not a member. A leader normally transfers leadership before its removal.
        // If an old change removes it anyway, it steps down here.
        if self.is_leader() && !conf.voters.contains(&self.config.id) {
            let term = self.node.raft.term;
            self.node.raft.become_follower(term, 0);
        }
        output.removed |= change == Change::Remove(self.config.id);
        if let Some(waiter) = self.change.take_if(|w| w.index == index) {
            output.changed.push((waiter.id, conf));
        }
        Ok(())
    }

    fn note_role(&mut self, output: &mut Output) {
        let is_leader = self.is_leader();
        let role = Role {
            leader: self.leader(),
            is_leader,
            ready: is_leader && self.node.raft.apply_to_current_term(),
            term: self.node.raft.term,
        };
        if role != self.role {
            (self.role, self.role_since) = (role, self.contact.now());
            output.role = Some(role);
        }
        if self.conf_told != *self.conf() {
            self.conf_told = self.conf().clone();
            output.conf = Some(self.conf_told.clone());
        }
    }

    fn begin_checkpoint(&mut self) -> Option<CheckpointJob> {
        let store = self.node.mut_store();
        self.checkpoint_wanted |= store.take_snapshot_missing();
        if self.checkpoint_running.is_some() || self.installing.is_some() {
            return None;
        }
        let index = self.node.raft.raft_log.applied;
        let last = self.checkpoint().map_or(0, |c| c.index);
        let due = index - last.min(index) >= self.config.checkpoint_entries
            || self.bytes_since_checkpoint >= self.config.checkpoint_bytes
            || self.checkpoint_wanted;
        let term = self.node.store().term_at(index)?;
        if !due || index <= last {
            return None;
        }
        self.checkpoint_wanted = false;
        self.checkpoint_running = Some(index);
        self.bytes_since_checkpoint = 0;
        Some(CheckpointJob {
            index,
            term,
            conf: self.conf().clone(),
            state: self.state.read().clone(),
        })
    }

    fn checkpoint_durable(&mut self, meta: CheckpointMeta) {
        self.checkpoint_running.take_if(|index| *index == meta.index);
        if self.checkpoint().is_some_and(|c| c.index >= meta.index) {
            return;
        }
        // Keep the log back to the previous checkpoint, so that a run that has just ended can always be replayed.
        let before = self.checkpoint().map_or(0, |c| c.index);
        let below = meta
            .index
            .saturating_sub(self.config.retained_entries)
            .max(self.node.store().index_before_last(RETAINED_BYTES_MAX))
            .min(before);
        let store = self.node.mut_store();
        store.set_checkpoint(meta);
        if below > store.start_index() {
            store.compact(below);
            self.compact = Some(below);
        }
    }

    fn compare_hashes(&self) -> Result<(), Halt> {
        if let Some((index, leader, hash)) = self.leader_hash
            && let Some(own) = self.hashes.get(&index)
            && *own != hash
        {
            return Err(Halt::Diverged { index, leader });
        }
        Ok(())
    }
}

/// The distance between hashes doubles with the state, so that they cost each entry the same. It depends only on the
/// state, so all members hash at the same entries.
fn is_hash_due(state: &State, entries: u64) -> bool {
    let factor = (state.hash_cost() / HASH_COST_SMALL).next_power_of_two() as u64;
    entries != 0 && state.applied_index().is_multiple_of(entries * factor)
}

/// The block of a command that was just applied. A refused or repeated command leaves the last block as it was.
pub(super) fn accepted_events(
    command: Command,
    before: LastBlock,
    state: &State,
) -> Option<eventstore::Record> {
    let (Command::Events(taken), after) = (command, state.last_event_block()) else {
        return None;
    };
    let block = taken.block.filter(|_| after.number > before.number)?;
    Some(eventstore::Record {
        number: after.number,
        at_ms: after.at.0,
        previous_at_ms: before.at.0,
        block: block.0,
    })
}

fn has_pending_work(output: &Output) -> bool {
    !output.messages.is_empty()
        || output.write.is_some()
        || !output.applied.is_empty()
        || !output.refused.is_empty()
        || !output.changed.is_empty()
        || !output.reads.is_empty()
        || !output.reads_failed.is_empty()
        || output.role.is_some()
        || output.conf.is_some()
        || output.fetch.is_some()
        || output.checkpoint.is_some()
        || output.compact.is_some()
        || output.hash.is_some()
        || output.removed
}
