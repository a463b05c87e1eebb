//! Networks that are written in two pieces: an address with the length of its prefix, or with the last address.
//!
//! Taken for single addresses, they would hide all the others. So they are joined where that is certain, and else unread.

use std::borrow::Cow;
use std::fmt::Display;
use std::net::{IpAddr, Ipv4Addr};

use ipnet::IpNet;

use super::cells::Row;
use super::names::{self, Role};
use crate::collector::Collector;

const MAYBE_NETWORK: &str = "if it is a network, write it in this way on a line of its own";
const MASK: &[&str] = &["bits", "cidr", "mask", "netmask", "prefix", "prefixlen", "subnet"];
const UP_TO: &[&str] = &["to", "through", "thru", "until", "bis", "-", "–", "—", "~", ".."];

/// Moves a record's network into the field of its first address, and returns the index of that field.
///
/// `has_lengths`: the table passed [`has_lengths`].
pub(super) fn join_fields(
    place: &dyn Display,
    names: &[String],
    has_lengths: bool,
    cells: &mut [Cow<'_, str>],
    out: &mut Collector<'_>,
) -> Option<usize> {
    let first = cells.iter().position(|cell| address(cell).is_some())?;
    let is_start = || {
        names
            .get(first)
            .is_some_and(|name| names::has(name, &["start", "first", "begin"]))
    };
    for (second, name) in names.iter().enumerate().take(cells.len()) {
        let (start, end) = (&cells[first], &cells[second]);
        let Some(network) = join(start, end) else { continue };
        let is_like = (has_lengths && network.contains('/')) || is_suspect(start, end);
        let is_suspect = second == first + 1 && is_like && names::role(name) == Role::Unknown;
        let is_certain = match network.contains('/') {
            true => end.starts_with('/') || names::has(name, MASK),
            false => is_suspect || (is_start() && names::has(name, &["end", "last", "stop"])),
        };
        if is_certain {
            (cells[first], cells[second]) = (network.into(), "".into());
            return Some(first);
        } else if is_suspect {
            out.mark_unread(place, &network, MAYBE_NETWORK);
        }
    }
    None
}

/// Whether the first address of each row begins a network of the length behind it. Ports and counts do so only by chance.
pub(super) fn has_lengths(rows: &[&Row<'_>]) -> bool {
    let pairs = rows.iter().filter_map(|row| {
        let mut cells = row.cells.iter();
        Some((cells.find_map(|cell| address(cell))?, cells.next()?))
    });
    let mut pairs = pairs.peekable();
    pairs.peek().is_some() && pairs.all(|(start, length)| network(start, length).is_some())
}

/// Words are never certain: `192.0.2.1 to 192.0.2.9` may also be a connection.
pub(super) fn inspect_words(place: &dyn Display, words: &[&str], out: &mut Collector<'_>) {
    for (at, start) in words.iter().enumerate() {
        let end = match words[at + 1..] {
            [word, end, ..] if UP_TO.contains(&word) && is_near(start, end) => end,
            [word, end, ..] if word == "/" || MASK.contains(&word) => end,
            [end] if at == 0 && end.len() <= 3 => end,
            [end, ..] if end.starts_with('/') || is_suspect(start, end) => end,
            _ => continue,
        };
        if let Some(network) = join(start, end) {
            out.mark_unread(place, &network, MAYBE_NETWORK);
        }
    }
}

/// `192.0.2.0/24` or `192.0.2.1-192.0.2.9`. None: the pieces are not the bounds of several addresses.
fn join(start: &str, end: &str) -> Option<String> {
    let start = address(start)?;
    match network(start, end) {
        Some(network) => (network.broadcast() != start).then(|| network.to_string()),
        None => address(end)
            .filter(|end| start < *end)
            .map(|end| format!("{start}-{end}")),
    }
}

/// The network of this length, if it begins at `start`.
fn network(start: IpAddr, length: &str) -> Option<IpNet> {
    let network = IpNet::new(start, length.trim_start_matches('/').parse().ok()?).ok()?;
    (network.network() == start).then_some(network)
}

/// Whether two neighbours look like a network without any word that says so.
fn is_suspect(start: &str, end: &str) -> bool {
    let is_end = end.len() <= 3 || (end.ends_with(".255") && is_near(start, end));
    (is_end && (start.ends_with(".0") || start.ends_with("]0") || start.ends_with("::")))
        || are_bounds(start, end)
}

/// Whether these are the first and the last address of a network that has at least 16.
fn are_bounds(start: &str, end: &str) -> bool {
    let (Ok(start), Ok(end)) = (start.parse::<Ipv4Addr>(), end.parse::<Ipv4Addr>()) else {
        return false;
    };
    let hosts = start.to_bits() ^ end.to_bits();
    hosts >= 15 && hosts & hosts.wrapping_add(1) == 0 && start.to_bits() & hosts == 0
}

fn is_near(start: &str, end: &str) -> bool {
    start.split(['.', ':', '[']).next() == end.split(['.', ':', '[']).next()
}

fn address(text: &str) -> Option<IpAddr> {
    values::refang(text).parse().ok()
}
