//! How many hosts of one kind have each digest.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::Match;

use crate::inventory::{check_digest, package_digests};
use crate::{Inventory, digest};

/// Among fewer hosts nothing is rare.
pub const PEERS_MIN: u64 = 5;
/// A thing is rare on one host, or on at most one of this many.
const RARE_ONE_IN: u64 = 20;

#[derive(Default)]
pub struct Census {
    pub hosts: u64,
    counts: BTreeMap<String, u64>,
    /// For each check and place: how many hosts had something there that no host before them had.
    variants: BTreeMap<String, u64>,
}

impl Census {
    pub fn add(&mut self, inventory: &Inventory) {
        self.hosts += 1;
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
        // Some files differ on every host.
        let is_individual = self
            .variants
            .get(&place(found))
            .is_some_and(|variants| variants * 2 > peers);
        is_few(count, peers) && !is_individual
    }
}

fn is_few(count: u64, peers: u64) -> bool {
    peers >= PEERS_MIN && count <= (peers / RARE_ONE_IN).max(1)
}

fn place(found: &Match) -> String {
    digest(&format!("{} {}", found.check, found.place))
}
