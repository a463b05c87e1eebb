//! Serves the agents attached to this node. This is the IO shell around `core`.
//!
//! Each session (`stream`) is one task, fed by its agent and its mailbox (`mailbox`). It dispatches assignments from this
//! node's own applied state, so agents stay connected through a leader change. Agent input (`reports`, `presence`) is
//! batched (`batch`) into log entries. The hub deliberately keeps no task state outside the replicated state.

mod batch;
pub mod core;
mod mailbox;
pub(crate) mod presence;
mod renewal;
pub(crate) mod reports;
mod stream;
pub(crate) mod wire;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engine::command::SessionClosed;
use engine::effect::Effect;
use engine::id::AgentId;
use engine::leader::Now;
use engine::{State, Timestamp};
use parking_lot::Mutex;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;

use self::core::Node;
use self::core::batches::Batch;
use self::core::sessions::Sessions;
use self::core::updates::{Close, Update};
use self::core::upkeep::Upkeep;
use crate::authorities::LiveAuthorities;
use crate::clock;
use crate::config;
use crate::control::Control;
use mailbox::SessionHandle;
use presence::Presence;
use reports::Reports;

/// The interval between rounds of upkeep.
const UPKEEP_EVERY: Duration = Duration::from_millis(50);

/// This node's sessions. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Hub {
    inner: Arc<Inner>,
}

struct Inner {
    control: Control,
    presence: Presence,
    reports: Reports,
    authorities: LiveAuthorities,
    node_name: String,
    settings: config::Agents,
    began: Instant,
    sessions: Mutex<Sessions<Arc<SessionHandle>>>,
    /// Somebody found no lease since the last round of upkeep.
    was_lease_missed: AtomicBool,
}

impl Node for Hub {
    fn local<R>(&self, read: impl FnOnce(&State) -> R) -> R {
        self.inner.control.local(read)
    }

    fn has_lease(&self) -> bool {
        let has_lease = self.inner.control.raft().has_lease();
        if !has_lease {
            self.inner.was_lease_missed.store(true, Ordering::Release);
        }
        has_lease
    }

    fn is_stale(&self) -> bool {
        self.inner.control.raft().status().is_stale
    }

    fn now(&self) -> Now {
        Now {
            monotonic_ms: self.inner.began.elapsed().as_millis() as u64,
            cluster_time: self.inner.control.raft().now(),
        }
    }

    fn date(&self) -> Timestamp {
        self.inner.control.raft().wall()
    }

    fn name(&self) -> &str {
        &self.inner.node_name
    }

    fn settings(&self) -> &config::Agents {
        &self.inner.settings
    }
}

impl Hub {
    /// Makes the hub; [`Hub::run`] keeps it going.
    pub fn new(
        control: Control,
        presence: Presence,
        reports: Reports,
        authorities: LiveAuthorities,
        node_name: String,
        settings: config::Agents,
    ) -> Hub {
        Hub {
            inner: Arc::new(Inner {
                // Allow 1,024 sessions per millisecond, so that numbers keep increasing across restarts.
                sessions: Mutex::new(Sessions::new(control.node(), clock::wall().0 << 10)),
                control,
                presence,
                reports,
                authorities,
                node_name,
                settings,
                began: Instant::now(),
                was_lease_missed: AtomicBool::new(false),
            }),
        }
    }

    /// Dispatches effects, watches the lease and reconciles recorded sessions. Never returns.
    pub async fn run(self) {
        tokio::join!(self.dispatch(), self.keep_up());
    }

    /// How many sessions there are.
    pub(crate) fn session_count(&self) -> usize {
        self.inner.sessions.lock().count()
    }

    /// Ends all sessions: this node stops.
    pub(crate) fn close_all(&self, reason: &str) {
        self.tell_all(&Update::Close(Close::elsewhere(reason)));
    }

    fn tell_all(&self, update: &Update) {
        let handles = self.inner.sessions.lock().all();
        handles.iter().for_each(|handle| handle.send(update.clone()));
    }

    /// Begins a session of an agent.
    fn attach(&self, agent: &AgentId) -> Arc<SessionHandle> {
        let now_ms = self.now().monotonic_ms;
        let handle = |session| Arc::new(SessionHandle::new(agent.clone(), session));
        let (handle, replaced) = self.inner.sessions.lock().attach(agent, now_ms, handle);
        if let Some((earlier, update)) = replaced {
            earlier.send(update);
        }
        handle
    }

    /// Ends a session, however its stream ended.
    fn detach(&self, handle: &SessionHandle) {
        handle.end();
        self.inner.sessions.lock().detach(&handle.agent, handle.session);
        self.inner.presence.closed(SessionClosed {
            agent: handle.agent.clone(),
            session: handle.session,
        });
    }

    async fn dispatch(&self) {
        let mut effects = self.inner.control.watch();
        loop {
            match effects.recv().await {
                Ok(batch) if batch.contains(&Effect::Replaced) => self.tell_all(&Update::Assignments),
                Ok(batch) => {
                    let sessions = self.inner.sessions.lock();
                    for (handle, update) in batch.iter().filter_map(|effect| sessions.recipient(effect)) {
                        handle.send(update);
                    }
                }
                Err(RecvError::Lagged(_)) => self.tell_all(&Update::Assignments),
                Err(RecvError::Closed) => return,
            }
        }
    }

    async fn keep_up(&self) {
        let mut upkeep = Upkeep::new(self.now().monotonic_ms);
        let mut every = tokio::time::interval(UPKEEP_EVERY);
        every.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            every.tick().await;
            if self.inner.was_lease_missed.swap(false, Ordering::Acquire) {
                upkeep.note_missed_lease(self.now().monotonic_ms);
            }
            let chores = upkeep.step(self, &self.inner.sessions.lock());
            for closed in chores.gone {
                self.inner.presence.closed(closed);
            }
            for (handle, update) in chores.updates {
                handle.send(update);
            }
            if let Some(update) = chores.for_all {
                let sessions = self.session_count();
                if sessions > 0 && matches!(update, Update::Close(_)) {
                    tracing::warn!(
                        sessions,
                        "no contact with a leader, or the disk does not answer: sending this node's agents elsewhere"
                    );
                }
                self.tell_all(&update);
            }
        }
    }
}

/// Commits a batch and delivers the results to its sessions.
async fn commit<B: Batch<Arc<SessionHandle>>>(batch: B, control: &Control) {
    let mut batches = VecDeque::from([batch]);
    while let Some(batch) = batches.pop_front() {
        let answer = control.submit(batch.envelope(control.node())).await;
        let settled = batch.settle(answer.map(|(_, reply)| reply), |handle| handle.has_ended());
        for (handle, update) in settled.updates {
            handle.send(update);
        }
        for next in settled.next.into_iter().rev() {
            batches.push_front(next);
        }
    }
}
