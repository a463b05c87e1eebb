//! Updates from a node to a session. They are bounded: each reply matches a request, and all others are flags.

use engine::id::Digest;

use crate::attempt::NamedAttempt;

/// An event for one session.
#[derive(Clone, Debug)]
pub enum Update {
    /// The assignments, or the permission to dispatch them, may have changed.
    Assignments,
    /// A reply to an agent's message.
    Answer(Answer),
    /// The session must end.
    Close(Close),
}

/// A session's pending updates.
#[derive(Debug, Default)]
pub struct Updates {
    /// The assignments, or the permission to dispatch them, may have changed.
    pub assignments: bool,
    /// Replies to the agent's messages.
    pub answers: Vec<Answer>,
    /// Set if the session must end.
    pub close: Option<Close>,
}

impl Updates {
    /// Adds an update. The first reason to close wins.
    pub fn add(&mut self, update: Update) {
        match update {
            Update::Assignments => self.assignments = true,
            Update::Answer(answer) => self.answers.push(answer),
            Update::Close(close) => {
                self.close.get_or_insert(close);
            }
        }
    }

    /// Whether no update is pending.
    pub fn is_empty(&self) -> bool {
        !self.assignments && self.answers.is_empty() && self.close.is_none()
    }
}

/// A reply to an agent's message.
#[derive(Clone, Debug)]
pub enum Answer {
    /// A report is committed, or never will be.
    Report {
        /// The report's attempt.
        attempt: NamedAttempt,
        /// True for a start report, false for an outcome.
        is_started: bool,
        /// The reason for a permanent rejection, if any.
        refused: Option<String>,
    },
    /// A new certificate, leaf first.
    Renewed {
        /// The chain.
        chain_der: Vec<Vec<u8>>,
        /// The key that it certifies.
        key: Digest,
    },
    /// The session is recorded in the replicated state.
    Recorded {
        /// The mark that the agent presents in its next session.
        mark: String,
    },
    /// No new certificate.
    NotRenewed(String),
}

/// Why a session ends.
#[derive(Clone, Debug)]
pub struct Close {
    /// The reason sent to the agent.
    pub reason: String,
    /// Whether the agent should try another node.
    pub retry_elsewhere: bool,
}

impl Close {
    /// Closes the session and lets the agent reconnect to any node, including this one.
    pub fn here(reason: impl Into<String>) -> Close {
        Close {
            reason: reason.into(),
            retry_elsewhere: false,
        }
    }

    /// Closes the session and directs the agent to another node.
    pub fn elsewhere(reason: impl Into<String>) -> Close {
        Close {
            reason: reason.into(),
            retry_elsewhere: true,
        }
    }
}
