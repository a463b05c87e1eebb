//! A report in the making: the sections about the incident itself, and the totals over its runs.

use std::collections::{BTreeMap, BTreeSet};

use engine::command::{Custody, SubmittedEvidence};
use engine::id::{AgentId, Digest, RunId};
use engine::state::incidents::Incident;
use engine::state::{Run, RunStatus, TaskStatus};
use engine::{State, Timestamp};
use playbook::manifest::TargetSource;
use serde_json::{Value, json};

use crate::changes::{self, Change, has_effect, is_containment};
use crate::record::FileRecord;
use crate::rows::{RunRows, keep_earliest, parsed};
use crate::section::{Section, Table};
use crate::story::Story;
use crate::{Overview, RunRecord, SUMMARY_NAMES_MAX, time};

/// The report of an incident. Call [`Report::add_run`] for each of [`Report::runs`], and then [`Report::finish`].
#[derive(Debug)]
pub struct Report {
    pub(crate) incident: Overview,
    pub(crate) finding: Value,
    pub(crate) hides_arguments: bool,
    attached: BTreeSet<Digest>,
    /// The traces, proposals and looks that have succeeded for an incident with a story.
    inquiries: BTreeSet<RunId>,
    pub(crate) tables: [Table; Section::ALL.len()],
    pub(crate) totals: Totals,
    pub(crate) story: Story,
    /// The events that started the runs, one in each row. JSON has them with their runs.
    pub(crate) events: Table,
}

/// What is summed up over all runs.
#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub runs: usize,
    pub detected_at: Option<Timestamp>,
    pub contained_at: Option<Timestamp>,
    /// `contained_at` is that of a run outside the incident.
    pub is_contained_by_others: bool,
    /// When the offered runs contained one of the incident's hosts.
    pub contained_by_others_at: BTreeSet<Timestamp>,
    pub changes: Vec<Change>,
    /// The start and the end of each wait for people.
    pub waits: Vec<(Timestamp, Timestamp)>,
    /// The incident's runs that the cluster no longer has.
    pub lost_runs: usize,
    pub tasks: u64,
    pub tasks_succeeded: u64,
    /// The number of tasks that succeeded, by action.
    pub done: BTreeMap<String, u64>,
    pub undone: BTreeMap<String, u64>,
    /// The steps of each host with their outcomes, in words.
    pub hosts: BTreeMap<AgentId, Vec<String>>,
    /// Hashes in events, inputs and the outputs of calls. Some of them name submitted files.
    pub hashes: BTreeSet<Digest>,
}

impl Report {
    /// For the caller to add the story, which is evidence.
    pub fn attack_mut(&mut self) -> &mut crate::Attack {
        &mut self.incident.attack
    }

