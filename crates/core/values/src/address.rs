//! IP addresses and networks: their kinds and their spellings.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use ipnet::IpNet;

use crate::{Cause, between, is_digits};

/// The bits before the IPv4 address in an IPv4-mapped IPv6 address.
const MAPPED_PREFIX_BITS: u8 = 96;

/// Every network that is not [`AddressKind::Public`]. The first match wins.
const NETWORKS: [(IpNet, AddressKind); 15] = [
    (v4(0, 0, 32), AddressKind::Unspecified),
    (v6(0, 0, 128), AddressKind::Unspecified),
    (v4(127, 0, 8), AddressKind::Loopback),
    (v6(0, 1, 128), AddressKind::Loopback),
    (v4(169, 254, 16), AddressKind::LinkLocal),
    (v6(0xfe80, 0, 10), AddressKind::LinkLocal),
    (v4(10, 0, 8), AddressKind::Private),
    (v4(172, 16, 12), AddressKind::Private),
    (v4(192, 168, 16), AddressKind::Private),
    (v6(0xfc00, 0, 7), AddressKind::Private),
    (v4(100, 64, 10), AddressKind::Shared),
    (v4(224, 0, 4), AddressKind::Multicast),
    (v6(0xff00, 0, 8), AddressKind::Multicast),
    (v4(0, 0, 8), AddressKind::Reserved),
    (v4(240, 0, 4), AddressKind::Reserved),
];

/// The kind of network that an IP address belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressKind {
    /// `0.0.0.0` or `::`.
    Unspecified,
    /// The host itself.
    Loopback,
    /// Valid on one link only.
    LinkLocal,
    /// RFC 1918 and RFC 4193.
    Private,
    /// RFC 6598. Clouds, clusters and VPNs use it like a private network.
    Shared,
    /// A group of receivers.
    Multicast,
    /// Not routed on the internet. It includes the broadcast address.
    Reserved,
    /// The internet. It includes the ranges for documentation, which stand for the internet in examples and labs.
    Public,
}

impl AddressKind {
    /// The kind of an address. An IPv4-mapped address is IPv4.
    pub fn of(address: IpAddr) -> AddressKind {
        let address = address.to_canonical();
        let found = NETWORKS.iter().find(|(network, _)| network.contains(&address));
        found.map_or(AddressKind::Public, |(_, kind)| *kind)
    }

    /// The kind of the address in `text`, if the whole text is an address.
    pub fn of_text(text: &str) -> Option<AddressKind> {
        text.parse().ok().map(AddressKind::of)
    }

    /// Whether organisations use such addresses for their own hosts. Loopback is included.
    pub fn is_internal(self) -> bool {
        matches!(
            self,
            Self::Loopback | Self::LinkLocal | Self::Private | Self::Shared
        )
    }

    /// Whether the address belongs to the internet. Some kinds, such as multicast, are neither public nor internal.
    pub fn is_public(self) -> bool {
        self == AddressKind::Public
    }

    /// The networks of the kinds that `wanted` accepts. [`AddressKind::Public`] has none: it is all the rest.
    pub fn networks(wanted: fn(AddressKind) -> bool) -> impl Iterator<Item = IpNet> {
        NETWORKS
            .into_iter()
            .filter_map(move |(network, kind)| wanted(kind).then_some(network))
    }
}

const fn v4(first: u8, second: u8, prefix: u8) -> IpNet {
    IpNet::new_assert(IpAddr::V4(Ipv4Addr::new(first, second, 0, 0)), prefix)
}

const fn v6(first: u16, last: u16, prefix: u8) -> IpNet {
    IpNet::new_assert(IpAddr::V6(Ipv6Addr::new(first, 0, 0, 0, 0, 0, 0, last)), prefix)
}

pub(crate) fn ip(text: &str) -> Result<IpAddr, Cause> {
    if text.contains('/')
        && let Ok(network) = network(text)
    {
        if network.prefix_len() < network.max_prefix_len() {
            return Err("it is a network; give one address".into());
        }
        return Ok(network.addr());
    }
    Ok(address(text)?.to_canonical())
}

pub(crate) fn network(text: &str) -> Result<IpNet, Cause> {
    if text.contains(['*', '-']) {
        return Err(
            "write an address and a prefix length, such as `192.0.2.0/24`, not a range or a pattern".into(),
        );
    }
    let Some((first, prefix)) = text.split_once('/') else {
        return Ok(address(text)?.to_canonical().into());
    };
    let (first, prefix) = (address(first.trim())?, prefix.trim());
    let bits = match prefix.parse() {
        // As a wildcard mask, 0.0.0.0 means one address. As a netmask, it means all.
        Ok(IpAddr::V4(mask)) if first.is_ipv4() && !mask.is_unspecified() => {
            ipnet::ipv4_mask_to_prefix(mask).ok()
        }
        _ => prefix.parse::<u8>().ok().filter(|_| is_digits(prefix)),
    };
    let network = bits.and_then(|bits| match first.to_canonical() {
        ipv4 if ipv4 != first && bits >= MAPPED_PREFIX_BITS => {
            IpNet::new(ipv4, bits - MAPPED_PREFIX_BITS).ok()
        }
        _ => IpNet::new(first, bits).ok(),
    });
    network.ok_or("the prefix length must be 0 to 32 for IPv4, or 0 to 128 for IPv6".into())
}

fn address(text: &str) -> Result<IpAddr, Cause> {
    let text = between(text, '[', ']').unwrap_or(text);
    text.parse().map_err(|_| cause(text).into())
}

fn cause(text: &str) -> &'static str {
    let is_numeric = text.split('.').all(is_digits);
    if is_numeric && text.split('.').count() != 4 {
        "an IPv4 address has four numbers, such as `192.0.2.7`"
    } else if is_numeric
        && text
            .split('.')
            .any(|part| part.len() > 1 && part.starts_with('0'))
    {
        "some programs read a number with a leading zero as octal; write it without the zero"
    } else if is_numeric {
        "each number must be 0 to 255"
    } else if text.parse::<SocketAddr>().is_ok() {
        "it has a port; give only the address"
    } else if text
        .split_once('%')
        .is_some_and(|(ip, _)| ip.parse::<IpAddr>().is_ok())
    {
        "it has a zone (`%`), which differs from host to host; give only the address"
    } else if text.contains(|c: char| c.is_whitespace() || c == ',' || c == ';') {
        "it has several parts; give one address"
    } else {
        "write an address such as `192.0.2.7` or `2001:db8::7`"
    }
}
