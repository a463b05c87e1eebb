//! What the answers of well-known block lists mean, as a score from 0 to 100.

use std::net::Ipv4Addr;

/// The address or domain itself has done harm.
pub(super) const HARMFUL: u8 = 100;
/// A legitimate site that somebody abuses, or a poor reputation.
const ABUSED: u8 = 50;
/// Only its age, its neighbours or its kind of business speak against it.
const WEAK: u8 = 25;
/// It says nothing about behaviour, such as a range of home users that should send no mail directly.
const NEUTRAL: u8 = 0;

/// Every code of a list that is not known here counts as harmful (RFC 5782, 2.3).
pub(super) fn score(zone: &str, code: Ipv4Addr) -> u8 {
    let operator = zone
        .rmatch_indices('.')
        .nth(1)
        .map_or(zone, |(dot, _)| &zone[dot + 1..]);
    let [_, _, group, last] = code.octets();
    match (operator, group, last) {
        ("spamhaus.org" | "spamhaus.net", 0, 10 | 11) => NEUTRAL,
        ("spamhaus.org" | "spamhaus.net", 1, 102..=199) => ABUSED,
        ("spamhaus.org" | "spamhaus.net", 2, _) => WEAK,
        ("abusix.zone", 0, 11 | 12) => NEUTRAL,
        ("abusix.zone", 1, 2) => WEAK,
        // Bits: 4 is disposable mail, 32 a click tracker, 128 a cracked site.
        ("surbl.org", _, bits) if bits & !(4 | 32) == 0 => WEAK,
        ("surbl.org", _, bits) if bits & !(4 | 32 | 128) == 0 => ABUSED,
        // Bits: 2 is the black list; the others are for bulk mail and new domains.
        ("uribl.com", _, bits) if bits & 2 == 0 => WEAK,
        ("mailspike.net", 0, 12 | 13) => ABUSED,
        ("mailspike.net", 0, 14..) | ("dnswl.org", ..) => NEUTRAL,
        // The levels 2 and 3 list whole networks and providers.
        ("uceprotect.net", ..) if !zone.starts_with("dnsbl-1.") => WEAK,
        _ => HARMFUL,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_as_strong_as_its_list_says() {
        for (zone, code, expected) in [
            ("zen.spamhaus.org", "127.0.0.4", HARMFUL),
            ("zen.spamhaus.org", "127.0.0.10", NEUTRAL),
            ("key.zen.dq.spamhaus.net", "127.0.0.11", NEUTRAL),
            ("dbl.spamhaus.org", "127.0.1.4", HARMFUL),
            ("dbl.spamhaus.org", "127.0.1.104", ABUSED),
            ("multi.surbl.org", "127.0.0.32", WEAK),
            ("multi.surbl.org", "127.0.0.160", ABUSED),
            ("multi.surbl.org", "127.0.0.136", HARMFUL),
            ("multi.uribl.com", "127.0.0.4", WEAK),
            ("bl.mailspike.net", "127.0.0.10", HARMFUL),
            ("dnsbl-3.uceprotect.net", "127.0.0.2", WEAK),
            ("bl.example", "127.0.0.10", HARMFUL),
        ] {
            assert_eq!(score(zone, code.parse().unwrap()), expected, "{zone} {code}");
        }
    }
}
