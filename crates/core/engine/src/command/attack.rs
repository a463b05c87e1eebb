//! Commands that record what is known about the attack behind an incident, and what was done to end it.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::{KeyHabits, ProposedWay, WatchedAccounts};
use catalogue::measure::Kind;
use catalogue::trace::Verdict;
use serde::{Deserialize, Serialize};

use super::Command;
use super::incidents::{IncidentCommand, IncidentId, Observable};
use crate::id::{AgentId, Digest, RunId};
use crate::time::Timestamp;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttackCommand {
    /// A trace has told the incident's story.
    Traced {
        story: Story,
        /// The story that the incident had when this one was merged with it.
        replaces: Option<Digest>,
        summary: String,
        indicators: Vec<Observable>,
        /// The other incidents that are the same intrusion.
        joins: Vec<IncidentId>,
        /// What it adds to the story that it replaces. Empty below feature level 6.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        news: Vec<News>,
    },
    /// Only people give this command.
    Correct(Correction),
    /// A run has stored a proposal as this evidence.
    Proposed(RunId, Digest),
    /// A run has carried out a proposal. These tasks are left for people.
    Contained(Box<Response>, Vec<String>),
    /// The watch has read the hosts' logs.
    Looked(Look),
    /// A run has traced the incident and checked its hosts.
    Examined(Box<Examination>),
    /// The hosts that the watch cannot see now.
    Blind(BTreeMap<AgentId, Blindness>),
    /// Cordon has noticed the intruder, and holds their processes or would have held them.
    Held(Hold),
    /// This run is the leader's newest for a duty. It is started afterwards.
    Begin(Duty, Attempt),
}

/// The runs that the leader starts for an incident again and again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Duty {
    /// Keeps a plan ready for a noticed intrusion.
    Prepare,
    /// Adds the records that hosts and providers deliver late to the story.
    Trace,
    /// Searches the logs for a return of the intruder.
    Look,
    /// Traces and checks the hosts again after a containment.
    Examine,
}

/// One run for a [`Duty`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// It does not exist if it could not be started.
    pub run: RunId,
    pub at: Timestamp,
    /// How many came before it. For a look, only those since the last one that succeeded.
    pub earlier: u32,
}

/// Something in a story that people must hear of, also if they have acknowledged the incident.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum News {
    /// The intruder came in from this address.
    Entry(String),
    /// The intruder has reached this host, or this account at a provider.
    Reached(String),
    /// The intruder has logged in with this key or password.
    Credential(String),
    Root,
    Theft,
    Damage,
}

impl News {
    /// For the timeline and for pages.
    pub fn describe(&self) -> String {
        match self {
            News::Entry(address) => format!("an intruder has also come in from {address}"),
            News::Reached(place) => format!("the intruder has also reached {place}"),
            News::Credential(name) => format!("the intruder has also used {name}"),
            News::Root => "the intruder has become root".to_owned(),
            News::Theft => "the intruder has collected or sent away data".to_owned(),
            News::Damage => "the intruder has destroyed data or logs, or stopped a protection".to_owned(),
        }
    }
}

/// The processes that records tied to the intruder on one host, when Cordon noticed them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    pub host: AgentId,
    pub pids: BTreeSet<i32>,
    /// The run that pauses them. None: Cordon may not act alone on that host, there is no process, or see `failure`.
    pub run: Option<RunId>,
    /// Why the run could not be started.
    pub failure: Option<String>,
}

impl Hold {
    /// For the timeline and for pages.
    pub fn describe(&self) -> String {
        let (host, pids) = (
            &self.host,
            Vec::from_iter(self.pids.iter().map(i32::to_string)).join(", "),
        );
        if let Some(why) = &self.failure {
            return format!("Cordon could NOT pause the intruder's processes on {host} ({pids}): {why}");
        }
        match self.run {
            Some(run) => format!(
                "Cordon has ordered a pause of the intruder's processes on {host} ({pids}), in run {run}"
            ),
            None if pids.is_empty() => {
                format!("Cordon found no running process of the intruder to pause on {host}")
            }
            None => format!(
                "Cordon would have paused the intruder's processes on {host} ({pids}), but holding is off there"
            ),
        }
    }
}

