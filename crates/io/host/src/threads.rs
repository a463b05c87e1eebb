//! Threads for calls that block, and may never return.
//!
//! A call on an unreachable network share blocks in the kernel, and its thread cannot be stopped. Each such call
//! therefore gets its own thread, which is abandoned if it hangs. Each kind of work has its own limit, so stuck threads
//! of one kind cannot starve another.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use tokio::sync::oneshot;

use crate::error::ActionError;

/// Reading files for tasks that observe or collect.
pub static FILES: Threads = Threads::new("files", 32);
/// Containment work: verifying an executable before its process is killed.
pub static URGENT: Threads = Threads::new("urgent", 32);

/// The thread budget for one kind of work.
#[derive(Debug)]
pub struct Threads {
    name: &'static str,
    busy: AtomicUsize,
    busy_max: usize,
}

/// Why something was not done on a thread.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ThreadError {
    /// Earlier calls have not returned.
    #[error("{0} earlier calls on this host never returned: a network share or a disk does not answer")]
    Busy(usize),
    /// The operating system refused to create a thread.
    #[error("cannot start a thread: {0}")]
    Refused(String),
    /// The work panicked.
    #[error("a worker thread panicked")]
    Panicked,
}

impl Threads {
    /// Allows `busy_max` concurrent threads, including stuck ones.
    pub const fn new(name: &'static str, busy_max: usize) -> Threads {
        Threads {
            name,
            busy: AtomicUsize::new(0),
            busy_max,
        }
    }

    /// Runs `work` on a new thread and returns its result. Dropping the future abandons the thread.
    ///
    /// # Errors
    /// Nothing was done, or the work panicked.
    pub async fn run<T: Send + 'static>(
        &'static self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ThreadError> {
        let (say, result) = oneshot::channel();
        // The caller may have stopped waiting.
        self.begin(move || drop(say.send(work())))?;
        result.await.map_err(|_| ThreadError::Panicked)
    }

    /// Runs `work` on a new thread and blocks for up to `within`. Returns `None` on a timeout or failure.
    pub fn run_within<T: Send + 'static>(
        &'static self,
        within: Duration,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let (say, result) = mpsc::sync_channel(1);
        // The caller may have stopped waiting.
        self.begin(move || drop(say.send(work()))).ok()?;
        result.recv_timeout(within).ok()
    }

    /// As [`Threads::run_within`] for each item, but one thread serves them all until an item holds it up.
    pub fn each_within<I: Send + Sync + 'static, T: Send + 'static>(
        &'static self,
        within: Duration,
        items: &Arc<[I]>,
        work: impl Fn(&I) -> T + Copy + Send + 'static,
    ) -> Vec<Option<T>> {
        let mut results = Vec::with_capacity(items.len());
        while results.len() < items.len() {
            // Nobody waits on the first channel, so a result wakes no thread.
            let ((say, said), (end, ended)) = (mpsc::channel(), mpsc::channel::<()>());
            let (theirs, from) = (items.clone(), results.len());
            // Without a thread both channels close, and the item gets no result.
            let _ = self.begin(move || {
                let _end = end;
                // The caller may have stopped waiting.
                let _ = theirs[from..].iter().try_for_each(|item| say.send(work(item)));
            });
            loop {
                let is_busy = ended.recv_timeout(within) == Err(mpsc::RecvTimeoutError::Timeout);
                let before = results.len();
                results.extend(said.try_iter().map(Some));
                if !is_busy || results.len() == before {
                    break;
                }
            }
            if results.len() < items.len() {
                results.push(None);
            }
        }
        results
    }

    fn begin(&'static self, work: impl FnOnce() + Send + 'static) -> Result<(), ThreadError> {
        let busy = self.busy.fetch_add(1, Ordering::SeqCst);
        let place = Place(&self.busy);
        if busy >= self.busy_max {
            return Err(ThreadError::Busy(busy));
        }
        std::thread::Builder::new()
            .name(self.name.to_owned())
            .spawn(move || {
                let _place = place;
                work();
            })
            .map(drop)
            .map_err(|error| ThreadError::Refused(error.to_string()))
    }
}

/// Runs blocking work (files, hashing) off the async threads. The work must check for cancellation itself.
///
/// # Errors
/// Those of the work, or of [`Threads::run`].
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ActionError> + Send + 'static,
) -> Result<T, ActionError> {
    FILES.run(work).await.unwrap_or_else(|error| Err(error.into()))
}

impl From<ThreadError> for ActionError {
    fn from(error: ThreadError) -> Self {
        let message = error.to_string();
        match error {
            ThreadError::Busy(_) => ActionError::new("not_responding", message),
            ThreadError::Refused(_) => ActionError::new("limit", message),
            ThreadError::Panicked => ActionError::new("internal", message).uncertain(),
        }
    }
}

/// A slot in the thread budget. Dropping frees it, including after a panic or a failed spawn.
struct Place(&'static AtomicUsize);

impl Drop for Place {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// A thread that runs jobs in order. It starts in advance, so it is available even if the host runs out of threads.
#[derive(Debug)]
pub struct Worker(mpsc::Sender<Box<dyn FnOnce() + Send>>);

impl Worker {
    /// Begins the thread. It ends with the worker.
    ///
    /// # Errors
    /// The thread cannot be created.
    pub fn start(name: &str) -> std::io::Result<Worker> {
        let (say, orders) = mpsc::channel::<Box<dyn FnOnce() + Send>>();
        std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            for work in orders {
                work();
            }
        })?;
        Ok(Worker(say))
    }

    /// Queues `work` after earlier jobs. The receiver fails if this or an earlier job panics.
    pub fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> oneshot::Receiver<T> {
        let (say, result) = oneshot::channel();
        // If the thread has died, the job is dropped and the receiver fails.
        let _ = self.0.send(Box::new(move || drop(say.send(work()))));
        result
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[tokio::test]
    async fn what_never_returns_is_left_behind_and_takes_nothing_from_others() {
        static HANGING: Threads = Threads::new("hanging", 3);
        static OTHERS: Threads = Threads::new("others", 1);
        let (release, held) = mpsc::channel::<()>();
        let held = Arc::new(Mutex::new(held));
        for _ in 0..3 {
            let held = held.clone();
            let hang = move || {
                let _ = held.lock().map(|held| held.recv());
            };
            assert_eq!(HANGING.run_within(Duration::ZERO, hang), None);
        }
        assert_eq!(HANGING.run(|| 7).await, Err(ThreadError::Busy(3)));
        assert_eq!(OTHERS.run_within(wait::limit(), || 7), Some(7));
        drop(release);
        wait::until("a free thread", async || HANGING.run(|| 7).await == Ok(7)).await;
    }

    #[test]
    fn each_within_leaves_out_only_the_item_that_hangs() {
        static SOME: Threads = Threads::new("some", 4);
        let items: Arc<[Mutex<u8>]> = Arc::new([1, 2, 3].map(Mutex::new));
        let _held = items[1].lock();
        let results = SOME.each_within(Duration::from_secs(1), &items, |item| {
            item.lock().map_or(0, |n| *n)
        });
        assert_eq!(results, [Some(1), None, Some(3)]);
    }

    #[tokio::test]
    async fn a_panic_gives_its_place_back() {
        static ONE: Threads = Threads::new("one", 1);
        for _ in 0..3 {
            let panicked = ONE.run(|| panic!("as it should")).await;
            assert!(matches!(
                panicked,
                Err::<(), _>(ThreadError::Panicked | ThreadError::Busy(_))
            ));
        }
    }
}
