//! Uploads evidence to the cluster, and downloads evidence that tasks refer to.
//!
//! An upload is hashed while it is read, in chunks; it is resumed on the coordinator that holds the part, and sent again
//! from its beginning elsewhere. (The agent goes back to where its last session was: `session/last.rs`.)
//!
//! The upload id is derived from the task and the file (inode, size and modification time). An upload therefore resumes
//! after a lost connection, in the task's next attempt, or after the agent was killed, without any stored state. A file
//! that has changed gets a new id.
//!
//! [`content`] decides which bytes of a file travel. `offer` leaves out what the cluster has already.

pub mod content;
mod offer;

use std::fs::{File, Metadata};
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use host::ActionError;
use host::files::{self, Stat};
use host::threads::FILES;
use program::now_ms;
use proto::v1;
use proto::v1::agent_service_client::AgentServiceClient;
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Code;

use self::content::Content;
use self::offer::Offer;
use crate::attempt::AttemptKey;
use crate::context::{EvidenceSink, Receipt};
use crate::session::jitter::Jitter;
use crate::session::shared_connection::Current;
use crate::session::wire::wire_key;

const CHUNK_BYTES: usize = 256 * 1024;
/// Tries of one file, over all coordinators.
const TRIES_MAX: u32 = 40;
/// The size limit for a message with content.
const MESSAGE_BYTES_MAX: usize = 5 << 20;
const PAUSE_MS_MIN: u64 = 200;
const PAUSE_MS_MAX: u64 = 5_000;
/// The limit on tries while coordinators lack disk space. Later steps, such as killing a process, must not wait for an
/// operator to free space.
const NO_ROOM_TRIES_MAX: u32 = 4;
/// The metadata key for the stable code of a refusal.
const CODE_KEY: &str = "cordon-code";
/// The timeout for querying the resume offset.
const OFFSET_WITHIN: Duration = Duration::from_secs(10);

/// The sink over the session's connection.
#[derive(Clone, Debug)]
pub(crate) struct Uploads {
    current: Current,
}

#[derive(Clone)]
struct Upload {
    key: AttemptKey,
    id: String,
    file: Arc<File>,
    path: Vec<u8>,
    size_bytes_max: u64,
    before: Metadata,
    stat: Stat,
    content: Arc<Content>,
    cancel: CancellationToken,
}

enum Failed {
    /// On another connection it may succeed.
    Again(String),
    /// The coordinator's disk is too full for evidence.
    NoRoom(String),
    /// No other try will succeed.
    Permanent(ActionError),
}

/// Retry state: the backoff, the counts and the last error.
struct Tries {
    jitter: Jitter,
    made: u32,
    without_room: u32,
    problem: String,
}

impl Tries {
    fn new(seed: u64) -> Tries {
        Tries {
            jitter: Jitter::new(now_ms() ^ seed),
            made: 0,
            without_room: 0,
            problem: String::from("no coordinator is connected"),
        }
    }

    /// Waits for the next try. Returns false when the tries are exhausted.
    async fn next(&mut self, cancel: &CancellationToken) -> Result<bool, ActionError> {
        if self.made > 0 {
            let whole = PAUSE_MS_MIN
                .saturating_mul(1 << self.made.min(10))
                .min(PAUSE_MS_MAX);
            let pause = Duration::from_millis(self.jitter.between(whole / 2, whole));
            cancellable(cancel, tokio::time::sleep(pause)).await?;
        }
        self.made += 1;
        Ok(self.made <= TRIES_MAX)
    }

    fn failed(&mut self, why: String) {
        if why != self.problem {
            tracing::warn!(tries = self.made, why, "retrying an evidence transfer");
        }
        self.problem = why;
    }

    /// A coordinator has no room for evidence.
    fn no_room(&mut self, why: String) -> Result<(), ActionError> {
        self.without_room += 1;
        if self.without_room == NO_ROOM_TRIES_MAX {
            let message =
                format!("the coordinators have no room for evidence; free space on their disks: {why}");
            return Err(ActionError::new("no_room", message));
        }
        self.failed(why);
        Ok(())
    }

    /// The error to return when all tries have failed.
    fn over(self, code: &'static str) -> ActionError {
        let message = format!(
            "the evidence transfer failed {TRIES_MAX} times; last error: {}",
            self.problem
        );
        ActionError::new(code, message)
    }
}

impl Uploads {
    /// Creates a sink that uses the session's current connection.
    pub fn new(current: Current) -> Uploads {
        Uploads { current }
    }

