//! Hosts that a call changes through another system, such as an EDR. The policy and scopes apply to them too, so that
//! a connection is no way around either.

use std::collections::BTreeMap;

use crate::hash::digest_of;
use crate::id::{AgentId, RunId};
use crate::names::{HostNames, Names, NoHost};
use crate::sources::parsed;
use crate::state::agents::Agents;
use crate::state::{Assignment, Run, State};
use crate::two_people::is_critical;

/// A host that a call names.
pub(super) struct Device {
    /// The id under which caps count it: its agent's, or one derived from its name.
    pub id: AgentId,
    /// It is a critical host, or its name fits several hosts.
    pub may_be_critical: bool,
}

impl Run {
    /// The devices of these tasks, by item. Empty for any other kind of step.
    pub(super) fn devices_at(&self, step: u16, items: &[u32], agents: &Agents) -> BTreeMap<u32, Device> {
        let shared = self.steps[usize::from(step)]
            .shared
            .as_ref()
            .filter(|shared| shared.is_call());
        let Some((shared, parameter)) = shared.zip(self.kind(step).1.and_then(device_parameter)) else {
            return BTreeMap::new();
        };
        let names = names_of(agents);
        let device = |&item: &u32| {
            let parameters = parsed(
                self.task(step, item)
                    .parameters
                    .as_ref()
                    .or(shared.parameters.as_ref())?,
            );
            let name = parameters[parameter].as_str()?;
            let found = names.find(name);
            let may_be_critical = match &found {
                Ok(found) => agents
                    .get(found.id)
                    .is_some_and(|agent| is_critical(&agent.labels)),
                Err(error) => matches!(error, NoHost::Several { .. }),
            };
            let id = match found {
                Ok(found) if !found.is_reported => found.id.clone(),
                _ => derived_id(name),
            };
            Some((item, Device { id, may_be_critical }))
        };
        items.iter().filter_map(device).collect()
    }
}

impl State {
    /// Why the requester's scope forbids a call, if it does. A device without an agent has no labels, and is in no scope.
    pub(crate) fn device_out_of_scope(&self, run: RunId, call: &Assignment) -> Option<String> {
        let parameter = device_parameter(&call.action)?;
        let scope = Some(self.scope_below(run)).filter(|scope| !scope.is_whole_fleet())?;
        let parameters = parsed(&call.parameters);
        let name = parameters[parameter].as_str()?;
        let found = names_of(&self.agents)
            .find(name)
            .ok()
            .filter(|found| !found.is_reported);
        let agent = found.and_then(|found| self.agent(found.id));
        agent.is_none_or(|agent| !scope.covers(&agent.labels)).then(|| {
            format!(
                "{name:?} is no host within the requester's scope ({scope}): ask somebody without a scope"
            )
        })
    }
}

fn device_parameter(action: &str) -> Option<&'static str> {
    catalogue::find(action)?.device_parameter()
}

fn names_of(agents: &Agents) -> Names<'_> {
    Names::new(agents.iter().map(HostNames::of))
}

fn derived_id(name: &str) -> AgentId {
    let hash = digest_of(&name.trim().to_lowercase()).to_string();
    format!("device-{}", &hash[..32])
        .parse()
        .expect("letters, digits and a hyphen make an id")
}
