//! Finds the IP addresses in a word.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::tokens;

/// The longest IPv6 address with a label and a port around it.
const IPV6_TOKEN_BYTES_MAX: usize = 80;

pub(super) fn each(word: &str, mut visit: impl FnMut(IpAddr)) {
    for (number, part) in word.split('%').enumerate() {
        // `curl%201.2.3.4` does not name 201.2.3.4.
        let part = part.strip_prefix("20").filter(|_| number > 0).unwrap_or(part);
        let dotted = tokens(part, |c| c.is_ascii_alphanumeric() || c == '.');
        dotted.filter_map(ipv4).for_each(|address| visit(address.into()));
        for token in tokens(part, |c| c.is_ascii_alphanumeric() || c == '.' || c == ':') {
            if token.len() <= IPV6_TOKEN_BYTES_MAX
                && (token.contains("::") || token.matches(':').count() >= 7)
            {
                ipv6(token).for_each(|address| visit(address.into()));
            }
        }
    }
}

/// Also with three digits in each part, and with a port or a service as a fifth part, as tcpdump writes it.
fn ipv4(token: &str) -> Option<Ipv4Addr> {
    let mut parts = token.split('.');
    let mut octets = [0; 4];
    for octet in &mut octets {
        let is_octet = |part: &&str| matches!(part.as_bytes(), [_] | [b'1'..=b'9', _] | [_, _, _]);
        *octet = parts.next().filter(is_octet)?.parse().ok()?;
    }
    // `in` begins `in-addr.arpa`, where the parts are reversed.
    (parts.next() != Some("in") && parts.next().is_none()).then(|| octets.into())
}

/// Also behind a label (`addr:`), and before a colon or a port. `2001:db8::7:443` has two readings.
fn ipv6(token: &str) -> impl Iterator<Item = Ipv6Addr> {
    let token = match token.split_once('.') {
        Some((address, port)) if !port.contains('.') => address,
        _ => token,
    };
    let readings = |text: &str| {
        let whole = text.parse::<Ipv6Addr>().ok();
        let is_port = |last: &str| !last.starts_with('0') && last.parse::<u16>().is_ok_and(|port| port >= 20);
        let split = text
            .rsplit_once(':')
            .filter(|(_, last)| whole.is_none() || is_port(last));
        [whole, split.and_then(|(address, _)| address.parse().ok())]
    };
    let token = token
        .strip_suffix(':')
        .filter(|rest| !rest.ends_with(':'))
        .unwrap_or(token);
    let found = match (readings(token), token.split_once(':')) {
        ([None, None], Some((_, rest))) => readings(rest),
        (found, _) => found,
    };
    found.into_iter().flatten()
}
