//! Applies the commands about incidents. Each changes a copy, so a refusal leaves the incident as it was.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::{Value, json};
use sha2::Digest as _;
use values::first_bytes;

use super::decisions::Field;
use super::{EntryFacts, EntryKind, Incident, Mirror, count_verdict};
use crate::command::Kept;
use crate::command::StartRun;
use crate::command::incidents::{IncidentChange, IncidentCommand, IncidentId, NewIncident, OpenIncident};
use crate::command::mirrors::MIRRORS_LEVEL;
use crate::command::triage::TRIAGE_LEVEL;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::{Digest, RunId, TaskKey};
use crate::level::{OUTBREAK_LEVEL, OWN_TASKS_LEVEL, SILENCE_LEVEL};
use crate::limits::{INCIDENT_RUNS_MAX, INCIDENTS_BYTES_MAX, MESSAGE_BYTES_MAX, OUTBREAK_RUNS};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::access::{acting_person, check_reason};
use crate::state::{ApplyContext, State};

impl State {
    pub(in crate::state) fn apply_incident(
        &mut self,
        command: &IncidentCommand,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        match command {
            IncidentCommand::Triage(command) => return self.apply_triage(command, ctx),
            IncidentCommand::Attack(id, command) => self.apply_attack(*id, command, ctx)?,
            IncidentCommand::Notice(command) => self.apply_notice(command, ctx)?,
            IncidentCommand::Open(open) => self.open_incident(open, ctx)?,
            IncidentCommand::Update(id, task, change) => self.update_incident(*id, *task, change, ctx)?,
            IncidentCommand::Create(new) => return self.create_incident(new, ctx).map(Reply::IncidentOpened),
            IncidentCommand::Attach(id, runs) => self.attach_runs(*id, runs, ctx)?,
            IncidentCommand::Change(id, change) => self.change_by_person(*id, change, ctx)?,
            IncidentCommand::Reopen(id, reason) => self.reopen_incident(*id, reason, ctx)?,
            IncidentCommand::Mirror(id, target, command) => self.apply_mirror(*id, target, command, ctx)?,
            IncidentCommand::Mirrored(id, ticket) => self.change_first_ticket(*id, |mirror| {
                // The first ticket stays, and a late answer never moves it back.
                let known = mirror.copy.get_or_insert_with(|| ticket.clone());
                if known.id == ticket.id {
                    known.entries = known.entries.max(ticket.entries);
                }
                mirror.error = None;
            }),
            IncidentCommand::MirrorFailed(id, why) => {
                self.change_first_ticket(*id, |mirror| {
                    mirror.error = Some(first_bytes(why, MESSAGE_BYTES_MAX).to_owned());
                });
            }
            IncidentCommand::Recorded(run, record) => {
                let is_newer = self
                    .incidents
                    .record_of(*run)
                    .is_none_or(|old| old.revision < record.revision);
                if is_newer && self.belongs_to_incident(*run) {
                    self.incidents.records.insert(*run, *record);
                    self.holds.extend(Kept::Run(*run), Kept::File(record.sha256));
                }
                self.note_unrecorded(&BTreeSet::from([*run]));
            }
        }
        Ok(Reply::Done)
    }

    pub(super) fn change_by_person(
        &mut self,
        id: IncidentId,
        change: &IncidentChange,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let incident = self
            .incident_in_queue_of(ctx.actor.person().as_deref(), id)?
            .clone();
        self.commit_incident(incident, Cause::Person, change, ctx)?;
        if change.verdict.is_some() {
            self.learn_from_verdict(id, ctx);
        }
        Ok(())
    }

    /// Whoever reopens an incident has seen it, so nobody is paged.
    fn reopen_incident(
        &mut self,
        id: IncidentId,
        reason: &str,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let person = acting_person(ctx)?;
        check_reason(reason)?;
        let mut incident = self.incident_in_queue_of(Some(&person), id)?.clone();
        incident.check_not_drill()?;
        if incident.closure.take().is_none() {
            return Err(Refusal::State(format!("{} is open already", incident.id)));
        }
        let attention = incident.attention.get_or_insert_default();
        attention.news.clear();
        attention.acknowledged_by = Some(person);
        self.incidents.triage.revision += 1;
        let text = format!("reopened: {reason}");
        self.store_noted(incident, "incident.reopen", text, EntryFacts::default(), ctx);
        Ok(())
    }

