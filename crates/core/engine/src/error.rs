//! Refusals of commands. `apply` returns them as data. Its only other failure is a panic on a broken invariant.

use serde::{Deserialize, Serialize};

/// Why a command was refused.
///
/// Its text enters the audit and the state's hash, so it must never change. [`Refusal::for_people`] has better words.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    /// The cluster already has another identity.
    #[error("this cluster is {0}")]
    OtherCluster(String),
    /// No cluster yet.
    #[error("the cluster has not been bootstrapped")]
    NotBootstrapped,
    /// Nothing of that name.
    #[error("there is no {what} {name}")]
    NotFound {
        /// What kind of thing.
        what: String,
        /// Its name.
        name: String,
    },
    /// The name is taken.
    #[error("the {what} {name} exists already")]
    Exists {
        /// What kind of thing.
        what: String,
        /// Its name.
        name: String,
    },
    /// The join token is not good (any more).
    #[error("the join token is not valid: {0}")]
    Token(String),
    /// The same request id with another command.
    #[error("the request id was used for something else")]
    RequestReused,
    /// The object's current state does not allow the command.
    #[error("{0}")]
    State(String),
    /// The command breaks a limit.
    #[error("{what}: {value} is more than the limit of {limit}")]
    Limit {
        /// The limited quantity.
        what: String,
        /// What was asked.
        value: u64,
        /// What is allowed.
        limit: u64,
    },
    /// The listeners changed after these events were matched. The caller must match them again.
    #[error("what listens to events has changed meanwhile")]
    Stale,
    /// Temporarily at capacity. Nothing was accepted, and the caller can retry soon.
    #[error("{0}: send it again in a moment")]
    Full(String),
    /// The plan differs from the expected one.
    #[error("the plan has changed: what would run now is {found}, and {expected} was asked for")]
    OtherPlan {
        /// The hash that was asked for, in hex.
        expected: String,
        /// The hash of what would run, in hex.
        found: String,
    },
    /// The answer to an approval request or a question was not taken.
    #[error(transparent)]
    Answer(#[from] AnswerRefusal),
    /// Operators cannot grant this role to themselves.
    #[error("nobody can give himself a role: somebody else must grant you {0}")]
    Own(String),
    /// The person may not do it.
    #[error(transparent)]
    Denied(#[from] crate::access::Denial),
    /// A person, role or coordinator that the cluster does not know.
    #[error("the cluster knows no {what} {name}: {nearest}")]
    Unknown {
        /// What kind of thing.
        what: String,
        /// Its name.
        name: String,
        /// The nearest names, in words.
        nearest: String,
    },
    /// Scopes and the policy need roles.
    #[error("roles are off in this cluster, so it has no scopes and no policy")]
    RolesOff,
    /// An emergency stop is in force.
    #[error("{by} has stopped the cluster: {reason}")]
    Stopped {
        /// The person who stopped the cluster.
        by: String,
        /// The reason given.
        reason: String,
    },
    /// Something in the command is not valid.
    #[error("{0}")]
    Invalid(String),
}

/// Why an answer to an approval request was not taken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AnswerRefusal {
    /// It came too late: the request is over.
    #[error("approval {id} is over: {status}")]
    Late {
        /// The request's id.
        id: u64,
        /// How it ended.
        status: String,
    },
    /// The same person answered before.
    #[error("{operator} has answered approval {id} already, and counts once")]
    Repeated {
        /// The request's id.
        id: u64,
        /// The operator's id.
        operator: String,
    },
    /// The request is only for signatures, and the approval has none.
    #[error("approval {id} is for hosts that demand signatures, and the answer of {operator} has none")]
    Unsigned {
        /// The request's id.
        id: u64,
        /// The operator's id.
        operator: String,
    },
    /// The operator holds none of the roles that are asked.
    #[error("approval {id} is for {roles}, and {operator} holds none of these roles")]
    Foreign {
        /// The request's id.
        id: u64,
        /// The operator's id.
        operator: String,
        /// The roles that may answer, in words.
        roles: String,
    },
    /// The run, or its rollback, is the operator's own, and the gate lets no requester answer.
    #[error("{operator} asked for the run, or for its rollback, and may not answer approval {id} for that")]
    Requester {
        /// The request's id.
        id: u64,
        /// The operator's id.
        operator: String,
    },
    /// The operator chose what the run does, although it runs in another person's name.
    #[error(
        "{operator} chose what this run does, by an event, an answer, a retry or a setting, and may not answer approval {id} for that"
    )]
    Chooser {
        /// The request's id.
        id: u64,
        /// The operator's id.
        operator: String,
    },
    /// The operator published a playbook of the run's tree.
    #[error("{operator} published a playbook of this run, and may not answer approval {id} for that")]
    Publisher {
        /// The request's id.
        id: u64,
        /// The operator's id.
        operator: String,
    },
    /// Only the requester may withdraw a request.
    #[error("{requester} asked for approval {id}, and nobody else can withdraw it")]
    NotOwn {
        /// The request's id.
        id: u64,
        /// Who may withdraw it.
        requester: String,
    },
    /// The answer's binding does not match the current request.
    #[error("approval {id} is not for what was answered: what would be done has changed")]
    Changed {
        /// The request's id.
        id: u64,
    },
    /// An approval was filled in, or a question approved.
    #[error("approval {id} is {what}")]
    Kind {
        /// The request's id.
        id: u64,
        /// The kind of answer that the request needs.
        what: String,
    },
    /// The answer has no reason, which the audit needs.
    #[error("an answer needs a reason")]
    Unreasoned,
}
