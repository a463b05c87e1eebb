//! Commands that take signals, and record what their traces have found.

use std::collections::BTreeMap;

use catalogue::signal::Signal;
use serde::{Deserialize, Serialize};

use super::Command;
use super::incidents::{IncidentCommand, IncidentId};
use crate::access::Scope;
use crate::id::{AgentId, RunId};

/// Only [`NoticeCommand::Decide`] is given by people. The others are safe to repeat.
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
    },
    /// This run asks a colleague whether the notice is their work.
    Ask(u64, Question),
    /// That run has ended. None: nobody has answered.
    Answered(u64, Option<bool>),
    /// The notice belongs to this incident now. None: its alert has opened no incident.
    Opened(u64, Option<IncidentId>),
    Decide(u64, Decision),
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
}

/// The question whether a login was made by the owner of its account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    pub run: RunId,
    pub account: String,
    pub address: Option<String>,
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
    /// The recipient behind each account whose owner may be asked.
    pub colleagues: BTreeMap<String, String>,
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
