//! Pods and containers that tasks change one by one. For the policy, each counts as a host, and its node does not.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::container::{PARAMETER, Summary};
use catalogue::measure::Kind;

use super::devices::{Device, derived_id};
use crate::id::AgentId;
use crate::state::Run;
use crate::state::fleet::agents::Agents;
use crate::state::outbox::RunContext;
use crate::two_people::has_critical_container;

/// How many pods and containers the agents report.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ContainerCounts {
    pub running: usize,
    pub isolated: usize,
}

impl ContainerCounts {
    pub fn of(agents: &Agents) -> ContainerCounts {
        let mut counts = ContainerCounts::default();
        for agent in agents
            .iter()
            .filter(|agent| agent.revoked.is_none() && !agent.observed.containers.is_empty())
        {
            counts.running +=
                BTreeSet::from_iter(agent.observed.containers.iter().map(Summary::pod_or_name)).len();
            counts.isolated += agent
                .observed
                .reported()
                .filter(|one| one.kind == Kind::Container && one.is_in_force)
                .count();
        }
        counts
    }
}

/// The id under which caps count a container.
pub(crate) fn container_id(host: &AgentId, name: &str) -> AgentId {
    derived_id(&format!("{host}/{name}"))
}

impl Run {
    pub(super) fn changes_containers(&self, step: u16) -> bool {
        matches!(self.kind(step), ("do", Some(name)) if catalogue::find(name).is_some_and(catalogue::Action::changes_one_container))
    }

    /// The containers that these tasks name, by item.
    pub(super) fn containers_at(
        &self,
        step: u16,
        items: &[u32],
        ctx: &RunContext<'_>,
    ) -> BTreeMap<u32, Device> {
        let container = |&item: &u32| {
            let (agent, parameters) = ctx
                .agents
                .get_of(self, step, item)
                .zip(self.parameters_of(step, &[item]).next())?;
            let name = parameters[PARAMETER].as_str()?;
            let may_be_critical = has_critical_container(&agent.observed.containers, Some(name));
            Some((
                item,
                Device {
                    id: container_id(&agent.id, name),
                    may_be_critical,
                },
            ))
        };
        items.iter().filter_map(container).collect()
    }
}
