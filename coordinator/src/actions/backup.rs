//! Writes a backup beside the work of the cluster, for an admin or for the schedule.

use std::io::{self, Read, Write};
use std::time::Duration;

use bytes::Bytes;
use engine::command::RetentionCommand;
use engine::id::{Digest, NodeId};
use engine::level::SAFEKEEPING_LEVEL;
use engine::{State, Timestamp};
use eventstore::Retention;
use futures::StreamExt;
use futures::stream::BoxStream;
use tokio::runtime::Handle;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

use super::Context;
use crate::error::ApiError;
use crate::evidence::EvidenceError;

/// A client that takes nothing for this long loses its backup, and a copy that gives nothing is passed over.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// The client waits a minute for the stream to open.
const SCRUB_WAIT: Duration = Duration::from_secs(30);

/// The cluster at one moment, ready to be written.
pub(crate) struct Backup {
    context: Context,
    state: State,
    retention: Retention,
    runtime: Handle,
    _turn: OwnedSemaphorePermit,
}

impl Backup {
    /// `turn` is a permit of [`Context::backing_up`]. The caller has audited the backup.
    pub async fn prepare(context: &Context, turn: OwnedSemaphorePermit) -> Result<Backup, ApiError> {
        let state = context.control.query(State::clone).await?;
        // The backup names the batches that are still missing. Damage is looked for first, so that peers can mend it.
        let scrubbed = context
            .history
            .search(state.archive().last, |store| store.scrub(0, usize::MAX));
        let completed = timeout(SCRUB_WAIT, scrubbed).await;
        tracing::debug!(
            ?completed,
            "asked for the batches of the archive that a backup lacks"
        );
        Ok(Backup {
            context: context.clone(),
            retention: context.events.complete_for(&state).await?,
            state,
            runtime: Handle::current(),
            _turn: turn,
        })
    }

    /// Blocks until all is written, without encryption. Returns the time of the state.
    pub fn write(self, output: impl Write) -> Result<Timestamp, backup::Error> {
        let (context, runtime) = (&self.context, &self.runtime);
        let open_copy = |sha256: &Digest, size_bytes, node: NodeId| -> io::Result<Box<dyn Read>> {
            let data = within(runtime, context.evidence.open_copy(sha256, size_bytes, node))?;
            Ok(Box::new(CopyReader {
                runtime: runtime.clone(),
                data: data.map_err(io::Error::other)?,
                unread: Bytes::new(),
            }))
        };
        let (at, name) = (self.state.now(), context.config.borrow().name.clone());
        let source = backup::Source {
            node: context.control.node(),
            name: &name,
            version: program::version(),
            state: self.state,
            archive: context.control.raft().archive(),
            events: context.control.raft().event_store(),
            retention: self.retention,
            open_copy: &open_copy,
            key: &context.authorities.get().backup_key,
        };
        source.write(output)?;
        Ok(at)
    }
}

/// Tells the cluster that a whole backup of its state at this time exists.
pub(crate) async fn record(context: &Context, at: Timestamp) {
    if context.control.local(State::feature_level) >= SAFEKEEPING_LEVEL
        && let Err(error) = context
            .evidence
            .record_retention(RetentionCommand::BackedUp(at))
            .await
    {
        tracing::warn!(%error, "a backup was made, but the status and the metrics will not show it");
    }
}

/// A copy of evidence, for a thread that may block.
struct CopyReader {
    runtime: Handle,
    data: BoxStream<'static, Result<Bytes, EvidenceError>>,
    unread: Bytes,
}

impl Read for CopyReader {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.unread.is_empty() {
            match within(&self.runtime, self.data.next())? {
                Some(data) => self.unread = data.map_err(io::Error::other)?,
                None => return Ok(0),
            }
        }
        let piece = self.unread.split_to(into.len().min(self.unread.len()));
        into[..piece.len()].copy_from_slice(&piece);
        Ok(piece.len())
    }
}

/// Waits for work on a thread that may block.
pub(crate) fn within<T>(runtime: &Handle, work: impl Future<Output = T>) -> io::Result<T> {
    Ok(runtime.block_on(async { timeout(SILENCE_MAX, work).await })?)
}
