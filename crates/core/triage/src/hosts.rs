//! Learns from the alerts which names and addresses belong to one host. In a cluster, the inventory has done that
//! already for the hosts that have an agent.

use crate::recent::Recent;
use crate::{Alert, Entity, MEMORY_MS, key_of};

const CLAIMS_MAX: usize = if cfg!(test) { 200 } else { 100_000 };
/// The domains of hosts that have none.
const NO_DOMAINS: [&str; 3] = ["", "local", "localdomain"];

/// The claims to short names and to addresses, by their keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hosts(Recent<Claim, CLAIMS_MAX>);

/// The host that last used a short name or an address.
#[derive(Clone, Copy, Debug, Default)]
struct Claim {
    owner: Option<u64>,
    at_ms: u64,
    /// When two hosts last used it, as hosts behind one NAT use its address.
    contested_ms: Option<u64>,
}

impl Hosts {
    /// Learns the full name and the address of the alert's subject.
    pub fn see(&mut self, alert: &Alert) {
        let Some(host @ Entity::Host(_)) = &alert.subject else {
            return;
        };
        if let Some(full) = full_key(host).filter(|_| !alert.has_namesake) {
            self.claim(host.key(), full, alert.time_ms);
        }
        if let Some(address) = &alert.own_address {
            self.claim(address.key(), self.keys(host, alert)[0], alert.time_ms);
        }
    }

    /// The keys of all known names of something that the alert names. There is at least one, and the first is the same
    /// under each name.
    pub fn keys(&self, entity: &Entity, alert: &Alert) -> Vec<u64> {
        let (own, claim) = (entity.key(), || self.0.get(entity.key()));
        let is_contested = || claim().is_some_and(|claim| claim.is_contested(alert.time_ms));
        match (entity, full_key(entity)) {
            (Entity::Host(_), Some(full)) => {
                let is_other = claim()
                    .and_then(|claim| claim.owner)
                    .is_some_and(|owner| owner != full);
                let has_namesake = alert.has_namesake && alert.subject.as_ref() == Some(entity);
                match is_other || has_namesake || is_contested() {
                    true => vec![full],
                    false => vec![own, full],
                }
            }
            // It may be either host, so it stands for neither.
            (Entity::Host(name), None) if is_contested() => vec![key_of(&["ambiguous", name])],
            (Entity::Address(_), _) => {
                Vec::from_iter(self.owner(entity, alert.time_ms).into_iter().chain([own]))
            }
            _ => vec![own],
        }
    }

    /// The key of the only host that has had this address lately.
    pub fn owner(&self, address: &Entity, time_ms: u64) -> Option<u64> {
        let claim = self.0.get(address.key())?;
        claim
            .owner
            .filter(|_| claim.at_ms.abs_diff(time_ms) <= MEMORY_MS && !claim.is_contested(time_ms))
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    fn claim(&mut self, key: u64, owner: u64, time_ms: u64) {
        let claim = self.0.entry(key);
        if claim.owner.is_some_and(|other| other != owner) && claim.at_ms.abs_diff(time_ms) <= MEMORY_MS {
            claim.contested_ms = Some(time_ms);
        }
        (claim.owner, claim.at_ms) = (Some(owner), time_ms);
    }
}

impl Claim {
    fn is_contested(&self, time_ms: u64) -> bool {
        self.contested_ms
            .is_some_and(|at_ms| at_ms.abs_diff(time_ms) <= MEMORY_MS)
    }
}

/// The key of a host's name with its domain, if it has one.
fn full_key(host: &Entity) -> Option<u64> {
    let Entity::Host(name) = host else {
        return None;
    };
    let name = name.trim_end_matches('.');
    let (_, domain) = name.split_once('.')?;
    (!NO_DOMAINS.contains(&domain)).then(|| key_of(&["host", name]))
}
