//! How this host is called, and what it consists of.

use std::io;

use catalogue::host::Interface;
use sysinfo::{MemoryRefreshKind, Networks, Product, RefreshKind, System};

/// The name of this host. Empty if Windows gives none.
pub fn hostname() -> String {
    System::host_name().unwrap_or_default()
}

/// The firmware's machine id. It is empty in some virtual machines.
pub fn hardware_id() -> String {
    Product::uuid().unwrap_or_default()
}

/// Always empty: on Windows, the firmware's id and the host name tell a copy from its original.
pub fn system_id() -> String {
    String::new()
}

/// The host's memory.
pub fn memory_bytes() -> io::Result<u64> {
    let system = System::new_with_specifics(
        RefreshKind::nothing().with_memory(MemoryRefreshKind::nothing().with_ram()),
    );
    Ok(system
        .map_err(|error| io::Error::other(error.to_string()))?
        .total_memory())
}

/// The interfaces with their addresses, sorted by name.
pub fn interfaces() -> io::Result<Vec<Interface>> {
    let networks =
        Networks::new_with_refreshed_list().map_err(|error| io::Error::other(error.to_string()))?;
    let mut found = Vec::from_iter(networks.iter().map(|(name, network)| Interface {
        name: name.to_string_lossy().into_owned(),
        mac: Some(network.mac_address().to_string()),
        addresses: network.ip_networks().iter().map(ToString::to_string).collect(),
    }));
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}
