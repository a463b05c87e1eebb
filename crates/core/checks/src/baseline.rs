//! What people have accepted on each host, as digests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use catalogue::findings::{Match, Severity};
use serde::{Deserialize, Serialize};

use crate::Inventory;

const FORMAT: u32 = 1;

/// Hosts by their numbers, sorted. Most digests have the same hosts, and share the list.
type Hosts = Arc<Vec<u32>>;

/// The accepted digests of all hosts.
#[derive(Clone, Debug, Default)]
pub struct Baseline {
    numbers: BTreeMap<String, u32>,
    digests: BTreeMap<String, Hosts>,
    severe: BTreeMap<String, Severe>,
}

/// The signs of high severity that were accepted on one host. They stay accepted only until they go.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Severe {
    /// The version of the baseline that accepted them. It tells one acceptance from the next.
    pub version: u64,
    /// The check of each digest.
    pub checks: BTreeMap<String, String>,
}

/// Each digest is written once, and so is each set of hosts.
#[derive(Serialize, Deserialize)]
struct Stored {
    baseline: u32,
    hosts: BTreeMap<String, u32>,
    shared: Vec<(Vec<u32>, Vec<String>)>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    severe: BTreeMap<String, Severe>,
}

impl Baseline {
    /// The name of the rule set that holds the cluster's baseline.
    pub const NAME: &str = "check-baseline";
    /// How its text begins.
    pub const MARK: &str = "{\"baseline\":";

    /// Reads [`Baseline::to_text`].
    ///
    /// # Errors
    /// The text is something else, or has a newer format.
    pub fn read(text: &[u8]) -> Result<Baseline, String> {
        let name = Baseline::NAME;
        let stored: Stored = serde_json::from_slice(text).map_err(|error| {
            format!("the rule set {name} is not a baseline ({error}): remove it, and accept a check again")
        })?;
        if stored.baseline != FORMAT {
            return Err(format!(
                "the baseline has the format {}: upgrade this program",
                stored.baseline
            ));
        }
        let mut digests = BTreeMap::new();
        for (hosts, shared) in stored.shared {
            let hosts = Arc::new(hosts);
            digests.extend(shared.into_iter().map(|digest| (digest, hosts.clone())));
        }
        Ok(Baseline {
            numbers: stored.hosts,
            digests,
            severe: stored.severe,
        })
    }

    pub fn to_text(&self) -> String {
        let mut shared: BTreeMap<&[u32], Vec<String>> = BTreeMap::new();
        for (digest, hosts) in &self.digests {
            shared.entry(hosts).or_default().push(digest.clone());
        }
        let stored = Stored {
            baseline: FORMAT,
            hosts: self.numbers.clone(),
            shared: shared
                .into_iter()
                .map(|(hosts, digests)| (hosts.to_vec(), digests))
                .collect(),
            severe: self.severe.clone(),
        };
        serde_json::to_string(&stored).expect("its keys are texts")
    }

    /// Forgets what was accepted on these hosts, before [`Baseline::accept`] gives them anew.
    pub fn clear<'a>(&mut self, hosts: impl IntoIterator<Item = &'a str>) {
        let numbers = BTreeSet::from_iter(hosts.into_iter().filter_map(|host| self.numbers.get(host)));
        self.digests.retain(|_, hosts| {
            if hosts.iter().any(|number| numbers.contains(number)) {
                Arc::make_mut(hosts).retain(|number| !numbers.contains(number));
            }
            !hosts.is_empty()
        });
    }

    /// Accepts all that a host has, for the baseline with this `version`.
    pub fn accept(&mut self, host: &str, inventory: &Inventory, version: u64) {
        let severe = (inventory.matches.iter())
            .filter(|found| found.only_if.is_none() && found.severity == Severity::High);
        let checks = BTreeMap::from_iter(severe.map(|found| (found.digest.clone(), found.check.clone())));
        match checks.is_empty() {
            true => self.severe.remove(host),
            false => self.severe.insert(host.to_owned(), Severe { version, checks }),
        };
        let next = self.numbers.len() as u32;
        let number = *self.numbers.entry(host.to_owned()).or_insert(next);
        for digest in inventory
            .digests()
            .into_iter()
            .chain(inventory.originals.digests.iter().cloned())
        {
            let hosts = self.digests.entry(digest).or_default();
            if let Err(at) = hosts.binary_search(&number) {
                Arc::make_mut(hosts).insert(at, number);
            }
        }
    }

    /// The signs, accounts and keys of a host that it lacks. A person should see these before accepting them.
    pub fn lacking<'a>(&self, host: &str, inventory: &'a Inventory) -> Vec<&'a Match> {
        let is_notable = |found: &Match| {
            matches!(found.table.as_str(), "accounts" | "ssh_keys")
                || (found.only_if.is_none() && !inventory.inventory_checks.contains(&found.check))
        };
        let all = inventory.matches.iter();
        all.filter(|found| is_notable(found) && !self.has(host, &found.digest))
            .collect()
    }

    /// Takes back the acceptance of one thing on one host.
    pub(crate) fn withdraw(&mut self, host: &str, digest: &str) {
        if let Some((number, hosts)) = self.numbers.get(host).zip(self.digests.get_mut(digest)) {
            Arc::make_mut(hosts).retain(|other| other != number);
        }
    }

    pub(crate) fn severe(&self, host: &str) -> Option<&Severe> {
        self.severe.get(host)
    }

    /// Whether a check of this host was ever accepted.
    pub fn has_host(&self, host: &str) -> bool {
        self.numbers.contains_key(host)
    }

    pub(crate) fn has(&self, host: &str, digest: &str) -> bool {
        let found = self.numbers.get(host).zip(self.digests.get(digest));
        found.is_some_and(|(number, hosts)| hosts.binary_search(number).is_ok())
    }
}
