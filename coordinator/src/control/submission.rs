//! The retry logic for submitting a command, without IO.
//!
//! A command is retried until a deadline. Retrying after an unknown outcome is safe: either the command is idempotent,
//! or it has a request id and the state returns the first reply.

use engine::command::RotationCommand;
use engine::id::RequestId;
use engine::{Command, Envelope, Reply};

use super::SubmitError;

/// How long a command is retried before it fails.
const DEADLINE_MS: u64 = 10_000;
/// The pause before a command is tried again, unless the leader changes before.
pub const RETRY_PAUSE_MS: u64 = 20;

/// A command and its retry state.
#[derive(Clone, Debug)]
pub struct Submission {
    envelope: Envelope,
    deadline_ms: u64,
    last: SubmitError,
}

/// The failure of one try.
#[derive(Clone, Debug)]
pub enum TryError {
    /// A retry may succeed.
    Again(SubmitError),
    /// The failure is permanent.
    Final(SubmitError),
}

impl Submission {
    /// Starts a submission. `request` generates an id if the command needs one to be retried safely.
    pub fn new(mut envelope: Envelope, request: impl FnOnce() -> RequestId, now_ms: u64) -> Submission {
        if envelope.request.is_none() && !is_idempotent(&envelope.command) {
            envelope.request = Some(request());
        }
        Submission {
            envelope,
            deadline_ms: now_ms + DEADLINE_MS,
            last: SubmitError::NoLeader,
        }
    }

    /// The envelope to propose.
    pub fn envelope(&self) -> &Envelope {
        &self.envelope
    }

    /// Records the result of a try, or `None` if there was no leader. Returns the final result, or `None` if the caller
    /// should retry after a leader change or the pause.
    pub fn tried(
        &mut self,
        now_ms: u64,
        tried: Option<Result<(u64, Reply), TryError>>,
    ) -> Option<Result<(u64, Reply), SubmitError>> {
        match tried {
            Some(Ok(done)) => return Some(Ok(done)),
            Some(Err(TryError::Final(error))) => {
                self.record(error);
                return Some(Err(self.last.clone()));
            }
            Some(Err(TryError::Again(error))) => self.record(error),
            None => {}
        }
        (now_ms >= self.deadline_ms).then(|| Err(self.last.clone()))
    }

    /// Once a try may have been committed, no later failure can claim that nothing was done.
    fn record(&mut self, error: SubmitError) {
        if self.last != SubmitError::OutcomeUnknown {
            self.last = error;
        }
    }
}

/// Whether doing it twice is the same as doing it once, replies included.
fn is_idempotent(command: &Command) -> bool {
    match command {
        // The cursor refuses a repeat, and the sender reads the cursor instead of the reply.
        Command::Events(taken) if taken.progress.is_some() || taken.poll.is_some() => true,
        // The same holds for the receipt of a hook.
        Command::Events(taken) if taken.delivery.is_some() => true,
        // Each of these sets a desired state, is checked against recorded state (sessions and reports by id, decisions
        // by the run's revision), or returns the same reply for the same key.
        Command::Bootstrap { .. }
        | Command::PutNode(_)
        | Command::NodeLeaves { .. }
        | Command::Enroll { .. }
        | Command::SetLabels { .. }
        | Command::ConfirmAgent { .. }
        | Command::Sessions { .. }
        | Command::Goodbye { .. }
        | Command::Decide { .. }
        | Command::Reports { .. }
        | Command::Calls(_)
        | Command::ApprovalAnnounced { .. }
        | Command::Publish(_)
        | Command::Custody(_)
        | Command::SubmitEvidence(_)
        | Command::Quarantine { .. }
        | Command::SetTrigger { .. }
        | Command::Schedule(_)
        | Command::NotFired { .. }
        | Command::RaiseLevel { .. }
        | Command::Archive(_)
        | Command::Tick => true,
        Command::Rotation(command) => matches!(**command, RotationCommand::Reached { .. }),
        Command::Incident(command) => !command.is_by_person(),
        Command::Retention(command) => !command.is_by_person(),
        // A repeat of these would be refused, or answered otherwise, though the first was carried out.
        Command::SetTimeBack(_)
        | Command::Access(_)
        | Command::RemoveNode { .. }
        | Command::CreateToken { .. }
        | Command::CreateReplacement { .. }
        | Command::RenewIdentity(_)
        | Command::SplitAgent { .. }
        | Command::RevokeToken { .. }
        | Command::RenewKey { .. }
        | Command::RevokeAgent { .. }
        | Command::StartRun(_)
        | Command::StartChild(_)
        | Command::Firings(_)
        | Command::Events(_)
        | Command::Answer(_)
        | Command::GrantRole { .. }
        | Command::RevokeRole { .. }
        | Command::SetConstant { .. }
        | Command::SetAllowed { .. }
        | Command::Store(_)
        | Command::Hook(_)
        | Command::Link(_)
        | Command::Failure(_)
        | Command::ReadBack(_)
        | Command::SetDocument(_)
        | Command::Connection(_)
        | Command::CancelRun { .. }
        | Command::PauseRun { .. }
        | Command::RollbackRun { .. }
        | Command::ResumeRun { .. }
        | Command::RetryRun { .. }
        | Command::JudgeRun { .. }
        | Command::SettleTask { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_outcome_outlasts_later_failures() {
        let envelope = Envelope {
            request: None,
            actor: engine::Actor::Operator("alice".into()),
            command: Command::Tick,
        };
        let mut submission = Submission::new(envelope, || unreachable!("a tick needs no id"), 0);
        let failed = |error| Some(Err(TryError::Again(error)));
        assert_eq!(submission.tried(1, failed(SubmitError::OutcomeUnknown)), None);
        assert_eq!(
            submission.tried(DEADLINE_MS, failed(SubmitError::NoLeader)),
            Some(Err(SubmitError::OutcomeUnknown))
        );
    }
}
