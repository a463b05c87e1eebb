//! An incident as people and programs see it.

use std::collections::BTreeSet;

use engine::State;
use engine::command::incidents::{IncidentVerdict, Observable, Severity};
use engine::command::mirrors::MirrorKind;
use engine::id::{AgentId, Digest, RunId};
use engine::state::RunStatus;
use engine::state::incidents::{EntryFacts, Incident, Mirror, old_sentences};
use serde::{Deserialize, Serialize};

use crate::{Attack, FindingLine, MeasureLine, OFFERED_HOSTS_MAX, OFFERED_MAX, RECORDED_TASKS_MAX};

/// An incident, without the details of its runs.
#[derive(Debug, Serialize, Deserialize)]
pub struct Overview {
    pub id: String,
    pub title: String,
    pub status: String,
    pub category: String,
    pub severity: Severity,
    pub priority: Option<String>,
    pub owner: Option<String>,
    pub description: String,
    pub opened_at_ms: u64,
    pub closed_at_ms: Option<u64>,
    pub closed_by: Option<String>,
    pub verdict: Option<IncidentVerdict>,
    pub verdict_reason: Option<String>,
    pub ticket: Option<String>,
    pub ticket_url: Option<String>,
    pub ticket_error: Option<String>,
    /// Its copies in other systems. The fields above repeat the first ticket.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mirrors: Vec<MirrorLine>,
    /// A line for each broken glass that nobody has reviewed.
    #[serde(default)]
    pub unreviewed: Vec<String>,
    pub runs: Vec<RunLine>,
    /// The first of its hosts.
    #[serde(default)]
    pub hosts: Vec<AgentId>,
    #[serde(default)]
    pub hosts_total: usize,
    /// The newest of the other runs on its hosts.
    #[serde(default)]
    pub offered: Vec<OfferedRun>,
    #[serde(default)]
    pub offered_total: usize,
    pub observables: Vec<Observable>,
    /// What was attached, and the first files that the runs collected.
    pub evidence: Vec<Digest>,
    pub evidence_total: usize,
    pub tasks: Vec<TaskLine>,
    pub timeline: Vec<TimelineLine>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acknowledged_by: Option<String>,
    /// None: it has no alerts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub story: Option<triage::Story>,
    #[serde(default)]
    pub attack: Attack,
    /// The first of the measures that its runs have ordered and nobody has lifted. Lost ones come first.
    #[serde(default)]
    pub measures: Vec<MeasureLine>,
    #[serde(default)]
    pub measures_total: usize,
    /// The first findings of the newest check of each host among its runs.
    #[serde(default)]
    pub findings: Vec<FindingLine>,
    /// Only for a drill whose story is outside the reader's scope.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_drill: Option<HiddenDrill>,
}

