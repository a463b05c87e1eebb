//! Turns batches of session input into commands, and their replies into session updates. `S` identifies a session.

use engine::command::{HostStatus, Report, ReportBody, SessionClosed, SessionOpened};
use engine::id::{AgentId, NodeId};
use engine::{Actor, Command, Envelope, Reply};

use super::report::CheckedReport;
use super::updates::{Answer, Close, Update};
use crate::attempt::NamedAttempt;
use crate::control::SubmitError;

/// The actions to take after the reply to a batch.
#[derive(Debug)]
pub struct BatchOutcome<S, B> {
    /// The updates to deliver to sessions.
    pub updates: Vec<(S, Update)>,
    /// Follow-up batches to commit in order, before any later batch.
    pub next: Vec<B>,
}

/// Session input that is committed as one command.
pub trait Batch<S>: Sized {
    /// The command to propose.
    fn command(&self, node: NodeId) -> Command;

    /// Handles the reply. `has_ended` returns whether a session's stream has closed.
    fn settle(
        self,
        answer: Result<Reply, SubmitError>,
        has_ended: impl Fn(&S) -> bool,
    ) -> BatchOutcome<S, Self>;

    /// Wraps the command with the node as actor. The command is idempotent, so it needs no request id.
    fn envelope(&self, node: NodeId) -> Envelope {
        Envelope {
            request: None,
            actor: Actor::Node(node),
            command: self.command(node),
        }
    }
}

/// Builds the entry for a session that presented a superseded key. The state refuses it too, and records the attempt.
pub fn refused_session(node: NodeId, opened: SessionOpened) -> Envelope {
    let command = Command::Sessions {
        node,
        opened: vec![opened],
        closed: Vec::new(),
        facts: Vec::new(),
        statuses: Vec::new(),
    };
    Envelope {
        request: None,
        actor: Actor::Node(node),
        command,
    }
}

/// Reports on their way into the log.
#[derive(Debug)]
pub struct Reports<S> {
    items: Vec<SessionReport<S>>,
}

/// A report and the session that received it.
#[derive(Debug)]
pub struct SessionReport<S> {
    session: S,
    attempt: NamedAttempt,
    report: Report,
}

impl<S> SessionReport<S> {
    /// Pairs a validated report with its session and agent.
    pub fn new(session: S, agent: AgentId, checked: CheckedReport) -> SessionReport<S> {
        let CheckedReport {
            attempt, key, body, ..
        } = checked;
        SessionReport {
            session,
            attempt,
            report: Report { agent, key, body },
        }
    }

    fn answer(self, refused: Option<String>) -> (S, Update) {
        let answer = Answer::Report {
            attempt: self.attempt,
            is_started: self.report.body == ReportBody::Started,
            refused,
        };
        (self.session, Update::Answer(answer))
    }
}

impl<S> Reports<S> {
    /// Creates a batch that keeps the reports' order.
    pub fn new(items: Vec<SessionReport<S>>) -> Reports<S> {
        Reports { items }
    }

    fn refused(self, reason: &str) -> BatchOutcome<S, Self> {
        let answer = |item: SessionReport<S>| item.answer(Some(reason.to_owned()));
        BatchOutcome {
            updates: self.items.into_iter().map(answer).collect(),
            next: Vec::new(),
        }
    }
}

impl<S> Batch<S> for Reports<S> {
    fn command(&self, node: NodeId) -> Command {
        Command::Reports {
            node,
            reports: self.items.iter().map(|item| item.report.clone()).collect(),
        }
    }

    fn settle(mut self, answer: Result<Reply, SubmitError>, _: impl Fn(&S) -> bool) -> BatchOutcome<S, Self> {
        let next = match answer {
            Ok(Reply::Reports(verdicts)) => {
                let mut updates = Vec::new();
                let mut late = Vec::new();
                for (mut item, refused) in self.items.into_iter().zip(verdicts) {
                    match (&refused, item.report.body) {
                        // The task may already be marked `unknown`, so record this as its late outcome.
                        (Some(_), ReportBody::Ended(outcome)) => {
                            item.report.body = ReportBody::EndedLate(outcome);
                            late.push(item);
                        }
                        (_, body) => {
                            item.report.body = body;
                            updates.push(item.answer(refused));
                        }
                    }
                }
                return BatchOutcome {
                    updates,
                    next: (!late.is_empty())
                        .then(|| Reports::new(late))
                        .into_iter()
                        .collect(),
                };
            }
            Ok(Reply::Refused(refusal)) => return self.refused(&refusal.to_string()),
            Ok(other) => {
                tracing::error!(?other, "unexpected reply to a batch of reports");
                Vec::new()
            }
            Err(SubmitError::TooLarge) if self.items.len() > 1 => {
                let second = self.items.split_off(self.items.len() / 2);
                vec![self, Reports::new(second)]
            }
            Err(SubmitError::TooLarge) => return self.refused("it is larger than a log entry may be"),
            Err(error @ SubmitError::Level(_)) => return self.refused(&error.to_string()),
            // Agents keep unacknowledged reports and resend them to a healthy node.
            Err(SubmitError::Halted) => Vec::new(),
            // Committing it twice does no harm: retry until it is committed.
            Err(
                SubmitError::Busy
                | SubmitError::NoLeader
                | SubmitError::OutcomeUnknown
                | SubmitError::DiskFull { .. },
            ) => vec![self],
        };
        BatchOutcome {
            updates: Vec::new(),
            next,
        }
    }
}