    async fn upload(&self, upload: Upload) -> Result<Receipt, ActionError> {
        let mut offer = Offer::of(&upload)?;
        let mut tries = Tries::new(upload.stat.st_ino);
        while tries.next(&upload.cancel).await? {
            let channel = cancellable(&upload.cancel, self.current.get()).await?;
            let client = AgentServiceClient::new(channel);
            let sent = async {
                if let Some(offered) = &offer {
                    match offered.send(client.clone()).await {
                        // The coordinator needs the whole content, or is too old for offers.
                        Err(Failed::Permanent(error)) => tracing::debug!(%error, "an offer was declined"),
                        ended => return ended,
                    }
                    offer = None;
                }
                attempt(client, &upload).await
            };
            match cancellable(&upload.cancel, Box::pin(sent)).await? {
                Ok(receipt) => return Ok(receipt),
                Err(Failed::Permanent(error)) => return Err(error),
                Err(Failed::NoRoom(why)) => tries.no_room(why)?,
                Err(Failed::Again(why)) => tries.failed(why),
            }
        }
        Err(tries.over("upload"))
    }

    async fn download(
        &self,
        request: v1::NamedEvidenceRequest,
        size_bytes_max: u64,
        cancel: &CancellationToken,
    ) -> Result<Vec<u8>, ActionError> {
        let mut tries = Tries::new(size_bytes_max);
        while tries.next(cancel).await? {
            let channel = cancellable(cancel, self.current.get()).await?;
            let client = AgentServiceClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
            match cancellable(cancel, receive(client, &request, size_bytes_max)).await? {
                Ok(content) => return Ok(content),
                Err(Failed::Permanent(error)) => return Err(error),
                Err(Failed::NoRoom(why)) => tries.no_room(why)?,
                Err(Failed::Again(why)) => tries.failed(why),
            }
        }
        Err(tries.over("evidence"))
    }
}

