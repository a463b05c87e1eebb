//! Every input of the state machine, in one enum.
//!
//! Time, ids and everything random travel in the command: `apply` draws nothing. The encoding is
//! MessagePack with field names, so that an old reader skips a field that it does not know and a new
//! reader fills one in that an old writer did not send; an unknown *variant* is an error, and halts
//! the node that cannot apply it.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::id::{AgentId, ApprovalId, Digest, NodeId, RequestId, RunId, TaskKey, TriggerId};
use crate::time::{SetBack, Timestamp};

mod access;
mod decision;
mod events;
mod evidence;
mod foretold;
mod hosts;
pub mod logged;
mod report;
mod start;

pub use crate::two_people::LabelRule;
pub use access::{AccessCommand, RefusedCall};
pub use decision::{Born, Decision, Gated, NewTask, NewTasks, NewUndo, Verdict};
pub use events::{Hit, NewEvent, Schedule, TakeEvents};
pub use evidence::{Custody, HandedIn};
pub use foretold::{Foreseen, Foretold};
pub use hosts::{
    HostStatus, Problem, RenewIdentity, ReportedIsolation, SessionClosed, SessionOpened, ShownMachine,
};
pub use report::{CallEnded, Outcome, OutcomeStatus, Report, ReportBody, TaskError};
pub use start::{Fired, Publish, Rollback, StartChild, StartRun};

/// A log entry: an envelope, stamped by the leader that proposed it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// The cluster's time, as the leader has it. Apply uses max(state's now, this).
    pub at: Timestamp,
    /// What is proposed.
    pub envelope: Envelope,
}

/// A proposal, as it travels to the leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Envelope {
    /// A repeat with the same id and the same command gets the first one's reply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<RequestId>,
    /// Who asks; already authenticated and authorised.
    pub actor: Actor,
    /// What for.
    #[serde(with = "logged")]
    pub command: Command,
}

/// On whose behalf a command is proposed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Actor {
    /// A person, by the id in the certificate.
    Operator(String),
    /// A coordinator: sessions, batches of reports, custody.
    Node(NodeId),
    /// The leader's planner and timers.
    Leader,
}

impl Actor {
    /// The id of the person who asks; None: it is nobody's wish.
    pub(crate) fn person(&self) -> Option<String> {
        match self {
            Actor::Operator(id) => Some(id.clone()),
            Actor::Node(_) | Actor::Leader => None,
        }
    }
}

impl std::fmt::Display for Actor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Actor::Operator(id) => write!(f, "operator/{id}"),
            Actor::Node(node) => write!(f, "node/{}", node.0),
            Actor::Leader => f.write_str("leader"),
        }
    }
}

