//! Applies the commands of triage. It records the leader's scores, and computes none.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;
use triage::{Assessment, CRITICAL, Change, Group, Row};
use values::first_bytes;

use super::{EntryKind, Incident};
use crate::command::incidents::{IncidentId, Severity};
use crate::command::triage::{TriageCommand, TriageDecision};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::RunId;
use crate::level::{OUTBREAK_LEVEL, SILENCE_LEVEL};
use crate::limits::{MESSAGE_BYTES_MAX, OUTBREAK_RUNS};
use crate::state::people::access::check_not_person;
use crate::state::{ApplyContext, State};

/// The runs that one entry of the timeline names.
const NAMED_RUNS_MAX: usize = 3;

/// The alerts of an incident. The events themselves are in the event store.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Alerts {
    /// Each change of an incident copies it, and an outbreak has thousands of rows and of changes.
    pub group: Arc<Group>,
    /// After a person's merge or split, it is out of date until the leader's next decision.
    pub assessment: Assessment,
}

/// A field of an incident that triage sets unless somebody has chosen it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Field {
    Title,
    Severity,
    Priority,
}

impl State {
    pub(super) fn apply_triage(
        &mut self,
        command: &TriageCommand,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if !command.is_by_person() {
            check_not_person(ctx)?;
        }
        match command {
            TriageCommand::Decide(decision) => {
                self.all_or_nothing(|state| state.decide_triage(decision, ctx))?;
            }
            TriageCommand::Stalled(why) => {
                self.incidents.triage.stalled = Some(first_bytes(why, MESSAGE_BYTES_MAX).to_owned());
            }
            TriageCommand::Announced(id, number) => self.note_announced(*id, *number),
            TriageCommand::Told {
                incident,
                call,
                to,
                error,
            } => self.note_told(*incident, *call, to, error.as_deref(), ctx),
            TriageCommand::Configure(change) => return self.configure_triage(change, ctx),
            TriageCommand::Mute(new) => return self.add_mute(new, ctx),
            TriageCommand::Unmute(id) => self.end_mute(*id, ctx)?,
            TriageCommand::Acknowledge(id) => self.acknowledge(*id, ctx)?,
            TriageCommand::Merge(into, others) => {
                self.all_or_nothing(|state| state.merge_by_hand(*into, others, ctx))?;
            }
            TriageCommand::Split(id, selector) => {
                return self.split(*id, selector, ctx).map(Reply::IncidentOpened);
            }
            TriageCommand::Attach(id, group) => {
                return self.attach_alerts(*id, group, ctx).map(Reply::IncidentOpened);
            }
            TriageCommand::Detach(id, run) => self.detach(*id, *run, ctx)?,
        }
        Ok(Reply::Done)
    }

    /// Adds a run that an incident's event has triggered to that incident.
    pub(in crate::state) fn join_announced_incident(&mut self, run: RunId, ctx: &ApplyContext<'_>) {
        let named = self
            .run(&run)
            .and_then(|run| triage::incident_of_event(&run.event)?.parse().ok());
        if let Some(id) = named.filter(|_| self.triage().settings.is_on) {
            self.join_triggered(self.incidents.resolve(id), &[run], ctx);
        }
    }

    fn all_or_nothing(
        &mut self,
        change: impl FnOnce(&mut State) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let before = self.clone();
        change(self).inspect_err(|_| *self = before)
    }

