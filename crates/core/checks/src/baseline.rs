//! What people have accepted on each host, as digests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::Inventory;

const FORMAT: u32 = 1;

/// Hosts by their numbers, sorted. Most digests have the same hosts, and share the list.
type Hosts = Arc<Vec<u32>>;

/// The accepted digests of all hosts.
#[derive(Debug, Default)]
pub struct Baseline {
    numbers: BTreeMap<String, u32>,
    digests: BTreeMap<String, Hosts>,
}

/// Each digest is written once, and so is each set of hosts.
#[derive(Serialize, Deserialize)]
struct Stored {
    baseline: u32,
    hosts: BTreeMap<String, u32>,
    shared: Vec<(Vec<u32>, Vec<String>)>,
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

    /// Accepts all that a host has.
    pub fn accept(&mut self, host: &str, inventory: &Inventory) {
        let next = self.numbers.len() as u32;
        let number = *self.numbers.entry(host.to_owned()).or_insert(next);
        for digest in inventory.digests() {
            let hosts = self.digests.entry(digest).or_default();
            if let Err(at) = hosts.binary_search(&number) {
                Arc::make_mut(hosts).insert(at, number);
            }
        }
    }

    pub(crate) fn has_host(&self, host: &str) -> bool {
        self.numbers.contains_key(host)
    }

    pub(crate) fn has(&self, host: &str, digest: &str) -> bool {
        let found = self.numbers.get(host).zip(self.digests.get(digest));
        found.is_some_and(|(number, hosts)| hosts.binary_search(number).is_ok())
    }
}
