//! The agent's handle on a child that runs actions.

use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use confine::channel::Pipes;
use confine::child::{self, Ended};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use host::ActionError;
use tokio::sync::{Semaphore, SemaphorePermit, oneshot};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::arguments::{ACTION, CHILD_ARGUMENT};
use crate::status::HostStatus;

/// The limit on concurrent children, including those stuck in the kernel.
const CHILDREN_MAX: usize = 24;
static PLACES: Semaphore = Semaphore::const_new(CHILDREN_MAX);

/// Children that were left behind and have not ended.
static HELD: AtomicUsize = AtomicUsize::new(0);
/// The problem code for stuck children in the host's status.
const HELD_PROBLEM: &str = "files_do_not_answer";

/// How long a child may take to be gone once it was killed.
const GONE_WITHIN: Duration = Duration::from_secs(1);
/// How much longer a child may live than its first task may take.
const EXTRA_LIFETIME: Duration = Duration::from_secs(60);

/// A running child. Dropping it kills the child, and does not wait for its end.
pub(super) struct Process {
    pub(super) pipes: Pipes,
    /// Until then, the child cannot reach its limit on processor time.
    lifetime: Duration,
    started: Instant,
    ended: BoxFuture<'static, io::Result<Ended>>,
    /// The child's thread reaps it once this is dropped.
    in_use: oneshot::Sender<()>,
    _over: DropGuard,
}

impl Process {
    /// Starts a child for a task with this timeout.
    pub(super) async fn start(timeout: Duration, status: HostStatus) -> Result<Process, ActionError> {
        let place = PLACES.try_acquire().map_err(|_| {
            let message = format!(
                "{CHILDREN_MAX} earlier read-only tasks on this host are stuck: a network share or a disk does not answer"
            );
            ActionError::new("not_responding", message)
        })?;
        let started = Process::start_in(place, timeout + EXTRA_LIFETIME, status).await;
        started.map_err(|error| ActionError::io("starting the action's child process", &error))
    }

    async fn start_in(
        place: SemaphorePermit<'static>,
        lifetime: Duration,
        status: HostStatus,
    ) -> io::Result<Process> {
        let started = Instant::now();
        let mut command = child::command("cordon-agent-child");
        command.args([CHILD_ARGUMENT, ACTION, &(lifetime.as_secs() + 1).to_string()]);
        let ((hand_over, pipes), (in_use, released)) = (oneshot::channel(), oneshot::channel());
        let (ended, reaped) = child::supervise(command, move |child, stdout| {
            // Either fails only when the child is no longer wanted.
            let _ = hand_over.send((child.socket.try_clone(), stdout));
            let _ = released.blocking_recv();
            child.end()
        });
        let over = CancellationToken::new();
        tokio::spawn(hold_place(place, over.clone(), reaped, status));
        let over = over.drop_guard();
        let Ok((socket, stdout)) = pipes.await else {
            return Err(io::Error::other(ended.await?.message));
        };
        Ok(Process {
            pipes: Pipes::new(socket?, stdout)?,
            lifetime,
            started,
            ended: ended.boxed(),
            in_use,
            _over: over,
        })
    }

    /// Whether the child is still alive, and has time left for a task with this timeout.
    pub(super) fn can_serve(&self, timeout: Duration) -> bool {
        self.started.elapsed() + timeout <= self.lifetime && self.pipes.is_open()
    }

    /// Waits for the end of a child that has stopped answering.
    pub(super) async fn end(self) -> io::Result<Ended> {
        drop(self.in_use);
        self.ended.await
    }
}

/// Keeps a child's place until it is reaped, and reports a child that outlasts its kill.
async fn hold_place(
    _place: SemaphorePermit<'static>,
    over: CancellationToken,
    reaped: impl Future<Output = ()>,
    status: HostStatus,
) {
    over.cancelled().await;
    let mut reaped = pin!(reaped);
    if tokio::time::timeout(GONE_WITHIN, &mut reaped).await.is_err() {
        report_held(&status, HELD.fetch_add(1, Ordering::SeqCst) + 1);
        reaped.await;
        report_held(&status, HELD.fetch_sub(1, Ordering::SeqCst) - 1);
    }
}

fn report_held(status: &HostStatus, held: usize) {
    if held == 0 {
        return status.clear(HELD_PROBLEM);
    }
    let message = "file access on this host hangs: a network share or a disk does not answer. \
         Unmount it (umount -f -l), or check the disk";
    status.raise(HELD_PROBLEM, message);
}
