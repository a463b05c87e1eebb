//! One command on its way into the log, as a machine without IO: whether it is tried again.
//!
//! It is, until a deadline. Where the outcome of a try is unknown that is harmless: with a request id the state answers a
//! repeat with the first reply, and some commands are the same done twice.

use engine::id::RequestId;
use engine::{Command, Envelope, Reply};

use super::SubmitError;

/// How long a command is tried before its sender is told.
const DEADLINE_MS: u64 = 10_000;
/// The pause before a command is tried again, unless the leader changes before.
pub const RETRY_PAUSE_MS: u64 = 20;

/// A command and how it went so far.
#[derive(Clone, Debug)]
pub struct Submission {
    envelope: Envelope,
    deadline_ms: u64,
    last: SubmitError,
}

/// How a try went that did not succeed.
#[derive(Clone, Debug)]
pub enum Tried {
    /// Another may succeed.
    Again(SubmitError),
    /// None will.
    Final(SubmitError),
}

impl Submission {
    /// Begins. `request`: names the command, so that a repeat does not do it twice.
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

    /// What is proposed to the leader.
    pub fn envelope(&self) -> &Envelope {
        &self.envelope
    }

    /// Takes in how a try went; None: there was no leader to try. Gives the end, or None: it is to be tried again when there
    /// is another leader, or after the pause.
    pub fn tried(
        &mut self,
        now_ms: u64,
        tried: Option<Result<(u64, Reply), Tried>>,
    ) -> Option<Result<(u64, Reply), SubmitError>> {
        match tried {
            Some(Ok(done)) => return Some(Ok(done)),
            Some(Err(Tried::Final(error))) => return Some(Err(error)),
            Some(Err(Tried::Again(error))) => self.last = error,
            None => {}
        }
        (now_ms >= self.deadline_ms).then(|| Err(self.last.clone()))
    }
}

/// Whether doing it twice is the same as doing it once, replies included.
fn is_idempotent(command: &Command) -> bool {
    match command {
        // Each of these says what is to be, is matched against what is recorded (sessions and reports by
        // their own ids, decisions by the run's revision), or gives the same key the same answer.
        Command::Bootstrap { .. }
        | Command::PutNode(_)
        | Command::NodeLeaves { .. }
        | Command::Enroll { .. }
        | Command::SetLabels { .. }
        | Command::ConfirmAgent { .. }
        | Command::Sessions { .. }
        | Command::Plan { .. }
        | Command::Reports { .. }
        | Command::Calls(_)
        | Command::Publish(_)
        | Command::Custody(_)
        | Command::HandedIn(_)
        | Command::SetTrigger { .. }
        | Command::Schedule(_)
        | Command::NotFired { .. }
        | Command::Tick => true,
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
        | Command::Events(_)
        | Command::Answer(_)
        | Command::GrantRole { .. }
        | Command::RevokeRole { .. }
        | Command::SetConstant { .. }
        | Command::CancelRun { .. }
        | Command::PauseRun { .. }
        | Command::CancelAndRollBack { .. }
        | Command::CancelAsShown { .. }
        | Command::RollbackRun { .. }
        | Command::ResumeRun { .. }
        | Command::RetryRun { .. }
        | Command::SettleTask { .. } => false,
    }
}
