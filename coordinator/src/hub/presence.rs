//! Batches this node's session openings, closings and host updates into log entries.

use std::sync::Arc;
use std::time::Duration;

use engine::command::{HostStatus, SessionClosed};
use tokio::sync::mpsc;

use super::batch::{BatchReader, Bounds};
use super::core::batches;
use super::core::batches::Change;
use super::mailbox::SessionHandle;
use crate::control::Control;

/// The queue's capacity. When it is full, openings wait and closings are left to reconciliation.
const QUEUE_MAX: usize = 16_384;
/// Bounds of one entry.
const BOUNDS: Bounds = Bounds {
    items_max: 512,
    weight_max: 256 << 10,
    linger: Duration::from_millis(20),
};

/// The sending end of the presence queue.
#[derive(Clone)]
pub struct Presence {
    changes: mpsc::Sender<Change<Arc<SessionHandle>>>,
}

/// The receiving end, for [`run`].
pub struct PresenceQueue(BatchReader<Change<Arc<SessionHandle>>>);

impl Presence {
    /// A queue and its two ends.
    pub fn new() -> (Presence, PresenceQueue) {
        let (changes, queue) = mpsc::channel(QUEUE_MAX);
        (
            Presence { changes },
            PresenceQueue(BatchReader::new(queue, batch_weight, BOUNDS)),
        )
    }

    /// Queues a session opening or a host update.
    pub async fn changed(&self, change: Change<Arc<SessionHandle>>) {
        // It fails only while the node stops.
        let _stopping = self.changes.send(change).await;
    }

    /// Queues a closing without waiting, because streams end in destructors. Reconciliation covers a full queue.
    pub fn closed(&self, closed: SessionClosed) {
        let session = closed.session;
        if self.changes.try_send(Change::Closed(closed)).is_err() {
            tracing::debug!(
                session,
                "the presence queue is full: the end of a session is recorded later"
            );
        }
    }
}

/// Commits presence changes in batches until all senders are dropped.
pub async fn run(mut queue: PresenceQueue, control: Control) {
    while let Some(changes) = queue.0.next().await {
        super::commit(batches::Presence::new(changes), &control).await;
    }
}

fn batch_weight(change: &Change<Arc<SessionHandle>>) -> usize {
    match change {
        Change::Opened { opened, .. } => {
            let status = opened.status.as_ref().map_or(0, weigh_status);
            256 + opened.facts.len() + 64 * opened.running.len() + status
        }
        Change::Closed(_) => 96,
        Change::Facts(_, facts) => 96 + facts.len(),
        Change::Status(_, status) => 96 + weigh_status(status),
    }
}

fn weigh_status(status: &HostStatus) -> usize {
    let allowed = status.isolation.iter().flat_map(|isolation| &isolation.allowed);
    let problems = status
        .problems
        .iter()
        .map(|problem| problem.code.len() + problem.message.len());
    let measures = status.measures.iter().flat_map(|reported| &reported.measures);
    let texts = measures.flat_map(|measure| measure.runs.iter().chain([&measure.kind, &measure.subject]));
    allowed
        .chain(texts)
        .map(String::len)
        .chain(problems)
        .map(|len| len + 16)
        .sum()
}
