//! Everything that goes into a replica and everything that comes out of it.

use std::sync::Arc;
use std::time::Duration;

use engine::id::Digest;
use engine::{Effect, Envelope, Reply, State};

use super::membership::{Change, ChangeRefused};
use super::message::PeerMessage;
use super::reads::ReadId;
use super::time::ClockReading;
use crate::storage::{
    Checkpoint, CheckpointMeta, ConfState, HardState, LogEntry, LogStore, REPLACE, StorageError,
};

/// Identifies a proposal or membership change. The caller chooses it and must not reuse it while it is pending.
pub type ProposalId = u64;

/// Every input of a replica.
#[derive(Clone, Debug)]
pub enum Input {
    /// One tick of the clock has passed.
    Tick,
    /// A reading of the local clocks, which the replica never reads itself. Send it before other inputs, as often as
    /// precision requires.
    Clock(ClockReading),
    /// A message from a peer that the caller has authenticated.
    Message(PeerMessage),
    /// Put a command into the log.
    Propose {
        /// Identifies the result.
        id: ProposalId,
        /// The command to propose.
        envelope: Box<Envelope>,
    },
    /// Report when this node has applied everything committed before this request.
    Read {
        /// Identifies the result.
        id: ReadId,
    },
    /// The write of this number, and all before it, are durable.
    Persisted(u64),
    /// The snapshot that was wanted has been fetched and its hash verified.
    SnapshotArrived(Box<Fetched>),
    /// Fetching the requested snapshot failed.
    SnapshotFailed {
        /// Its index.
        index: u64,
    },
    /// A peer requested snapshot bytes, so its transfer is still active.
    SnapshotServed {
        /// The peer's id.
        to: u64,
    },
    /// A message to a peer was dropped.
    Unreachable {
        /// The peer's id.
        to: u64,
        /// The message announced a snapshot.
        snapshot: bool,
    },
    /// Change the membership.
    ChangeMembership {
        /// Identifies the result.
        id: ProposalId,
        /// The change to make.
        change: Change,
    },
    /// Transfer leadership to a voter. Success shows as a role change. The transfer lapses after an election timeout.
    TransferLeader {
        /// The target voter.
        to: u64,
    },
    /// The disk's free space was measured.
    Room {
        /// Too little is free for new runs.
        is_full: bool,
    },
    /// The checkpoint that was asked for is durable.
    CheckpointDurable(CheckpointMeta),
    /// The hash that was asked for.
    Hashed {
        /// The log index of the hashed state.
        index: u64,
        /// The hash.
        hash: Digest,
    },
    /// A peer's hash over its state at an index.
    PeerHash {
        /// The peer's id.
        from: u64,
        /// The log index of the hashed state.
        index: u64,
        /// The hash.
        hash: Digest,
    },
}

/// A snapshot, decoded.
#[derive(Clone, Debug)]
pub struct Fetched {
    /// The checkpoint, byte by byte as the peer had it.
    pub checkpoint: Checkpoint,
    /// The state that its bytes decode to.
    pub state: State,
}

/// Work for the replica's driver, which must execute every field, in order.
#[derive(Debug, Default)]
pub struct Output {
    /// Send these now. If a peer's queue is full, drop its messages and report [`Input::Unreachable`].
    pub messages: Vec<PeerMessage>,
    /// Write this in number order, and report [`Input::Persisted`] once it is durable. The driver may keep polling for
    /// outputs meanwhile.
    pub write: Option<Write>,
    /// Commands that were applied, in the order of the log.
    pub applied: Vec<AppliedEntry>,
    /// Proposals that are not in the log, or whose fate is not known.
    pub refused: Vec<(ProposalId, Refused)>,
    /// Membership changes that were applied.
    pub changed: Vec<(ProposalId, ConfState)>,
    /// Reads that can be served from this node's state now: (read, applied index).
    pub reads: Vec<(ReadId, u64)>,
    /// Reads that were given up: no leader could be asked in time.
    pub reads_failed: Vec<ReadId>,
    /// The new role, if it changed.
    pub role: Option<Role>,
    /// The new membership, if it changed.
    pub conf: Option<ConfState>,
    /// Fetch this snapshot, cancelling any other fetch, and verify its hash. Report [`Input::SnapshotArrived`] or
    /// [`Input::SnapshotFailed`].
    pub fetch: Option<SnapshotWanted>,
    /// Write this checkpoint in the background and report [`Input::CheckpointDurable`].
    pub checkpoint: Option<CheckpointJob>,
    /// The log may forget entries up to here ([`LogStore::compact`]).
    pub compact: Option<u64>,
    /// Hash this state in the background, report [`Input::Hashed`], and tell the peers. A busy driver may skip it.
    pub hash: Option<State>,
    /// This node was removed permanently. Finish this output, then stop with [`Halt::Removed`].
    pub removed: bool,
}

