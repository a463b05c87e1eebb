//! Catalogue data that accompanies a plan. It is looked up once and recorded in the log.

use catalogue::Impact;
use serde::{Deserialize, Serialize};

use crate::id::Digest;
use crate::route::Routes;

/// Facts about a run that its proposer supplies. `apply` cannot look them up: catalogues differ between builds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanMetadata {
    /// Indexed by step number.
    pub steps: Vec<StepMetadata>,
    /// The hash of the confirmed plan; any other plan is refused. None: any plan is accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected: Option<Digest>,
    /// The hosts that an EDR isolates and releases.
    #[serde(default, skip_serializing_if = "Routes::is_empty")]
    pub routes: Routes,
}

/// The catalogue's data for one step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepMetadata {
    /// The step's worst-case impact.
    pub impact: Impact,
    /// The action that takes it back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo: Option<String>,
    /// The version of the playbook that the step starts, pinned for the whole run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts: Option<u32>,
}
