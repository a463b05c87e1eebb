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

/// A target set that the run chooses, within the frozen set of a step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Narrowing {
    /// The name of the narrowed set, for people.
    pub name: String,
    /// Gives a list of hosts' ids, or of tasks or entries, which stand for their hosts.
    pub hosts: Template,
    /// The step fails if the list has more hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<u32>,
}
