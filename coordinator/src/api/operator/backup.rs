//! Streams a backup to an admin.

use std::io::{self, BufWriter, Write};

use bytes::Bytes;
use engine::command::AccessCommand;
use futures::StreamExt;
use futures::stream::BoxStream;
use proto::v1;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::Operators;
use crate::actions::backup::{Backup, record, within};
use crate::error::ApiError;

const CHUNK_BYTES: usize = 256 << 10;
const CHUNKS_QUEUED_MAX: usize = 4;

type Chunk = Result<v1::BackupChunk, Status>;

impl Operators {
    pub(super) async fn backup(&self, operator: String) -> Result<BoxStream<'static, Chunk>, ApiError> {
        let turn = self.actions.backing_up.clone().try_acquire_owned().map_err(|_| {
            engine::Refusal::State("this coordinator is writing another backup: wait for its end".into())
        })?;
        self.submit_access(operator, "", AccessCommand::ReadBackup)
            .await?;
        let prepared = Box::pin(Backup::prepare(&self.actions, turn)).await?;
        let (chunks, stream) = mpsc::channel(CHUNKS_QUEUED_MAX);
        let (context, runtime) = (self.actions.clone(), Handle::current());
        let writing = tokio::task::spawn_blocking(move || {
            let at = prepared.write(BufWriter::with_capacity(
                CHUNK_BYTES,
                ChunkWriter(&runtime, chunks),
            ))?;
            runtime.block_on(record(&context, at));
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
