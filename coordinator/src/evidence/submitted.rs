//! Receives a file that an operator submits and records its custody.

use bytes::Bytes;
use engine::Command;
use engine::command::SubmittedEvidence;
use engine::id::Digest;

use super::partial::{Partial, partial_name};
use super::{Evidence, EvidenceError};

/// A submission in progress. An interrupted one cannot be resumed and must be sent again.
pub(crate) struct PendingSubmission {
    evidence: Evidence,
    partial: Partial,
    size_bytes_max: u64,
}

/// A complete, hashed file that can be inspected before it becomes evidence.
pub(crate) struct ReceivedFile {
    evidence: Evidence,
    partial: Partial,
    /// The content's digest.
    pub sha256: Digest,
    /// Its size.
    pub size_bytes: u64,
}

/// What the custody record of a file in memory says about its origin.
pub(crate) struct Origin<'a> {
    pub operator: &'a str,
    pub submission: &'a str,
    pub media: &'a str,
    pub file: &'a str,
}

impl Evidence {
    /// Stores a file that is in memory. A repeat adds no second record.
    pub(crate) async fn submit_file(
        &self,
        content: Bytes,
        origin: Origin<'_>,
    ) -> Result<Digest, EvidenceError> {
        let mut handing = self.begin_submission(u64::MAX).await?;
        if let Err(error) = handing.append(content).await {
            handing.give_up().await?;
            return Err(error);
        }
        let handed = handing.finish().await?;
        let sha256 = handed.sha256;
        let record = SubmittedEvidence {
            sha256,
            size_bytes: handed.size_bytes,
            operator: origin.operator.to_owned(),
            submission: origin.submission.to_owned(),
            media: origin.media.to_owned(),
            file: origin.file.to_owned(),
            received_at: self.inner.control.raft().now(),
            nodes: Vec::new(),
            stored_at: None,
        };
        handed.keep(record).await?;
        Ok(sha256)
    }

    /// Refuses if the disk has no room for new evidence.
    pub(crate) fn check_room(&self) -> Result<(), EvidenceError> {
        self.inner.store.check_room()
    }

    /// Starts receiving a file of at most `size_bytes_max` bytes, if the disk has room.
    pub(crate) async fn begin_submission(
        &self,
        size_bytes_max: u64,
    ) -> Result<PendingSubmission, EvidenceError> {
        self.check_room()?;
        let drawn = uuid::Uuid::now_v7().to_string();
        let name = partial_name(&["handed-in", &drawn]);
        Ok(PendingSubmission {
            evidence: self.clone(),
            partial: self.inner.store.partials().open_partial(&name).await?,
            size_bytes_max: size_bytes_max.min(self.inner.size_bytes_max),
        })
    }
}

impl PendingSubmission {
    /// Appends a chunk.
    pub async fn append(&mut self, data: Bytes) -> Result<(), EvidenceError> {
        self.partial.append(data, self.size_bytes_max).await
    }

    /// Syncs the file to the local disk and finishes its hash.
    pub async fn finish(mut self) -> Result<ReceivedFile, EvidenceError> {
        let sha256 = self.partial.finish().await?;
        Ok(ReceivedFile {
            size_bytes: self.partial.size_bytes(),
            evidence: self.evidence,
            partial: self.partial,
            sha256,
        })
    }

    /// Discards the file.
    pub async fn give_up(self) -> Result<(), EvidenceError> {
        let partials = self.evidence.inner.store.partials();
        partials.remove(self.partial.name()).await
    }
}

impl ReceivedFile {
    /// Reads up to `bytes_max` bytes from the start of the file.
    pub async fn beginning(&self, bytes_max: u64) -> Result<Vec<u8>, EvidenceError> {
        self.partial.beginning(bytes_max).await
    }

    /// Stores and replicates the file, then commits `record` with the holders filled in. Returns the number of copies.
    pub async fn keep(self, record: SubmittedEvidence) -> Result<u32, EvidenceError> {
        let custody = |nodes| Command::SubmitEvidence(Box::new(SubmittedEvidence { nodes, ..record }));
        let nodes = self.evidence.keep(&self.partial, &self.sha256, custody).await?;
        Ok(nodes.len() as u32)
    }

    /// Discards the file.
    pub async fn give_up(self) -> Result<(), EvidenceError> {
        let partials = self.evidence.inner.store.partials();
        partials.remove(self.partial.name()).await
    }
}
