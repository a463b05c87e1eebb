//! One incident, and the effect of a change on it.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::decisions::Field;
use super::{Alerts, Attack, Attention, Mirror, TimelineEntry};
use crate::command::incidents::{IncidentChange, IncidentId, IncidentVerdict, Observable, Severity};
use crate::command::mirrors::MirrorTarget;
use crate::error::Refusal;
use crate::id::{AgentId, Digest, RunId};
use crate::limits::{INCIDENT_BYTES_MAX, INCIDENT_RUNS_MAX, OUTBREAK_FACTOR};
use crate::state::Run;
use crate::state::fleet::enrolment::{not_found, within};
use crate::time::Timestamp;

/// The estimated memory of a list's item, without its texts.
const ITEM_BYTES: usize = 96;
/// The estimated memory of a row of alerts.
const ROW_BYTES: usize = 1_024;

/// An incident.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Incident {
    pub id: IncidentId,
    pub title: String,
    pub category: String,
    /// While the incident is open, runs with this key and category join it. Empty if a person opened it.
    pub key: String,
    pub description: String,
    /// The event that caused it, as JSON, unless that is the event of its first run.
    pub finding: Option<Arc<str>>,
    pub severity: Severity,
    pub priority: Option<String>,
    pub owner: Option<String>,
    pub opened_at: Timestamp,
    /// None while it is open.
    pub closure: Option<Closure>,
    /// The runs that opened, joined or updated it, or were attached, in that order. Their child runs belong to it too.
    pub runs: Vec<RunId>,
    /// Those of `runs` that people or triage attached. Their `incident.open` joins this incident, whatever its key is.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) attached: BTreeSet<RunId>,
    /// The person who opened it. None: a run or triage did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) opener: Option<String>,
    /// The hosts that this person named.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) hosts: BTreeSet<AgentId>,
    /// The playbooks that opened or joined it. Its verdict counts once for each.
    pub playbooks: BTreeSet<String>,
    pub observables: Vec<Observable>,
    /// Evidence that was attached. The runs have their own.
    pub evidence: BTreeSet<Digest>,
    pub tasks: Vec<IncidentTask>,
    /// Only grows. The first entry is the opening.
    pub timeline: Vec<TimelineEntry>,
    /// The only mirror that there can be below feature level 6.
    #[serde(rename = "mirror")]
    pub first_ticket: Option<Mirror>,
    /// The fingerprints of the calls that were applied. The first one opened the incident.
    pub(super) calls: Vec<Digest>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alerts: Option<Alerts>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attention: Option<Attention>,
    /// The runs that its alerts or events have triggered. It keeps detached runs, so that they do not join again.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub triggered: BTreeSet<RunId>,
    /// The fields that a person or `incident.update` has set. Triage leaves them alone.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) chosen: BTreeSet<Field>,
    #[serde(default, skip_serializing_if = "Attack::is_unknown")]
    pub attack: Attack,
    /// The run of the drill that it is about. Such an incident has no alerts, and starts no playbook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill: Option<RunId>,
    /// It has had so many runs that higher limits apply to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_outbreak: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) further_mirrors: Vec<Mirror>,
}

/// How an incident ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Closure {
    /// When it was first closed. A corrected verdict keeps the time.
    pub at: Timestamp,
    pub by: String,
    pub verdict: IncidentVerdict,
    pub reason: String,
}

/// Work for people. Its number is its position, from 1.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IncidentTask {
    pub text: String,
    pub done_by: Option<String>,
    /// As [`TimelineEntry::by`]. None: it was added below feature level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub added_by: Option<String>,
}

impl Incident {
    /// An incident that is not stored, for a report about one run.
    pub fn around(run: &Run) -> Incident {
        Incident {
            title: run.manifest().playbook.clone(),
            opened_at: run.created_at,
            runs: vec![run.id],
            ..Incident::default()
        }
    }

    /// Its alerts, by rule and subject.
    pub fn rows(&self) -> &[triage::Row] {
        self.alerts.as_ref().map_or(&[], |alerts| &alerts.group.rows)
    }

    /// None: it has no alerts.
    pub fn score(&self) -> Option<u32> {
        Some(self.alerts.as_ref()?.assessment.score)
    }

