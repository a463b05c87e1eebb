//! The hosts that a watch cannot see.

use std::collections::{BTreeMap, BTreeSet};

use super::{Attack, Incident};
use crate::command::attack::Blindness;
use crate::id::AgentId;
use crate::limits::CONTAINED_AWAY_MS;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// A host that the intruder never reached may be away for this long, as for a reboot, before people are paged.
const UNREACHED_AWAY_MS: u64 = 15 * 60_000;
/// The code of the problem that an agent reports.
const DISK_FULL: &str = "disk_full";
/// The most hosts in one sentence.
const NAMED_MAX: usize = 4;

impl Attack {
    /// The hosts of the story, and the others on which something was found.
    pub fn reached_hosts(&self) -> BTreeSet<&AgentId> {
        let examined = self.examination.iter().flat_map(|last| &last.hosts);
        self.hosts().iter().chain(examined).collect()
    }

    /// The reached hosts, and those of the plan's items, chosen or not.
    pub fn exposed_hosts(&self) -> BTreeSet<&AgentId> {
        let of_items = self.items().flat_map(|item| &item.hosts);
        of_items.chain(self.reached_hosts()).collect()
    }
}

impl State {
    /// The incident's hosts on which a return would go unnoticed now. A revoked host has left the fleet.
    pub fn blind_spots(&self, incident: &Incident, now: Timestamp) -> BTreeMap<AgentId, Blindness> {
        let (attack, reached) = (&incident.attack, incident.attack.reached_hosts());
        let of_host = |host: &AgentId| {
            let agent = self.agent(host).filter(|agent| agent.revoked.is_none())?;
            let grace_ms = if reached.contains(host) {
                CONTAINED_AWAY_MS
            } else {
                UNREACHED_AWAY_MS
            };
            let why = if agent.detached_at.is_some_and(|at| at.plus_ms(grace_ms) <= now) {
                Blindness::Offline
            } else if agent
                .observed
                .problems
                .iter()
                .any(|problem| problem.code == DISK_FULL)
            {
                Blindness::DiskFull
            } else {
                *attack.sightings.positions.as_ref()?.obstacles.get(host)?
            };
            Some((host.clone(), why))
        };
        attack.exposed_hosts().into_iter().filter_map(of_host).collect()
    }

    /// Pages once for each host and reason, until the watch has seen that host again.
    pub(super) fn keep_blind_spots(
        &mut self,
        mut incident: Incident,
        blind: &BTreeMap<AgentId, Blindness>,
        ctx: &ApplyContext<'_>,
    ) {
        if incident.watch(self.now).is_none() {
            return;
        }
        let known = std::mem::replace(&mut incident.attack.sightings.blind, blind.clone());
        let mut new = blind.clone();
        new.retain(|host, why| known.get(host) != Some(why));
        let recovered = Vec::from_iter(known.keys().filter(|host| !blind.contains_key(*host)));
        if !new.is_empty() {
            self.page_about_watch(incident, describe_blindness(&new).join(" "), ctx);
        } else if !recovered.is_empty() {
            let text = format!("the watch is no longer blind on {}", named(&recovered));
            self.store_watch_entry(incident, text, ctx);
        }
    }
}

/// One sentence for each reason.
pub fn describe_blindness(blind: &BTreeMap<AgentId, Blindness>) -> Vec<String> {
    let mut by_reason = BTreeMap::<_, Vec<_>>::new();
    for (host, why) in blind {
        by_reason.entry(*why).or_default().push(host);
    }
    let sentences = by_reason.iter().map(|(why, hosts)| {
        let why = match why {
            Blindness::Offline => "the agent is stopped or cut off",
            Blindness::DiskFull => "a disk is full, so logins may not be logged",
            Blindness::LogMissing => "the log of logins is gone or empty",
            Blindness::Unreadable => "the logs cannot be read",
            Blindness::LooksFail => "the runs of contain-watch fail or cannot start",
        };
        format!("The watch cannot see {}: {why}.", named(hosts))
    });
    sentences.collect()
}

pub fn describe_unread_providers(connections: &[String]) -> String {
    format!(
        "The watch cannot read the logs of {}: `cordon connection test` may say why.",
        connections.join(", ")
    )
}

fn named(hosts: &[&AgentId]) -> String {
    let first = Vec::from_iter(hosts.iter().take(NAMED_MAX).map(|host| host.as_str())).join(", ");
    match hosts.len().saturating_sub(NAMED_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
