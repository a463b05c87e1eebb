//! Clusters whose roles are off, as in the first release. The first grant turns roles on for good.

use std::collections::BTreeSet;

use crate::id::AgentId;
use crate::limits::{CRITICAL_LABEL, FLEET_PERCENT_MAX};
use crate::state::fleet::agents::Agents;
use crate::state::people::access::Access;
use crate::state::{Run, TaskStatus};

/// The rules that depend on whether roles are on.
pub(crate) struct Rules {
    /// A command needs a role that permits it.
    pub checks_permissions: bool,
    /// The last admin cannot lose that role.
    pub keeps_last_admin: bool,
    /// A critical label is removed only by two people, and a split does not remove it.
    pub guards_critical_label: bool,
    /// An integration is published only by two people.
    pub guards_integrations: bool,
    /// The policy holds tasks back for two people. Whoever retries a run cannot be one of them.
    pub holds_tasks: bool,
    /// The audit records of a task name its action and hosts.
    pub audits_hosts: bool,
    /// [`two_person_reason`] raises the quorum of gates, in the place of a policy.
    pub has_fixed_two_person_rule: bool,
}

impl Access {
    /// The rules in force.
    pub(crate) fn rules(&self) -> Rules {
        let are_roles_on = self.policy().is_some();
        Rules {
            checks_permissions: are_roles_on,
            keeps_last_admin: are_roles_on,
            guards_critical_label: are_roles_on,
            guards_integrations: are_roles_on,
            holds_tasks: are_roles_on,
            audits_hosts: are_roles_on,
            has_fixed_two_person_rule: !are_roles_on,
        }
    }
}

/// Why tasks on this many hosts need two people. None: one is enough.
///
/// The plan hash covers this rule even while roles are on.
pub(crate) fn two_person_reason(
    impact: catalogue::Impact,
    hosts: usize,
    fleet: usize,
    any_critical: impl FnOnce() -> bool,
) -> Option<String> {
    if impact <= catalogue::Impact::Collect {
        return None;
    }
    if impact == catalogue::Impact::Destroy {
        return Some("what it does destroys, so two people must agree".into());
    }
    if any_critical() {
        let (name, value) = CRITICAL_LABEL;
        return Some(format!(
            "a host is labelled {name}={value}, so two people must agree"
        ));
    }
    (hosts > 1 && hosts * 100 > fleet * FLEET_PERCENT_MAX).then(|| {
        format!(
            "{hosts} of {fleet} hosts are more than {FLEET_PERCENT_MAX} % of the fleet, so two people must agree"
        )
    })
}

impl Run {
    /// [`two_person_reason`] for a step. All of its hosts count, even if it is approved wave by wave.
    pub(crate) fn fixed_two_person_reason(&self, step: u16, agents: &Agents) -> Option<String> {
        let shared = self.steps[usize::from(step)].shared.as_ref()?;
        let hosts = self.hosts_of(step);
        // Sibling runs are approved separately, but their hosts count together.
        let alike = self.parent.map_or(1, |parent| parent.alike as usize);
        let count = hosts
            .len()
            .min(shared.total as usize)
            .saturating_mul(alike)
            .min(hosts.len().max(agents.len()));
        two_person_reason(shared.impact, count, agents.len(), || {
            hosts
                .iter()
                .filter_map(|id| agents.get(id))
                .any(|agent| self.label_rule.is_critical(&agent.labels))
        })
    }

    /// The hosts of a step, gated or not. While more groups are to come, this is its whole target set.
    fn hosts_of(&self, step: u16) -> BTreeSet<&AgentId> {
        let state = &self.steps[usize::from(step)];
        let set = state
            .shared
            .as_ref()
            .and_then(|shared| self.targets.get(&shared.set));
        if !state.is_complete() {
            return set.into_iter().flatten().collect();
        }
        (0u32..)
            .zip(&state.tasks)
            .filter(|(_, task)| task.status != TaskStatus::Skipped)
            .filter_map(|(item, _)| self.agent_of(step, item))
            .collect()
    }
}