    fn decide_triage(&mut self, decision: &TriageDecision, ctx: &ApplyContext<'_>) -> Result<(), Refusal> {
        if decision.revision != self.triage().revision {
            return Err(Refusal::Stale);
        }
        for change in &decision.changes {
            let mut runs = decision
                .runs
                .iter()
                .filter(|(_, group)| *group == change.group.id);
            let of_playbook = runs.find_map(|(run, _)| self.opened_by_playbook(*run));
            self.change_alerts(change, of_playbook, ctx)?;
        }
        let together = if self.feature_level() >= OUTBREAK_LEVEL {
            OUTBREAK_RUNS
        } else {
            1
        };
        let by_group = decision.runs.chunk_by(|one, next| one.1 == next.1);
        for some in by_group.flat_map(|all| all.chunks(together)) {
            let id = self.incidents.with_group(some[0].1).ok_or(Refusal::Stale)?;
            let runs = Vec::from_iter(some.iter().map(|(run, _)| *run));
            self.join_triggered(id, &runs, ctx);
            for run in runs {
                let has_room = |id| self.incidents.get(id).is_some_and(Incident::has_room_to_join);
                if let Some(other) = self
                    .opened_by_playbook(run)
                    .filter(|other| has_room(id) && has_room(*other))
                {
                    self.merge(id, other, ctx);
                }
            }
        }
        if decision.missed_blocks > 0 {
            self.incidents.triage.missed_at = Some(self.now);
            self.record(
                ctx,
                "triage.miss",
                String::new(),
                &json!({"blocks": decision.missed_blocks}),
            );
        }
        let triage = &mut self.incidents.triage;
        for (id, count) in &decision.muted {
            if let Some(mute) = triage.mutes.get_mut(id) {
                mute.hidden += count;
            }
        }
        (triage.position, triage.revision, triage.stalled) = (decision.position, decision.revision + 1, None);
        Ok(())
    }

    /// The open incident that a run's `incident.open` has made or joined before triage had one.
    fn opened_by_playbook(&self, run: RunId) -> Option<IncidentId> {
        let mut all = self.incidents.of_run(run);
        let own = all.find(|one| one.closure.is_none() && one.alerts.is_none() && one.opener.is_none());
        own.map(|incident| incident.id)
    }

    fn change_alerts(
        &mut self,
        change: &Change,
        of_playbook: Option<IncidentId>,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let known = change
            .continues
            .iter()
            .map(|group| self.incidents.with_group(*group));
        let mut known = known.collect::<Option<BTreeSet<_>>>().ok_or(Refusal::Stale)?;
        let id = known
            .pop_first()
            .or(of_playbook)
            .unwrap_or(self.incidents.next_id());
        known.into_iter().for_each(|other| self.merge(id, other, ctx));
        let (mut incident, verb, kind, mut parts) = match self.incidents.get(id) {
            Some(known) => (known.clone(), "incident.update", EntryKind::Updated, Vec::new()),
            None => {
                let title = change.assessment.title.clone();
                let opened = format!("opened: {title}");
                (
                    Incident {
                        id,
                        title,
                        opened_at: self.now,
                        ..Incident::default()
                    },
                    "incident.open",
                    EntryKind::Opened,
                    vec![opened],
                )
            }
        };
        if self.feature_level() >= SILENCE_LEVEL {
            incident.end_outdated_silence(change, &mut parts);
        }
        incident.take_change(change, &mut parts);
        self.in_the_way_of(&incident)?
            .into_iter()
            .for_each(|id| self.drop_incident(id));
        self.store_noted(incident, verb, parts.join("; "), kind.into(), ctx);
        Ok(())
    }

    pub(in crate::state) fn join_triggered(
        &mut self,
        id: IncidentId,
        runs: &[RunId],
        ctx: &ApplyContext<'_>,
    ) {
        let Some(mut incident) = self
            .incidents
            .get(id)
            .filter(|one| one.has_room_to_join())
            .cloned()
        else {
            return;
        };
        let (before, mut named) = (incident.triggered.len(), Vec::new());
        for run in runs.iter().filter_map(|id| self.run(id)) {
            if !incident.triggered.insert(run.id) {
                continue;
            }
            incident.attached.insert(run.id);
            if !incident.runs.contains(&run.id) {
                named.push(format!("{} ({})", run.id, run.manifest().playbook));
                incident.runs.push(run.id);
            }
        }
        let text = match named.len() {
            _ if incident.triggered.len() == before => return,
            0 => String::new(),
            1..=NAMED_RUNS_MAX => format!("attached: {}", named.join(", ")),
            all => format!(
                "attached: {} and {} more",
                named[..NAMED_RUNS_MAX].join(", "),
                all - NAMED_RUNS_MAX
            ),
        };
        self.store_noted(
            incident,
            "incident.attach",
            text,
            EntryKind::RunsAttached.into(),
            ctx,
        );
    }
}

