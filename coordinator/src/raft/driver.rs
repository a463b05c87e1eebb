//! The one thread that owns the replica: events in, messages, writes and answers out.
//!
//! It never waits for the disk or the network. While [`PIPELINED_WRITES`] writes are under way, new proposals
//! gather here, so that load makes batches larger instead of more numerous.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use engine::effect::Effect;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{broadcast, oneshot, watch};

use super::boot::{Boot, BootError};
use super::disk::{Disk, LogJob, monitor_free_space, thread};
use super::handle::{
    ChangeError, EFFECTS_MAX, EVENTS_MAX, Event, ProposalReply, ProposeError, RaftConfig, RaftHandle,
    ReadError, Shared,
};
use super::io::{Halt, Input, Output, ProposalId, Refused, ReplicaConfig};
use super::peers::{Fetcher, PeerDirectory, Peers};
use super::replica::Replica;
use super::status::RaftStatus;
use super::time::{ClockReading, is_off};
use super::transport::RaftService;
use crate::clock;
use crate::opaque::OpaqueArc;
use crate::storage::{Checkpoint, CheckpointStore, Owner, StorageError, Wal, WalConfig};

/// With this many writes in flight, new proposals wait for one to finish.
const PIPELINED_WRITES: usize = 2;
/// Events taken in one round.
const ROUND_EVENTS_MAX: usize = 4_096;

