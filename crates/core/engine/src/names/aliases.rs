//! Looks up the other names of the hosts that events mention, for comparisons in expressions.

use std::collections::BTreeSet;
use std::sync::Arc;

use expr::eval::{HostAliases, collect_device_names};
use serde_json::Value;

use super::{Called, HostNames, agent_called, agents_called, normal, stem};
use crate::state::State;
use crate::state::fleet::agents::Agent;

/// The names of the agents that are devices in these events, or in values that contain events.
pub fn aliases_of_devices<'a>(
    state: &State,
    values: impl IntoIterator<Item = &'a Value>,
) -> Arc<HostAliases> {
    let mut names = BTreeSet::new();
    for value in values {
        collect_device_names(value, &mut names);
    }
    aliases_of(state, names)
}

/// The names of the agents that these host names of devices fit.
pub(crate) fn aliases_of(state: &State, names: BTreeSet<&str>) -> Arc<HostAliases> {
    let mut aliases = HostAliases::default();
    for name in names {
        add_aliases(&mut aliases, state, name);
        aliases.insert_device(normal(name));
    }
    Arc::new(aliases)
}

/// Adds all names of the agent that this name fits.
pub fn add_aliases(aliases: &mut HostAliases, state: &State, name: &str) {
    if let Some(Called::Certainly(id) | Called::Maybe(id)) = agent_called(state, name)
        && !aliases.has_agent(id.as_str())
        && let Some(agent) = state.agent(&id)
    {
        add_agent(aliases, state, agent);
    }
}

/// Leaves out the names that fit another agent too.
fn add_agent(aliases: &mut HostAliases, state: &State, agent: &Agent) {
    let (id, own) = (agent.id.as_str(), HostNames::of(agent));
    let full_names = [normal(own.enrolled_as), normal(&own.reported().hostname)];
    let has_domain = full_names.iter().any(|name| name.contains('.'));
    let short_names = full_names.iter().map(|name| stem(name));
    let names = full_names.iter().map(String::as_str).chain(short_names);
    aliases.insert(id.to_owned(), id);
    for name in BTreeSet::from_iter(names.chain([id])) {
        let is_own =
            || matches!(agent_called(state, name), Some(Called::Certainly(found)) if found == agent.id);
        if name != id && !is_own() {
            continue;
        }
        aliases.insert(name.to_owned(), id);
        if !has_domain && agents_called(state, name).len() == 1 {
            aliases.allow_any_domain(name.to_owned());
        }
    }
}