impl Incident {
    /// Whoever lowered the priority or the severity judged the alerts of that moment. The choice ends when a critical
    /// rule fires on a further subject, or when triage's own priority rises. Call this before [`Incident::take_change`].
    fn end_outdated_silence(&mut self, change: &Change, parts: &mut Vec<String>) {
        let is_known = |row: &Row| {
            self.rows().iter().any(|known| {
                // A row that counts many subjects does not say whether its next alert is about a further one.
                known.id == row.id
                    && known.severity >= CRITICAL
                    && (!row.has_others || known.count == row.count)
            })
        };
        let mut critical = change.group.rows.iter().filter(|row| row.severity >= CRITICAL);
        let has_new_critical = critical.any(|row| !is_known(row));
        let new = &change.assessment;
        let has_risen = (self.alerts.as_ref()).is_some_and(|old| new.priority < old.assessment.priority);
        if (has_new_critical || has_risen)
            && new.priority < self.effective_priority()
            && self.chosen.remove(&Field::Priority)
        {
            parts.push(format!(
                "the chosen priority {} does not cover the new alerts",
                self.effective_priority()
            ));
        }
        if has_new_critical && severity_of(new.severity) > self.severity {
            self.chosen.remove(&Field::Severity);
        }
        // An incident that was opened while triage was off has never called anybody.
        if has_new_critical && !self.timeline.is_empty() {
            self.attention.get_or_insert_default();
        }
    }

    /// Adds to `parts` what people should see in the timeline.
    fn take_change(&mut self, change: &Change, parts: &mut Vec<String>) {
        let (new, was_opened_otherwise) = (
            &change.assessment,
            self.alerts.is_none() && !self.calls.is_empty(),
        );
        self.chosen.extend(was_opened_otherwise.then_some(Field::Title));
        let alerts = self.alerts.get_or_insert_default();
        let is_known = |rule: &triage::Rule| {
            alerts
                .group
                .rows
                .iter()
                .any(|row| row.severity >= CRITICAL && row.rule == *rule)
        };
        let critical = change
            .group
            .rows
            .iter()
            .find(|row| row.severity >= CRITICAL && !is_known(&row.rule));
        if let (Some(row), Some(attention)) = (critical, &mut self.attention) {
            attention.call_with_news();
            parts.push(format!("critical alert: {}", row.title));
        }
        let group = Arc::make_mut(&mut alerts.group);
        group.id = change.group.id;
        group.put(change.group.rows.iter().cloned());
        let old = std::mem::replace(&mut alerts.assessment, new.clone());
        if old.score != new.score {
            parts.push(format!("score {}", new.score));
        }
        if !self.chosen.contains(&Field::Title) {
            self.title.clone_from(&new.title);
        }
        if self.key.is_empty() && self.opener.is_none() {
            self.category.clone_from(&new.category);
        }
        // A playbook may have raised these. They fall only with the score, after a split.
        let may_fall = new.score < old.score || (old.priority.is_empty() && !was_opened_otherwise);
        let severity = severity_of(new.severity);
        if !self.chosen.contains(&Field::Severity) && (may_fall || severity > self.severity) {
            self.severity = severity;
        }
        let differs = |own: &String| new.priority < *own || (may_fall && new.priority > *own);
        if !self.chosen.contains(&Field::Priority) && self.priority.as_ref().is_none_or(differs) {
            self.priority = Some(new.priority.clone());
            parts.push(format!("priority {}", new.priority));
        }
    }
}

fn severity_of(id: u8) -> Severity {
    match id {
        1 => Severity::Informational,
        2 => Severity::Low,
        4 => Severity::High,
        5 => Severity::Critical,
        6 => Severity::Fatal,
        _ => Severity::Medium,
    }
}
