//! Named sets of hosts.

use serde::{Deserialize, Serialize};

use super::{Expression, Template};

/// A named set of hosts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TargetSet {
    /// Where the hosts come from.
    pub source: TargetSource,
    /// The plan is refused if the set has more hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<u32>,
    /// Whether the set may be empty. Otherwise an empty set refuses the plan.
    #[serde(default)]
    pub allow_empty: bool,
}

/// Where the hosts of a set come from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TargetSource {
    /// A list of agent ids.
    Hosts(Template),
    /// Every agent for which this holds; `agent` is in scope.
    Select(Expression),
}
