//! Selects events, and the pieces that can hold them.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::{ActionKind, Event};

/// Which events to read. The default selects all.
///
/// If `addresses` or `paths` lists anything, an event must match one entry of either list.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    pub since_ms: Option<i64>,
    pub before_ms: Option<i64>,
    /// Empty: any kind.
    pub kinds: Vec<ActionKind>,
    /// Remote addresses of connections.
    pub addresses: Vec<IpAddr>,
    /// Programs, scripts or files, each as a whole path or as its last part.
    pub paths: Vec<String>,
}

/// A filter that is prepared for long lists.
pub(crate) struct Search<'a> {
    filter: &'a Filter,
    addresses: BTreeSet<IpAddr>,
    paths: BTreeSet<&'a str>,
    keys: BTreeSet<Key>,
}

/// An entry of a piece's index: the checksum of an address, or of the last part of a path.
pub(crate) type Key = [u8; 4];

impl Filter {
    pub(crate) fn overlaps(&self, from_ms: i64, to_ms: i64) -> bool {
        self.since_ms.is_none_or(|since_ms| to_ms >= since_ms)
            && self.before_ms.is_none_or(|before_ms| from_ms < before_ms)
    }

    pub(crate) fn wants(&self, kind: ActionKind) -> bool {
        self.kinds.is_empty() || self.kinds.contains(&kind)
    }
}

impl<'a> Search<'a> {
    pub fn new(filter: &'a Filter) -> Search<'a> {
        let addresses: BTreeSet<_> = filter.addresses.iter().map(IpAddr::to_canonical).collect();
        let paths: BTreeSet<_> = filter.paths.iter().map(String::as_str).collect();
        let keys = addresses
            .iter()
            .copied()
            .map(address_key)
            .chain(paths.iter().copied().map(path_key))
            .collect();
        Search {
            filter,
            addresses,
            paths,
            keys,
        }
    }

    /// `index` is sorted. The shorter of the two lists is looked up in the longer.
    pub fn can_match(&self, index: &[Key]) -> bool {
        match self.keys.len() {
            0 => true,
            count if count < index.len() => self.keys.iter().any(|key| index.binary_search(key).is_ok()),
            _ => index.iter().any(|key| self.keys.contains(key)),
        }
    }

    pub fn matches(&self, event: &Event) -> bool {
        let is_listed = |path| self.paths.contains(path) || self.paths.contains(last_part(path));
        self.filter.overlaps(event.time_ms, event.time_ms)
            && self.filter.wants(event.action.kind())
            && (self.keys.is_empty()
                || event
                    .remote()
                    .is_some_and(|remote| self.addresses.contains(&remote.ip()))
                || event.paths().any(is_listed))
    }
}

/// The keys under which an event is found.
pub(crate) fn keys(event: &Event) -> impl Iterator<Item = Key> {
    event
        .paths()
        .map(path_key)
        .chain(event.remote().map(|remote| address_key(remote.ip())))
}

fn address_key(address: IpAddr) -> Key {
    let address = match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    };
    crc32c::crc32c(&address.octets()).to_le_bytes()
}

fn path_key(path: &str) -> Key {
    crc32c::crc32c(last_part(path).as_bytes()).to_le_bytes()
}

fn last_part(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}
