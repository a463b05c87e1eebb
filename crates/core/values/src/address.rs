//! IP addresses and networks.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;

use crate::{Cause, between, is_digits};

/// The bits before the IPv4 address in an IPv4-mapped IPv6 address.
const MAPPED_PREFIX_BITS: u8 = 96;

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
