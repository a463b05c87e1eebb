//! A report in the making: the sections about the incident itself, and the totals over its runs.

use std::collections::{BTreeMap, BTreeSet};

use engine::id::{AgentId, Digest, RunId};
use engine::state::incidents::Incident;
use engine::{State, Timestamp};
use serde_json::{Value, json};

use crate::record::FileRecord;
use crate::rows::{RunRows, parsed};
use crate::section::{Section, Table};
use crate::{Overview, RunRecord};

/// The report of an incident. Call [`Report::add_run`] for each of [`Report::runs`], and then [`Report::finish`].
#[derive(Debug)]
pub struct Report {
    pub(crate) incident: Overview,
    finding: Value,
    attached: BTreeSet<Digest>,
    pub(crate) tables: [Table; Section::ALL.len()],
    pub(crate) totals: Totals,
}

/// What is summed up over all runs.
#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub runs: usize,
    pub detected_at: Option<Timestamp>,
    pub contained_at: Option<Timestamp>,
    pub approval_wait_ms: u64,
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
    /// Begins the report with the incident's own data.
    pub fn new(state: &State, incident: &Incident) -> Report {
        let overview = Overview::of(state, incident);
        let mut tables: [Table; Section::ALL.len()] = Default::default();
        let mut push = |section: Section, row| tables[section as usize].push(row);
        for seen in &overview.observables {
            push(
                Section::Observables,
                json!({"type": seen.kind, "value": seen.value, "name": seen.name}),
            );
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
                        &format!("task {} is open: {}", task.number, task.text),
                    ),
                );
            }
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
        Report {
            incident: overview,
            finding: parsed(&incident.finding),
            attached: incident.evidence.clone(),
            tables,
            totals: Totals::default(),
        }
    }

    /// The runs that the report covers. Its tables number them from 1, in this order.
    pub fn runs(&self) -> Vec<RunId> {
        self.incident.runs.iter().map(|run| run.id).collect()
    }

    /// Adds the next run.
    pub fn add_run(&mut self, run: &RunRecord) {
        self.totals.runs += 1;
        RunRows {
            number: self.totals.runs,
            run,
            report: self,
        }
        .add();
    }

    /// Adds the attached evidence, and the submitted files that the runs name and `reader` may see.
    pub fn add_files(&mut self, state: &State, reader: Option<&str>) {
        for sha256 in self.attached.clone() {
            let is_visible =
                |record: &&_| reader.is_none_or(|reader| state.view_of(reader).has_custody(record));
            if let Some(custody) = state.custody(&sha256).find(is_visible) {
                self.push(Section::Evidence, json!(FileRecord::from(custody)));
            }
        }
        let mut wanted = &self.totals.hashes | &self.attached;
        let is_visible = |file: &&_| reader.is_none_or(|reader| state.view_of(reader).has_submitted(file));
        for file in state
            .handed_in()
            .filter(is_visible)
            .filter(|file| wanted.remove(&file.sha256))
        {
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
        json!({
            "status": incident.status, "verdict": incident.verdict, "verdict_reason": incident.verdict_reason,
            "category": incident.category, "severity": incident.severity, "priority": incident.priority,
            "owner": incident.owner, "description": incident.description, "opened_at_ms": incident.opened_at_ms,
            "closed_at_ms": incident.closed_at_ms, "closed_by": incident.closed_by, "ticket": incident.ticket,
            "ticket_url": incident.ticket_url, "runs": totals.runs, "hosts": totals.hosts.len(),
            "actions_done": totals.done, "undo_done": totals.undone,
            "failed_or_open": open.rows.len() + open.omitted, "finding": self.finding,
        })
    }

    fn metrics(&self) -> Value {
        let totals = &self.totals;
        let since_detection = |at_ms: Option<u64>| Some(at_ms?.saturating_sub(totals.detected_at?.0));
        json!({
            "detected_at_ms": totals.detected_at,
            "time_to_open_ms": since_detection(Some(self.incident.opened_at_ms)),
            "time_to_first_containment_ms": since_detection(totals.contained_at.map(|at| at.0)),
            "time_to_close_ms": since_detection(self.incident.closed_at_ms),
            "waited_for_people_ms": totals.approval_wait_ms,
            "tasks": totals.tasks, "tasks_succeeded": totals.tasks_succeeded,
        })
    }
}

pub(crate) fn open_item(run: Option<usize>, step: Option<&str>, target: Value, problem: &str) -> Value {
    json!({"run": run, "step": step, "target": target, "problem": problem})
}

pub(crate) fn timeline_entry(at: Timestamp, run: Option<usize>, by: Option<&str>, text: &str) -> Value {
    json!({"at_ms": at, "run": run, "by": by, "text": text})
}
