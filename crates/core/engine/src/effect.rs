//! Every output of the state machine: the reply to the caller, and the requested side effects.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::command::incidents::IncidentId;
use crate::error::Refusal;
use crate::id::{AgentId, ApprovalId, NodeId, RunId};

/// The result of applying one command.
#[derive(Clone, Debug, PartialEq)]
pub struct Applied {
    /// The reply to the proposer.
    pub reply: Reply,
    /// Side effects for the node. They may be lost between apply and dispatch, so each consumer derives its outstanding
    /// work from the state when it starts.
    pub effects: Vec<Effect>,
    /// What has left the state. The node must store it before it makes a checkpoint of this entry or a later one.
    pub archived: Option<crate::state::history::archive::Batch>,
}

/// The answer to a command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// Done, nothing to say.
    Done,
    /// The join token was consumed (or had been, by the same key).
    Enrolled {
        /// The agent's id from now on.
        agent: AgentId,
        /// Its labels.
        labels: BTreeMap<String, String>,
    },
    /// The certificate was not renewed, for this reason. The state records that another machine requested it.
    NotRenewed(String),
    /// The run was started (or had been, by the same request).
    RunStarted {
        /// Its id: a repeated request gets the first one's.
        run: RunId,
    },
    /// A person has opened this incident.
    IncidentOpened(IncidentId),
    /// A person has added the mute with this number.
    Muted(u64),
    /// Per report: None if it was accepted, now or earlier; otherwise why it is permanently rejected.
    Reports(Vec<Option<String>>),
    /// Per opened session: None if it was accepted; otherwise why it must be closed.
    Sessions(Vec<Option<String>>),
    /// The result of a batch of events.
    Events {
        /// Firings, each of which is to become a run.
        fired: u32,
        /// Matches dropped as duplicates.
        deduplicated: u32,
        /// The duplicates whose key belongs to a pending firing.
        #[serde(default, skip_serializing_if = "crate::codec::is_zero")]
        pending_duplicates: u32,
        /// Waiting steps that received their event.
        heard: u32,
    },
    /// The planner's decisions were applied, except for the stale ones.
    #[serde(rename = "planned")]
    Decided {
        /// How many were stale.
        stale: u32,
    },
    /// Nothing has changed yet: this request waits for approvers.
    AwaitsApproval(ApprovalId),
    /// Refused; nothing changed, but for an audit record of the refusal where one is due.
    Refused(Refusal),
}

/// A side effect that the state machine requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The assignments of this agent changed otherwise than by its own reports: the node that holds
    /// its session reads them again ([`crate::State::assignments`]).
    Assignments(AgentId),
    /// The run changed: watchers read it again, the planner looks at it.
    Run(RunId),
    /// A command with decisions about this run was applied, stale or not.
    Decided(RunId),
    /// A session is no longer the agent's: its node closes the stream.
    CloseSession {
        /// Whose.
        agent: AgentId,
        /// The node that has it.
        node: NodeId,
        /// Which of that node's.
        session: u64,
        /// For the agent.
        reason: String,
    },
    /// The approval requests changed, so watchers read them again.
    Approvals,
    /// Triggers were armed, fired or disarmed, so the leader reads them again.
    Triggers,
    /// A document was published or removed.
    Documents,
    /// Agents came or went.
    Presence,
    /// A snapshot has replaced the state, so anything may have changed. `apply` never gives this.
    Replaced,
    /// Something that a person should look at.
    Alarm(String),
}
