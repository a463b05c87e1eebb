//! Commands that take signals, and record what their traces have found.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::signal::Signal;
use catalogue::trace::Attribution;
use serde::{Deserialize, Serialize};

use super::Command;
use super::incidents::{IncidentCommand, IncidentId};
use crate::access::Scope;
use crate::id::{AgentId, RunId};

/// Only [`NoticeCommand::Decide`] and [`NoticeCommand::Withdraw`] are given by people. The others are safe to repeat.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NoticeCommand {
    /// Hosts or a check have raised signals.
    Raise(Vec<Raised>),
    /// This run will trace a notice. It is started afterwards, because it reads the notice's signals.
    Follow(Subject, RunId),
    /// That run has ended, or could not be started.
    Conclude {
        run: RunId,
        outcome: Outcome,
        summary: String,
        /// The other hosts that did not answer it in time.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        late_hosts: BTreeSet<AgentId>,
        /// On whose authority its signals were caused, the most urgent first.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attributions: Vec<Attribution>,
    },
    /// That run goes on without the hosts that [hold it up](crate::State::tasks_holding_up).
    StopWaiting(RunId),
    /// A contact has got this message.
    Announced(OutageNews),
    /// This run asks a colleague whether the notice is their work.
    Ask(u64, Question),
    /// That run has ended. None: nobody has answered.
    Answered(u64, Option<bool>),
    /// Nobody has confirmed grave activity, so the notice becomes an incident.
    Unconfirmed(u64, Silence),
    /// The notice belongs to this incident now. None: its alert has opened no incident.
    Opened(u64, Option<IncidentId>),
    Decide(u64, Decision),
    /// Ends the precedent with this number.
    Withdraw(u64),
}

/// Why nobody has confirmed a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Silence {
    /// The time for an answer is over.
    NoAnswer,
    /// There is nobody to ask, or the question could not be sent.
    NotAsked,
    /// Another notice of the same origin has an incident already.
    HasIncident,
}

/// The signals of one host.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Raised {
    pub host: AgentId,
    pub signals: Vec<Signal>,
    /// How many more there were.
    pub left_out: u64,
}

/// What a trace begins with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// The waiting signals of this host, which become a notice.
    Host(AgentId),
    /// A notice that is traced again.
    Notice(u64),
}

/// What a trace means for its notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Explained,
    Unknown,
    /// Unknown, and somebody was there who may still be at work. The notice is traced again.
    UnknownVisitor,
    Intrusion,
    /// The trace has failed, or the notice's host has not answered. That is no verdict, so the notice is traced again.
    Unread,
    /// A person has cancelled the trace. That is no verdict either, but the notice waits for people.
    Cancelled,
}

/// The ways in which Cordon can be blind to an intrusion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutageKind {
    /// A host has raised a high signal, and cannot be traced.
    GraveUnread,
    /// A host has raised lower signals, and cannot be traced.
    Unread,
    /// Signals or notices wait for Cordon itself.
    Behind,
    /// A host raises more signals than its budget of traces covers.
    Flooded,
    /// A host has been away for longer than its habits explain.
    Vanished,
    /// A machine was copied with its agent.
    Copied,
}

/// One message about an outage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutageNews {
    pub kind: OutageKind,
    /// How many messages of this kind came before it.
    pub number: u64,
    /// Whether the outage has ended for these hosts. Otherwise it has begun.
    pub has_ended: bool,
    pub hosts: BTreeSet<AgentId>,
}

/// The question whether some activity was the team's own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    pub run: RunId,
    /// The owner of the credential, or else the service or the job that has acted.
    pub account: String,
    pub address: Option<String>,
    /// What the question names. A "yes" teaches no more than this. None: an older leader has asked it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<Box<Attribution>>,
}

/// What a person makes of a notice on the list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    /// It was the team's own work, for this reason.
    Dismiss(String),
    /// It becomes an incident.
    Escalate,
}

/// A part of the settings of triage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeSettings {
    pub is_on: bool,
    /// The hosts on which Cordon may pause an intruder's processes by itself.
    pub hold: Option<Scope>,
    /// The recipient behind each account or key whose owner may be asked.
    pub colleagues: BTreeMap<String, String>,
}

impl NoticeCommand {
    /// Whether only coordinators with [`crate::level::RESPONDER_LEVEL`] can apply it.
    pub(crate) fn needs_responder_level(&self) -> bool {
        match self {
            NoticeCommand::Conclude {
                outcome,
                late_hosts,
                attributions,
                ..
            } => {
                matches!(outcome, Outcome::Unread | Outcome::Cancelled)
                    || !late_hosts.is_empty()
                    || !attributions.is_empty()
            }
            NoticeCommand::Ask(_, question) => question.about.is_some(),
            NoticeCommand::StopWaiting(_)
            | NoticeCommand::Announced(_)
            | NoticeCommand::Unconfirmed(..)
            | NoticeCommand::Withdraw(_) => true,
            _ => false,
        }
    }
}

impl NoticeSettings {
    /// For serde.
    pub(crate) fn is_unused(&self) -> bool {
        *self == NoticeSettings::default()
    }

    /// What about the new settings needs approvers, in words for them.
    pub(crate) fn loosened_by(&self, new: &NoticeSettings) -> Option<&'static str> {
        let is_wider = |scope: &Scope| self.hold.as_ref().is_none_or(|old| !old.includes(scope));
        let is_new = |(account, to): (&String, &String)| self.colleagues.get(account) != Some(to);
        if self.is_on && !new.is_on {
            Some("turn noticing off, so that no signal of a host is traced")
        } else if new.hold.as_ref().is_some_and(is_wider) {
            Some("let Cordon pause an intruder's processes on more hosts, without asking")
        } else {
            (new.colleagues.iter().any(is_new))
                .then_some("let a recipient take an account's logins off the list of notices")
        }
    }
}

impl From<NoticeCommand> for Command {
    fn from(command: NoticeCommand) -> Command {
        Command::Incident(Box::new(IncidentCommand::Notice(command)))
    }
}