    /// Begins the report with the incident's own data, as `reader` may see it.
    pub fn new(state: &State, incident: &Incident, reader: Option<&str>) -> Report {
        let overview = Overview::of(state, incident, reader);
        let mut tables: [Table; Section::ALL.len()] = Default::default();
        let mut push = |section: Section, row| tables[section as usize].push(row);
        for seen in &overview.observables {
            push(
                Section::Observables,
                json!({"type": seen.kind, "value": seen.value, "name": seen.name}),
            );
        }
        for run in &overview.offered {
            push(Section::Offered, json!(run));
        }
        for task in &overview.tasks {
            let status = if task.done_by.is_some() { "done" } else { "open" };
            push(
                Section::Tasks,
                json!({"number": task.number, "text": task.text, "status": status, "done_by": task.done_by}),
            );
            if task.done_by.is_none() {
                push(
                    Section::OpenItems,
                    open_item(
                        None,
                        None,
                        Value::Null,
                        &format!("to-do {} is open: {}", task.number, task.text),
                    ),
                );
            }
        }
        let lost_runs = Vec::from_iter(incident.runs.iter().filter(|run| state.run(run).is_none()));
        for run in &lost_runs {
            let line = format!("run {run} is not in this report: it was deleted, or lost from the archive");
            push(Section::OpenItems, open_item(None, None, Value::Null, &line));
        }
        for line in &overview.unreviewed {
            push(Section::OpenItems, open_item(None, None, Value::Null, line));
        }
        if let Some(why) = &overview.ticket_error {
            push(
                Section::OpenItems,
                open_item(
                    None,
                    None,
                    Value::Null,
                    &format!("the ticket is not up to date: {why}"),
                ),
            );
        }
        let numbers: BTreeMap<String, usize> = overview
            .runs
            .iter()
            .map(|run| format!("run/{}", run.id))
            .zip(1..)
            .collect();
        for entry in &overview.timeline {
            let run = numbers.get(&entry.by).copied();
            let by = run.is_none().then_some(entry.by.as_str());
            push(
                Section::Timeline,
                timeline_entry(
                    Timestamp(entry.at_ms),
                    run,
                    by,
                    &format!("{} {}", overview.id, entry.text),
                ),
            );
        }
        tables[Section::Offered as usize].omitted += overview.offered_total - overview.offered.len();
        let (finding, mut story, mut events) =
            (parsed(&incident.finding), Story::default(), Table::default());
        if !finding.is_null() {
            story.add_event(&finding);
            events.push(json!({"run": null, "event": finding}));
        }
        Report {
            incident: overview,
            finding,
            hides_arguments: false,
            story,
            events,
            attached: incident.evidence.clone(),
            inquiries: (state.with_descendants(&incident.runs).iter())
                .filter(|run| {
                    incident.attack.story.is_some() && run.is_inquiry() && run.status == RunStatus::Succeeded
                })
                .map(|run| run.id)
                .collect(),
            tables,
            totals: Totals {
                detected_at: Some(incident.opened_at),
                contained_by_others_at: containments_by_others(state, incident, reader),
                lost_runs: lost_runs.len(),
                ..Totals::default()
            },
        }
    }

    /// Begins the report of one run and its child runs. Only [`Section::OF_RUN`] mean something in it.
    pub fn of_run(state: &State, run: &Run, reader: Option<&str>) -> Report {
        let mut report = Report::new(state, &Incident::around(run), reader);
        report.incident.id = format!("run {}", run.id);
        report
    }

    /// The runs that the report covers. Its tables number them from 1, in this order.
    pub fn runs(&self) -> Vec<RunId> {
        self.incident.runs.iter().map(|run| run.id).collect()
    }

    /// Adds the next run.
    pub fn add_run(&mut self, run: &RunRecord) {
        self.totals.runs += 1;
        // The story has the result of an inquiry, and names its gaps. Its hundreds of queries would bury the response.
        let outline = self.inquiries.contains(&run.id).then(|| RunRecord {
            steps: Vec::new(),
            files: Vec::new(),
            ..run.clone()
        });
        let run = outline.as_ref().unwrap_or(run);
        let hidden = self.hides_arguments.then(|| run.without_arguments());
        let run = hidden.as_ref().unwrap_or(run);
        self.incident.attack.add_sizes(&run.files);
        let milestones_before = self.story.milestones.len();
        self.story.add_run(run);
        // How Cordon came by the story is no part of the response.
        if outline.is_some() {
            self.story.milestones.truncate(milestones_before);
        }
        for milestone in &mut self.story.milestones[milestones_before..] {
            milestone.run = Some(self.totals.runs);
        }
        for event in run.events() {
            self.events.push(json!({"run": self.totals.runs, "event": event}));
        }
        RunRows {
            number: self.totals.runs,
            run,
            report: self,
        }
        .add();
    }