/// What the state keeps of a trace. The story itself is evidence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Story {
    pub run: RunId,
    /// The evidence with the whole output of `trace.follow`.
    pub sha256: Digest,
    pub verdict: Verdict,
    /// The hosts that the intruder reached. Empty unless the verdict is `intrusion`.
    pub hosts: Vec<AgentId>,
    /// The ids of the steps that the trace took for innocent.
    pub innocent: BTreeSet<String>,
    /// The accounts at providers that the intruder reached, in words. Empty unless the verdict is `intrusion`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accounts: Vec<String>,
    /// When the leader traces again, because providers deliver records late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub again_at: Option<Timestamp>,
    /// The first hosts that did not answer in time, and whose answers may add to the story. Empty below feature level 6.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub late_hosts: BTreeSet<AgentId>,
}

/// What a person knows better than the trace, or decides about the ways back and the watch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Correction {
    /// The step with this id is not the intruder's. `text` describes it, because later stories lack it.
    Innocent {
        step: String,
        text: String,
    },
    /// Takes such a mark back.
    NotInnocent(String),
    Add(AddedStep),
    /// What this address did at providers was the intruder's doing.
    IntruderAddress(String),
    /// The watch ends so many milliseconds from now.
    WatchFor(u64),
    /// The person answers for these ways back, which Cordon has not closed.
    Accept {
        ways: BTreeSet<String>,
        reason: String,
    },
    /// Takes that back.
    WithdrawAcceptance(BTreeSet<String>),
}

/// A step that no log has shown. The next trace starts from it too.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddedStep {
    pub host: AgentId,
    pub at: Timestamp,
    pub text: String,
    pub account: Option<String>,
    pub address: Option<String>,
}

/// The ways back that a trace and a check of the hosts have found.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Examination {
    /// When it began.
    pub at: Timestamp,
    /// The hosts that were checked.
    pub hosts: BTreeSet<AgentId>,
    pub ways: Vec<ProposedWay>,
    /// The items that it proposes, and that no plan has carried out since.
    pub items: Vec<Way>,
    /// What was not read, in sentences.
    pub gaps: Vec<String>,
    /// The hosts and connections that did not answer in full.
    pub unread_hosts: BTreeSet<String>,
    /// What to add to the watch.
    pub keys: BTreeMap<String, KeyHabits>,
    pub addresses: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub accounts: WatchedAccounts,
    /// Whether Cordon began it by itself, so that nobody may be reading its result.
    pub is_automatic: bool,
    /// Whether the story has changed since.
    pub is_outdated: bool,
}

/// What was done to end an intrusion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Response {
    /// The newest run of `contain`.
    pub run: RunId,
    pub at: Timestamp,
    pub ways: Vec<Way>,
    /// What its proposal could not read.
    pub gaps: Vec<String>,
    pub watch: Watch,
}

/// An item of a plan.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Way {
    pub id: String,
    pub text: String,
    pub hosts: BTreeSet<AgentId>,
    /// The kind and the subject of the measure that keeps it closed. None: its object was ended or deleted.
    pub measure: Option<(Kind, String)>,
    /// When that measure ends by itself.
    pub until: Option<Timestamp>,
    pub is_chosen: bool,
    pub is_inferred: bool,
    /// The hosts on which its task did not succeed, each with the error's code.
    pub failures: BTreeMap<AgentId, String>,
    /// Set in place of `hosts` and `failures` if it is carried out at a provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<ProviderCall>,
}

/// How an item went at a provider.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProviderCall {
    pub connection: String,
    /// The error's code, if it was chosen and did not succeed.
    pub failure: Option<String>,
    pub ended_at: Option<Timestamp>,
}

