//! How many hosts of one kind have each digest.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::Match;

use crate::inventory::{check_digest, package_digests};
use crate::{Inventory, containers, digest};

/// Among fewer hosts nothing is rare.
pub const PEERS_MIN: u64 = 5;
/// A thing is rare on one host, or on at most one of this many.
const RARE_ONE_IN: u64 = 20;
/// An intruder easily reaches fewer hosts than this, so what they share is no deployment.
const WIDESPREAD_HOSTS_MIN: u64 = 3;

#[derive(Default)]
pub struct Census {
    pub hosts: u64,
    counts: BTreeMap<String, u64>,
    /// For each check and place: how many hosts had something there that no host before them had.
    variants: BTreeMap<String, u64>,
    /// For each check and place: how many hosts have something there that their baseline lacks.
    changed: BTreeMap<String, u64>,
}

impl Census {
    /// `is_new` says whether the host has a baseline that lacks a match.
    pub fn add(&mut self, inventory: &Inventory, is_new: impl Fn(&Match) -> bool) {
        self.hosts += 1;
        for place in BTreeSet::from_iter(inventory.matches.iter().filter(|found| is_new(found)).map(place)) {
            *self.changed.entry(place).or_default() += 1;
        }
        let unseen = inventory
            .matches
            .iter()
            .filter(|found| self.count(&found.digest) == 0);
        for place in BTreeSet::from_iter(unseen.map(place)) {
            *self.variants.entry(place).or_default() += 1;
        }
        for digest in inventory.digests() {
            *self.counts.entry(digest).or_default() += 1;
        }
    }

    pub fn count(&self, digest: &str) -> u64 {
        self.counts.get(digest).copied().unwrap_or(0)
    }

    /// `is_upgrade`: the host's baseline has another version of the match's package.
    pub fn is_rare(&self, found: &Match, is_upgrade: bool) -> bool {
        let count = self.count(&found.digest);
        if !is_few(count, self.hosts) {
            return false;
        }
        let mut peers = self.count(&check_digest(&found.check));
        // Hosts upgrade at different times. A common package's file is compared among those with the same version.
        if let Some([any, same]) = found.package.as_deref().map(package_digests)
            && (is_upgrade || super::own_version(found).is_some() || !is_few(self.count(&any), peers))
        {
            peers = peers.min(self.count(&same));
        }
        is_few(count, peers) && !self.is_individual(found, peers)
    }

    /// Whether a match that is new on its host has reached the other hosts too.
    pub fn is_deployed(&self, found: &Match) -> bool {
        is_widespread(self.count(&found.digest), self.hosts)
            || (self.has_changed_everywhere(found) && self.is_individual(found, self.hosts))
    }

    /// Whether nearly all hosts have something new in the place of a match.
    pub fn has_changed_everywhere(&self, found: &Match) -> bool {
        !self.changed.is_empty()
            && (self.changed.get(&place(found))).is_some_and(|count| is_widespread(*count, self.hosts))
    }

    /// Some files differ on every host.
    fn is_individual(&self, found: &Match, peers: u64) -> bool {
        let variants = self.variants.get(&place(found));
        // Two versions are those before and after a change, however few the hosts are.
        variants.is_some_and(|variants| variants * 2 > peers && *variants > 2)
    }
}

/// Whether all hosts have something, or so many that lacking it is rare.
pub fn is_widespread(count: u64, hosts: u64) -> bool {
    count >= WIDESPREAD_HOSTS_MIN && (count >= hosts || is_few(hosts - count, hosts))
}

fn is_few(count: u64, peers: u64) -> bool {
    peers >= PEERS_MIN && count <= (peers / RARE_ONE_IN).max(1)
}

fn place(found: &Match) -> String {
    digest(&format!("{} {}", found.check, containers::place_within(found)))
}
