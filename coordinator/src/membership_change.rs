//! Membership changes and leadership transfers from any node. Followers forward them to the leader.
//!
//! Every change is idempotent, so this node or an operator can retry it after an unknown outcome.

use std::time::Duration;

use engine::id::NodeId;
use tokio::time::Instant;

use crate::control::{Control, SubmitError};
use crate::peers::ForwardError;
use crate::raft::{Change, ChangeError, ChangeRefused, ProposeError, TransferError};

/// How long a change is retried before it fails.
pub(crate) const RESHAPE_DEADLINE: Duration = Duration::from_secs(10);
/// The pause before it is tried again, unless the leader changes before.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// A membership change or leadership transfer. The numbers are Raft ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MembershipChange {
    /// Adds a learner. The leader promotes it once it has caught up.
    Add(u64),
    /// Takes a member out.
    Remove(u64),
    /// Makes a voter the leader.
    Lead(u64),
}

/// The error of a membership change or leadership transfer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum MembershipError {
    /// The leader refuses it as things stand; nothing was changed.
    #[error("{0}")]
    Refused(String),
    /// Another change is under way; nothing was changed.
    #[error("{0}")]
    Pending(String),
    /// This node does not lead; nothing was changed.
    #[error("this node does not lead")]
    NotLeader,
    /// It could not be carried out, or nobody knows whether it was.
    #[error(transparent)]
    Submit(#[from] SubmitError),
}

impl Control {
    /// Makes a change, wherever the leader is.
    pub(crate) async fn reshape(&self, reshape: MembershipChange) -> Result<(), MembershipError> {
        let deadline = Instant::now() + RESHAPE_DEADLINE;
        let mut role = self.raft().role();
        loop {
            let leader = role.borrow_and_update().leader;
            let tried = match leader {
                Some(leader) if reshape == MembershipChange::Lead(leader) => Ok(()),
                Some(leader) if NodeId(leader) == self.node() => self.reshape_here(reshape).await,
                Some(leader) => tokio::select! {
                    asked = self.peers().reshape(NodeId(leader), reshape) => asked.unwrap_or_else(|error| Err(not_asked(error))),
                    // Stop waiting when the leader changes. A partitioned leader would never reply.
                    _moved = role.wait_for(|role| role.leader != Some(leader)) => Err(SubmitError::OutcomeUnknown.into()),
                },
                None => Err(MembershipError::NotLeader),
            };
            let error = match tried {
                Ok(()) => return Ok(()),
                Err(
                    error @ (MembershipError::Refused(_) | MembershipError::Submit(SubmitError::TooLarge)),
                ) => {
                    return Err(error);
                }
                Err(MembershipError::NotLeader) => SubmitError::NoLeader.into(),
                Err(error) => error,
            };
            if Instant::now() >= deadline {
                return Err(error);
            }
            tokio::select! {
                changed = role.changed() => changed.map_err(|_| SubmitError::Halted)?,
                () = tokio::time::sleep(RETRY_PAUSE) => {}
            }
        }
    }

    /// Makes a change locally, without forwarding. This node must be the leader.
    pub(crate) async fn reshape_here(&self, reshape: MembershipChange) -> Result<(), MembershipError> {
        let change = match reshape {
            MembershipChange::Add(id) => Change::AddLearner(id),
            MembershipChange::Remove(id) => Change::Remove(id),
            MembershipChange::Lead(to) => {
                return self.raft().transfer_leader(to).await.map_err(not_transferred);
            }
        };
        match self.raft().change_membership(change).await {
            // The leader transfers leadership first, and its successor removes it.
            Err(ChangeError::Refused(ChangeRefused::Leads(_)))
                if let Some(target) = self.raft().status().transfer_target() =>
            {
                self.raft()
                    .transfer_leader(target)
                    .await
                    .map_err(not_transferred)?;
                Err(MembershipError::NotLeader)
            }
            Err(ChangeError::Refused(ChangeRefused::Member(_)))
                if matches!(reshape, MembershipChange::Add(_)) =>
            {
                Ok(())
            }
            Err(ChangeError::Refused(ChangeRefused::NotMember(_)))
                if matches!(reshape, MembershipChange::Remove(_)) =>
            {
                Ok(())
            }
            changed => changed.map_err(not_changed),
        }
    }
}

fn not_changed(error: ChangeError) -> MembershipError {
    match error {
        ChangeError::Refused(pending @ ChangeRefused::Pending) => {
            MembershipError::Pending(pending.to_string())
        }
        ChangeError::Refused(refused) => MembershipError::Refused(refused.to_string()),
        ChangeError::Proposal(ProposeError::NotLeader { .. }) => MembershipError::NotLeader,
        ChangeError::Proposal(ProposeError::Busy) => SubmitError::Busy.into(),
        // Only new runs are refused for a full disk, so this is not expected here.
        ChangeError::Proposal(ProposeError::DiskFull { .. }) => SubmitError::Busy.into(),
        ChangeError::Proposal(ProposeError::OutcomeUnknown) => SubmitError::OutcomeUnknown.into(),
        ChangeError::Proposal(ProposeError::TooLarge { .. }) => SubmitError::TooLarge.into(),
        ChangeError::Proposal(ProposeError::Level(why)) => MembershipError::Refused(why),
        ChangeError::Proposal(ProposeError::Halted) => SubmitError::Halted.into(),
    }
}

fn not_transferred(error: TransferError) -> MembershipError {
    match error {
        TransferError::NotLeader { .. } => MembershipError::NotLeader,
        TransferError::Timeout(_) => MembershipError::Refused(error.to_string()),
        TransferError::Halted => SubmitError::Halted.into(),
    }
}

fn not_asked(error: ForwardError) -> MembershipError {
    match error {
        ForwardError::NotLeader | ForwardError::Unreachable(_) | ForwardError::Halted => {
            MembershipError::NotLeader
        }
        ForwardError::Busy | ForwardError::DiskFull(_) => SubmitError::Busy.into(),
        ForwardError::OutcomeUnknown(_) => SubmitError::OutcomeUnknown.into(),
        ForwardError::Level(why) => MembershipError::Refused(why),
        ForwardError::TooLarge => SubmitError::TooLarge.into(),
    }
}
