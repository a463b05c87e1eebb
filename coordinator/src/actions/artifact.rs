//! `artifact.quarantine` and `artifact.release`, and how actions read evidence.

use catalogue::artifact::Marked;
use connect::{CallError, codes};
use engine::command::QuarantineChange;
use engine::id::Digest;
use engine::{Actor, Command, Envelope, Reply};
use futures::TryStreamExt as _;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::{Context, Task, request_id_of};
use crate::evidence::EvidenceError;

/// The largest mail or file that an action reads.
pub(crate) const ARTIFACT_BYTES_MAX: u64 = 100 << 20;
/// Mails and files that the actions of one process hold in memory.
const ARTIFACTS_LOADED_MAX: usize = 4;
static LOADED: Semaphore = Semaphore::const_new(ARTIFACTS_LOADED_MAX);

type Parameters = catalogue::artifact::Quarantine<Digest>;

/// Evidence in memory.
pub(super) struct Loaded {
    pub content: Vec<u8>,
    _permit: SemaphorePermit<'static>,
}

pub(super) async fn quarantine(context: &Context, task: &Task<'_>) -> Result<Marked, CallError> {
    let Parameters { artifact } = task.parse()?;
    require_access(context, task, artifact)?;
    let run = task.assignment.key.task.run;
    let was_quarantined = context
        .control
        .local(|state| state.quarantined_by(&artifact).any(|holder| holder != run));
    commit(context, task, artifact, QuarantineChange::Hold).await?;
    Ok(Marked {
        artifact: artifact.to_string(),
        was_quarantined,
    })
}

pub(super) async fn release(context: &Context, task: &Task<'_>) -> Result<Marked, CallError> {
    let Parameters { artifact } = task.parse()?;
    require_access(context, task, artifact)?;
    // An earlier leader may have released it for this task already.
    let request = request_id_of(&task.idempotency_key);
    let was_quarantined = context
        .control
        .local(|state| state.is_quarantined(&artifact) || state.answer_to(&request).is_some());
    if was_quarantined {
        let change = if task.assignment.is_undo {
            QuarantineChange::Withdraw
        } else {
            QuarantineChange::Release
        };
        commit(context, task, artifact, change).await?;
    }
    Ok(Marked {
        artifact: artifact.to_string(),
        was_quarantined,
    })
}

async fn commit(
    context: &Context,
    task: &Task<'_>,
    sha256: Digest,
    change: QuarantineChange,
) -> Result<(), CallError> {
    let envelope = Envelope {
        request: Some(request_id_of(&task.idempotency_key)),
        actor: Actor::Leader,
        command: Command::Quarantine {
            sha256,
            run: task.assignment.key.task.run,
            change,
        },
    };
    match context.control.submit(envelope).await {
        Ok((_, Reply::Refused(refusal))) => Err(CallError::failed(codes::REFUSED, refusal.to_string())),
        Ok(_) => Ok(()),
        Err(error) => Err(CallError::unknown(codes::UNAVAILABLE, error.to_string())),
    }
}

/// A task may use only evidence that the requester of its run may read. Returns that person.
pub(super) fn require_access(
    context: &Context,
    task: &Task<'_>,
    artifact: Digest,
) -> Result<String, CallError> {
    context.control.local(|state| {
        let run = state
            .run(&task.assignment.key.task.run)
            .ok_or_else(|| internal("the run no longer exists"))?;
        let checked = state.view_of(&run.requester).check_evidence(&artifact);
        checked.map_err(|denial| CallError::failed(codes::DENIED, denial.to_string()))?;
        match state.file(&artifact).is_some() {
            true => Ok(run.requester.clone()),
            false => Err(failure(&EvidenceError::NotFound(artifact))),
        }
    })
}

/// Reads a mail or a file as soon as there is room for it.
pub(super) async fn load(context: &Context, artifact: Digest) -> Result<Loaded, CallError> {
    let permit = LOADED.acquire().await.map_err(internal)?;
    Ok(Loaded {
        content: read(context, artifact, ARTIFACT_BYTES_MAX).await?,
        _permit: permit,
    })
}

pub(super) async fn read(context: &Context, artifact: Digest, bytes_max: u64) -> Result<Vec<u8>, CallError> {
    let mut stored = context
        .evidence
        .read(artifact, 0)
        .await
        .map_err(|error| failure(&error))?;
    if stored.size_bytes > bytes_max {
        let message = format!(
            "the evidence {artifact} has {} bytes; this action reads at most {bytes_max}",
            stored.size_bytes
        );
        return Err(CallError::failed(codes::TOO_LARGE, message));
    }
    let mut content = Vec::with_capacity(stored.size_bytes as usize);
    while let Some(chunk) = stored.data.try_next().await.map_err(|error| failure(&error))? {
        content.extend_from_slice(&chunk);
    }
    Ok(content)
}

pub(super) fn failure(error: &EvidenceError) -> CallError {
    let code = match error {
        EvidenceError::NotFound(_) => codes::NOT_FOUND,
        EvidenceError::TooLarge { .. } => codes::TOO_LARGE,
        EvidenceError::Refused(_) => codes::REFUSED,
        _ => codes::UNAVAILABLE,
    };
    CallError::failed(code, error.to_string())
}

pub(super) fn internal(error: impl std::fmt::Display) -> CallError {
    CallError::failed(codes::INTERNAL, error.to_string())
}
