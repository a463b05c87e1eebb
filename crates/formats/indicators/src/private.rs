//! The addresses that every organisation uses for its own hosts.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;

/// Private (RFC 1918, RFC 4193), shared (RFC 6598), link-local and loopback networks.
const PRIVATE: [IpNet; 9] = [
    v4(10, 0, 8),
    v4(172, 16, 12),
    v4(192, 168, 16),
    v4(100, 64, 10),
    v4(169, 254, 16),
    v4(127, 0, 8),
    v6(0xfc00, 0, 7),
    v6(0xfe80, 0, 10),
    v6(0, 1, 128),
];

/// Whether a text is an address or a network that includes private addresses. In a list, it matches one's own hosts.
pub fn is_private(value: &str) -> bool {
    let network = value
        .parse()
        .or_else(|_| value.parse::<IpAddr>().map(IpNet::from));
    network.is_ok_and(|network| {
        PRIVATE
            .iter()
            .any(|private| private.contains(&network) || network.contains(private))
    })
}

const fn v4(first: u8, second: u8, prefix: u8) -> IpNet {
    IpNet::new_assert(IpAddr::V4(Ipv4Addr::new(first, second, 0, 0)), prefix)
}

const fn v6(first: u16, last: u16, prefix: u8) -> IpNet {
    IpNet::new_assert(IpAddr::V6(Ipv6Addr::new(first, 0, 0, 0, 0, 0, 0, last)), prefix)
}
