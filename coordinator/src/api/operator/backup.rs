//! Streams a backup beside the work of the cluster.

use std::io::{self, BufWriter, Read, Write};
use std::time::Duration;

use bytes::Bytes;
use engine::command::{AccessCommand, RetentionCommand};
use engine::id::{Digest, NodeId};
use engine::level::SAFEKEEPING_LEVEL;
use futures::StreamExt;
use futures::stream::BoxStream;
use proto::v1;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::Operators;
use crate::error::ApiError;
use crate::evidence::EvidenceError;

const CHUNK_BYTES: usize = 256 << 10;
const CHUNKS_QUEUED_MAX: usize = 4;
/// A client that takes nothing for this long loses its backup, and a copy that gives nothing is passed over.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// The client waits a minute for the stream to open.
const SCRUB_WAIT: Duration = Duration::from_secs(30);

type Chunk = Result<v1::BackupChunk, Status>;

impl Operators {
    pub(super) async fn backup(&self, operator: String) -> Result<BoxStream<'static, Chunk>, ApiError> {
        let turn = self.backing_up.clone().try_acquire_owned().map_err(|_| {
            engine::Refusal::State("this coordinator is writing another backup: wait for its end".into())
        })?;
        self.submit_access(operator, "", AccessCommand::ReadBackup)
            .await?;
        let state = self.control.query(engine::State::clone).await?;
        // The backup names the batches that are still missing. Damage is looked for first, so that peers can mend it.
        let scrubbed = self
            .history()
            .search(state.archive().last, |store| store.scrub(0, usize::MAX));
        let completed = timeout(SCRUB_WAIT, scrubbed).await;
        tracing::debug!(
            ?completed,
            "asked for the batches of the archive that a backup lacks"
        );
        let retention = self.actions.events.complete_for(&state).await?;

        let (chunks, stream) = mpsc::channel(CHUNKS_QUEUED_MAX);
        let (control, evidence, runtime) = (self.control.clone(), self.evidence.clone(), Handle::current());
        let (name, key) = (
            self.about.node_name.clone(),
            self.about.authorities.get().backup_key.clone(),
        );
        let writing = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            let open_copy = |sha256: &Digest, size_bytes, node: NodeId| -> io::Result<Box<dyn Read>> {
                let data = within(&runtime, evidence.open_copy(sha256, size_bytes, node))?;
                Ok(Box::new(CopyReader {
                    runtime: runtime.clone(),
                    data: data.map_err(io::Error::other)?,
                    unread: Bytes::new(),
                }))
            };
            let (at, level) = (state.now(), state.feature_level());
            let source = backup::Source {
                node: control.node(),
                name: &name,
                version: program::version(),
                state,
                archive: control.raft().archive(),
                events: control.raft().event_store(),
                retention,
                open_copy: &open_copy,
                key: &key,
            };
            source.write(BufWriter::with_capacity(
                CHUNK_BYTES,
                ChunkWriter(&runtime, chunks),
            ))?;
            if level >= SAFEKEEPING_LEVEL
                && let Err(error) =
                    runtime.block_on(evidence.record_retention(RetentionCommand::BackedUp(at)))
            {
                tracing::warn!(%error, "a backup was sent, but the metrics will not show it");
            }
            Ok::<_, backup::Error>(())
        });
        let failure = futures::stream::once(writing).filter_map(|written| async {
            let problem = match written {
                Ok(written) => written.err()?.to_string(),
                Err(panic) => panic.to_string(),
            };
            Some(Err(ApiError::Internal(problem).into()))
        });
        Ok(ReceiverStream::new(stream).chain(failure).boxed())
    }
}

/// Hands the bytes of a backup to the client's stream.
struct ChunkWriter<'a>(&'a Handle, mpsc::Sender<Chunk>);

impl Write for ChunkWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let length = bytes.len().min(CHUNK_BYTES);
        let data = Bytes::copy_from_slice(&bytes[..length]);
        within(self.0, self.1.send(Ok(v1::BackupChunk { data })))?.map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(length)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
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

fn within<T>(runtime: &Handle, work: impl Future<Output = T>) -> io::Result<T> {
    Ok(runtime.block_on(async { timeout(SILENCE_MAX, work).await })?)
}
