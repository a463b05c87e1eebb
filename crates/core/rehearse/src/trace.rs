//! The result of a case.

use playbook::Problems;
use serde_json::Value;

/// The result of a case.
#[derive(Debug)]
pub struct CaseReport {
    /// Its name.
    pub name: String,
    /// The expectations that did not hold. None: the case passed.
    pub findings: Option<Problems>,
    /// The run's end, or `refused`, or its status when nothing more could happen.
    pub status: String,
    /// The reason. Empty if it succeeded.
    pub reason: String,
    /// How long the run took in virtual time.
    pub took_ms: u64,
    /// The steps, in the playbook's order.
    pub steps: Vec<StepEnd>,
    /// Every attempt that hosts and systems were asked for.
    pub asked: Vec<RecordedAttempt>,
    /// Hosts that could not be evaluated for a target set, with the reason: see
    /// [`engine::command::StartRun::left_out`].
    pub left_out: Vec<String>,
}

/// How a step ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepEnd {
    /// Its name.
    pub name: String,
    /// Its status, as in playbooks.
    pub status: &'static str,
    /// The reason. Empty if it succeeded.
    pub reason: String,
}

/// An attempt that a host or a system was asked for.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordedAttempt {
    /// Counted from the run's start.
    pub at_ms: u64,
    /// The step's name.
    pub step: String,
    /// The action's name.
    pub action: String,
    /// The host. None: the coordinator.
    pub host: Option<String>,
    /// The item of a `foreach`.
    pub item: Option<Value>,
    /// From 1.
    pub attempt: u32,
    /// The computed parameters.
    pub parameters: Value,
}
