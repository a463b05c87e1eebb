//! Merges incidents, attaches alerts or splits them off, and detaches runs.

use std::sync::Arc;

use triage::{Assessment, Group, GroupId, Selector};

use super::decisions::Field;
use super::{Alerts, Closure, EntryFacts, EntryKind, Incident, TimelineEntry};
use crate::command::Kept;
use crate::command::incidents::{IncidentChange, IncidentId, IncidentVerdict};
use crate::error::Refusal;
use crate::id::RunId;
use crate::level::SILENCE_LEVEL;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::access::acting_person;
use crate::state::{ApplyContext, State};

/// The ids of groups that people split off begin here, above every alert's position.
const SPLIT_GROUPS: u64 = 1 << 52;

impl State {
    pub(super) fn open_incident_for(&self, person: &str, id: IncidentId) -> Result<&Incident, Refusal> {
        let incident = self.incident_in_queue_of(Some(person), id)?;
        match incident.closure {
            None => Ok(incident),
            Some(_) => Err(Refusal::State(format!("{id} is closed: name an open incident"))),
        }
    }

    pub(super) fn merge_by_hand(
        &mut self,
        into: IncidentId,
        others: &[IncidentId],
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let person = acting_person(ctx)?;
        for other in others {
            let (into, other) = (
                self.open_incident_for(&person, into)?,
                self.open_incident_for(&person, *other)?,
            );
            into.check_not_drill().and(other.check_not_drill())?;
            if into.id == other.id {
                return Err(Refusal::Invalid(format!(
                    "{} cannot take itself in: name different incidents",
                    into.id
                )));
            }
            within(
                "runs of one incident",
                into.runs.len() + other.runs.len(),
                into.runs_max().max(other.runs_max()),
            )?;
            within(
                "bytes of one incident",
                into.size_bytes() + other.size_bytes(),
                into.bytes_max().max(other.bytes_max()),
            )?;
            self.merge(into.id, other.id, ctx);
        }
        self.incidents.triage.revision += 1;
        Ok(())
    }

    /// Both must be open. The other incident is closed, so that its ticket ends too.
    pub(super) fn merge(&mut self, id: IncidentId, other_id: IncidentId, ctx: &ApplyContext<'_>) {
        let [mut incident, mut other] =
            [id, other_id].map(|id| self.incidents.get(id).cloned().expect("it is open"));
        let keeps_worst = self.feature_level() >= SILENCE_LEVEL;
        match keeps_worst {
            true => incident.take_worst_of(&other),
            false => incident.take_choices_of(&other),
        }
        incident.absorb(&other);
        let stays_unacknowledged = keeps_worst && incident.acknowledged_by().is_none();
        if ctx.actor.person().is_none() && other.alerts.is_none() {
            incident.triggered.extend(&other.runs);
        }
        let (taken, reason) = (
            format!("took in {other_id}: {}", other.title),
            format!("merged into {id}"),
        );
        other.alerts = None;
        other.closure = Some(Closure {
            at: self.now,
            by: super::apply::author(ctx),
            verdict: IncidentVerdict::Duplicate,
            reason: reason.clone(),
        });
        self.store_noted(other, "incident.merge", reason, EntryFacts::default(), ctx);
        self.incidents.triage.merged.insert(other_id, id);
        self.holds.extend(Kept::Incident(other_id), Kept::Incident(id));
        self.store_noted(incident, "incident.merge", taken, EntryFacts::default(), ctx);
        // Whoever raises a priority acknowledges the incident, but a merge is no such decision.
        if stays_unacknowledged {
            self.change_attention(id, |attention| attention.acknowledged_by = None);
        }
    }

