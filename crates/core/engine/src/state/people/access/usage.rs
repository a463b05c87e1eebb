//! Counts the hosts that runs change, for the policy's share of the fleet and its caps.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::Asset;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::assets::AssetUsage;
use crate::access::{ISOLATE, RELEASE};
use crate::id::{AgentId, RunId};
use crate::limits::{CAP_PERIOD_MS, DEVICE_ISOLATED_MS, ISOLATION_REPORTED_MS};
use crate::state::State;
use crate::state::fleet::agents::Agents;
use crate::time::Timestamp;

/// Hosts with tasks of impact above `collect`. Each set is bounded by the size of the fleet, or by age.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Usage {
    /// Keyed by root run, so that splitting work into steps or sub-playbooks cannot evade a limit.
    pub by_run: OrdMap<RunId, BTreeSet<AgentId>>,
    /// When each host was last handed such a task.
    changed_at: OrdMap<AgentId, Timestamp>,
    /// When each host was last told to isolate itself, unless it was released since.
    isolated_at: OrdMap<AgentId, Timestamp>,
    /// When each host was last isolated over a connection, unless it was released in that way since.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    device_isolated_at: OrdMap<AgentId, Timestamp>,
    /// What runs restrict besides hosts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub assets: BTreeMap<Asset, AssetUsage>,
}

impl Usage {
    /// Notes a task that is handed out.
    pub fn count(&mut self, action: &str, host: &AgentId, now: Timestamp) {
        if action == RELEASE {
            self.isolated_at.remove(host);
            return;
        }
        self.changed_at.insert(host.clone(), now);
        if action == ISOLATE {
            self.isolated_at.insert(host.clone(), now);
        }
    }

    /// Notes a call that changes a host through another system, or a task that changes a container.
    pub(crate) fn count_device(&mut self, action: &str, host: AgentId, now: Timestamp) {
        drop_older(&mut self.changed_at, CAP_PERIOD_MS, now);
        drop_older(&mut self.device_isolated_at, DEVICE_ISOLATED_MS, now);
        if action == RELEASE {
            self.device_isolated_at.remove(&host);
            return;
        }
        if action == catalogue::CONTAINER_RELEASE.name {
            return;
        }
        if action == ISOLATE {
            self.device_isolated_at.insert(host.clone(), now);
        }
        self.changed_at.insert(host, now);
    }

    pub(crate) fn last_hour(&self, now: Timestamp) -> BTreeSet<&AgentId> {
        newer_than(&self.changed_at, CAP_PERIOD_MS, now).collect()
    }

    /// An upper bound for the size of [`Usage::last_hour`], without counting.
    pub fn last_hour_at_most(&self) -> usize {
        self.changed_at.len()
    }

    /// An upper bound for the size of [`Usage::isolated`], without counting.
    pub fn isolated_at_most(&self, agents: &Agents) -> usize {
        agents.isolated().len() + self.isolated_at.len() + self.device_isolated_at.len()
    }

    /// Hosts whose agents report an isolation, or are about to, and hosts that were isolated over a connection.
    pub fn isolated<'a>(&'a self, agents: &'a Agents, now: Timestamp) -> BTreeSet<&'a AgentId> {
        let reported = agents.isolated().iter().filter_map(|id| agents.get(id));
        let reported = reported.filter(|agent| {
            let isolation = agent.observed.isolation.as_ref();
            isolation.is_some_and(|isolation| isolation.until > now) && agent.revoked.is_none()
        });
        let ordered = newer_than(&self.isolated_at, ISOLATION_REPORTED_MS, now);
        let devices = newer_than(&self.device_isolated_at, DEVICE_ISOLATED_MS, now);
        reported
            .map(|agent| &agent.id)
            .chain(ordered)
            .chain(devices)
            .collect()
    }
}

fn drop_older(times: &mut OrdMap<AgentId, Timestamp>, age_ms: u64, now: Timestamp) {
    for (host, at) in &times.clone() {
        if at.plus_ms(age_ms) <= now {
            times.remove(host);
        }
    }
}

fn newer_than(
    times: &OrdMap<AgentId, Timestamp>,
    age_ms: u64,
    now: Timestamp,
) -> impl Iterator<Item = &AgentId> {
    times
        .iter()
        .filter(move |(_, at)| at.plus_ms(age_ms) > now)
        .map(|(host, _)| host)
}

/// The size of the union of both sets. Returns 0 if `further` adds no host, because no cap applies then.
pub(crate) fn total_with(counted: &BTreeSet<&AgentId>, further: &BTreeSet<&AgentId>) -> usize {
    match further.difference(counted).count() {
        0 => 0,
        added => counted.len() + added,
    }
}

impl State {
    /// The hosts that count against the cap per hour.
    pub fn hosts_changed(&self, now: Timestamp) -> BTreeSet<&AgentId> {
        self.access.usage.last_hour(now)
    }

    /// The hosts that count against the cap on isolated hosts.
    pub fn hosts_isolated(&self, now: Timestamp) -> BTreeSet<&AgentId> {
        self.access.usage.isolated(&self.agents, now)
    }
}