/// Why a node cannot start to replicate.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A storage operation failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The stored log or checkpoint is unusable.
    #[error(transparent)]
    Boot(#[from] BootError),
    /// The event store cannot be opened.
    #[error(transparent)]
    Events(#[from] eventstore::Error),
    /// The archive cannot be opened.
    #[error(transparent)]
    Archive(#[from] archive::Error),
    /// Raft refuses the configuration.
    #[error(transparent)]
    Replica(#[from] Halt),
    /// A thread could not be spawned.
    #[error("cannot start a thread: {0}")]
    Thread(#[from] std::io::Error),
}

/// Opens the data folder and starts to replicate. Gives the handle and the service for the peers' listener.
pub async fn start(
    config: RaftConfig,
    directory: PeerDirectory,
) -> Result<(RaftHandle, RaftService), StartError> {
    let runtime = tokio::runtime::Handle::current();
    let opened = tokio::task::spawn_blocking(move || open(&config).map(|opened| (config, opened))).await;
    let (config, (replica, wal, store, event_store, archive)) = match opened {
        Ok(opened) => opened?,
        Err(panic) => std::panic::resume_unwind(panic.into_panic()),
    };

    let (events, incoming) = sync_channel(EVENTS_MAX);
    let shared = Arc::new(Shared {
        events: OpaqueArc::new(events),
        state: Arc::clone(replica.state()).into(),
        event_store: Arc::new(event_store),
        archive: OpaqueArc::new(Arc::new(archive)),
        role: watch::Sender::new(replica.role()),
        applied: watch::Sender::new(replica.applied_index()),
        effects: broadcast::Sender::new(EFFECTS_MAX),
        halted: watch::Sender::new(None),
        stopped: watch::Sender::new(false),
        stop: AtomicBool::new(false),
        started: Instant::now(),
        lease_until_ms: AtomicU64::new(0),
        clock: clock::ClusterClock::new(clock::wall()),
        proposals: AtomicUsize::new(0),
        refuses_runs: AtomicBool::new(false),
        refuses_events: AtomicBool::new(false),
        status: Mutex::new(RaftStatus::default()),
        store: RwLock::new(Some(store.clone())),
        election_timeout: config.election_timeout(),
        peer_patience: config.peer_patience(),
    });
    let disk = Disk::start(wal, &store, &shared)?;
    drop(store);
    let service = RaftService::new(&config, directory.clone(), Arc::clone(&shared));
    let driver = Driver {
        peers: Peers::new(&config, directory.clone(), Arc::clone(&shared), runtime.clone()),
        fetcher: Fetcher::new(&config, directory, Arc::clone(&shared), runtime),
        _room: monitor_free_space(config.data_dir.clone(), config.disk, &shared)?,
        hashing: start_hashing(&shared)?,
        tick: Duration::from_millis(config.tick_ms.max(1)),
        election_ticks: config.election_ticks as u32,
        replica,
        disk,
        shared: Arc::clone(&shared),
        next_id: 0,
        gathered: Vec::new(),
        proposals: HashMap::new(),
        changes: HashMap::new(),
        reads: HashMap::new(),
        writing: Vec::new(),
        state_hash: None,
        clocks_off: BTreeSet::new(),
    };
    thread("raft", &shared, {
        let shared = Arc::clone(&shared);
        move || {
            // Signal the stop even if the driver panics, so that waiters do not hang.
            let _stopped = Stopped(Arc::clone(&shared));
            driver.run(&incoming)
        }
    })?;
    Ok((
        RaftHandle {
            shared: shared.into(),
        },
        service,
    ))
}

/// Starts the thread that hashes states. It ends when the sender is dropped.
fn start_hashing(shared: &Arc<Shared>) -> std::io::Result<SyncSender<engine::State>> {
    let (sender, states) = sync_channel::<engine::State>(1);
    let driver = Arc::clone(shared);
    thread("raft-hash", shared, move || {
        for state in states {
            let (index, hash) = (state.applied_index(), state.hash());
            // If the driver's queue is full, the next hash is compared instead.
            let _ = driver.send(Event::Hashed { index, hash });
        }
        Ok::<(), Halt>(())
    })?;
    Ok(sender)
}

struct Stopped(Arc<Shared>);

impl Drop for Stopped {
    fn drop(&mut self) {
        // Handles can outlive the node, and must not keep its folder locked.
        self.0.archive.close();
        *self.0.store.write() = None;
        self.0.stopped.send_replace(true);
    }
}

type Opened = (Replica, Wal, CheckpointStore, eventstore::Store, archive::Store);

fn open(config: &RaftConfig) -> Result<Opened, StartError> {
    let owner = Owner {
        cluster: config.cluster_id,
        node: config.node_id,
    };
    let layout = WalConfig {
        segment_bytes: config.segment_bytes,
        reserve_percent: config.reserve_percent,
    };
    let mut wal = Wal::open(&config.data_dir, owner, layout)?;
    let store = CheckpointStore::open(&config.data_dir, owner)?;
    crate::storage::adopt_restored(&config.data_dir, &store)?;
    let mut checkpoint = store.load()?;
    if let (None, true, Some(voters)) = (&checkpoint, wal.is_new(), &config.bootstrap_voters) {
        let founding = Checkpoint::founding(voters.clone());
        store.put(&founding)?;
        checkpoint = Some(founding);
    }
    let boot = Boot::load(&mut wal, checkpoint)?;
    let replica = Replica::new(
        ReplicaConfig {
            clocks_count_for: config.peer_patience(),
            election_ticks: config.election_ticks as u32,
            heartbeat_ticks: config.heartbeat_ticks as u32,
            checkpoint_entries: config.checkpoint_entries,
            checkpoint_bytes: config.checkpoint_bytes,
            retained_entries: config.retained_entries,
            hash_entries: config.hash_entries,
            feature_level: config.feature_level,
            ..ReplicaConfig::new(config.node_id, rand::random())
        },
        boot,
    )?;
    let events = eventstore::Store::open(&config.data_dir.join("events"))?;
    let archive = archive::Store::new(&config.data_dir.join(archive::FILE_NAME));
    Ok((replica, wal, store, events, archive))
}

struct Driver {
    // Dropped in this order: the disk's threads last, so that everything is written.
    peers: Peers,
    fetcher: Fetcher,
    /// Ends the measuring of the free space when it is dropped.
    _room: Sender<()>,
    hashing: SyncSender<engine::State>,
    tick: Duration,
    election_ticks: u32,
    replica: Replica,
    disk: Disk,
    shared: Arc<Shared>,
    next_id: ProposalId,
    /// Proposals that wait for a write to end.
    gathered: Vec<Input>,
    proposals: HashMap<ProposalId, ProposalReply>,
    changes: HashMap<ProposalId, oneshot::Sender<Result<(), ChangeError>>>,
    reads: HashMap<u64, oneshot::Sender<Result<u64, ReadError>>>,
    /// Numbers of the writes under way.
    writing: Vec<u64>,
    state_hash: Option<(u64, engine::id::Digest)>,
    /// The members whose clock skew has been logged.
    clocks_off: BTreeSet<u64>,
}

impl Driver {
    fn run(mut self, events: &Receiver<Event>) -> Result<(), Halt> {
        let mut next_tick = Instant::now() + self.tick;
        loop {
            let wait = next_tick.saturating_duration_since(Instant::now());
            let first = events.recv_timeout(wait);
            self.replica.step(Input::Clock(ClockReading {
                monotonic: self.shared.started.elapsed(),
                wall: clock::wall(),
            }))?;
            match first {
                Ok(first) => {
                    self.take(first)?;
                    for event in events.try_iter().take(ROUND_EVENTS_MAX) {
                        self.take(event)?;
                    }
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
            if self.shared.stop.load(Ordering::Acquire) || self.shared.halted.borrow().is_some() {
                return Ok(());
            }
            let now = Instant::now();
            let ticked = now >= next_tick;
            // Limit catch-up ticks after a long pause, so that a local stall is not mistaken for silent peers.
            for _ in 0..self.election_ticks.div_ceil(2) {
                if now < next_tick {
                    break;
                }
                self.replica.step(Input::Tick)?;
                next_tick += self.tick;
            }
            next_tick = next_tick.max(now);
            self.note_persisted()?;
            if self.writing.len() < PIPELINED_WRITES {
                for proposal in std::mem::take(&mut self.gathered) {
                    self.replica.step(proposal)?;
                }
            }
            while let Some(output) = self.replica.ready()? {
                self.perform(output)?;
                self.note_persisted()?;
            }
            self.peers
                .flush(|to, snapshot| self.replica.step(Input::Unreachable { to, snapshot }))?;
            self.publish(ticked);
            if ticked {
                self.log_clocks();
            }
        }
    }

    fn take(&mut self, event: Event) -> Result<(), Halt> {
        let input = match event {
            Event::Wake => return Ok(()),
            Event::Propose { envelope, reply } => {
                let id = self.id();
                self.proposals.insert(id, reply);
                self.gathered.push(Input::Propose { id, envelope });
                return Ok(());
            }
            Event::Read(reply) => {
                let id = self.id();
                self.reads.insert(id, reply);
                Input::Read { id }
            }
            Event::Change(change, reply) => {
                let id = self.id();
                self.changes.insert(id, reply);
                Input::ChangeMembership { id, change }
            }
            Event::Transfer(to) => Input::TransferLeader { to },
            Event::Messages(messages) => {
                for message in messages {
                    self.replica.step(Input::Message(message))?;
                }
                return Ok(());
            }
            Event::Hashed { index, hash } => {
                self.state_hash = Some((index, hash));
                self.peers.tell_hash(index, hash);
                Input::Hashed { index, hash }
            }
            Event::PeerHash { from, index, hash } => Input::PeerHash { from, index, hash },
            Event::Unreachable { to, snapshot } => Input::Unreachable { to, snapshot },
            Event::SnapshotServed(to) => Input::SnapshotServed { to },
            Event::SnapshotArrived(fetched) => Input::SnapshotArrived(fetched),
            Event::SnapshotFailed(index) => Input::SnapshotFailed { index },
            Event::CheckpointDurable(meta) => Input::CheckpointDurable(meta),
            Event::Room { is_full } => Input::Room { is_full },
            Event::Entries(reply) => {
                // The caller may have stopped waiting.
                let _ = reply.send(self.replica.applied_entries());
                return Ok(());
            }
        };
        self.replica.step(input)
    }

    fn id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    fn note_persisted(&mut self) -> Result<(), Halt> {
        let persisted = self.disk.persisted();
        if self.writing.first().is_some_and(|first| *first <= persisted) {
            self.writing.retain(|number| *number > persisted);
            self.replica.step(Input::Persisted(persisted))?;
        }
        Ok(())
    }

    /// Executes an output in field order. If a disk thread has exited, it has already halted the node: its writes are
    /// dropped and the loop ends in the next round.
    fn perform(&mut self, output: Output) -> Result<(), Halt> {
        // Update the clock before publishing any entry that sets the time back.
        self.shared.clock.set(self.replica.now(), self.replica.wall());
        self.peers.queue(output.messages);
        if !self.writing.is_empty() || output.write.is_some() {
            // Send before the local write, so that followers write in parallel.
            self.peers
                .flush(|to, snapshot| self.replica.step(Input::Unreachable { to, snapshot }))?;
        }
        let is_replaced = output.write.as_ref().is_some_and(|write| write.install.is_some());
        if is_replaced {
            // Having no subscribers is fine.
            let _ = self.shared.effects.send(Arc::new(vec![Effect::Replaced]));
        }
        let has_advanced = is_replaced || !output.applied.is_empty();
        if let Some(write) = output.write {
            self.writing.push(write.number);
            self.disk.log(LogJob::Write(write));
        }
        for applied in output.applied {
            if let Some(Err(error)) = applied
                .events
                .map(|record| self.shared.event_store.append(record))
            {
                tracing::debug!(%error, "events are left to a repair");
            }
            if let Some(batch) = applied.archived {
                self.shared.archive.append(batch);
            }
            if !applied.effects.is_empty() {
                // Having no subscribers is fine.
                let _ = self.shared.effects.send(applied.effects);
            }
            if let Some(reply) = applied.proposal.and_then(|id| self.proposals.remove(&id)) {
                // The caller may have stopped waiting.
                let _ = reply.send(Ok((applied.index, applied.reply)));
            }
        }
        if has_advanced {
            let index = self.shared.state.read().applied_index();
            self.shared.applied.send_replace(index);
        }
        for (id, refused) in output.refused {
            self.refuse(id, refused);
        }
        for (id, _) in output.changed {
            if let Some(reply) = self.changes.remove(&id) {
                let _ = reply.send(Ok(()));
            }
        }
        for (id, applied) in output.reads {
            if let Some(reply) = self.reads.remove(&id) {
                let _ = reply.send(Ok(applied));
            }
        }
        for id in output.reads_failed {
            if let Some(reply) = self.reads.remove(&id) {
                let _ = reply.send(Err(match self.replica.is_stale() {
                    true => ReadError::DiskHangs,
                    false => ReadError::NoLeader,
                }));
            }
        }
        if let Some(role) = output.role {
            tracing::info!(term = role.term, leader = ?role.leader, is_leader = role.is_leader, ready = role.ready, "role");
            self.publish(true);
            self.shared.role.send_replace(role);
        }
        if let Some(conf) = output.conf {
            tracing::info!(voters = ?conf.voters, learners = ?conf.learners, "members");
            self.peers.retain_members(|id| conf.contains(id));
        }
        if let Some(wanted) = output.fetch {
            self.fetcher.fetch(wanted);
        }
        if let Some(job) = output.checkpoint {
            self.disk.checkpoint(job);
        }
        if let Some(index) = output.compact {
            self.disk.log(LogJob::Compact(index));
        }
        if let Some(state) = output.hash {
            // While the thread is behind, hashes are skipped.
            let _ = self.hashing.try_send(state);
        }
        match output.removed {
            true => Err(Halt::Removed),
            false => Ok(()),
        }
    }

    fn refuse(&mut self, id: ProposalId, refused: Refused) {
        if let Some(reply) = self.proposals.remove(&id) {
            let _ = reply.send(Err(refused.into()));
        } else if let Some(reply) = self.changes.remove(&id) {
            let _ = reply.send(Err(match refused {
                Refused::Change(why) => why.into(),
                other => ProposeError::from(other).into(),
            }));
        }
    }

    /// Logs once when a member's clock becomes skewed, and once when it recovers.
    fn log_clocks(&mut self) {
        for (member, ahead_ms) in self.replica.clocks() {
            if !is_off(Some(*ahead_ms)) {
                if self.clocks_off.remove(member) {
                    tracing::info!(member, "the clock of a member is right again");
                }
            } else if self.clocks_off.insert(*member) {
                tracing::warn!(
                    member,
                    ahead_ms,
                    "the clock of a member differs from the majority's: it does not lead until it is set"
                );
            }
        }
    }

    fn publish(&self, whole: bool) {
        let lease = self.tick * self.replica.lease_ticks();
        let until = match lease.is_zero() {
            true => 0,
            false => (self.shared.started.elapsed() + lease).as_millis() as u64,
        };
        self.shared.lease_until_ms.store(until, Ordering::Release);
        self.shared.clock.set(self.replica.now(), self.replica.wall());
        if !whole {
            return;
        }
        let replica = &self.replica;
        let refuses_runs = !replica.has_room_for_runs();
        self.shared.refuses_runs.store(refuses_runs, Ordering::Relaxed);
        let problem = replica.problem();
        let mut status = self.shared.status.lock();
        if status.problem != problem {
            tracing::warn!(
                ?problem,
                "the health of this node has changed; with a problem it does not lead"
            );
        }
        *status = RaftStatus {
            state_hash: self.state_hash,
            ..replica.status()
        };
    }
}
