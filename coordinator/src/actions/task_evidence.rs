//! The evidence that a task's calls to other systems may send and store.

use async_trait::async_trait;
use bytes::Bytes;
use catalogue::http::FILES_LEVEL;
use connect::{Call, CallError, codes};
use engine::id::Digest;

use super::{Context, Task, artifact};
use crate::evidence::EvidenceError;

/// The evidence as the person behind a task may use it.
pub(super) struct TaskEvidence<'a> {
    pub context: &'a Context,
    pub task: &'a Task<'a>,
    /// An answer to such a call may have a secret, so it must not reach a disk.
    pub has_secret_values: bool,
}

impl TaskEvidence<'_> {
    /// The same call with access to the evidence. Below the level it has none, because older coordinators would refuse
    /// an output that names a stored answer.
    pub(super) fn lend_to<'a>(&'a self, call: Call<'a>) -> Call<'a> {
        if self.context.control.local(engine::State::feature_level) < FILES_LEVEL {
            return call;
        }
        Call {
            evidence: Some(self),
            ..call
        }
    }
}

#[async_trait]
impl connect::Evidence for TaskEvidence<'_> {
    async fn read(&self, sha256: &str, bytes_max: u64) -> Result<Vec<u8>, CallError> {
        let sha256: Digest = sha256
            .parse()
            .map_err(|_| CallError::failed(codes::PARAMETERS, "a file must be named by its SHA-256"))?;
        self.context.view_for(self.task, |state, _, view| {
            view.check_evidence(&sha256)
                .map_err(|denial| CallError::failed(codes::DENIED, denial.to_string()))?;
            // A pack would give the lists of many hosts without their checks.
            if state.is_pack(&sha256) {
                return Err(artifact::failure(&EvidenceError::NotFound(sha256)));
            }
            Ok(())
        })??;
        artifact::read(self.context, sha256, bytes_max).await
    }

    async fn store(&self, name: &str, content: Bytes) -> Result<String, CallError> {
        if self.has_secret_values {
            return Err(CallError::failed(
                codes::REFUSED,
                "a call with secret values keeps no answer as evidence",
            ));
        }
        let task = self.task.assignment.key.task;
        let stored = self
            .context
            .evidence
            .store_list(task, name.to_owned(), content)
            .await;
        Ok(stored.map_err(|error| artifact::failure(&error))?.to_string())
    }
}
