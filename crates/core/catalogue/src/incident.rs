//! `incident.*`: opens and changes incidents, and writes their reports.

use serde_json::{Value, json};

use crate::declaration::*;
use crate::email;
use crate::output::{Schema, outputs};
use crate::parameters::{choice, parameters};
use crate::schema::{TEXT_LENGTH_MAX, artifact, filled_text, list, name, object, ocsf, one_of, text};

/// Observables of one call.
const OBSERVABLES_MAX: u64 = 1_000;
/// Tasks, or pieces of evidence, of one call.
const ITEMS_MAX: u64 = 100;
const FORMATS: &[&str] = &["markdown", "html", "json"];
#[rustfmt::skip]
const SECTIONS: &[&str] = &[
    "summary", "open_items", "trigger", "score", "decision", "findings", "changes", "approvals", "actions", "undo",
    "hosts", "offered", "observables", "evidence", "tasks", "timeline", "metrics",
];

pub static INCIDENT_OPEN: Action = Action {
    name: "incident.open",
    summary: "Opens an incident for this run, or joins the open one with the same key.",
    success: "The incident is open, and this run belongs to it.",
    example: r#"{"title": "Web shell on web-2", "category": "malware", "severity": "high"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::KeepsIncident,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Named(&[CONNECTION]),
    parameters: || with_details(Open::schema(), &["title", "category"]),
    check: None,
    output: returns_without_gaps::<Opened>(),
    schemas: OnceLock::new(),
};

pub static INCIDENT_UPDATE: Action = Action {
    name: "incident.update",
    summary: "Changes an incident, adds to it, or closes it.",
    success: "The incident has the change, and this run belongs to it.",
    example: r#"{"incident": "INC-7", "note": "the host is isolated"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::KeepsIncident,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Named(&[CONNECTION]),
    parameters: || with_details(Update::schema(), &["incident"]),
    check: None,
    output: returns_without_gaps::<Updated>(),
    schemas: OnceLock::new(),
};

pub static INCIDENT_REPORT: Action = Action {
    name: "incident.report",
    summary: "Writes an incident's report from the log, and keeps it as evidence.",
    success: "The report is evidence, in every requested format.",
    example: r#"{"incident": "INC-7", "formats": ["html"]}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::KeepsIncident,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Report::schema,
    check: None,
    output: returns_without_gaps::<Reported>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of both `incident.open` and `incident.update`. The severities are OCSF's.
    pub struct Details<Severity, Observable, Artifact> {
        // A subject of the greatest length, with some words before it, must fit.
        /// One line for people.
        title: Option<String> = None => filled_text(4 * TEXT_LENGTH_MAX),
        /// How severe it is. Without it, a new incident is `medium`.
        severity: Option<Severity> = None => one_of(&["informational", "low", "medium", "high", "critical", "fatal"]),
        /// How soon somebody must react.
        priority: Option<String> = None => one_of(&["P1", "P2", "P3", "P4"]),
        /// The person or team in charge.
        owner: Option<String> = None => filled_text(320),
        /// What was seen.
        observables: Vec<Observable> = Vec::new() => list(email::Observable::schema(), OBSERVABLES_MAX),
        /// Evidence to attach, besides that of its runs.
        evidence: Vec<Artifact> = Vec::new() => list(artifact(), ITEMS_MAX),
        /// Work for people.
        tasks: Vec<String> = Vec::new() => list(filled_text(TEXT_LENGTH_MAX), ITEMS_MAX),
        /// The connection to a ticket system that mirrors the incident.
        connection: Option<String> = None => name(),
    }

    /// The further parameters of `incident.update`.
    pub struct Update<Verdict> {
        /// The incident, as `incident.open` gave it.
        incident: String => id(),
        /// An entry for the timeline. With a verdict, its reason.
        note: Option<String> = None => filled_text(16 * TEXT_LENGTH_MAX),
        /// The tasks that are finished, by their text.
        done: Vec<String> = Vec::new() => list(filled_text(TEXT_LENGTH_MAX), ITEMS_MAX),
        /// Closes the incident with this verdict.
        verdict: Option<Verdict> = None => one_of(&["true_positive", "false_positive", "benign", "duplicate", "inconclusive"]),
    }

    /// The further parameters of `incident.open`.
    pub struct Open {
        /// What kind it is, e.g. `ransomware`, `phishing`, `credential_access`.
        category: String => json!({"type": "string", "title": "category", "pattern": "^[a-z][a-z0-9_]{0,62}$"}),
        /// A longer description.
        description: String = String::new() => text(16 * TEXT_LENGTH_MAX),
        /// The OCSF event that caused it; null if there is none.
        finding: Option<Value> = None => finding(),
        /// If an incident with the same category and key is open, this run joins it. Default: the run's id.
        dedupe_key: Option<String> = None => filled_text(TEXT_LENGTH_MAX),
    }

    /// The parameters of `incident.report`.
    pub struct Report<Format, Section> {
        /// The incident, as `incident.open` gave it.
        incident: String => id(),
        /// Default: `markdown`.
        formats: Vec<Format> = Vec::new() => list(one_of(FORMATS), FORMATS.len() as u64),
        /// The sections, in this order. Default: all.
        sections: Vec<Section> = Vec::new() => list(one_of(SECTIONS), SECTIONS.len() as u64),
    }
}

outputs! {
    /// The output of `incident.open`.
    pub struct Opened {
        id: String => id(),
        /// Whether it was already open.
        joined: bool,
        /// Its id in the ticket system.
        ticket: Option<String> => text(256),
        /// The link to its ticket.
        url: Option<String> => text(4 * TEXT_LENGTH_MAX),
        /// Why the ticket is missing or behind. The cluster keeps trying.
        ticket_error: Option<String> => text(TEXT_LENGTH_MAX),
    }

    /// The output of `incident.update`.
    pub struct Updated {
        id: String => id(),
        status: Status,
        /// Its id in the ticket system.
        ticket: Option<String> => text(256),
        /// The link to its ticket.
        url: Option<String> => text(4 * TEXT_LENGTH_MAX),
        /// Why the ticket is missing or behind. The cluster keeps trying.
        ticket_error: Option<String> => text(TEXT_LENGTH_MAX),
    }

    /// The output of `incident.report`.
    pub struct Reported {
        reports: Vec<ReportFile> => list(ReportFile::schema(), FORMATS.len() as u64),
    }

    /// A report in one format.
    pub struct ReportFile {
        format: String => one_of(FORMATS),
        /// The report, in evidence.
        artifact: String => artifact(),
        size_bytes: u64,
    }
}

choice! {
    /// Whether an incident has its verdict.
    pub enum Status { Open = "open", Closed = "closed" }
}

fn id() -> Value {
    json!({"type": "string", "pattern": "^[A-Za-z0-9][A-Za-z0-9_.:-]{0,126}$"})
}

/// The schema of [`Details`], followed by an action's own parameters.
fn with_details(mut own: Value, required: &[&str]) -> Value {
    let mut all = Details::schema()["properties"].take();
    if let (Value::Object(all), Value::Object(own)) = (&mut all, own["properties"].take()) {
        all.extend(own);
    }
    object(all, required)
}

fn finding() -> Value {
    let mut finding = ocsf();
    // A run that a person started has no event.
    finding["type"] = json!(["object", "null"]);
    finding
}
