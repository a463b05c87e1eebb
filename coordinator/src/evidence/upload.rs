//! An agent's upload, from its first byte to its receipt.

use bytes::Bytes;
use engine::command::{Custody, FileMetadata, RetentionCommand};
use engine::id::{AgentId, Digest, NodeId};
use engine::{Assignment, Command, State, Timestamp};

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

/// A result of a task, without its content.
pub(crate) struct Offer {
    pub attempt: NamedAttempt,
    /// Its name in the custody record.
    pub path: Vec<u8>,
    pub content: UploadTrailer,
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

    /// Records a file again that this very host has uploaded before. The answer says nothing about other hosts' files.
    pub(crate) async fn put_unchanged(&self, agent: AgentId, offer: Offer) -> Result<Receipt, EvidenceError> {
        let (record, assignment) = self.record_of(agent, offer).await?;
        let (control, task, sha256, size_bytes) =
            (&self.inner.control, record.task, record.sha256, record.size_bytes);
        let unknown = EvidenceError::SendWhole("the cluster has no good copies of it from this host");
        // The size limits the work of verifying the copies.
        let is_own = |state: &State| {
            state
                .file(&sha256)
                .is_some_and(|(stored, _)| stored == size_bytes)
                && state.is_file_of(&sha256, &record.agent)
        };
        if assignment.action != catalogue::findings::CHECK
            || !control.local(is_own)
            || !self.is_sound(sha256).await
        {
            return Err(unknown);
        }
        self.record_retention(RetentionCommand::Shared {
            pack: None,
            records: vec![record],
        })
        .await?;
        // The file may have been deleted before the commit.
        let holders = |state: &State| {
            Some(
                state
                    .file(&sha256)
                    .filter(|_| state.has_custody_of(task, sha256))?
                    .1
                    .to_vec(),
            )
        };
        let nodes = control.query(holders).await?.ok_or(unknown)?;
        Ok(Receipt {
            sha256,
            size_bytes,
            nodes,
        })
    }

    /// The custody record that an offer asks for, without holders, and the assignment that allows it.
    pub(super) async fn record_of(
        &self,
        agent: AgentId,
        offer: Offer,
    ) -> Result<(Custody, Assignment), EvidenceError> {
        let assignment = self.assignment(&agent, &offer.attempt).await?;
        if self.inner.control.local(State::feature_level) < catalogue::query::PACK_LEVEL {
            return Err(EvidenceError::SendWhole("not all coordinators are upgraded"));
        }
        let limit = allowed_bytes(&assignment, &offer.path)
            .unwrap_or(u64::MAX)
            .min(self.inner.size_bytes_max);
        if offer.content.size_bytes > limit {
            return Err(EvidenceError::TooLarge { limit });
        }
        Ok((offer.content.custody(agent, offer.path, &assignment), assignment))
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
        let record = trailer.custody(self.agent, self.header.path, &self.assignment);
        let custody = |nodes| Command::Custody(Box::new(Custody { nodes, ..record }));
        let nodes = self.evidence.keep(&self.partial, &digest, custody).await?;
        Ok(Receipt {
            sha256: digest,
            size_bytes,
            nodes,
        })
    }
}

impl UploadTrailer {
    /// The content's record, without holders.
    fn custody(&self, agent: AgentId, path: Vec<u8>, assignment: &Assignment) -> Custody {
        Custody {
            sha256: self.sha256,
            size_bytes: self.size_bytes,
            agent,
            path,
            task: assignment.key.task,
            collected_at: self.read_at,
            changed_during_read: self.changed_during_read,
            metadata: self.metadata,
            stored_at: None,
            nodes: Vec::new(),
        }
    }
}

fn keeps_files(assignment: &Assignment) -> bool {
    assignment.impact == catalogue::Impact::Collect
        || catalogue::find(&assignment.action).is_some_and(catalogue::Action::keeps_evidence)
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