    /// The collected files that were attached to the incident and that `reader` may see.
    pub fn attached_files<'a>(&self, state: &'a State, reader: Option<&str>) -> Vec<&'a Custody> {
        let is_visible = |record: &&_| reader.is_none_or(|reader| state.view_of(reader).has_custody(record));
        let records = self.attached.iter();
        records
            .filter_map(|sha256| state.custody(sha256).find(is_visible))
            .collect()
    }

    /// The files that were attached or that the runs name.
    pub fn named_files(&self) -> impl Iterator<Item = &Digest> {
        self.totals.hashes.union(&self.attached)
    }

    /// The first record that `reader` may see of each submitted file among [`Report::named_files`], the oldest first.
    pub fn submitted_files<'a>(&self, state: &'a State, reader: Option<&str>) -> Vec<&'a SubmittedEvidence> {
        let is_visible = |file: &&_| reader.is_none_or(|reader| state.view_of(reader).has_submitted(file));
        let first_of = |sha256| {
            state
                .submitted_as(sha256)
                .filter(is_visible)
                .min_by_key(|file| file.received_at)
        };
        let mut files = Vec::from_iter(self.named_files().filter_map(first_of));
        files.sort_by_key(|file| file.received_at);
        files
    }

    /// Says that the cluster has lost history which may belong in this report.
    pub fn add_loss(&mut self, loss: &str) {
        let line = format!("this report may be incomplete: {loss}");
        self.push(Section::OpenItems, open_item(None, None, Value::Null, &line));
    }

    /// Adds the attached and the submitted files.
    pub fn add_files(&mut self, state: &State, reader: Option<&str>) {
        for custody in self.attached_files(state, reader) {
            self.push(Section::Evidence, json!(FileRecord::from(custody)));
        }
        for file in self.submitted_files(state, reader) {
            let record = FileRecord {
                at_ms: file.received_at,
                source: file.submission.clone(),
                name: file.file.clone(),
                size_bytes: file.size_bytes,
                sha256: file.sha256,
            };
            self.push(Section::Evidence, json!(record));
        }
    }

    /// Writes the sections that depend on all runs.
    pub fn finish(mut self) -> Report {
        if self.hides_arguments {
            self.incident.hide_arguments();
        }
        self.add_alerts();
        for alarm in self.incident.alarms() {
            self.push(
                Section::OpenItems,
                open_item(None, None, Value::Null, &alarm.plain()),
            );
        }
        self.story.finish();
        let totals = &mut self.totals;
        // What other runs did before the detection was a response to something else.
        let mut by_others = totals.contained_by_others_at.iter().copied();
        let by_others = by_others.find(|at| Some(*at) >= totals.detected_at);
        let own = totals.contained_at;
        keep_earliest(&mut totals.contained_at, by_others);
        totals.is_contained_by_others = totals.contained_at != own;
        for row in changes::rows(std::mem::take(&mut totals.changes)) {
            self.push(Section::Changes, row);
        }
        self.push(Section::Summary, self.summary());
        self.push(Section::Metrics, self.metrics());
        for (host, steps) in std::mem::take(&mut self.totals.hosts) {
            self.push(Section::Hosts, json!({"host": host, "steps": steps}));
        }
        self.tables[Section::Timeline as usize]
            .rows
            .sort_by_key(|row| row["at_ms"].as_u64());
        self
    }

    pub(crate) fn push(&mut self, section: Section, row: Value) {
        self.tables[section as usize].push(row);
    }

    fn summary(&self) -> Value {
        let (incident, totals) = (&self.incident, &self.totals);
        let open = &self.tables[Section::OpenItems as usize];
        let accounts = self.all_accounts();
        let accounts = accounts.iter().take(SUMMARY_NAMES_MAX);
        let mut row = json!({
            "status": incident.status, "verdict": incident.verdict, "verdict_reason": incident.verdict_reason,
            "category": incident.category, "severity": incident.severity, "priority": incident.priority,
            "owner": incident.owner, "description": incident.description, "opened_at_ms": incident.opened_at_ms,
            "closed_at_ms": incident.closed_at_ms, "closed_by": incident.closed_by, "ticket": incident.ticket,
            "ticket_url": incident.ticket_url, "runs": totals.runs, "hosts": totals.hosts.len(),
            "actions_done": totals.done, "undo_done": totals.undone,
            "failed_or_open": open.rows.len() + open.omitted, "finding": self.finding,
            "host_ids": Vec::from_iter(incident.hosts.iter().take(SUMMARY_NAMES_MAX)),
            "accounts": Vec::from_iter(accounts.map(|account| values::shorten(account, 320))),
        });
        if let all @ [_, ..] = &incident.summary()[..] {
            row["attack"] = all
                .iter()
                .map(|(label, text)| json!({"label": label, "text": text.plain()}))
                .collect();
        }
        row
    }

    fn metrics(&self) -> Value {
        let totals = &self.totals;
        let since_detection = |at_ms: Option<u64>| Some(at_ms?.saturating_sub(totals.detected_at?.0));
        let entered_at_ms = self.incident.attack.entry().map(|(at_ms, _)| at_ms);
        let since_entry = |at_ms: Option<u64>| at_ms?.checked_sub(entered_at_ms?);
        json!({
            "entered_at_ms": entered_at_ms,
            "entry_to_detection_ms": since_entry(totals.detected_at.map(|at| at.0)),
            "entry_to_first_containment_ms": since_entry(totals.contained_at.map(|at| at.0)),
            "entry_to_close_ms": since_entry(self.incident.closed_at_ms),
            "detected_at_ms": totals.detected_at,
            "time_to_open_ms": since_detection(Some(self.incident.opened_at_ms)),
            "time_to_first_containment_ms": since_detection(totals.contained_at.map(|at| at.0)),
            "time_to_close_ms": since_detection(self.incident.closed_at_ms),
            "waited_for_people_ms": time::covered_ms(&totals.waits),
            "tasks": totals.tasks, "tasks_succeeded": totals.tasks_succeeded,
        })
    }
}

