//! Commands that open and change incidents.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use values::first_chars;

use super::attack::AttackCommand;
use super::mirrors::{MirrorCommand, MirrorTarget};
use super::notices::NoticeCommand;
use super::triage::TriageCommand;
use crate::access::Permission;
use crate::error::Refusal;
use crate::id::{AgentId, Digest, RunId, TaskKey};

/// A command about an incident. Only those of people need a request id to be repeated safely.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IncidentCommand {
    /// A task opens an incident, or joins the open one with the same category and key.
    Open(OpenIncident),
    /// A task changes an incident. Its run then belongs to the incident.
    Update(IncidentId, TaskKey, IncidentChange),
    /// A person opens an incident.
    Create(NewIncident),
    /// A person adds runs to an incident.
    Attach(IncidentId, Vec<RunId>),
    /// A person changes an incident.
    Change(IncidentId, IncidentChange),
    /// Below feature level 6: the ticket system has taken the incident or its changes.
    Mirrored(IncidentId, Ticket),
    /// Below feature level 6: the ticket system has failed, with this message.
    MirrorFailed(IncidentId, String),
    /// The record of a finished run is stored as evidence.
    #[serde(rename = "archived")]
    Recorded(RunId, StoredRecord),
    Triage(TriageCommand),
    Attack(IncidentId, AttackCommand),
    Notice(NoticeCommand),
    Mirror(IncidentId, MirrorTarget, MirrorCommand),
    /// A person opens a closed incident again, for this reason.
    Reopen(IncidentId, String),
}

/// The number of an incident, from 1. It is written `INC-7`, and never given twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct IncidentId(pub u64);

/// What `incident.open` asks for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OpenIncident {
    pub task: TaskKey,
    pub title: String,
    pub category: String,
    pub key: String,
    pub description: String,
    /// The event that caused it, as canonical JSON. None if it is the run's own event, which the run keeps.
    pub finding: Option<Arc<str>>,
    /// The other fields. A run that joins only raises the severity and the priority, and replaces no owner.
    pub details: IncidentChange,
}

/// An incident that a person opens.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NewIncident {
    pub title: String,
    pub category: String,
    pub description: String,
    /// The hosts that it is about, besides those of its runs.
    pub hosts: BTreeSet<AgentId>,
    /// The other fields.
    pub details: IncidentChange,
}

/// A change of an incident. Lists are added to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct IncidentChange {
    pub title: Option<String>,
    pub severity: Option<Severity>,
    /// `P1` to `P4`, so the most urgent one sorts first.
    pub priority: Option<String>,
    pub owner: Option<String>,
    /// An entry for the timeline. With a verdict, its reason.
    pub note: Option<String>,
    pub observables: Vec<Observable>,
    pub evidence: Vec<Digest>,
    /// New tasks for people.
    pub tasks: Vec<String>,
    /// Finished tasks, by text or by number.
    pub done: Vec<String>,
    /// Closes the incident, or corrects the verdict of a closed one.
    pub verdict: Option<IncidentVerdict>,
    /// A ticket system that is to mirror the incident. Below feature level 6, only the first one counts.
    pub connection: Option<String>,
}

/// The severities of OCSF, the least first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    Informational,
    Low,
    #[default]
    Medium,
    High,
    Critical,
    Fatal,
}

/// What an incident turned out to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IncidentVerdict {
    /// It was an attack.
    TruePositive,
    /// The detection was wrong.
    FalsePositive,
    /// The detection was right, and the activity was permitted.
    Benign,
    /// Another incident covers it.
    Duplicate,
    /// Nobody could tell.
    Inconclusive,
}

/// Something that was seen, such as an address or a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observable {
    /// The name of a cyber-observable object of STIX 2.1.
    #[serde(rename = "type")]
    pub kind: String,
    pub value: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// The copy of an incident in another system: a ticket, an alert or a thread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    pub id: String,
    pub url: Option<String>,
    /// How many entries of the incident's timeline the ticket has.
    pub entries: usize,
}

/// The evidence that holds the record of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredRecord {
    /// The run's revision when the record was made.
    pub revision: u64,
    pub sha256: Digest,
}

impl IncidentCommand {
    /// Whether people give this command. The leader gives the others.
    pub fn is_by_person(&self) -> bool {
        matches!(
            self,
            IncidentCommand::Create(_)
                | IncidentCommand::Attach(..)
                | IncidentCommand::Change(..)
                | IncidentCommand::Reopen(..)
                | IncidentCommand::Mirror(_, _, MirrorCommand::Take(_))
                | IncidentCommand::Attack(_, AttackCommand::Correct(_))
                | IncidentCommand::Notice(NoticeCommand::Decide(..) | NoticeCommand::Withdraw(_))
        ) || matches!(self, IncidentCommand::Triage(command) if command.is_by_person())
    }

    pub(crate) fn permission(&self) -> Permission {
        match self {
            IncidentCommand::Triage(command) => command.permission(),
            _ if self.is_by_person() => Permission::Respond,
            _ => Permission::Administer,
        }
    }

    pub(crate) fn name_and_subject(&self) -> (&'static str, String) {
        match self {
            IncidentCommand::Triage(command) => command.name_and_subject(),
            IncidentCommand::Notice(NoticeCommand::Decide(id, _)) => ("notice.decide", id.to_string()),
            IncidentCommand::Notice(NoticeCommand::Withdraw(id)) => ("precedent.withdraw", id.to_string()),
            IncidentCommand::Notice(_) => ("notice.follow", String::new()),
            IncidentCommand::Open(open) => ("incident.open", open.task.run.to_string()),
            IncidentCommand::Create(new) => ("incident.open", new.category.clone()),
            IncidentCommand::Attach(id, _) => ("incident.attach", id.to_string()),
            IncidentCommand::Reopen(id, _) => ("incident.reopen", id.to_string()),
            IncidentCommand::Recorded(run, _) => ("incident.update", run.to_string()),
            IncidentCommand::Update(id, ..)
            | IncidentCommand::Attack(id, _)
            | IncidentCommand::Change(id, _)
            | IncidentCommand::Mirror(id, ..)
            | IncidentCommand::Mirrored(id, _)
            | IncidentCommand::MirrorFailed(id, _) => ("incident.update", id.to_string()),
        }
    }
}

impl fmt::Display for IncidentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "INC-{}", self.0)
    }
}

impl FromStr for IncidentId {
    type Err = Refusal;

    fn from_str(text: &str) -> Result<IncidentId, Refusal> {
        let upper = text.trim().to_ascii_uppercase();
        let number = upper.strip_prefix("INC-").unwrap_or(&upper).parse();
        number.map(IncidentId).map_err(|_| {
            let text = first_chars(text, 80);
            Refusal::Invalid(format!(
                "{text:?} is not the number of an incident: write INC-7, or 7"
            ))
        })
    }
}

impl Severity {
    /// The name in playbooks and in the operators' API.
    pub fn as_str(self) -> &'static str {
        match self {
            Severity::Informational => "informational",
            Severity::Low => "low",
            Severity::Medium => "medium",
            Severity::High => "high",
            Severity::Critical => "critical",
            Severity::Fatal => "fatal",
        }
    }
}

impl IncidentVerdict {
    /// The name in playbooks and in the operators' API.
    pub fn as_str(self) -> &'static str {
        match self {
            IncidentVerdict::TruePositive => "true_positive",
            IncidentVerdict::FalsePositive => "false_positive",
            IncidentVerdict::Benign => "benign",
            IncidentVerdict::Duplicate => "duplicate",
            IncidentVerdict::Inconclusive => "inconclusive",
        }
    }
}
