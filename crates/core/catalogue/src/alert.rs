//! `alert.raise`: hands what a playbook has found to triage.

use serde_json::json;

use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::parameters;
use crate::schema::{TEXT_LENGTH_MAX, boolean, filled_text, one_of};

/// In the order of OCSF's `severity_id`, from 1.
pub const SEVERITIES: &[&str] = &["informational", "low", "medium", "high", "critical"];

pub static ALERT_RAISE: Action = Action {
    name: "alert.raise",
    summary: "Raises an alert. It joins the incident of this run, and changes its score.",
    success: "The alert is stored.",
    example: r#"{"title": "A second host has the file", "severity": "high", "host": "web-2"}"#,
    levels: Levels::since(3),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Raise::schema,
    check: None,
    output: returns_without_gaps::<Raised>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `alert.raise`.
    pub struct Raise {
        /// What was found. Alerts with the same title are one rule, and count once in a score.
        title: String => filled_text(200),
        /// How severe it is.
        severity: String => one_of(SEVERITIES),
        /// The host that it is about.
        host: Option<String> = None => filled_text(253),
        /// The address or hash that it is about.
        indicator: Option<String> = None => filled_text(TEXT_LENGTH_MAX),
        /// Whether threat intelligence calls the indicator malicious. Default: false.
        malicious: bool = false => boolean(),
    }
}

outputs! {
    /// The output of `alert.raise`.
    pub struct Raised {
        /// For `cordon alert show`.
        uid: String => json!({"type": "string", "maxLength": 64}),
    }
}
