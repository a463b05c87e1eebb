//! The signals that wait for a trace, and the notices that they become (design/adr/0223-noticing.md).
//!
//! `apply` has the commands, and `conclusion` what the end of a trace means. `budget` chooses what is traced next, and
//! `patience` how long a trace waits for other hosts. `outages` has what people were told of Cordon's blindness.
//! `answers` has what a question's end means, and `precedents` what such answers teach. `routine` keeps
//! the traces that have found nothing from filling the audit and the disks.
//!
//! # Invariants
//! - A host has at most one notice that is being traced, and its signals do not change meanwhile.
//! - The signals of a drill share no notice with others.
//! - Each signal that is dropped without a verdict is counted in a [`Tally`].

mod answers;
mod apply;
mod budget;
mod conclusion;
mod outages;
mod patience;
mod precedents;
mod routine;

use std::collections::{BTreeMap, BTreeSet};

use catalogue::signal::{Level, Signal};
use catalogue::trace::{Attribution, Origin, Response};
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

pub use self::budget::{Obstacle, Queued};
pub use self::outages::Outage;
pub use self::precedents::Precedent;
use super::State;
use super::incidents::Incident;
use crate::command::incidents::IncidentId;
use crate::command::notices::{OutageKind, Question};
use crate::id::{AgentId, RunId};
use crate::time::Timestamp;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;
/// How many days are counted.
pub const TALLY_DAYS: u64 = 7;
/// How long people have to confirm grave activity before it pages. Whoever is really typing is awake.
pub const CONFIRM_WITHIN_MS: u64 = 5 * MINUTE_MS;
/// How long a page waits for the story of the notice that has opened its incident.
const STORY_WAIT_MS: u64 = 10_000;
/// The rule of the alert that a notice raises.
pub const ALERT_RULE: &str = triage::NOTICE_RULE;
/// The title of that alert, if the trace has found an intrusion.
pub const INTRUSION_TITLE: &str = "Intrusion";
/// Its title if a person has said that the activity was not the team's.
pub const ESCALATION_TITLE: &str = "Activity that is not the team's";

/// All that the cluster knows about signals.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Notices {
    waiting: OrdMap<AgentId, Waiting>,
    by_id: OrdMap<u64, Notice>,
    /// The highest number given so far.
    last: u64,
    /// When the traces of the last hour began, and their hosts.
    traces: imbl::Vector<(Timestamp, AgentId)>,
    /// By the number of the day since 1970.
    tallies: OrdMap<u64, Tally>,
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    outages: OrdMap<OutageKind, Outage>,
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    precedents: OrdMap<u64, Precedent>,
}

/// The signals of one host that no trace has taken yet. There is at least one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Waiting {
    pub since: Timestamp,
    pub signals: Vec<Signal>,
}

/// Signals of one host that are traced together, and what has become of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Notice {
    pub id: u64,
    pub host: AgentId,
    pub signals: Vec<Signal>,
    pub raised_at: Timestamp,
    /// When its status was last set.
    pub changed_at: Timestamp,
    pub status: Status,
    /// The trace that is under way, and when it began.
    pub tracing: Option<(RunId, Timestamp)>,
    /// The last trace that has ended, and the reason for its verdict.
    pub traced: Option<(RunId, String)>,
    /// The run in `traced` was deleted as routine work.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_trace_deleted: bool,
    /// How often it was traced since its newest signal.
    traces: usize,
    pub trace_again_at: Option<Timestamp>,
    /// Set while its traces fail. None also after a person has cancelled one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing: Option<Failing>,
    /// The first of the other hosts that did not answer its last trace in time.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    late_hosts: BTreeSet<AgentId>,
    /// How many equal signals of other hosts share its verdict, and the first of those hosts.
    pub alike: u64,
    pub alike_hosts: BTreeSet<AgentId>,
    pub question: Option<Question>,
    /// Whether `question` still waits for its answer.
    pub is_asking: bool,
    /// On whose authority its signals were caused, the most urgent first. Empty without a verdict, and below level 6.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributions: Vec<Attribution>,
    /// When it becomes an incident, unless somebody confirms it. Set only while it is on the list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pages_at: Option<Timestamp>,
    /// The run of the drill that has raised all its signals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill: Option<RunId>,
    /// Its host was rebuilt since, so no trace can read the machine that raised its signals.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_predecessor: bool,
}

/// The traces of a notice that have failed in a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failing {
    /// When the first of them ended.
    pub since: Timestamp,
    count: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Its first trace has not ended.
    New,
    /// No trace has read its host yet, so it has no verdict. It is on the list for people meanwhile.
    Unread,
    Explained,
    /// It is the work of a known owner, or a precedent covers it. It needs nobody.
    Attributed,
    /// It is on the list for people.
    Unknown,
    /// A person, or the owner of its account, has called it the team's own work.
    Dismissed {
        by: String,
        reason: String,
    },
    /// The leader is giving it an incident.
    Opening,
    Incident(IncidentId),
}