    fn open_incident(&mut self, open: &OpenIncident, ctx: &ApplyContext<'_>) -> Result<(), Refusal> {
        if self.incidents.opened_by(open).is_some() {
            return Ok(());
        }
        let run = open.task.run;
        let playbook = self.known_run(run)?.manifest().playbook.clone();
        let person = self.scoped_requester(run);
        let joinable = |known: &&Incident| {
            known.has_room_to_join() && self.incident_in_queue_of(person, known.id).is_ok()
        };
        let attached_to = self.line_of(run).into_iter().flat_map(|run| {
            let all = self.incidents.of_run(run);
            all.filter(move |known| known.closure.is_none() && known.attached.contains(&run))
        });
        let with_key = self.incidents.open_with(&open.category, &open.key);
        let known = attached_to.chain(with_key).find(joinable);
        let mut change = open.details.clone();
        let (mut incident, cause) = match known {
            Some(known) => {
                change.severity.take_if(|new| *new < known.severity);
                change
                    .priority
                    .take_if(|new| known.priority.as_ref().is_some_and(|old| *old < *new));
                change.owner.take_if(|_| known.owner.is_some());
                change
                    .severity
                    .take_if(|_| known.alerts.is_some() && known.chosen.contains(&Field::Severity));
                change
                    .priority
                    .take_if(|_| known.alerts.is_some() && known.chosen.contains(&Field::Priority));
                (known.clone(), Cause::Join(run, &open.title))
            }
            None => {
                let incident = Incident {
                    id: self.incidents.next_id(),
                    title: open.title.clone(),
                    category: open.category.clone(),
                    key: open.key.clone(),
                    description: open.description.clone(),
                    finding: open.finding.clone(),
                    opened_at: self.now,
                    ..Incident::default()
                };
                (incident, Cause::Open(run))
            }
        };
        incident.playbooks.insert(playbook);
        incident.adopt_key(&open.category, &open.key, &open.description);
        incident.add_call(run, fingerprint(open))?;
        self.commit_incident(incident, cause, &change, ctx)
    }

    fn create_incident(&mut self, new: &NewIncident, ctx: &ApplyContext<'_>) -> Result<IncidentId, Refusal> {
        let opener = ctx.actor.person();
        for host in &new.hosts {
            if let Some(person) = &opener {
                self.view_of(person).check_host(host)?;
            }
            self.agent(host)
                .ok_or_else(|| not_found("agent", host.as_str()))?;
        }
        let id = self.incidents.next_id();
        let incident = Incident {
            id,
            title: new.title.clone(),
            category: new.category.clone(),
            description: new.description.clone(),
            opened_at: self.now,
            opener,
            hosts: new.hosts.clone(),
            calls: vec![fingerprint(new)],
            ..Incident::default()
        };
        self.commit_incident(incident, Cause::Create, &new.details, ctx)?;
        Ok(id)
    }

    fn attach_runs(&mut self, id: IncidentId, runs: &[RunId], ctx: &ApplyContext<'_>) -> Result<(), Refusal> {
        within("runs of one incident", runs.len(), INCIDENT_RUNS_MAX)?;
        let person = ctx.actor.person();
        let incident = self.incident_in_queue_of(person.as_deref(), id)?;
        let mut members = self.ids_with_descendants(&incident.runs);
        let mut new = Vec::new();
        for &run in runs {
            if let Some(person) = &person {
                self.view_of(person).check_run(run)?;
            }
            let playbook = self.known_run(run)?.manifest().playbook.as_str();
            new.extend(members.insert(run).then_some((run, playbook)));
        }
        let prepared = self.prepare_attachment(incident, &new, ctx)?;
        self.store_incident(prepared, ctx);
        Ok(())
    }

    /// Checks that a run can start in an incident. Storing the result cannot fail, so both happen or neither.
    pub(in crate::state) fn prepare_start_in(
        &self,
        id: IncidentId,
        start: &StartRun,
        ctx: &ApplyContext<'_>,
    ) -> Result<Prepared, Refusal> {
        let incident = self.incident_in_queue_of(ctx.actor.person().as_deref(), id)?;
        self.prepare_attachment(incident, &[(start.run, &self.manifest_of(start)?.playbook)], ctx)
    }

