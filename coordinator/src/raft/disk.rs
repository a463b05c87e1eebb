//! The threads that wait for the disk, so that the driver never does: one writes and syncs the log, one writes
//! checkpoints, one measures the free space.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, SyncSender, TrySendError, channel, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::handle::{Event, Shared};
use super::io::{CheckpointJob, Halted, Write};
use crate::metrics::METRICS;
use crate::storage::{CheckpointStore, DiskLimits, LogStore, StorageError, Wal, reserve_in_use};

/// The capacity of the log thread's queue. The driver blocks when it is full. A leader has at most 256 messages in
/// flight per follower, so a hung disk does not fill it.
const WRITES_MAX: usize = 1_024;
/// How often the free space is measured.
const ROOM_EVERY: Duration = Duration::from_secs(1);
/// On a full disk, this much of the reserve is kept from events that start nothing.
const RESERVE_FOR_RUNS_BYTES: u64 = 64 << 20;
/// The pause before the driver's full queue is tried again.
const FULL_PAUSE: Duration = Duration::from_millis(5);

/// A job for the log thread.
pub(super) enum LogJob {
    Write(Write),
    Compact(u64),
}

/// The disk, as the driver sees it.
pub(super) struct Disk {
    log: Option<SyncSender<LogJob>>,
    checkpoints: Option<Sender<CheckpointJob>>,
    persisted: Arc<AtomicU64>,
    threads: Vec<JoinHandle<()>>,
}

impl Disk {
    /// Starts the threads. An error in one of them halts the node.
    pub(super) fn start(wal: Wal, store: &CheckpointStore, shared: &Arc<Shared>) -> std::io::Result<Disk> {
        let (log, writes) = sync_channel(WRITES_MAX);
        let (checkpoints, jobs) = channel();
        let persisted = Arc::new(AtomicU64::new(0));
        let threads = vec![
            thread("raft-log", shared, {
                let (shared, store, persisted) = (Arc::clone(shared), store.clone(), Arc::clone(&persisted));
                move || write_log(wal, &writes, &store, &persisted, &shared)
            })?,
            thread("raft-checkpoint", shared, {
                let (shared, store) = (Arc::clone(shared), store.clone());
                move || write_checkpoints(&jobs, &store, &shared)
            })?,
        ];
        Ok(Disk {
            log: Some(log),
            checkpoints: Some(checkpoints),
            persisted,
            threads,
        })
    }

    /// Hands a job to the log's thread. False: the thread has ended.
    pub(super) fn log(&self, job: LogJob) -> bool {
        self.log.as_ref().is_some_and(|log| log.send(job).is_ok())
    }

    /// Hands over a checkpoint; the replica asks for one at a time. False: the thread has ended.
    pub(super) fn checkpoint(&self, job: CheckpointJob) -> bool {
        self.checkpoints
            .as_ref()
            .is_some_and(|jobs| jobs.send(job).is_ok())
    }

    /// The number of the last durable write.
    pub(super) fn persisted(&self) -> u64 {
        self.persisted.load(Ordering::Acquire)
    }
}

impl Drop for Disk {
    /// Waits until everything that was handed over is written.
    fn drop(&mut self) {
        self.log = None;
        self.checkpoints = None;
        for thread in self.threads.drain(..) {
            // A panic in there has halted the node already.
            let _ = thread.join();
        }
    }
}

/// Runs a thread whose failure, by error or by panic, halts the node.
pub(super) fn thread<E: Into<Halted>>(
    name: &str,
    shared: &Arc<Shared>,
    run: impl FnOnce() -> Result<(), E> + Send + 'static,
) -> std::io::Result<JoinHandle<()>> {
    let (shared, label) = (Arc::clone(shared), name.to_owned());
    std::thread::Builder::new().name(name.to_owned()).spawn(move || {
        let why = match catch_unwind(AssertUnwindSafe(run)) {
            Ok(Ok(())) => return,
            Ok(Err(error)) => error.into(),
            Err(panic) => {
                let message = panic.downcast_ref::<String>().map(String::as_str);
                let message = message.or_else(|| panic.downcast_ref::<&str>().copied());
                Halted {
                    reason: format!(
                        "the thread {label} panicked: {}",
                        message.unwrap_or("for an unknown reason")
                    ),
                    of_data: false,
                }
            }
        };
        shared.halt(why);
    })
}