/// One write to the disk.
#[derive(Clone, Debug, PartialEq)]
pub struct Write {
    /// A strictly increasing sequence number. It may have gaps.
    pub number: u64,
    /// A snapshot that takes the place of the state and of the log. Make the checkpoint durable first, then
    /// write the rest.
    pub install: Option<Checkpoint>,
    /// The entries to append.
    pub entries: Vec<LogEntry>,
    /// The new hard state, written after the entries.
    pub hard_state: HardState,
}

impl Write {
    /// Writes all but the checkpoint, which must be durable already, in the one right order. Not synced.
    pub fn to_log(&self, log: &mut dyn LogStore) -> Result<(), StorageError> {
        if let Some(installed) = &self.install {
            log.reset(installed.meta.index, installed.meta.term)?;
        }
        if !self.entries.is_empty() {
            log.append(&self.entries)?;
        }
        log.set_hard_state(self.hard_state)
    }
}

/// A command that was applied.
#[derive(Clone, Debug)]
pub struct AppliedEntry {
    /// Where it is in the log.
    pub index: u64,
    /// Which proposal it was, if this node proposed it in the present term.
    pub proposal: Option<ProposalId>,
    /// The reply to the proposer.
    pub reply: Reply,
    /// The side effects for this node to execute.
    pub effects: Arc<Vec<Effect>>,
    /// The accepted events, for this node's event store.
    pub events: Option<eventstore::Record>,
    /// The history that has left the state, for this node's archive.
    pub archived: Option<Arc<engine::state::history::archive::Batch>>,
}

/// Why a proposal was not taken, or why its outcome is not known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refused {
    /// Not in the log: this node does not lead.
    NotLeader {
        /// The current leader, if known.
        leader: Option<u64>,
    },
    /// Not in the log: too much is under way.
    Busy,
    /// Not in the log: larger than an entry may be.
    TooLarge {
        /// The size of the encoded entry.
        size_bytes: usize,
        /// The size limit.
        limit_bytes: usize,
    },
    /// Not in the log: it needs a higher feature level. The text names the members that hold the level back.
    Level(String),
    /// Leadership was lost while it was under way: it may be applied later, or never.
    OutcomeUnknown,
    /// Not in the log: the change cannot be made.
    Change(ChangeRefused),
}

/// The reason why a member is unfit to lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem {
    /// The disk hangs or is nearly full.
    Disk(DiskProblem),
    /// The clock disagrees with the majority's.
    Clock,
}

/// What is wrong with a member's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskProblem {
    /// A write has not ended for so long that the member cannot lead. It applies nothing until the write ends.
    Hangs,
    /// Too little is free for new runs.
    Full,
}

/// This node's Raft role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Role {
    /// The current leader, if known.
    pub leader: Option<u64>,
    /// Whether this node is the leader.
    pub is_leader: bool,
    /// This node leads and has applied an entry of its own term: its state holds all that was ever committed.
    pub ready: bool,
    /// The present term.
    pub term: u64,
}

/// A snapshot that must be fetched from a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotWanted {
    /// The peer that announced the snapshot.
    pub from: u64,
    /// The announced metadata.
    pub meta: CheckpointMeta,
}

/// A checkpoint to be encoded and written.
#[derive(Clone, Debug)]
pub struct CheckpointJob {
    /// Every entry up to here is in the state.
    pub index: u64,
    /// That entry's term.
    pub term: u64,
    /// The members as of that entry.
    pub conf: ConfState,
    /// The state as of that entry.
    pub state: State,
}

impl CheckpointJob {
    /// Encodes the state. This is expensive, so call it off the replica's thread.
    pub fn encode(&self) -> Checkpoint {
        Checkpoint::new(
            self.index,
            self.term,
            self.conf.clone(),
            self.state.encode().into(),
        )
    }
}

/// How a replica is set up.
#[derive(Clone, Debug)]
pub struct ReplicaConfig {
    /// The raft id, from 1.
    pub id: u64,
    /// Differs from one start of the node to the next.
    pub incarnation: u64,
    /// Ticks without a leader before an election.
    pub election_ticks: u32,
    /// Ticks between a leader's heartbeats.
    pub heartbeat_ticks: u32,
    /// How long a member's clock report stays valid. Every heartbeat carries one.
    pub clocks_count_for: Duration,
    /// Fixes the election timeout, which raft otherwise draws from `election_ticks..2 * election_ticks`: for
    /// identical replays, distinct per node.
    pub election_ticks_fixed: Option<u32>,
    /// The number of new entries that triggers a checkpoint.
    pub checkpoint_entries: u64,
    /// The number of new log bytes that triggers a checkpoint.
    pub checkpoint_bytes: u64,
    /// Entries below a checkpoint that are kept for followers that lag a little.
    pub retained_entries: u64,
    /// Entries between two hashes over a small state; 0: none. A large state is hashed less often.
    pub hash_entries: u64,
    /// The highest feature level that this node offers.
    pub feature_level: u32,
}