    fn prepare_attachment(
        &self,
        incident: &Incident,
        runs: &[(RunId, &str)],
        ctx: &ApplyContext<'_>,
    ) -> Result<Prepared, Refusal> {
        let mut incident = incident.clone();
        for (run, _) in runs {
            incident.add_run(*run)?;
            incident.attached.insert(*run);
        }
        self.prepare_incident(incident, Cause::Attach(runs), &IncidentChange::default(), ctx)
    }

    fn update_incident(
        &mut self,
        id: IncidentId,
        task: TaskKey,
        change: &IncidentChange,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let (id, run) = (self.incidents.resolve(id), self.known_run(task.run)?.id);
        let incident = match self.incidents.of_run(run).find(|own| own.id == id) {
            Some(own) => own,
            None => self.incident_for(self.scoped_requester(run), id)?,
        };
        let call = fingerprint(&(task, change));
        if incident.calls.contains(&call) {
            return Ok(());
        }
        let mut incident = incident.clone();
        incident.add_call(run, call)?;
        let mut change = change.clone();
        // A run that one alert has triggered knows nothing of the others.
        let is_of_one_alert = |run: RunId| {
            incident.triggered.contains(&run)
                && self
                    .run(&run)
                    .is_some_and(|run| triage::incident_of_event(&run.event).is_none())
        };
        let knows_a_part = incident.rows().len() > 1 && self.line_of(run).into_iter().any(is_of_one_alert);
        if knows_a_part && self.feature_level() >= SILENCE_LEVEL {
            change.severity.take_if(|new| *new < incident.severity);
            change
                .priority
                .take_if(|new| *new > incident.effective_priority());
        }
        if knows_a_part && let Some(verdict) = change.verdict.take() {
            let reason = change.note.map_or(String::new(), |note| format!(" ({note})"));
            change.note = Some(format!(
                "this run's verdict is {}{reason}; other alerts keep the incident open",
                verdict.as_str()
            ));
        }
        self.commit_incident(incident, Cause::Update(run), &change, ctx)
    }

    /// Applies a change to the copy of an incident, stores the copy, and audits the change.
    fn commit_incident(
        &mut self,
        incident: Incident,
        cause: Cause<'_>,
        change: &IncidentChange,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        let prepared = self.prepare_incident(incident, cause, change, ctx)?;
        self.store_incident(prepared, ctx);
        Ok(())
    }

