//! The agents that can be targets, prepared once for all runs that select most of them.

use std::sync::{Arc, OnceLock};

use super::agents::Agents;
use crate::command::FleetSets;
use crate::error::Refusal;
use crate::hash::FieldHasher;
use crate::host_set::{HostSet, HostSets};
use crate::id::{AgentId, Digest};
use crate::plan_hash::encode_host;

/// The agents that are not revoked, in the order of their ids.
#[derive(Debug)]
pub(crate) struct Roster {
    ids: Arc<[AgentId]>,
    hash: Digest,
    /// Each host with its labels, as a plan's hash reads it.
    encoded: Vec<u8>,
    /// Where each host begins in `encoded`, and where the last one ends.
    offsets: Vec<usize>,
}

/// A roster that is built at its first use. It never makes two states differ.
#[derive(Clone, Debug, Default)]
pub(super) struct LazyRoster(pub OnceLock<Arc<Roster>>);

impl PartialEq for LazyRoster {
    fn eq(&self, _: &LazyRoster) -> bool {
        true
    }
}

impl Roster {
    pub(super) fn of(agents: &Agents) -> Roster {
        let (mut ids, mut encoded, mut offsets) = (Vec::new(), Vec::new(), vec![0]);
        for agent in agents.iter().filter(|agent| agent.revoked.is_none()) {
            ids.push(agent.id.clone());
            encode_host(&agent.id, Some(&agent.labels), &mut encoded);
            offsets.push(encoded.len());
        }
        Roster {
            hash: Roster::hash_of(ids.iter()),
            ids: ids.into(),
            encoded,
            offsets,
        }
    }

    /// See [`FleetSets::fleet`].
    pub fn hash_of<'a>(ids: impl Iterator<Item = &'a AgentId>) -> Digest {
        let mut hash = FieldHasher::new("cordon fleet 1");
        ids.for_each(|id| hash.text(id.as_str()));
        hash.finish()
    }

    /// The hosts of the sets, unless those were planned for another fleet.
    pub fn resolve(&self, sets: &FleetSets) -> Result<HostSets, Refusal> {
        let all = sets.skips.iter().map(|(name, skips)| {
            Some((
                name.clone(),
                HostSet::of_fleet(self.hash, &self.ids, skips.clone())?,
            ))
        });
        all.collect::<Option<_>>()
            .filter(|_| sets.fleet == self.hash)
            .ok_or(Refusal::Stale)
    }

    /// The encoded hosts of a set from [`Roster::resolve`].
    pub fn encoded(&self, set: &HostSet) -> impl Iterator<Item = &[u8]> {
        set.ranges()
            .map(|range| &self.encoded[self.offsets[range.start]..self.offsets[range.end]])
    }
}