/// What has become of the signals of one day.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub signals: u64,
    /// The traces, by their verdicts.
    pub explained: u64,
    pub unknown: u64,
    pub intrusions: u64,
    /// The signals that have shared the verdict of an equal one.
    pub alike: u64,
    /// The signals that were dropped without a verdict, and the first of their hosts.
    pub not_followed: u64,
    pub not_followed_on: BTreeMap<AgentId, u64>,
}

impl Status {
    /// Whether people can dismiss or escalate it.
    pub fn is_listed(&self) -> bool {
        matches!(self, Status::Unknown | Status::Unread)
    }

    /// Whether a later trace can still change it.
    fn may_be_traced_again(&self) -> bool {
        self.is_listed() || *self == Status::Attributed
    }
}

impl Notices {
    pub fn get(&self, id: u64) -> Option<&Notice> {
        self.by_id.get(&id)
    }

    /// The oldest first.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = &Notice> {
        self.by_id.values()
    }

    pub fn waiting(&self) -> impl Iterator<Item = (&AgentId, &Waiting)> {
        self.waiting.iter()
    }

    /// The notice that this run is tracing.
    pub fn traced_by(&self, run: RunId) -> Option<&Notice> {
        self.all()
            .rfind(|notice| notice.tracing.is_some_and(|(own, _)| own == run))
    }

    /// The traces of the notices that page now, or will unless somebody answers. Each page tells the story of its trace.
    pub(crate) fn traces_for_pages(&self) -> impl Iterator<Item = RunId> {
        let will_page = |notice: &&Notice| notice.pages_at.is_some() || notice.status == Status::Opening;
        let traces = self
            .all()
            .filter(will_page)
            .filter_map(|notice| notice.traced.as_ref());
        traces.map(|(run, _)| *run)
    }

    /// The sum of the last [`TALLY_DAYS`].
    pub fn tally(&self, now: Timestamp) -> Tally {
        let mut sum = Tally::default();
        for (_, day) in self.tallies.range(first_counted_day(now)..) {
            sum.signals += day.signals;
            sum.explained += day.explained;
            sum.unknown += day.unknown;
            sum.intrusions += day.intrusions;
            sum.alike += day.alike;
            sum.not_followed = sum.not_followed.saturating_add(day.not_followed);
            for (host, count) in &day.not_followed_on {
                let known = sum.not_followed_on.entry(host.clone()).or_default();
                *known = known.saturating_add(*count);
            }
        }
        sum
    }

    /// Whether a notice is about to give the incident its story, which the page should have.
    pub(crate) fn is_about_to_tell(&self, incident: &Incident, now: Timestamp) -> bool {
        incident.opened_at.plus_ms(STORY_WAIT_MS) > now
            && incident.attack.signals.is_empty()
            && (incident.drill.is_some() || incident.rows().iter().any(is_alert_of_notice))
            && self.all().any(|notice| notice.status == Status::Opening)
    }

    /// For serde.
    pub(crate) fn is_unused(&self) -> bool {
        self.last == 0 && self.tallies.is_empty() && self.outages.is_empty()
    }
}

impl Notice {
    /// What people are to be asked about. None: nothing, or the question has ended.
    pub fn in_question(&self) -> Option<&Attribution> {
        let first = self.attributions.first()?;
        (self.status == Status::Unknown && first.response >= Response::Ask).then_some(first)
    }

    /// Whether it has activity from this origin that no owner and no precedent accounts for.
    pub fn doubts(&self, origin: &Origin) -> bool {
        let mut open = self
            .attributions
            .iter()
            .filter(|one| one.response > Response::Keep);
        open.any(|one| one.origin.as_ref() == Some(origin))
    }

    /// The level of its gravest signal.
    pub fn level(&self) -> Level {
        gravest_level(&self.signals)
    }

    /// Orders the list. Each rule counts once, so it grows when something else follows on the host.
    pub fn weight(&self) -> u32 {
        let levels = BTreeMap::from_iter(self.signals.iter().map(|signal| (&signal.rule, signal.level)));
        let points = |level: &Level| match level {
            Level::Low => 1,
            Level::Medium => 2,
            Level::High => 4,
        };
        levels.values().map(points).sum()
    }
}

impl State {
    pub fn notices(&self) -> &Notices {
        &self.incidents.notices
    }

    /// Whether signals are taken and traced. Without triage, no incident would be opened.
    pub fn is_noticing(&self) -> bool {
        let settings = &self.triage().settings;
        settings.is_on && settings.notices.is_on
    }
}

/// Whether a row has the alerts that notices raise.
pub fn is_alert_of_notice(row: &triage::Row) -> bool {
    row.rule.is_of_notices()
}

fn gravest_level(signals: &[Signal]) -> Level {
    let levels = signals.iter().map(|signal| signal.level);
    levels.max().unwrap_or(Level::Low)
}

fn first_counted_day(now: Timestamp) -> u64 {
    (now.0 / DAY_MS).saturating_sub(TALLY_DAYS - 1)
}