/// The hosts that the incident is about. A question to many hosts, or a block on a gateway, adds none.
fn subjects<'a>(state: &'a State, incident: &'a Incident) -> BTreeSet<&'a AgentId> {
    let alerted = incident.rows().iter().flat_map(|row| &row.agents);
    let alerted = alerted.filter_map(|id| Some(&state.agent(&id.parse().ok()?)?.id));
    let named = BTreeSet::from_iter(incident.named_hosts().iter().chain(alerted));
    if !named.is_empty() {
        return named;
    }
    let runs = state.with_descendants(&incident.runs).into_iter();
    let sets = runs.flat_map(|run| {
        run.targets.iter().filter(|(name, hosts)| {
            let set = run.manifest().targets.get(*name);
            hosts.len() == 1 && set.is_some_and(|set| matches!(set.source, TargetSource::Hosts(_)))
        })
    });
    sets.flat_map(|(_, hosts)| hosts).collect()
}

/// When people contained one of the incident's subjects without attaching the run. A triggered run has its own cause.
fn containments_by_others(state: &State, incident: &Incident, reader: Option<&str>) -> BTreeSet<Timestamp> {
    let hosts = subjects(state, incident);
    let mut times = BTreeSet::new();
    for run in state.runs_related_to(incident, reader) {
        if run.trigger.is_some() || state.incidents().of_run(run.id).next().is_some() {
            continue;
        }
        let steps = (0..run.steps.len() as u16).filter(|step| run.undoes(*step).is_none());
        let tasks = steps.flat_map(|step| run.tasks(step, 0)).filter(|view| {
            view.task.status == TaskStatus::Succeeded
                && view.agent.is_some_and(|host| hosts.contains(host))
                && is_containment(run.action(view.step), view.impact)
                && has_effect(view.action, &parsed(&view.task.output))
        });
        times.extend(tasks.filter_map(|view| view.task.ended_at));
    }
    times
}

pub(crate) fn open_item(run: Option<usize>, step: Option<&str>, target: Value, problem: &str) -> Value {
    json!({"run": run, "step": step, "target": target, "problem": problem})
}

pub(crate) fn timeline_entry(at: Timestamp, run: Option<usize>, by: Option<&str>, text: &str) -> Value {
    json!({"at_ms": at, "run": run, "by": by, "text": text, "skipped": false})
}