    fn prepare_incident(
        &self,
        mut incident: Incident,
        cause: Cause<'_>,
        change: &IncidentChange,
        ctx: &ApplyContext<'_>,
    ) -> Result<Prepared, Refusal> {
        let change_verb = if change.verdict.is_some() {
            "incident.close"
        } else {
            "incident.update"
        };
        let opened = || Some(format!("opened: {}", incident.title));
        let (verb, run, headline) = match cause {
            Cause::Open(run) => ("incident.open", Some(run), opened()),
            Cause::Create => ("incident.open", None, opened()),
            Cause::Attach(runs) => {
                let named = runs.iter().map(|(run, playbook)| format!("{run} ({playbook})"));
                let named = Vec::from_iter(named).join(", ");
                (
                    "incident.attach",
                    None,
                    (!runs.is_empty()).then(|| format!("attached: {named}")),
                )
            }
            // The timeline of an outbreak has these runs already, and each entry becomes a comment on its ticket.
            Cause::Join(run, _) if incident.is_outbreak && incident.triggered.contains(&run) => {
                ("incident.join", Some(run), None)
            }
            Cause::Join(run, title) => ("incident.join", Some(run), Some(format!("joined: {title}"))),
            Cause::Update(run) => (change_verb, Some(run), None),
            Cause::Person => (change_verb, None, None),
        };
        let person = ctx.actor.person();
        self.check_attachments(change, person.as_deref().or_else(|| self.scoped_requester(run?)))?;
        let by = run.map_or_else(|| ctx.actor.to_string(), |run| format!("run/{run}"));
        if self.feature_level() >= TRIAGE_LEVEL
            && matches!(cause, Cause::Create | Cause::Person | Cause::Update(_))
        {
            incident
                .chosen
                .extend(change.title.as_ref().map(|_| Field::Title));
            incident.chosen.extend(change.severity.map(|_| Field::Severity));
            incident
                .chosen
                .extend(change.priority.as_ref().map(|_| Field::Priority));
        }
        let closes = incident.closure.is_none() && change.verdict.is_some();
        let (observables_before, tasks_before) = (incident.observables.len(), incident.tasks.len());
        let takes_further_ticket = incident.first_ticket.is_some() && self.feature_level() >= MIRRORS_LEVEL;
        let further_ticket = takes_further_ticket.then(|| incident.request_ticket(change));
        let parts: Vec<_> = headline
            .into_iter()
            .chain(further_ticket.flatten())
            .chain(incident.apply(change, &by, self.now)?)
            .collect();
        if self.stores_facts() {
            incident.set_author_of_tasks(tasks_before, &by);
        }
        let parts_besides_note = parts.len() - usize::from(change.note.is_some());
        let facts = EntryFacts {
            kind: match cause {
                Cause::Open(_) | Cause::Create => EntryKind::Opened,
                Cause::Attach(_) => EntryKind::RunsAttached,
                _ if parts_besides_note == 0 => EntryKind::Noted,
                _ if closes && parts_besides_note == 1 => EntryKind::Closed,
                _ => EntryKind::Updated,
            },
            note_bytes: change.note.as_ref().map(String::len),
            adds_observables: incident.observables.len() > observables_before,
            quotes_tasks: !change.tasks.is_empty() || !change.done.is_empty(),
            quotes_only_own_tasks: self.feature_level() >= OWN_TASKS_LEVEL
                && !change.tasks.is_empty()
                && change.done.is_empty(),
            quotes_story: false,
            origin: None,
        };
        let text = parts.join("; ");
        let detail =
            (!text.is_empty()).then(|| json!({"by": by, "change": first_bytes(&text, MESSAGE_BYTES_MAX)}));
        if detail.is_some() {
            incident.timeline.push(self.new_entry(by, text, facts));
        }
        // Closing is the way to make room, so no limit may prevent it. It happens once to an incident.
        let mut dropped = Vec::new();
        if !closes {
            within(
                "bytes of one incident",
                incident.size_bytes(),
                incident.bytes_max(),
            )?;
            dropped = self.in_the_way_of(&incident)?;
        }
        let runs = match cause {
            Cause::Attach(runs) => runs.iter().map(|(run, _)| *run).collect(),
            _ => Vec::from_iter(run),
        };
        Ok(Prepared {
            incident,
            record: detail.map(|detail| (verb, detail)),
            dropped,
            runs,
            cause: run,
        })
    }

    /// Stores an incident with an entry in its timeline and in the audit. An empty text gives neither.
    pub(super) fn store_noted(
        &mut self,
        incident: Incident,
        verb: &'static str,
        text: String,
        facts: EntryFacts,
        ctx: &ApplyContext<'_>,
    ) {
        self.store_noted_by(author(ctx), incident, verb, text, facts, ctx);
    }

    pub(super) fn store_noted_by(
        &mut self,
        by: String,
        mut incident: Incident,
        verb: &'static str,
        text: String,
        facts: EntryFacts,
        ctx: &ApplyContext<'_>,
    ) {
        let record = (!text.is_empty()).then(|| {
            (
                verb,
                json!({"by": by, "change": first_bytes(&text, MESSAGE_BYTES_MAX)}),
            )
        });
        incident
            .timeline
            .extend(record.is_some().then_some(self.new_entry(by, text, facts)));
        let runs_before = self.incidents.get(incident.id).map_or(0, |old| old.runs.len());
        let runs = incident.runs.iter().skip(runs_before).copied().collect();
        self.store_incident(
            Prepared {
                incident,
                record,
                dropped: Vec::new(),
                runs,
                cause: None,
            },
            ctx,
        );
    }

    pub(in crate::state) fn store_incident(&mut self, mut prepared: Prepared, ctx: &ApplyContext<'_>) {
        prepared.incident.is_outbreak |=
            prepared.incident.runs.len() >= OUTBREAK_RUNS && self.feature_level() >= OUTBREAK_LEVEL;
        if self.incidents.get(prepared.incident.id).is_none() && prepared.incident.drill.is_none() {
            for target in &self.triage().settings.mirrors {
                prepared.incident.add_mirror(target);
            }
        }
        self.draw_attention(&mut prepared.incident, ctx);
        if prepared.incident.closure.is_some() && prepared.incident.alerts.is_some() {
            self.incidents.triage.revision += 1;
        }
        prepared.dropped.into_iter().for_each(|id| self.drop_incident(id));
        if let Some((verb, detail)) = prepared.record {
            self.record(ctx, verb, prepared.incident.id.to_string(), &detail);
            self.fire_incident_changed(&prepared.incident, prepared.cause, ctx.actor.person());
        }
        let id = prepared.incident.id;
        self.incidents.put(prepared.incident);
        self.cover_incident(id);
        self.note_unrecorded(&self.ids_with_descendants(&prepared.runs));
    }

