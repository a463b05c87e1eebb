//! Reads what a host has reported about itself.

use engine::state::Agent;
use serde::Deserialize;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Facts {
    addresses: Vec<String>,
    narrow_measures: bool,
}

pub(crate) fn addresses_of(agent: &Agent) -> Vec<String> {
    facts_of(agent).addresses
}

/// Whether the agent can lock a password alone, and move a file back.
pub(crate) fn has_narrow_measures(agent: &Agent) -> bool {
    facts_of(agent).narrow_measures
}

fn facts_of(agent: &Agent) -> Facts {
    // A host that has never attached has no facts.
    serde_json::from_str(&agent.facts).unwrap_or_default()
}