    /// `open` or `closed`.
    pub fn status(&self) -> &'static str {
        if self.closure.is_some() { "closed" } else { "open" }
    }

    /// Whether another run may join. Half of the capacity is reserved for updates.
    pub fn has_room_to_join(&self) -> bool {
        self.runs.len() < self.runs_max() / 2 && self.size_bytes() < self.bytes_max() / 2
    }

    pub(super) fn runs_max(&self) -> usize {
        INCIDENT_RUNS_MAX * if self.is_outbreak { OUTBREAK_FACTOR } else { 1 }
    }

    pub(super) fn bytes_max(&self) -> usize {
        INCIDENT_BYTES_MAX * if self.is_outbreak { OUTBREAK_FACTOR } else { 1 }
    }

    pub(super) fn add_call(&mut self, run: RunId, call: Digest) -> Result<(), Refusal> {
        self.calls.push(call);
        self.add_run(run)
    }

    pub(super) fn add_run(&mut self, run: RunId) -> Result<(), Refusal> {
        if !self.runs.contains(&run) {
            self.runs.push(run);
        }
        within("runs of one incident", self.runs.len(), self.runs_max())
    }

    /// Applies a change, and describes each part that made a difference. After an error, discard the incident.
    pub(super) fn apply(
        &mut self,
        change: &IncidentChange,
        by: &str,
        at: Timestamp,
    ) -> Result<Vec<String>, Refusal> {
        let mut parts = Vec::new();
        self.set_fields(change, &mut parts);
        self.extend_lists(change, &mut parts);
        for name in &change.done {
            let by_text = self.tasks.iter().position(|task| task.text == *name);
            let position = by_text.or_else(|| name.parse::<usize>().ok()?.checked_sub(1));
            let task = position.and_then(|position| self.tasks.get_mut(position));
            let task = task.ok_or_else(|| not_found("task", name))?;
            if task.done_by.is_none() {
                task.done_by = Some(by.to_owned());
                parts.push(format!("task done: {}", task.text));
            }
        }
        let before = self.closure.as_ref();
        if let Some(verdict) = change
            .verdict
            .filter(|new| before.is_none_or(|old| old.verdict != *new))
        {
            let what = if before.is_some() {
                "verdict corrected to"
            } else {
                "closed as"
            };
            parts.push(format!("{what} {}", verdict.as_str()));
            self.closure = Some(Closure {
                at: before.map_or(at, |closure| closure.at),
                by: by.to_owned(),
                verdict,
                reason: change.note.clone().unwrap_or_default(),
            });
        }
        parts.extend(change.note.iter().map(|note| format!("note: {note}")));
        Ok(parts)
    }

    fn set_fields(&mut self, change: &IncidentChange, parts: &mut Vec<String>) {
        if let Some(title) = change.title.as_ref().filter(|title| **title != self.title) {
            self.title.clone_from(title);
            parts.push(format!("title: {title}"));
        }
        if let Some(severity) = change.severity.filter(|severity| *severity != self.severity) {
            self.severity = severity;
            parts.push(format!("severity {}", severity.as_str()));
        }
        for (what, field, new) in [
            ("priority", &mut self.priority, &change.priority),
            ("assigned to", &mut self.owner, &change.owner),
        ] {
            if let Some(value) = new.as_ref().filter(|_| field != new) {
                *field = Some(value.clone());
                parts.push(format!("{what} {value}"));
            }
        }
        if self.first_ticket.is_none() {
            parts.extend(self.request_ticket(change));
        }
    }

    /// Adds the ticket that a change asks for, and describes that.
    pub(super) fn request_ticket(&mut self, change: &IncidentChange) -> Option<String> {
        let target = MirrorTarget {
            connection: change.connection.clone()?,
            ..MirrorTarget::default()
        };
        self.add_mirror(&target)
            .then(|| format!("ticket requested from {}", target.connection))
    }

    pub(super) fn extend_lists(&mut self, change: &IncidentChange, parts: &mut Vec<String>) {
        let mut seen: BTreeSet<_> = self
            .observables
            .iter()
            .map(|old| (&old.kind, &old.value))
            .collect();
        let new = change
            .observables
            .iter()
            .filter(|new| seen.insert((&new.kind, &new.value)));
        let new: Vec<_> = new.cloned().collect();
        if !new.is_empty() {
            parts.push(format!("new observables: {}", new.len()));
            self.observables.extend(new);
        }
        for sha256 in &change.evidence {
            if self.evidence.insert(*sha256) {
                parts.push(format!("evidence {sha256}"));
            }
        }
        for text in &change.tasks {
            match self.tasks.iter_mut().find(|task| task.text == *text) {
                Some(task) => parts.extend(task.done_by.take().map(|_| format!("task open again: {text}"))),
                None => {
                    parts.push(format!("new task: {text}"));
                    self.tasks.push(IncidentTask {
                        text: text.clone(),
                        done_by: None,
                        added_by: None,
                    });
                }
            }
        }
    }

    /// Records who has added the tasks from this position on.
    pub(super) fn set_author_of_tasks(&mut self, first: usize, by: &str) {
        for task in &mut self.tasks[first..] {
            task.added_by = Some(by.to_owned());
        }
    }

    /// An estimate of its memory that is the same on every platform.
    pub(crate) fn size_bytes(&self) -> usize {
        let observables = self.observables.iter();
        let texts = observables
            .map(|seen| seen.value.len() + seen.name.as_ref().map_or(0, String::len))
            .chain(self.tasks.iter().map(|task| task.text.len()))
            .chain(self.timeline.iter().map(|entry| entry.text.len()))
            .chain(self.finding.iter().map(|finding| finding.len()))
            .chain(self.closure.iter().map(|closure| closure.reason.len()))
            .chain([&self.title, &self.category, &self.key, &self.description].map(String::len));
        let taken: usize = self.mirrors().map(|mirror| mirror.taken.len()).sum();
        let items = self.runs.len() + self.calls.len() + self.evidence.len() + self.hosts.len() + taken;
        self.rows().len() * ROW_BYTES
            + self.attack.size_bytes()
            + items * ITEM_BYTES
            + texts.map(|bytes| bytes + ITEM_BYTES).sum::<usize>()
    }
}