    pub(super) fn split(
        &mut self,
        id: IncidentId,
        selector: &Selector,
        ctx: &ApplyContext<'_>,
    ) -> Result<IncidentId, Refusal> {
        let mut incident = self.open_incident_for(&acting_person(ctx)?, id)?.clone();
        let (id, new_id) = (incident.id, self.incidents.next_id());
        let group = Arc::make_mut(&mut incident.alerts.get_or_insert_default().group);
        let rows = Vec::from_iter(group.rows.extract_if(.., |row| selector.matches_row(row)));
        if rows.is_empty() || group.rows.is_empty() {
            let matched = if rows.is_empty() { "none" } else { "all" };
            return Err(Refusal::Invalid(format!(
                "{matched} of the alerts of {id} match: choose a part of those that `cordon incident show {id}` lists"
            )));
        }
        group.is_split = true;
        (incident.attack.is_split, incident.attack.proposal) = (incident.attack.story.is_some(), None);
        let new = Incident {
            id: new_id,
            title: rows[0].title.clone(),
            category: incident.category.clone(),
            severity: incident.severity,
            priority: incident.priority.clone(),
            opened_at: self.now,
            alerts: Some(Alerts {
                group: Arc::new(Group {
                    id: GroupId(SPLIT_GROUPS + new_id.0),
                    rows,
                    is_split: true,
                }),
                assessment: Assessment::default(),
            }),
            ..Incident::default()
        };
        self.holds.extend(Kept::Incident(id), Kept::Incident(new_id));
        self.store_noted(
            incident,
            "incident.split",
            format!("split off as {new_id}: {selector}"),
            EntryFacts::default(),
            ctx,
        );
        self.store_noted(
            new,
            "incident.open",
            format!("opened: split off from {id}"),
            EntryKind::Opened.into(),
            ctx,
        );
        self.incidents.triage.revision += 1;
        Ok(new_id)
    }

    pub(super) fn attach_alerts(
        &mut self,
        id: Option<IncidentId>,
        group: &Group,
        ctx: &ApplyContext<'_>,
    ) -> Result<IncidentId, Refusal> {
        let person = acting_person(ctx)?;
        let is_visible = group
            .rows
            .iter()
            .all(|row| self.scope_has_agents(self.scope_of(&person), &row.agents));
        let first = (group.rows.first().filter(|_| is_visible))
            .ok_or_else(|| not_found("alert", &group.id.0.to_string()))?;
        let has_them = |one: &Incident| one.rows().iter().any(|row| row.id == first.id);
        if self.incidents.open().any(has_them) || self.incidents.with_group(group.id).is_some() {
            return Err(Refusal::State(
                "the alert has just joined an incident: `cordon alert show` names it".into(),
            ));
        }
        if let Some(id) = id {
            self.open_incident_for(&person, id)?.check_not_drill()?;
        }
        let (mut incident, verb, text) = match id {
            Some(id) => (
                self.open_incident_for(&person, id)?.clone(),
                "incident.attach",
                "attached the alert",
            ),
            None => {
                let new = Incident {
                    id: self.incidents.next_id(),
                    title: first.title.clone(),
                    opened_at: self.now,
                    ..Incident::default()
                };
                (new, "incident.open", "opened for the alert")
            }
        };
        match &mut incident.alerts {
            Some(alerts) => Arc::make_mut(&mut alerts.group).absorb(group.clone()),
            None => {
                // Triage must not replace what a person or a playbook has said of an incident without alerts.
                incident.chosen.extend(
                    [Field::Title, Field::Severity, Field::Priority]
                        .into_iter()
                        .filter(|_| id.is_some()),
                );
                incident.alerts = Some(Alerts {
                    group: Arc::new(group.clone()),
                    assessment: Assessment::default(),
                });
            }
        }
        within(
            "bytes of one incident",
            incident.size_bytes(),
            incident.bytes_max(),
        )?;
        self.in_the_way_of(&incident)?
            .into_iter()
            .for_each(|id| self.drop_incident(id));
        let id = incident.id;
        self.store_noted(
            incident,
            verb,
            format!("{text}: {}", first.title),
            EntryFacts::default(),
            ctx,
        );
        self.incidents.triage.revision += 1;
        Ok(id)
    }

    pub(super) fn detach(
        &mut self,
        id: IncidentId,
        run: RunId,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let person = acting_person(ctx)?;
        let mut incident = self.incident_in_queue_of(Some(&person), id)?.clone();
        self.view_of(&person).check_run(run)?;
        let at = incident.runs.iter().position(|own| *own == run);
        incident
            .runs
            .remove(at.ok_or_else(|| not_found("run", &format!("{run} in {id}")))?);
        incident.attached.remove(&run);
        incident.triggered.insert(run);
        self.store_noted(
            incident,
            "incident.detach",
            format!("detached: {run}"),
            EntryFacts::default(),
            ctx,
        );
        self.forget_records(&[run]);
        Ok(())
    }
}