impl EvidenceSink for Uploads {
    fn put(
        &self,
        key: AttemptKey,
        file: File,
        path: Vec<u8>,
        size_bytes_max: u64,
        cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Receipt, ActionError>> {
        Box::pin(async move {
            let (before, stat) = file
                .metadata()
                .and_then(|before| Ok((before, files::stat(&file)?)))
                .map_err(|error| ActionError::io("look at the file", &error))?;
            let content = Content::measure(&file, before.len(), size_bytes_max).ok_or_else(|| {
                let message = format!("the file's data exceeds the limit of {size_bytes_max} bytes");
                ActionError::new("too_large", message)
            })?;
            let is_packed = content.is_archive();
            let mut path = path;
            if is_packed {
                path.extend_from_slice(b".tar");
            }
            let id = upload_id(&key, &path, &stat);
            let unpacked_bytes = is_packed.then_some(before.len());
            let file = Arc::new(file);
            let receipt = self.upload(Upload {
                key,
                id,
                file,
                path,
                size_bytes_max,
                before,
                stat,
                content: Arc::new(content),
                cancel,
            });
            Ok(Receipt {
                unpacked_bytes,
                ..receipt.await?
            })
        })
    }

    fn get(
        &self,
        key: AttemptKey,
        sha256: String,
        size_bytes_max: u64,
        cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Vec<u8>, ActionError>> {
        Box::pin(async move {
            let request = v1::NamedEvidenceRequest {
                key: Some(wire_key(&key)),
                sha256,
            };
            self.download(request, size_bytes_max, &cancel).await
        })
    }
}

/// One try to fetch evidence from one coordinator.
async fn receive(
    mut client: AgentServiceClient<tonic::transport::Channel>,
    request: &v1::NamedEvidenceRequest,
    size_bytes_max: u64,
) -> Result<Vec<u8>, Failed> {
    let stream = client.get_named_evidence(request.clone()).await;
    let mut stream = stream.map_err(|status| refused("evidence", status))?.into_inner();
    let mut content = Vec::new();
    while let Some(part) = stream
        .message()
        .await
        .map_err(|status| refused("evidence", status))?
    {
        content.extend_from_slice(&part.data);
        if content.len() as u64 > size_bytes_max {
            let message = format!(
                "the evidence {} has more than {size_bytes_max} bytes",
                request.sha256
            );
            return Err(Failed::Permanent(ActionError::new("too_large", message)));
        }
    }
    let found = hex::encode(Sha256::digest(&content));
    match found == request.sha256 {
        true => Ok(content),
        false => Err(Failed::Again(format!(
            "the download of evidence {} is corrupt: its SHA-256 is {found}",
            request.sha256
        ))),
    }
}

/// One try on one coordinator.
async fn attempt(
    mut client: AgentServiceClient<tonic::transport::Channel>,
    upload: &Upload,
) -> Result<Receipt, Failed> {
    let request = v1::EvidenceOffsetRequest {
        key: Some(wire_key(&upload.key)),
        upload_id: upload.id.clone(),
    };
    let offset = tokio::time::timeout(OFFSET_WITHIN, client.evidence_offset(request))
        .await
        .map_err(|_| Failed::Again("the coordinator did not report the upload's offset".to_owned()))?
        .map_err(failed)?
        .into_inner()
        .offset_bytes;
    let (chunks, outgoing) = mpsc::channel(2);
    let reading = {
        let upload = upload.clone();
        let header = v1::EvidenceHeader {
            key: Some(wire_key(&upload.key)),
            upload_id: upload.id.clone(),
            offset_bytes: offset,
            path: Bytes::from(upload.path.clone()),
            size_bytes_max: upload.size_bytes_max,
        };
        FILES.run(move || read(&upload, header, &chunks))
    };
    // The reader ends as soon as nobody takes its chunks.
    let (reply, read) = tokio::join!(client.put_evidence(ReceiverStream::new(outgoing)), reading);
    let read = read.map_err(|error| Failed::Again(error.to_string()))?;
    match (reply, read) {
        (Ok(reply), Ok(changed_during_read)) => Ok(receipt(reply.into_inner(), changed_during_read)),
        (_, Err(ReadFailed::File(error))) => Err(Failed::Permanent(error)),
        (Err(status), _) => Err(failed(status)),
        (Ok(_), Err(ReadFailed::StreamClosed)) => Err(Failed::Again(
            "the coordinator replied before the upload was complete".to_owned(),
        )),
    }
}

fn receipt(wire: v1::EvidenceReceipt, changed_during_read: bool) -> Receipt {
    Receipt {
        sha256: wire.sha256,
        size_bytes: wire.size_bytes,
        copies: wire.copies,
        changed_during_read,
        unpacked_bytes: None,
    }
}

enum ReadFailed {
    File(ActionError),
    StreamClosed,
}

/// Hashes the whole file and sends the bytes after the offset. Returns whether the file changed meanwhile.
fn read(
    upload: &Upload,
    header: v1::EvidenceHeader,
    chunks: &mpsc::Sender<v1::EvidenceChunk>,
) -> Result<bool, ReadFailed> {
    let (file, before) = (&*upload.file, &upload.before);
    let mut outgoing = Outgoing {
        chunks,
        offset: header.offset_bytes,
        size_bytes_max: upload.size_bytes_max,
        at: 0,
        hash: Sha256::new(),
        unsent: Vec::with_capacity(CHUNK_BYTES),
        failure: None,
    };
    outgoing.send(v1::EvidenceChunk {
        header: Some(header),
        data: Bytes::new(),
        trailer: None,
    })?;
    let is_whole = upload
        .content
        .write(file, before, &upload.path, &mut outgoing)
        .and_then(|is_whole| outgoing.flush().map(|()| is_whole))
        .map_err(|error| {
            let failure = outgoing.failure.take();
            failure.unwrap_or_else(|| ReadFailed::File(ActionError::io("read the file", &error)))
        })?;
    let after =
        files::stat(file).map_err(|error| ReadFailed::File(ActionError::io("look at the file", &error)))?;
    let state = |stat: &Stat| (stat.st_size, stat.st_mtime, stat.st_mtime_nsec, stat.st_ino);
    let changed_during_read = state(&upload.stat) != state(&after) || !is_whole;
    let trailer = v1::EvidenceTrailer {
        sha256: hex::encode(std::mem::take(&mut outgoing.hash).finalize()),
        size_bytes: outgoing.at,
        read_at_ms: now_ms(),
        changed_during_read,
        // Lists and logs have no absolute path. They are files in the agent's memory.
        metadata: upload
            .path
            .starts_with(b"/")
            .then(|| wire_metadata(before, &upload.stat)),
    };
    outgoing.send(v1::EvidenceChunk {
        header: None,
        data: Bytes::new(),
        trailer: Some(trailer),
    })?;
    Ok(changed_during_read)
}

fn wire_metadata(metadata: &Metadata, stat: &Stat) -> v1::FileMetadata {
    let ms = |seconds: i64, nanoseconds: u64| {
        seconds
            .saturating_mul(1_000)
            .saturating_add(nanoseconds as i64 / 1_000_000)
    };
    let created = metadata
        .created()
        .ok()
        .and_then(|at| jiff::Timestamp::try_from(at).ok());
    v1::FileMetadata {
        uid: stat.st_uid,
        gid: stat.st_gid,
        mode: stat.st_mode & 0o7777,
        inode: stat.st_ino,
        accessed_ms: ms(stat.st_atime, stat.st_atime_nsec),
        modified_ms: ms(stat.st_mtime, stat.st_mtime_nsec),
        changed_ms: ms(stat.st_ctime, stat.st_ctime_nsec),
        created_ms: created.map(jiff::Timestamp::as_millisecond),
    }
}

/// Takes the bytes of an upload: hashes all, and sends those that the coordinator does not hold yet.
struct Outgoing<'a> {
    chunks: &'a mpsc::Sender<v1::EvidenceChunk>,
    /// The bytes that the coordinator already has.
    offset: u64,
    size_bytes_max: u64,
    /// The bytes written so far.
    at: u64,
    hash: Sha256,
    unsent: Vec<u8>,
    /// Why a write failed.
    failure: Option<ReadFailed>,
}

impl Outgoing<'_> {
    fn send(&self, chunk: v1::EvidenceChunk) -> Result<(), ReadFailed> {
        self.chunks
            .blocking_send(chunk)
            .map_err(|_| ReadFailed::StreamClosed)
    }