/// A batch of session openings, updates and closings.
#[derive(Debug)]
pub struct Presence<S> {
    opened: Vec<SessionOpened>,
    /// The session and the new mark for each entry of `opened`, in the same order.
    sessions: Vec<(S, String)>,
    closed: Vec<SessionClosed>,
    facts: Vec<(AgentId, String)>,
    statuses: Vec<(AgentId, HostStatus)>,
}

/// A change in an agent's session, facts or status.
#[derive(Debug)]
pub enum Change<S> {
    /// A session began. Once that is recorded, its agent gets the mark.
    Opened {
        /// The session's handle.
        session: S,
        /// The record to commit.
        opened: Box<SessionOpened>,
        /// The mark that the agent presents in its next session.
        mark: String,
    },
    /// A session ended.
    Closed(SessionClosed),
    /// An agent's facts changed.
    Facts(AgentId, String),
    /// An agent's host status changed.
    Status(AgentId, HostStatus),
}

impl<S> Presence<S> {
    /// Creates a batch. Within an entry, openings are applied before closings. Any mix is safe: a session closes after
    /// it opens, and closing an old session does not affect a newer one.
    pub fn new(changes: Vec<Change<S>>) -> Presence<S> {
        let mut batch = Presence {
            opened: Vec::new(),
            sessions: Vec::new(),
            closed: Vec::new(),
            facts: Vec::new(),
            statuses: Vec::new(),
        };
        for change in changes {
            match change {
                Change::Opened {
                    session,
                    opened,
                    mark,
                } => {
                    batch.opened.push(*opened);
                    batch.sessions.push((session, mark));
                }
                Change::Closed(closed) => batch.closed.push(closed),
                Change::Facts(agent, facts) => batch.facts.push((agent, facts)),
                Change::Status(agent, status) => batch.statuses.push((agent, status)),
            }
        }
        batch
    }

    fn close_all(self, close: &Close) -> BatchOutcome<S, Self> {
        let sessions = self.sessions.into_iter();
        BatchOutcome {
            updates: sessions
                .map(|(session, _)| (session, Update::Close(close.clone())))
                .collect(),
            next: Vec::new(),
        }
    }

    /// Drops sessions that ended while there was no leader. Their agents have reconnected elsewhere and would be
    /// mistaken for clones.
    fn forget_ended(&mut self, has_ended: impl Fn(&S) -> bool) {
        let opened = std::mem::take(&mut self.opened).into_iter();
        let sessions = std::mem::take(&mut self.sessions).into_iter();
        let live = opened
            .zip(sessions)
            .filter(|(_, (session, _))| !has_ended(session));
        (self.opened, self.sessions) = live.unzip();
    }
}

impl<S> Batch<S> for Presence<S> {
    fn command(&self, node: NodeId) -> Command {
        Command::Sessions {
            node,
            opened: self.opened.clone(),
            closed: self.closed.clone(),
            facts: self.facts.clone(),
            statuses: self.statuses.clone(),
        }
    }

    fn settle(
        mut self,
        answer: Result<Reply, SubmitError>,
        has_ended: impl Fn(&S) -> bool,
    ) -> BatchOutcome<S, Self> {
        match answer {
            Ok(Reply::Sessions(verdicts)) => {
                let session_verdicts = self.sessions.into_iter().zip(verdicts);
                let updates = session_verdicts.map(|((session, mark), refused)| match refused {
                    Some(reason) => (session, Update::Close(Close::here(reason))),
                    None => (session, Update::Answer(Answer::Recorded { mark })),
                });
                BatchOutcome {
                    updates: updates.collect(),
                    next: Vec::new(),
                }
            }
            Ok(Reply::Refused(refusal)) => {
                tracing::warn!(%refusal, "the sessions of this node were refused");
                self.close_all(&Close::elsewhere(refusal.to_string()))
            }
            Ok(_) | Err(SubmitError::Halted | SubmitError::TooLarge | SubmitError::Level(_)) => {
                self.close_all(&Close::elsewhere("this node cannot record sessions"))
            }
            // Committing it twice does no harm: retry until it is committed.
            Err(
                SubmitError::Busy
                | SubmitError::NoLeader
                | SubmitError::OutcomeUnknown
                | SubmitError::DiskFull { .. },
            ) => {
                self.forget_ended(has_ended);
                BatchOutcome {
                    updates: Vec::new(),
                    next: vec![self],
                }
            }
        }
    }
}