fn write_log(
    mut wal: Wal,
    jobs: &Receiver<LogJob>,
    store: &CheckpointStore,
    persisted: &AtomicU64,
    shared: &Shared,
) -> Result<(), StorageError> {
    while let Ok(first) = jobs.recv() {
        let mut last = None;
        // One sync for all that has gathered: group commit.
        for job in std::iter::once(first).chain(std::iter::from_fn(|| jobs.try_recv().ok())) {
            match job {
                LogJob::Write(write) => {
                    if let Some(installed) = &write.install {
                        store.put(installed)?;
                    }
                    write.to_log(&mut wal)?;
                    last = Some(write.number);
                }
                LogJob::Compact(index) => wal.compact(index)?,
            }
        }
        let began = Instant::now();
        wal.sync()?;
        if let Some(number) = last {
            METRICS.log_sync.observe(began.elapsed().as_secs_f64());
            persisted.store(number, Ordering::Release);
            // If the queue is full the driver is awake, and looks at the number anyway.
            let _ = shared.send(Event::Wake);
        }
    }
    Ok(())
}

fn write_checkpoints(
    jobs: &Receiver<CheckpointJob>,
    store: &CheckpointStore,
    shared: &Shared,
) -> Result<(), Halted> {
    while let Ok(job) = jobs.recv() {
        let mut checkpoint = job.encode();
        drop(job);
        while store.should_wait(&checkpoint) || !flush_archive(shared)? {
            match jobs.recv_timeout(ROOM_EVERY) {
                Ok(newer) => checkpoint = newer.encode(),
                Err(RecvTimeoutError::Timeout) => {}
                // The log still has all that the checkpoint has.
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        }
        // A restart replays only the entries after the checkpoint. Peers can fill a gap, so an error halts nothing.
        if let Err(error) = shared.event_store.write_all() {
            tracing::warn!(%error, "events before a checkpoint are only in memory");
        }
        store.put(&checkpoint)?;
        tracing::debug!(
            index = checkpoint.meta.index,
            bytes = checkpoint.meta.size_bytes,
            "checkpoint written"
        );
        drop(checkpoint.state);
        // The log is longest just before its compaction, so memory that is free now will not be needed soon.
        os::release_free_memory();
        // Retry while the queue is full, because losing this event would stop all future checkpoints. Give up on
        // shutdown, when the driver is waiting for this thread.
        let mut event = Event::CheckpointDurable(checkpoint.meta);
        while let Err(TrySendError::Full(back)) = shared.send(event) {
            if shared.stop.load(Ordering::Acquire) || shared.halted.borrow().is_some() {
                return Ok(());
            }
            event = back;
            std::thread::sleep(FULL_PAUSE);
        }
    }
    Ok(())
}

/// After a checkpoint, only the archive has the history that left before it. Returns false if the disk has no room.
fn flush_archive(shared: &Shared) -> Result<bool, archive::Error> {
    match shared.archive.flush() {
        Err(archive::Error::NoRoom) => Ok(false),
        flushed => flushed.map(|()| true),
    }
}

/// Periodically reports to the driver whether `folder` has space for new runs, until the sender is dropped. The thread
/// is never joined, because a hung disk could block it forever.
pub(super) fn monitor_free_space(
    folder: PathBuf,
    limits: DiskLimits,
    shared: &Arc<Shared>,
) -> std::io::Result<Sender<()>> {
    let (stop, stopped) = channel();
    let measured = Arc::clone(shared);
    thread("raft-room", shared, move || {
        loop {
            let is_short = reserve_in_use(&folder).is_some_and(|left| left <= RESERVE_FOR_RUNS_BYTES);
            measured.refuses_events.store(is_short, Ordering::Relaxed);
            match crate::storage::free_percent(&folder) {
                Ok(free_percent) => {
                    let is_full = !limits.has_room_for_runs(free_percent);
                    // If the driver's queue is full, the next measurement replaces this one.
                    let _ = measured.send(Event::Room { is_full });
                }
                Err(error) => tracing::debug!(%error, "free space"),
            }
            if stopped.recv_timeout(ROOM_EVERY) != Err(RecvTimeoutError::Timeout) {
                return Ok::<(), Halted>(());
            }
        }
    })?;
    Ok(stop)
}