/// Everything that can be asked of the state machine.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// The first entry of a cluster. Refused afterwards, unless it names the same cluster.
    Bootstrap {
        /// Drawn by `cordon init`.
        cluster: uuid::Uuid,
        /// The trust domain of every identity.
        trust_domain: String,
        /// The members' address book.
        nodes: Vec<NodeInfo>,
        /// The first admin. None: roles are off.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        admin: Option<String>,
    },
    /// Adds a member to the address book, or replaces its entry. (Its vote is raft's affair.)
    PutNode(NodeInfo),
    /// A member is about to be removed: from now on nothing counts on the evidence that it holds. ([`Command::PutNode`]
    /// takes this back.)
    NodeLeaves {
        /// Which.
        node: NodeId,
        /// Also where no other member holds a piece of evidence.
        lose_evidence: bool,
    },
    /// Takes a member out of the address book; its sessions are closed.
    RemoveNode {
        /// Which.
        node: NodeId,
    },
    /// Makes a join token.
    CreateToken {
        /// The public half, to list and revoke.
        id: String,
        /// SHA-256 of the secret half.
        hash: Digest,
        /// How many agents may join with it, at least 1.
        uses: u32,
        /// When it stops working.
        expires_at: Timestamp,
        /// What its agents are labelled with.
        labels: BTreeMap<String, String>,
        /// Fixes the id of its one agent.
        agent: Option<AgentId>,
    },
    /// Makes a join token for a machine that was installed anew and takes its agent's place. (A variant of its own: an old
    /// reader would refuse it, for the agent exists.)
    CreateReplacement {
        /// The public half, to list and revoke.
        id: String,
        /// SHA-256 of the secret half.
        hash: Digest,
        /// When it stops working.
        expires_at: Timestamp,
        /// Whose place is taken.
        agent: AgentId,
    },
    /// Makes a join token useless.
    RevokeToken {
        /// The public half.
        id: String,
    },
    /// Consumes one use of a join token. The same token and key again give the same agent.
    Enroll {
        /// SHA-256 of the secret half.
        token: Digest,
        /// SHA-256 of the key that was proved.
        key: Digest,
        /// A wish for the agent's id; made a valid and unused one.
        hostname: String,
        /// An id that the host chose so is to be confirmed by an admin. False: an entry of before that was asked.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        names_itself: bool,
    },
    /// An agent's new key, proved over its live session.
    RenewKey {
        /// Whose.
        agent: AgentId,
        /// SHA-256 of the key that the session's certificate holds: must be the recorded one.
        current: Digest,
        /// SHA-256 of the new key.
        next: Digest,
    },
    /// An agent's new key, proved by the one before without a session: the certificate had expired, or was refused.
    RenewIdentity(Box<RenewIdentity>),
    /// Gives one of several machines that show an agent's identity an identity of its own.
    SplitAgent {
        /// Whose identity it is.
        agent: AgentId,
        /// [`crate::state::machines::Machine::number`]; None: the one that was told apart last.
        machine: Option<u32>,
        /// Its id from now on; None: one is made of the agent's.
        becomes: Option<AgentId>,
    },
    /// Replaces an agent's labels.
    SetLabels {
        /// Whose.
        agent: AgentId,
        /// All of them.
        labels: BTreeMap<String, String>,
    },
    /// An agent that chose its id itself is the host that the id names.
    ConfirmAgent {
        /// Which.
        agent: AgentId,
    },
    /// The agent is denied for good; its open tasks end.
    RevokeAgent {
        /// Whom.
        agent: AgentId,
        /// Why, for the audit.
        reason: String,
    },
    /// What changed among the sessions of one node, batched.
    Sessions {
        /// The node that holds them.
        node: NodeId,
        /// Agents that attached.
        opened: Vec<SessionOpened>,
        /// Agents that left.
        closed: Vec<SessionClosed>,
        /// New facts of agents that are attached: (agent, JSON object of at most 16 KiB).
        facts: Vec<(AgentId, String)>,
        /// New statuses of hosts whose agents are attached.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        statuses: Vec<(AgentId, HostStatus)>,
    },
    /// Starts a run: the plan, frozen.
    StartRun(Box<StartRun>),
    /// Starts the run that an attempt of a `playbook` step asks for. (A variant of its own: an old reader must not take it
    /// for a run that nobody waits for.)
    StartChild(Box<StartChild>),
    /// Ends a run early: nothing more is assigned, what is assigned is cancelled, `finally` runs.
    CancelRun {
        /// Which.
        run: RunId,
        /// Why, for the audit and the agents.
        reason: String,
        /// Whether what it did is undone before its `finally`; None: it is not.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rollback: Option<Rollback>,
    },
    /// A cancel with [`Rollback::Everything`], as the log has it: see [`logged`]. Nobody proposes it.
    CancelAndRollBack {
        /// Which.
        run: RunId,
        /// Why, for the audit and the agents.
        reason: String,
    },
    /// A cancel with [`Rollback::IfShown`], as the log has it: see [`logged`]. Nobody proposes it.
    CancelAsShown {
        /// Which.
        run: RunId,
        /// Why, for the audit and the agents.
        reason: String,
        /// The steps that were shown.
        shown: Vec<u16>,
    },
    /// Undoes what a run did that is over.
    RollbackRun {
        /// Which.
        run: RunId,
        /// Why, for the audit.
        reason: String,
        /// The run's, as it was when people were shown what would be done: a changed one is refused.
        revision: u64,
    },
    /// Nothing more of the run is opened or assigned until it is resumed; what agents hold goes on.
    PauseRun {
        /// Which.
        run: RunId,
        /// Why, for the audit.
        reason: String,
    },
    /// A paused run goes on.
    ResumeRun {
        /// Which.
        run: RunId,
    },
    /// Gives tasks that ended and did not succeed another attempt, in a run that goes on or is over.
    RetryRun {
        /// Which.
        run: RunId,
        /// Only this step's; None: all steps'.
        step: Option<u16>,
        /// Also those that may have been done.
        unknown: bool,
    },
    /// A person found out what became of a task that ended `unknown`.
    SettleTask {
        /// Which.
        task: TaskKey,
        /// It was done; otherwise it was not.
        succeeded: bool,
        /// By what that was found out, for the audit.
        reason: String,
    },
    /// What the planner decided. Refused, decision by decision, where the run has moved on.
    Plan {
        /// The index of the last entry that the planner had seen.
        drawn_at: u64,
        /// In order.
        decisions: Vec<Decision>,
    },
    /// What agents said, batched by their node.
    Reports {
        /// The node that batched them.
        node: NodeId,
        /// In the order in which each agent said them.
        reports: Vec<Report>,
    },
    /// Keeps a version of a playbook under its name.
    Publish(Box<Publish>),
    /// What happened elsewhere, and what listens to it.
    Events(Box<TakeEvents>),
    /// A trigger is held back, or not any more.
    SetTrigger {
        /// Which.
        trigger: TriggerId,
        /// It fires.
        enabled: bool,
        /// Why, for the audit.
        reason: String,
    },
    /// When a schedule is due next, as the leader's calendar says, and that it is due now.
    Schedule(Schedule),
    /// What a trigger set off becomes no run.
    NotFired {
        /// Which firing.
        firing: u64,
        /// Why, for people.
        why: String,
    },
    /// How calls ended that the leader carried out.
    Calls(Vec<CallEnded>),
    /// Evidence that is on enough disks.
    Custody(Box<Custody>),
    /// A file that a person handed in, and that is on enough disks.
    HandedIn(Box<HandedIn>),
    /// A person answers an approval request or a question.
    Answer(Box<GiveAnswer>),
    /// An operator gets a role.
    GrantRole {
        /// Who.
        operator: String,
        /// Its name.
        role: String,
    },
    /// An operator loses a role.
    RevokeRole {
        /// Who.
        operator: String,
        /// Its name.
        role: String,
    },
    /// People, the policy, revocations and the emergency stop.
    Access(Box<AccessCommand>),
    /// A constant of the cluster is set, or removed.
    SetConstant {
        /// As in `config.NAME`.
        name: String,
        /// Canonical JSON; None: it is removed.
        value: Option<Arc<str>>,
    },
    /// Nothing but the time: deadlines up to it fire.
    Tick,
    /// Time ran ahead. Proposed once every member is known to know this command.
    SetTimeBack(SetBack),
}

/// A member of the cluster, for people and for agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeInfo {
    /// Its raft id.
    pub node: NodeId,
    /// Its name, as in its certificate: `[a-z0-9-]{1,63}`.
    pub name: String,
    /// host:port of the peers' listener.
    pub peer_endpoint: String,
    /// host:port of the agents' listener.
    pub agent_endpoint: String,
    /// host:port of the operators' listener.
    pub operator_endpoint: String,
    /// host:port of the enrolment listener.
    pub enroll_endpoint: String,
}

/// A person's answer to an approval request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GiveAnswer {
    /// Which.
    pub approval: ApprovalId,
    /// What the person saw: [`crate::state::Approval::binding`].
    pub binding: Digest,
    /// What the person says.
    pub said: Said,
    /// Why; never empty, at most 1 KiB.
    pub reason: String,
}

/// What a person says to an approval request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Said {
    /// It may be done.
    Approve,
    /// It may not.
    Deny,
    /// What a form holds: a JSON object with every field, checked by the node that took it.
    Fill(serde_json::Value),
}