impl Incident {
    /// The graver priority and severity win, because nobody chose the milder ones for the other incident's alerts.
    fn take_worst_of(&mut self, other: &Incident) {
        let (priority, severity) = (
            self.urgency().cmp(&other.urgency()),
            other.severity.cmp(&self.severity),
        );
        for (field, theirs) in [(Field::Priority, priority), (Field::Severity, severity)] {
            if theirs.is_gt() {
                self.chosen.remove(&field);
            }
            self.chosen
                .extend(other.chosen.get(&field).filter(|_| theirs.is_ge()));
        }
        if priority.is_gt() {
            self.priority = Some(other.effective_priority());
        }
        self.severity = self.severity.max(other.severity);
        let has_never_called = self.attention.is_none() && other.acknowledged_by().is_none();
        if other.alerts.is_some() && (other.is_unheard() || has_never_called) {
            self.attention.get_or_insert_default().call_with_news();
        }
    }

    /// The rule below [`SILENCE_LEVEL`]: a chosen value wins over one of triage. Between equals, the graver one wins.
    fn take_choices_of(&mut self, other: &Incident) {
        let [severity, priority] = [Field::Severity, Field::Priority]
            .map(|field| other.chosen.contains(&field).cmp(&self.chosen.contains(&field)));
        if priority.then(self.urgency().cmp(&other.urgency())).is_gt() {
            self.priority = Some(other.effective_priority());
        }
        if severity.then(other.severity.cmp(&self.severity)).is_gt() {
            self.severity = other.severity;
        }
        self.chosen
            .extend(other.chosen.iter().filter(|field| **field != Field::Title));
    }

    /// Takes all of the other incident but its priority and severity.
    fn absorb(&mut self, other: &Incident) {
        self.chosen.extend(self.alerts.is_none().then_some(Field::Title));
        if other.chosen.contains(&Field::Title) && self.chosen.insert(Field::Title) {
            self.title.clone_from(&other.title);
        }
        self.owner = self.owner.take().or_else(|| other.owner.clone());
        if !other.key.is_empty() {
            self.adopt_key(&other.category, &other.key, &other.description);
        }
        match (&mut self.alerts, other.alerts.clone()) {
            (Some(ours), Some(theirs)) => {
                Arc::make_mut(&mut ours.group).absorb(Arc::unwrap_or_clone(theirs.group));
            }
            (None, theirs) => self.alerts = theirs,
            (Some(_), None) => {}
        }
        if let (Some(ours), Some(theirs)) = (&mut self.attention, &other.attention) {
            ours.raised_by.extend(theirs.raised_by.iter().cloned());
            // Nobody has seen the other one's alerts yet.
            if ours.acknowledged_by.is_some() && theirs.acknowledged_by.is_none() && other.alerts.is_some() {
                ours.call_again();
            }
        }
        let runs = Vec::from_iter(other.runs.iter().filter(|run| !self.runs.contains(run)));
        self.runs.extend(runs);
        self.attached.extend(&other.attached);
        self.triggered.extend(&other.triggered);
        self.calls.extend(&other.calls);
        self.hosts.extend(other.hosts.iter().cloned());
        self.playbooks.extend(other.playbooks.iter().cloned());
        self.evidence.extend(&other.evidence);
        self.attack.absorb(&other.attack);
        let tasks = Vec::from_iter(
            other
                .tasks
                .iter()
                .filter(|task| {
                    !self
                        .tasks
                        .iter()
                        .any(|own| own.text == task.text && own.done_by == task.done_by)
                })
                .cloned(),
        );
        self.tasks.extend(tasks);
        let observables = IncidentChange {
            observables: other.observables.clone(),
            ..IncidentChange::default()
        };
        self.extend_lists(&observables, &mut Vec::new());
        let description =
            (self.description != other.description && !other.description.is_empty()).then(|| TimelineEntry {
                text: format!("description: {}", other.description),
                facts: other.timeline[0].facts.as_ref().map(|_| EntryFacts::default()),
                ..other.timeline[0].clone()
            });
        let entries = other.timeline.iter().cloned().chain(description);
        self.timeline.extend(entries.map(|entry| TimelineEntry {
            text: format!("in {}: {}", other.id, entry.text),
            facts: entry.facts.map(|facts| EntryFacts {
                kind: EntryKind::Updated,
                ..facts
            }),
            ..entry
        }));
    }

    /// An incident of triage takes the key of its first playbook, so that later runs with that key join it.
    pub(super) fn adopt_key(&mut self, category: &str, key: &str, description: &str) {
        if self.alerts.is_some() && self.key.is_empty() && self.opener.is_none() {
            (self.category, self.key, self.description) =
                (category.to_owned(), key.to_owned(), description.to_owned());
        }
    }
}
