//! Facts that this host reports about itself. They are never used for authorisation, or to target an action with an
//! impact above collect.

use std::collections::BTreeSet;
use std::sync::Arc;

use catalogue::recorder::Status;
use serde::Serialize;

use crate::abilities::Abilities;

/// The longest that facts may be.
const FACTS_BYTES_MAX: usize = 16 * 1024;
const ADDRESSES_MAX: usize = 64;
const CONNECTED_MAX: usize = 128;

/// Where an agent's facts come from.
#[derive(Clone, Debug)]
pub enum Facts {
    /// The real host and its abilities.
    Host(Arc<Abilities>),
    /// A JSON object: for a swarm, whose agents are on no host of their own.
    Fixed(Arc<str>),
}

#[derive(Serialize)]
struct HostFacts<'a> {
    hostname: String,
    os: &'static str,
    os_version: String,
    kernel: String,
    arch: String,
    cpus: usize,
    memory_bytes: u64,
    boot_id: String,
    addresses: Vec<String>,
    mac_addresses: Vec<String>,
    connected: Vec<String>,
    agent_version: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    recorder: Option<&'a Status>,
    signals: bool,
    /// Tells the playbook `hold` that `process.pause` takes a `ttl` and spares listeners. Older agents lack this fact.
    pause_leases: bool,
    /// Tells a plan that `account.disable` takes `only`, and `file.quarantine` takes `to`. Older agents lack this fact.
    narrow_measures: bool,
    #[serde(flatten)]
    abilities: &'a Abilities,
}

impl Facts {
    /// A JSON object of at most 16 KiB.
    pub fn read(&self, recorder: Option<&Status>, signals: bool) -> String {
        match self {
            Facts::Host(abilities) => host(abilities, recorder, signals),
            Facts::Fixed(facts) => facts.to_string(),
        }
    }
}

fn host(abilities: &Abilities, recorder: Option<&Status>, signals: bool) -> String {
    let memory =
        sysinfo::RefreshKind::nothing().with_memory(sysinfo::MemoryRefreshKind::nothing().with_ram());
    let networks = sysinfo::Networks::new_with_refreshed_list();
    // A fact that the host does not give is left empty.
    let addresses: BTreeSet<String> = networks
        .iter()
        .flat_map(|networks| networks.values())
        .flat_map(|network| network.ip_networks())
        .filter(|network| !network.addr.is_loopback())
        .map(|network| network.addr.to_string())
        .collect();
    let mac_addresses: BTreeSet<String> = networks
        .iter()
        .flat_map(|networks| networks.values())
        .map(|network| network.mac_address())
        .filter(|address| !address.is_unspecified())
        .map(|address| address.to_string())
        .collect();
    let short = |text: Option<String>| values::first_chars(&text.unwrap_or_default(), 255).to_owned();
    let facts = HostFacts {
        hostname: host::identity::hostname(),
        os: std::env::consts::OS,
        os_version: short(sysinfo::System::long_os_version().ok()),
        kernel: short(sysinfo::System::kernel_version().ok()),
        arch: std::env::consts::ARCH.to_owned(),
        cpus: std::thread::available_parallelism().map_or(1, usize::from),
        memory_bytes: sysinfo::System::new_with_specifics(memory).map_or(0, |system| system.total_memory()),
        boot_id: host::boot::boot_id().unwrap_or_default(),
        connected: connected(&addresses),
        addresses: addresses.into_iter().take(ADDRESSES_MAX).collect(),
        mac_addresses: mac_addresses.into_iter().take(ADDRESSES_MAX).collect(),
        agent_version: program::version(),
        recorder,
        signals,
        pause_leases: true,
        narrow_measures: true,
        abilities,
    };
    let text = serde_json::to_string(&facts).unwrap_or_else(|_| "{}".to_owned());
    if text.len() <= FACTS_BYTES_MAX {
        text
    } else {
        "{}".to_owned()
    }
}

/// The addresses with which this host has TCP connections, whoever began them; by these a coordinator knows which hosts
/// talk to each other.
fn connected(own: &BTreeSet<String>) -> Vec<String> {
    let others: BTreeSet<String> = host::sockets::tcp_peers()
        .into_iter()
        .filter(|address| !address.is_loopback())
        .map(|address| address.to_string())
        .collect();
    others.difference(own).take(CONNECTED_MAX).cloned().collect()
}
