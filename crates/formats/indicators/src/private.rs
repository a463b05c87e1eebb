//! The addresses that every organisation uses for its own hosts.

use std::net::IpAddr;

use ipnet::IpNet;
use values::AddressKind;

/// Whether a text is an address or a network that includes private addresses. In a list, it matches one's own hosts.
pub fn is_private(value: &str) -> bool {
    let network = value
        .parse()
        .or_else(|_| value.parse::<IpAddr>().map(IpNet::from));
    network.is_ok_and(|network| {
        AddressKind::networks(AddressKind::is_internal)
            .any(|private| private.contains(&network) || network.contains(&private))
    })
}
