//! Commands of triage: the leader's decisions, and people's corrections, mutes and settings.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use triage::{Change, GroupId, Selector};

use super::incidents::IncidentId;
use super::mirrors::MirrorTarget;
use super::notices::NoticeSettings;
use crate::access::Permission;
use crate::id::RunId;

/// The feature level of all these commands.
pub const TRIAGE_LEVEL: u32 = 3;
/// An alert's position is its block's number times this, plus its place in the block.
pub const POSITIONS_PER_BLOCK: u64 = 1_000;
const _: () = assert!(crate::limits::EVENTS_MAX < POSITIONS_PER_BLOCK as usize);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TriageCommand {
    Decide(TriageDecision),
    /// Why the leader's decisions are refused. The next decision clears it.
    Stalled(String),
    /// The incident's event with this number, from 0, is committed.
    Announced(IncidentId, u32),
    /// A contact was told, or could not be told.
    Told {
        incident: IncidentId,
        call: Call,
        to: String,
        error: Option<String>,
    },
    Configure(SettingsChange),
    Mute(NewMute),
    Unmute(u64),
    Acknowledge(IncidentId),
    /// The first incident takes the others in.
    Merge(IncidentId, Vec<IncidentId>),
    /// The matching rows of alerts become a new incident.
    Split(IncidentId, Selector),
    Detach(IncidentId, RunId),
    /// Alerts below the threshold join this incident, or else open one.
    Attach(Option<IncidentId>, triage::Group),
}

/// What the leader has made of some alerts. All of it applies, or nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TriageDecision {
    /// The revision of triage that the leader saw. With any other, the decision is stale.
    pub revision: u64,
    /// All alerts before this position are decided.
    pub position: u64,
    pub changes: Vec<Change>,
    /// Triggered runs, each with the group of its alert.
    pub runs: Vec<(RunId, GroupId)>,
    /// The number of hidden alerts, by mute.
    pub muted: BTreeMap<u64, u64>,
    /// Blocks of events that no coordinator had.
    pub missed_blocks: u64,
}

/// Identifies a message about an incident.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// How often the calls have started again, because the incident got worse.
    pub round: u32,
    /// The place in the list of contacts.
    pub contact: usize,
}

/// A mute that a person asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewMute {
    pub selector: Selector,
    pub reason: String,
    /// Counts from the last approval, if it needs any.
    pub duration_ms: u64,
    /// It is to hide critical alerts too. Without approvers in the policy, every mute does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hides_critical: bool,
}

/// None leaves a setting as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsChange {
    pub is_on: Option<bool>,
    pub threshold: Option<u32>,
    pub contacts: Option<Vec<String>>,
    /// For P1 to P4.
    pub acknowledge_ms: [Option<u64>; 4],
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notices: Option<NoticeSettings>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirrors: Option<Vec<MirrorTarget>>,
}

impl TriageCommand {
    /// Whether people give this command. The leader gives the others, which are safe to repeat.
    pub fn is_by_person(&self) -> bool {
        use TriageCommand::{Announced, Decide, Stalled, Told};
        !matches!(self, Decide(_) | Stalled(_) | Announced(..) | Told { .. })
    }

    pub(crate) fn permission(&self) -> Permission {
        match self.is_by_person() && !matches!(self, TriageCommand::Configure(_)) {
            true => Permission::Respond,
            false => Permission::Administer,
        }
    }

    pub(crate) fn name_and_subject(&self) -> (&'static str, String) {
        match self {
            TriageCommand::Decide(_) | TriageCommand::Stalled(_) => ("triage.decide", String::new()),
            TriageCommand::Configure(_) => ("triage.configure", String::new()),
            TriageCommand::Mute(_) => ("alert.mute", String::new()),
            TriageCommand::Unmute(id) => ("alert.unmute", id.to_string()),
            TriageCommand::Announced(id, _) | TriageCommand::Told { incident: id, .. } => {
                ("incident.notify", id.to_string())
            }
            TriageCommand::Acknowledge(id) => ("incident.acknowledge", id.to_string()),
            TriageCommand::Merge(id, _) => ("incident.merge", id.to_string()),
            TriageCommand::Split(id, _) => ("incident.split", id.to_string()),
            TriageCommand::Attach(Some(id), _) => ("incident.attach", id.to_string()),
            TriageCommand::Attach(None, group) => ("incident.open", group.id.to_string()),
            TriageCommand::Detach(id, _) => ("incident.detach", id.to_string()),
        }
    }
}

impl From<TriageCommand> for super::Command {
    fn from(command: TriageCommand) -> super::Command {
        super::Command::Incident(Box::new(super::incidents::IncidentCommand::Triage(command)))
    }
}
