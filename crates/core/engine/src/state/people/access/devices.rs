//! Hosts that a call changes through another system, such as an EDR. The policy applies to them too, so that a
//! connection is no way around it.

use std::collections::BTreeMap;

use catalogue::measure::DEVICE_LABEL;

use crate::hash::digest_of;
use crate::id::AgentId;
use crate::level::ROUTES_LEVEL;
use crate::names::{HostNames, Names, NoHost, Presence};
use crate::sources::parsed;
use crate::state::Run;
use crate::state::fleet::agents::Agent;
use crate::state::outbox::RunContext;
use crate::two_people::is_critical;

/// A host that a call names, or a container that a task names.
pub(super) struct Device {
    /// The id under which caps count it: its agent's, or one derived from its name.
    pub id: AgentId,
    /// Its name fits a critical host, or several hosts.
    pub may_be_critical: bool,
}

impl Run {
    /// The devices that the calls among these tasks name, by item.
    pub(super) fn devices_at(&self, step: u16, items: &[u32], ctx: &RunContext<'_>) -> BTreeMap<u32, Device> {
        if self.changes_containers(step) {
            return self.containers_at(step, items, ctx);
        }
        let (state, agents) = (&self.steps[usize::from(step)], &*ctx.agents);
        let mut calls = items.iter().filter(|&&item| state.is_call_at(item)).peekable();
        let shared = state.shared.as_ref().filter(|_| calls.peek().is_some());
        let action = self
            .action(step)
            .filter(|action| action.device_parameter().is_some());
        let Some((shared, action)) = shared.zip(action) else {
            return BTreeMap::new();
        };
        let mut by_label = BTreeMap::<String, Vec<&Agent>>::new();
        for agent in agents.iter().filter(|_| ctx.level >= ROUTES_LEVEL) {
            if let Some(name) = agent.labels.get(DEVICE_LABEL) {
                by_label.entry(name.to_ascii_lowercase()).or_default().push(agent);
            }
        }
        // Another system reaches a host whether its agent is online or not.
        let names = Names::new(agents.iter().map(|agent| HostNames {
            presence: Presence::Online,
            ..HostNames::of(agent)
        }));
        // Among all hosts an exact id wins, so a new agent could hide a critical host's name. Older runs did not look.
        let critical = agents
            .iter()
            .filter(|agent| self.scope.is_some() && is_critical(&agent.labels));
        let critical = Names::new(critical.map(HostNames::of));
        let device = |&item: &u32| {
            let parameters = parsed(
                self.task(step, item)
                    .parameters
                    .as_ref()
                    .or(shared.parameters.as_ref())?,
            );
            let name = &action.device_in(&parameters)?;
            let found = names.find(name);
            // The task's own host comes first, then those to which an admin gave this name.
            let own = self.agent_of(step, item).and_then(|id| agents.get(id));
            let labelled = by_label
                .get(&name.to_ascii_lowercase())
                .into_iter()
                .flatten()
                .copied();
            let mut meant = own.into_iter().chain(labelled);
            let may_be_critical = match &found {
                Ok(found) => agents
                    .get(found.id)
                    .is_some_and(|agent| is_critical(&agent.labels)),
                Err(error) => matches!(error, NoHost::Several { .. }),
            } || critical.has(name)
                || meant.clone().any(|agent| is_critical(&agent.labels));
            let id = match (meant.next(), found) {
                (Some(agent), _) => agent.id.clone(),
                (None, Ok(found)) if !found.is_reported => found.id.clone(),
                _ => derived_id(name),
            };
            Some((item, Device { id, may_be_critical }))
        };
        calls.filter_map(device).collect()
    }
}

pub(super) fn derived_id(name: &str) -> AgentId {
    let hash = digest_of(&name.trim().to_lowercase()).to_string();
    format!("device-{}", &hash[..32])
        .parse()
        .expect("letters, digits and a hyphen make an id")
}
