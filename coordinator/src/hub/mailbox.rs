//! The mailbox through which other tasks reach a session.

use std::sync::atomic::{AtomicBool, Ordering};

use engine::id::AgentId;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::core::updates::{Update, Updates};

/// One session, as the rest of the node sees it.
pub struct SessionHandle {
    /// The session's agent.
    pub agent: AgentId,
    /// The session number, which increases on each node.
    pub session: u64,
    wake: Notify,
    updates: Mutex<Updates>,
    ended: AtomicBool,
}

impl SessionHandle {
    /// Creates the mailbox with an assignment check pending.
    pub fn new(agent: AgentId, session: u64) -> SessionHandle {
        let mut updates = Updates::default();
        updates.add(Update::Assignments);
        SessionHandle {
            agent,
            session,
            wake: Notify::new(),
            updates: Mutex::new(updates),
            ended: AtomicBool::new(false),
        }
    }

    /// Queues an update and wakes the session.
    pub fn send(&self, update: Update) {
        self.updates.lock().add(update);
        self.wake.notify_one();
    }

    /// Notes that the session's stream is over.
    pub fn end(&self) {
        self.ended.store(true, Ordering::Relaxed);
    }

    /// Whether the session's stream has ended.
    pub fn has_ended(&self) -> bool {
        self.ended.load(Ordering::Relaxed)
    }

    /// Takes the pending updates. Only the session calls this.
    pub fn take(&self) -> Updates {
        std::mem::take(&mut *self.updates.lock())
    }

    /// Waits until updates may be pending. Only the session calls this.
    pub async fn changed(&self) {
        self.wake.notified().await;
    }
}