/// How far a drill has come. Its trace and its plan have asked the whole fleet, so this has none of their content.
#[derive(Debug, Serialize, Deserialize)]
pub struct HiddenDrill {
    pub has_story: bool,
    /// How many items its plan would carry out by default.
    pub plan_items: usize,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct RunLine {
    pub id: RunId,
    pub playbook: String,
    pub status: RunStatus,
    /// Its output of this name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<String>,
    /// Whether it only keeps the incident's story up to date: a trace, a proposal or a look for a return.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inquiry: bool,
}

/// A run that touched hosts of the incident, and does not belong to it.
#[derive(Debug, Serialize, Deserialize)]
pub struct OfferedRun {
    pub id: RunId,
    pub playbook: String,
    pub status: RunStatus,
    pub requester: String,
    pub started_at_ms: u64,
    /// The first of the hosts that it shares with the incident.
    pub hosts: Vec<AgentId>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TaskLine {
    pub number: usize,
    pub text: String,
    pub done_by: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TimelineLine {
    pub at_ms: u64,
    pub by: String,
    pub text: String,
    /// None: the entry, or the coordinator that sent it, is from before feature level 5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) facts: Option<EntryFacts>,
}

impl TimelineLine {
    pub fn facts(&self) -> EntryFacts {
        self.facts
            .clone()
            .unwrap_or_else(|| old_sentences::facts(&self.by, &self.text))
    }

    /// The note that a person or a run gave with this change, if any.
    pub fn note(&self) -> Option<&str> {
        self.text
            .get(self.text.len().checked_sub(self.facts().note_bytes?)?..)
    }
}

/// A copy of an incident in another system.
#[derive(Debug, Serialize, Deserialize)]
pub struct MirrorLine {
    pub kind: MirrorKind,
    pub connection: String,
    pub id: Option<String>,
    pub url: Option<String>,
    /// Why it is behind the incident.
    pub error: Option<String>,
}

impl MirrorLine {
    fn of(mirror: &Mirror) -> MirrorLine {
        MirrorLine {
            kind: mirror.kind,
            connection: mirror.connection.clone(),
            id: mirror.copy.as_ref().map(|copy| copy.id.clone()),
            url: mirror.copy.as_ref().and_then(|copy| copy.url.clone()),
            error: mirror.error.clone(),
        }
    }
}

impl Overview {
    /// The mirrors that the fields about the ticket do not cover.
    pub fn further_mirrors(&self) -> &[MirrorLine] {
        let has_ticket = self
            .mirrors
            .first()
            .is_some_and(|first| first.kind == MirrorKind::Ticket);
        &self.mirrors[usize::from(has_ticket)..]
    }

    /// A sentence for each of those mirrors that is not up to date.
    pub fn mirror_errors(&self) -> Vec<String> {
        let describe = |mirror: &MirrorLine| {
            Some(format!(
                "{} is not up to date: {}",
                mirror.connection,
                mirror.error.as_ref()?
            ))
        };
        self.further_mirrors().iter().filter_map(describe).collect()
    }

    /// The names of those mirrors' connections, with the links of their tickets.
    pub fn mirror_names(&self) -> String {
        let name = |mirror: &MirrorLine| match (mirror.kind, mirror.url.as_ref().or(mirror.id.as_ref())) {
            (MirrorKind::Ticket, Some(ticket)) => format!("{} ({ticket})", mirror.connection),
            _ => mirror.connection.clone(),
        };
        Vec::from_iter(self.further_mirrors().iter().map(name)).join(", ")
    }

    /// The incident as the state has it now. Its runs include their child runs. It offers only runs that `reader` may
    /// see.
    pub fn of(state: &State, incident: &Incident, reader: Option<&str>) -> Overview {
        let hosts = state.hosts_of_incident(incident);
        let related = state.runs_related_to(incident, reader);
        let offered = related.iter().take(OFFERED_MAX).map(|run| {
            let targets = run.involved_hosts().into_iter();
            let shared: BTreeSet<_> = targets.filter(|host| hosts.contains(host)).collect();
            OfferedRun {
                id: run.id,
                playbook: run.manifest().playbook.clone(),
                status: run.status,
                requester: run.requester.clone(),
                started_at_ms: run.created_at.0,
                hosts: shared.into_iter().take(OFFERED_HOSTS_MAX).cloned().collect(),
            }
        });
        let closure = incident.closure.as_ref();
        let mirror = incident.first_ticket.as_ref();
        let ticket = mirror.and_then(|mirror| mirror.copy.as_ref());
        let runs = state.with_descendants(&incident.runs);
        let evidence = || {
            let collected = runs.iter().flat_map(|run| state.evidence_of_run(&run.id));
            incident
                .evidence
                .iter()
                .copied()
                .chain(collected.map(|file| file.sha256))
        };
        let run_lines = runs.iter().map(|run| RunLine {
            id: run.id,
            playbook: run.manifest().playbook.clone(),
            status: run.status,
            is_inquiry: run.is_inquiry(),
            verdict: (run.outputs.as_ref())
                .and_then(|outputs| Some(values::shorten(outputs["verdict"].as_str()?, 40).into_owned())),
        });
        let mut measures = MeasureLine::of_runs(state, &runs, reader);
        let measures_total = measures.len();
        measures.truncate(RECORDED_TASKS_MAX);
        let tasks = (1..).zip(&incident.tasks).map(|(number, task)| TaskLine {
            number,
            text: task.text.clone(),
            done_by: task.done_by.clone(),
        });
        let timeline = incident.timeline.iter().map(|entry| TimelineLine {
            at_ms: entry.at.0,
            by: entry.by.clone(),
            text: entry.text.clone(),
            facts: entry.facts.clone(),
        });
        Overview {
            id: incident.id.to_string(),
            title: incident.title.clone(),
            status: incident.status().to_owned(),
            category: incident.category.clone(),
            severity: incident.severity,
            priority: incident.priority.clone(),
            owner: incident.owner.clone(),
            description: incident.description.clone(),
            opened_at_ms: incident.opened_at.0,
            closed_at_ms: closure.map(|closure| closure.at.0),
            closed_by: closure.map(|closure| closure.by.clone()),
            verdict: closure.map(|closure| closure.verdict),
            verdict_reason: closure.map(|closure| closure.reason.clone()),
            ticket: ticket.map(|ticket| ticket.id.clone()),
            ticket_url: ticket.and_then(|ticket| ticket.url.clone()),
            ticket_error: mirror.and_then(|mirror| mirror.error.clone()),
            mirrors: incident.mirrors().map(MirrorLine::of).collect(),
            unreviewed: state.unreviewed_in(incident),
            runs: run_lines.collect(),
            hosts: hosts.iter().take(RECORDED_TASKS_MAX).copied().cloned().collect(),
            hosts_total: hosts.len(),
            offered: offered.collect(),
            offered_total: related.len(),
            observables: incident.observables.clone(),
            evidence: evidence().take(RECORDED_TASKS_MAX).collect(),
            evidence_total: evidence().count(),
            tasks: tasks.collect(),
            timeline: timeline.collect(),
            attack: Attack::of(state, incident),
            measures,
            measures_total,
            findings: FindingLine::of_runs(state, &runs, reader),
            hidden_drill: None,
            acknowledged_by: incident.acknowledged_by().cloned(),
            story: incident
                .alerts
                .as_ref()
                .map(|alerts| triage::Story::new(&alerts.group, alerts.assessment.clone())),
        }
    }
}