    fn fail(&mut self, failure: ReadFailed) -> std::io::Error {
        self.failure = Some(failure);
        std::io::ErrorKind::Other.into()
    }
}

impl Write for Outgoing<'_> {
    fn write(&mut self, data: &[u8]) -> std::io::Result<usize> {
        let data = &data[..data.len().min(CHUNK_BYTES)];
        let held = self.offset.saturating_sub(self.at).min(data.len() as u64) as usize;
        self.hash.update(data);
        self.at += data.len() as u64;
        if self.at > self.size_bytes_max {
            let message = format!("it exceeds the limit of {} bytes", self.size_bytes_max);
            return Err(self.fail(ReadFailed::File(ActionError::new("too_large", message))));
        }
        self.unsent.extend_from_slice(&data[held..]);
        if self.unsent.len() >= CHUNK_BYTES {
            self.flush()?;
        }
        Ok(data.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        if self.unsent.is_empty() {
            return Ok(());
        }
        let data = std::mem::replace(&mut self.unsent, Vec::with_capacity(CHUNK_BYTES));
        let chunk = v1::EvidenceChunk {
            header: None,
            data: data.into(),
            trailer: None,
        };
        self.send(chunk).map_err(|failure| self.fail(failure))
    }
}

fn upload_id(key: &AttemptKey, path: &[u8], stat: &Stat) -> String {
    let mut hash = Sha256::new();
    for part in [
        key.run_id.as_bytes(),
        key.step.as_bytes(),
        &key.item.to_le_bytes(),
        path,
    ] {
        hash.update((part.len() as u64).to_le_bytes());
        hash.update(part);
    }
    for number in [
        stat.st_dev,
        stat.st_ino,
        stat.st_size as u64,
        stat.st_mtime as u64,
        stat.st_mtime_nsec,
    ] {
        hash.update(number.to_le_bytes());
    }
    hex::encode(&hash.finalize()[..20])
}

fn failed(status: tonic::Status) -> Failed {
    refused("upload", status)
}

/// Decides whether a refusal can be retried. `code` is the default error code for a permanent failure.
fn refused(code: &'static str, status: tonic::Status) -> Failed {
    let text = format!("{:?}: {}", status.code(), status.message());
    let stable = status
        .metadata()
        .get(CODE_KEY)
        .and_then(|code| code.to_str().ok());
    if stable == Some("too_large") {
        return Failed::Permanent(ActionError::new("too_large", status.message().to_owned()));
    }
    if stable == Some("disk_low") {
        return Failed::NoRoom(status.message().to_owned());
    }
    match status.code() {
        // These may succeed later or on another node.
        Code::Unavailable
        | Code::Unknown
        | Code::Internal
        | Code::Aborted
        | Code::Cancelled
        | Code::DeadlineExceeded
        | Code::FailedPrecondition
        | Code::OutOfRange
        | Code::DataLoss
        | Code::ResourceExhausted => Failed::Again(text),
        _ => Failed::Permanent(ActionError::new(
            code,
            format!("the cluster refuses the evidence: {text}"),
        )),
    }
}

async fn cancellable<T>(
    cancel: &CancellationToken,
    future: impl Future<Output = T>,
) -> Result<T, ActionError> {
    tokio::select! {
        done = future => Ok(done),
        () = cancel.cancelled() => Err(ActionError::cancelled()),
    }
}