    fn check_attachments(&self, change: &IncidentChange, person: Option<&str>) -> Result<(), Refusal> {
        for sha256 in &change.evidence {
            person.map_or(Ok(()), |person| self.view_of(person).check_evidence(sha256))?;
        }
        let missing = change
            .evidence
            .iter()
            .filter(|sha256| self.file(sha256).is_none());
        missing
            .min()
            .map_or(Ok(()), |first| Err(not_found("evidence", &first.to_string())))
    }

    /// The oldest closed incidents that must leave for this one to fit. An open or watched one is never dropped.
    pub(super) fn in_the_way_of(&self, incident: &Incident) -> Result<Vec<IncidentId>, Refusal> {
        let size_of = |id| self.incidents.get(id).map_or(0, Incident::size_bytes);
        let mut total = self.incidents.index.size_bytes + incident.size_bytes() - size_of(incident.id);
        let mut closed = self.incidents.index.closed.iter().filter(|id| {
            **id != incident.id
                && self
                    .incidents
                    .get(**id)
                    .is_none_or(|one| one.watch(self.now).is_none())
        });
        let mut oldest = Vec::new();
        while total > INCIDENTS_BYTES_MAX
            && let Some(&id) = closed.next()
        {
            total -= size_of(id);
            oldest.push(id);
        }
        within(
            "bytes of open incidents (make room with `cordon incident close`)",
            total,
            INCIDENTS_BYTES_MAX,
        )?;
        Ok(oldest)
    }

    pub(super) fn drop_incident(&mut self, id: IncidentId) {
        let Some(incident) = self.incidents.take(id) else {
            return;
        };
        count_verdict(&mut self.incidents.dropped, &incident);
        self.forget_records(&incident.runs);
    }

    /// Forgets the records of those runs that no longer belong to an incident.
    pub(super) fn forget_records(&mut self, runs: &[RunId]) {
        for run in self.ids_with_descendants(runs) {
            if !self.belongs_to_incident(run) {
                self.incidents.records.remove(&run);
                self.incidents.unrecorded.remove(&run);
            }
        }
    }

    pub(in crate::state) fn ids_with_descendants(&self, runs: &[RunId]) -> BTreeSet<RunId> {
        self.with_descendants(runs).iter().map(|run| run.id).collect()
    }

    fn change_first_ticket(&mut self, id: IncidentId, change: impl FnOnce(&mut Mirror)) {
        let first = self
            .incidents
            .get(id)
            .and_then(|incident| incident.first_ticket.as_ref());
        if let Some(target) = first.map(Mirror::target) {
            self.change_mirror(id, &target, change);
        }
    }
}

/// Why an incident changes.
#[derive(Clone, Copy)]
enum Cause<'a> {
    Open(RunId),
    /// With the title that the run would have given a new incident.
    Join(RunId, &'a str),
    Update(RunId),
    Create,
    /// Each run with its playbook.
    Attach(&'a [(RunId, &'a str)]),
    Person,
}

/// A changed incident that has passed all checks.
pub(in crate::state) struct Prepared {
    /// The run that makes the change.
    cause: Option<RunId>,
    incident: Incident,
    /// The verb and the detail of the audit record. None: nothing has changed that people see.
    record: Option<(&'static str, Value)>,
    /// The closed incidents that must make room.
    dropped: Vec<IncidentId>,
    /// The runs that may be new to it.
    runs: Vec<RunId>,
}

/// Who gives a command of triage, for the timeline.
pub(super) fn author(ctx: &ApplyContext<'_>) -> String {
    ctx.actor
        .person()
        .map_or_else(|| "triage".to_owned(), |_| ctx.actor.to_string())
}

/// Identifies a call by its task and its content. A new leader or a retry repeats both. A step that runs again with
/// other parameters makes a new call.
pub(super) fn fingerprint(call: &impl Serialize) -> Digest {
    Digest(sha2::Sha256::digest(crate::codec::to_bytes(call)).into())
}