/// What counts as a return of the intruder, and until when.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Watch {
    /// Earlier logins are a part of the story.
    pub from: Timestamp,
    pub until: Timestamp,
    /// The stolen and planted keys, by fingerprint.
    pub keys: BTreeMap<String, KeyHabits>,
    pub addresses: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub accounts: WatchedAccounts,
    /// The hosts to ask, if a person with a scope has begun the watch. Empty: all.
    pub hosts: BTreeSet<AgentId>,
}

/// One search of the hosts for a return.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Look {
    pub began: Timestamp,
    /// A sentence for each new sign of the intruder.
    pub returns: BTreeSet<String>,
    /// Those among them that are successful logins.
    pub logins: Vec<AddedStep>,
    /// Those among them that are refused logins. Below feature level 5 it is ignored, as older coordinators do.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub refused_logins: BTreeSet<String>,
    /// The time of the newest sign, by its host's clock. The key is `HOST` for logins, and `HOST/KIND` for other rows.
    pub seen_ms: BTreeMap<String, i64>,
    /// What was not read, in sentences.
    pub gaps: Vec<String>,
    /// None below feature level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub positions: Option<Positions>,
}

/// How far the watch has read each host's records, by the cluster's clock.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Positions {
    /// Of all hosts but those that are `behind`.
    pub read_to: Timestamp,
    pub behind: BTreeMap<AgentId, Timestamp>,
    /// The reached hosts on which a look has ever found a log of logins.
    pub with_log: BTreeSet<AgentId>,
    /// The incident's hosts whose answers show that the watch cannot see them.
    pub obstacles: BTreeMap<AgentId, Blindness>,
    /// By connection.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub providers: BTreeMap<String, ProviderPosition>,
}

/// How far the watch has read one provider's logs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ProviderPosition {
    /// When the last look began that the provider answered.
    pub read_at: Timestamp,
    /// How late its records can appear.
    pub delay_ms: u64,
    /// How many looks have failed since.
    pub failures: u32,
}

impl Watch {
    /// The owner's addresses stay those that were known first, because an intruder who returns could make theirs look usual.
    pub fn add_accounts(&mut self, accounts: &WatchedAccounts) {
        for (connection, users) in accounts {
            let known = self.accounts.entry(connection.clone()).or_default();
            for (user, habits) in users {
                let own = known.entry(user.clone()).or_insert_with(|| habits.clone());
                own.compromised.extend(habits.compromised.iter().cloned());
            }
        }
    }
}

/// Why the watch cannot see a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Blindness {
    Offline,
    DiskFull,
    LogMissing,
    /// Two looks in a row could not read its logs.
    Unreadable,
    /// Two looks in a row have failed on the coordinators.
    LooksFail,
}

impl AttackCommand {
    /// Whether only coordinators that keep the ways back can apply it.
    pub(crate) fn needs_ways_level(&self) -> bool {
        match self {
            AttackCommand::Examined(_)
            | AttackCommand::Blind(_)
            | AttackCommand::Held(_)
            | AttackCommand::Correct(
                Correction::Accept { .. }
                | Correction::WithdrawAcceptance(_)
                | Correction::IntruderAddress(_),
            ) => true,
            AttackCommand::Looked(look) => look.positions.is_some(),
            AttackCommand::Traced { story, .. } => !story.accounts.is_empty() || story.again_at.is_some(),
            AttackCommand::Contained(response, _) => {
                !response.watch.accounts.is_empty() || response.ways.iter().any(|item| item.call.is_some())
            }
            _ => false,
        }
    }

    /// Whether only coordinators with [`crate::level::RESPONDER_LEVEL`] can apply it.
    pub(crate) fn needs_responder_level(&self) -> bool {
        match self {
            AttackCommand::Begin(..) => true,
            AttackCommand::Traced { story, news, .. } => !story.late_hosts.is_empty() || !news.is_empty(),
            _ => false,
        }
    }

    pub fn about(self, incident: IncidentId) -> Command {
        Command::Incident(Box::new(IncidentCommand::Attack(incident, self)))
    }
}
