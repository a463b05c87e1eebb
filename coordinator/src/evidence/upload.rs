//! An agent's upload, from its first byte to its receipt.

use bytes::Bytes;
use engine::command::{Custody, FileMetadata};
use engine::id::{AgentId, Digest, NodeId};
use engine::{Assignment, Command, Timestamp};

use super::partial::{Partial, partial_name};
use super::{Evidence, EvidenceError};
use crate::attempt::NamedAttempt;

/// The first message of an upload.
#[derive(Clone, Debug)]
pub(crate) struct UploadHeader {
    /// The collecting attempt.
    pub attempt: NamedAttempt,
    /// The agent's name for this upload.
    pub upload_id: String,
    /// The offset at which the upload resumes.
    pub offset_bytes: u64,
    /// The path on the host, as the host's bytes.
    pub path: Vec<u8>,
    /// The agent's own size limit, or 0 for none.
    pub size_bytes_max: u64,
}

/// The last message of an upload.
#[derive(Clone, Debug)]
pub(crate) struct UploadTrailer {
    /// The digest of the whole content, as read on the host.
    pub sha256: Digest,
    /// The size of the whole content.
    pub size_bytes: u64,
    /// The time of the read, by the host's clock.
    pub read_at: Timestamp,
    /// The file changed while it was read.
    pub changed_during_read: bool,
    /// None: the content is no file of the host.
    pub metadata: Option<FileMetadata>,
}

/// Confirms to the agent that the cluster has stored the upload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The content's digest.
    pub sha256: Digest,
    /// Its size.
    pub size_bytes: u64,
    /// The nodes that hold a copy.
    pub nodes: Vec<NodeId>,
}

/// An upload under way.
pub struct Upload {
    evidence: Evidence,
    agent: AgentId,
    header: UploadHeader,
    assignment: Assignment,
    partial: Partial,
    size_bytes_max: u64,
}

impl Evidence {
    /// How much of an upload this node holds.
    pub(crate) async fn upload_offset(
        &self,
        agent: &AgentId,
        attempt: &NamedAttempt,
        upload_id: &str,
    ) -> Result<u64, EvidenceError> {
        self.assignment(agent, attempt).await?;
        self.inner
            .store
            .partials()
            .size(&upload_name(agent, upload_id)?)
            .await
    }

    /// Starts or resumes an upload, if the agent is authorized and the disk has room.
    pub(crate) async fn begin_upload(
        &self,
        agent: AgentId,
        header: UploadHeader,
    ) -> Result<Upload, EvidenceError> {
        let name = upload_name(&agent, &header.upload_id)?;
        let assignment = self.assignment(&agent, &header.attempt).await?;
        self.inner.store.check_room()?;
        let partial = self.inner.store.partials().open_partial(&name).await?;
        if partial.size_bytes() != header.offset_bytes {
            return Err(EvidenceError::Offset {
                have: partial.size_bytes(),
                asked: header.offset_bytes,
            });
        }
        let allowed = allowed_bytes(&assignment, &header.path).unwrap_or(u64::MAX);
        let size_bytes_max = self
            .inner
            .size_bytes_max
            .min(allowed)
            .min(match header.size_bytes_max {
                0 => u64::MAX,
                wished => wished,
            });
        Ok(Upload {
            evidence: self.clone(),
            agent,
            header,
            assignment,
            partial,
            size_bytes_max,
        })
    }

    /// Returns the assignment if it belongs to this agent and its action collects files or can return a long list.
    async fn assignment(&self, agent: &AgentId, attempt: &NamedAttempt) -> Result<Assignment, EvidenceError> {
        let found = self.assigned(agent, attempt).await?;
        if !keeps_files(&found) && !gives_whole_lists(&found.action) {
            return Err(EvidenceError::NotCollecting(found.action));
        }
        Ok(found)
    }

    /// The attempt, if it is this agent's.
    pub(super) async fn assigned(
        &self,
        agent: &AgentId,
        attempt: &NamedAttempt,
    ) -> Result<Assignment, EvidenceError> {
        let control = &self.inner.control;
        let find = |state: &engine::State| attempt.assignment_of(state, agent);
        let found = match control.local(find) {
            Some(found) => Some(found),
            // This node may be behind the one that handed the attempt out.
            None => control.query(find).await?,
        };
        found.ok_or(EvidenceError::NotAssigned)
    }
}

impl Upload {
    /// Appends a chunk.
    pub async fn append(&mut self, data: Bytes) -> Result<(), EvidenceError> {
        self.partial.append(data, self.size_bytes_max).await
    }

    /// Verifies the content, copies it to another node and commits its custody record.
    pub async fn complete(mut self, trailer: UploadTrailer) -> Result<Receipt, EvidenceError> {
        let store = &self.evidence.inner.store;
        let digest = self.partial.finish().await?;
        let size_bytes = self.partial.size_bytes();
        let mismatch = if size_bytes != trailer.size_bytes {
            Some(("the size", size_bytes.to_string(), trailer.size_bytes.to_string()))
        } else if digest != trailer.sha256 {
            Some(("the SHA-256", digest.to_string(), trailer.sha256.to_string()))
        } else {
            None
        };
        if let Some((what, found, expected)) = mismatch {
            // The partial file cannot be trusted, so the retry starts at offset 0.
            store.partials().remove(self.partial.name()).await?;
            return Err(EvidenceError::Mismatch {
                what,
                found,
                expected,
            });
        }
        let custody = |nodes| Command::Custody(Box::new(self.custody(&trailer, nodes)));
        let nodes = self.evidence.keep(&self.partial, &digest, custody).await?;
        Ok(Receipt {
            sha256: digest,
            size_bytes,
            nodes,
        })
    }

    fn custody(&self, trailer: &UploadTrailer, nodes: Vec<NodeId>) -> Custody {
        Custody {
            sha256: trailer.sha256,
            size_bytes: trailer.size_bytes,
            agent: self.agent.clone(),
            path: self.header.path.clone(),
            task: self.assignment.key.task,
            collected_at: trailer.read_at,
            changed_during_read: trailer.changed_during_read,
            metadata: trailer.metadata,
            stored_at: None,
            nodes,
        }
    }
}

/// `file.quarantine` contains, and also keeps the file that it takes away.
fn keeps_files(assignment: &Assignment) -> bool {
    assignment.impact == catalogue::Impact::Collect || assignment.action == "file.quarantine"
}

fn gives_whole_lists(action: &str) -> bool {
    catalogue::find(action).is_some_and(catalogue::Action::gives_whole_lists)
}

/// The size limit of an upload: the task's `max_bytes` for a file, and a fixed limit for a list.
fn allowed_bytes(assignment: &Assignment, path: &[u8]) -> Option<u64> {
    if !keeps_files(assignment) || engine::lists::is_list_name(path) {
        return Some(catalogue::WHOLE_LIST_BYTES_MAX);
    }
    let parameters: serde_json::Value = serde_json::from_str(&assignment.parameters).ok()?;
    catalogue::parse_size(parameters.get("max_bytes")?).ok()
}

/// The partial file's name: a hash of the agent id and the upload id.
fn upload_name(agent: &AgentId, upload_id: &str) -> Result<String, EvidenceError> {
    // Upload ids and agent ids have the same grammar.
    match upload_id.parse::<AgentId>() {
        Ok(_) => Ok(partial_name(&["upload", agent.as_str(), upload_id])),
        Err(_) => Err(EvidenceError::UploadId(
            values::first_chars(upload_id, 80).to_owned(),
        )),
    }
}
