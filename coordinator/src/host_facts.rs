//! Reads what a host has reported about itself.

use engine::state::Agent;
use serde::Deserialize;

#[derive(Default, Deserialize)]
struct Facts {
    addresses: Vec<String>,
}

pub(crate) fn addresses_of(agent: &Agent) -> Vec<String> {
    // A host that has never attached has no facts.
    let facts: Facts = serde_json::from_str(&agent.facts).unwrap_or_default();
    facts.addresses
}