impl ReplicaConfig {
    /// The defaults of a real node.
    pub fn new(id: u64, incarnation: u64) -> ReplicaConfig {
        ReplicaConfig {
            id,
            incarnation,
            election_ticks: 10,
            heartbeat_ticks: 2,
            clocks_count_for: Duration::from_secs(2),
            election_ticks_fixed: None,
            checkpoint_entries: 100_000,
            checkpoint_bytes: 64 << 20,
            retained_entries: 10_000,
            hash_entries: 4_096,
            feature_level: engine::level::FEATURE_LEVEL,
        }
    }
}

/// A fatal replica error. The node must stop.
#[derive(Debug, thiserror::Error)]
pub enum Halt {
    /// A committed entry that this version cannot read.
    #[error(
        "entry {index} of the log cannot be decoded: {why}. This node is older than the one that wrote it: upgrade it"
    )]
    Entry {
        /// The entry's index.
        index: u64,
        /// What is wrong.
        why: String,
    },
    /// The cluster's feature level is above this node's.
    #[error(
        "the cluster is at feature level {cluster}, and this node offers only level {offered}. The level never falls: \
         upgrade this node, or remove feature_level_max from its coordinator.toml"
    )]
    Level {
        /// The cluster's level.
        cluster: u32,
        /// This node's level.
        offered: u32,
    },
    /// This node's state is not the leader's.
    #[error(
        "the state of this node at index {index} is not that of its leader {leader}: it has diverged. Keep its \
         data folder for analysis, and {REPLACE}"
    )]
    Diverged {
        /// The index at which the hashes differ.
        index: u64,
        /// The leader's id.
        leader: u64,
    },
    /// This node's disk lost what it had acknowledged.
    #[error(
        "the log of this node ends at entry {last_index}, and leader {leader} knows that this node had written entry \
         {acknowledged}: its data folder was emptied, cut or put back from a copy. To go on, {REPLACE}"
    )]
    Forgot {
        /// The log's last index.
        last_index: u64,
        /// The index that this node had acknowledged.
        acknowledged: u64,
        /// The leader that received the acknowledgement.
        leader: u64,
    },
    /// The cluster lost a committed entry and continued without it.
    #[error(
        "entry {index} of the log, which this node knows to be committed, is another one in the log of its leader \
         {leader}: members that held it lost it (a data folder that was emptied or put back from a copy), and the \
         cluster went on without it. Keep the data folder of this node, which may hold the only copy of what was \
         acknowledged, and {REPLACE}"
    )]
    Contradicted {
        /// The first entry that differs.
        index: u64,
        /// The leader whose log conflicts.
        leader: u64,
    },
    /// This node is no longer a member.
    #[error(
        "this node was removed from the cluster, for good: its raft id is spent. Switch it off, or, to bring it back, \
         {REPLACE}"
    )]
    Removed,
    /// The Raft library returned a fatal error.
    #[error("raft: {0}")]
    Raft(#[from] raft::Error),
    /// The log and the checkpoint do not fit each other.
    #[error(
        "the log starts at entry {log_start}, behind the checkpoint at {checkpoint}: entries between are missing. To \
         go on, {REPLACE}"
    )]
    Gap {
        /// The log's first index.
        log_start: u64,
        /// The checkpoint's index.
        checkpoint: u64,
    },
}

/// The reason why a node halted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Halted {
    /// A description that includes the remedy.
    pub reason: String,
    /// The data folder is the cause, so a restart will not help.
    pub of_data: bool,
}

impl From<Halt> for Halted {
    fn from(halt: Halt) -> Halted {
        Halted {
            reason: halt.to_string(),
            of_data: match halt {
                Halt::Diverged { .. }
                | Halt::Forgot { .. }
                | Halt::Contradicted { .. }
                | Halt::Removed
                | Halt::Level { .. }
                | Halt::Gap { .. } => true,
                Halt::Entry { .. } | Halt::Raft(_) => false,
            },
        }
    }
}

impl From<archive::Error> for Halted {
    fn from(error: archive::Error) -> Halted {
        Halted {
            reason: error.to_string(),
            of_data: false,
        }
    }
}

impl From<StorageError> for Halted {
    fn from(error: StorageError) -> Halted {
        Halted {
            reason: error.to_string(),
            of_data: !matches!(error, StorageError::Io { .. }),
        }
    }
}
