//! Reports of agents on their way into the log: bounded, in batches, answered when they are committed.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::batch::{BatchReader, Bounds};
use super::core::batches;
use super::core::batches::SessionReport;
use super::mailbox::SessionHandle;
use crate::control::Control;

/// The maximum number of queued reports on this node.
const QUEUE_MAX: usize = 8_192;
/// The maximum total size of pending reports, in KiB.
const QUEUE_KIB_MAX: u32 = 64 << 10;
/// Bounds of one entry.
const BOUNDS: Bounds = Bounds {
    items_max: 512,
    weight_max: 256 << 10,
    linger: Duration::from_millis(5),
};

/// The sending end of the report queue.
#[derive(Clone)]
pub struct Reports {
    queue: mpsc::Sender<Item>,
    room: Arc<Semaphore>,
}

/// The receiving end, for [`run`].
pub struct ReportQueue(BatchReader<Item>);

/// A report and the queue capacity that it holds until it is committed.
struct Item {
    report: SessionReport<Arc<SessionHandle>>,
    weight: usize,
    room: Option<OwnedSemaphorePermit>,
}

impl Reports {
    /// A queue and its two ends.
    pub fn new() -> (Reports, ReportQueue) {
        let (queue, items) = mpsc::channel(QUEUE_MAX);
        let reports = Reports {
            queue,
            room: Arc::new(Semaphore::new(QUEUE_KIB_MAX as usize)),
        };
        (
            reports,
            ReportQueue(BatchReader::new(items, |item| item.weight, BOUNDS)),
        )
    }

    /// Queues a report, waiting while the queue is full. The reply goes to the session's mailbox.
    pub async fn enqueue(&self, report: SessionReport<Arc<SessionHandle>>, weight: usize) {
        let weight = weight + 128;
        let kib = u32::try_from(weight >> 10)
            .unwrap_or(u32::MAX)
            .clamp(1, QUEUE_KIB_MAX);
        let room = self.room.clone().acquire_many_owned(kib).await.ok();
        let item = Item { report, weight, room };
        // Sending fails only during shutdown. The agent then resends to another node.
        let _stopping = self.queue.send(item).await;
    }
}

/// Commits reports, batch by batch, until every session and the hub are gone.
pub async fn run(mut queue: ReportQueue, control: Control) {
    while let Some(items) = queue.0.next().await {
        let (reports, _rooms): (Vec<_>, Vec<_>) =
            items.into_iter().map(|item| (item.report, item.room)).unzip();
        super::commit(batches::Reports::new(reports), &control).await;
    }
}
