//! The set that agents match against. It is searched in the bytes in which it travels.
//!
//! After [`MAGIC`] comes one section for each [`Kind`]: the number of entries (u32), then the entries in ascending
//! order, each behind its length (u16). Numbers are big-endian. Hashes and addresses are binary, and a network is its
//! address and its prefix length. One million SHA-256 take 34 MB, and 4 MB for the index.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::{INDICATOR_BYTES_MAX, Indicator, Kind, List};

const MAGIC: &[u8] = b"cordon indicators 1\n";

/// Indicators, ready for look-up.
#[derive(Debug)]
pub struct Set {
    bytes: Vec<u8>,
    /// By kind, the offset of each entry.
    offsets: [Vec<u32>; Kind::ALL.len()],
    /// The prefix lengths that networks have.
    prefixes: BTreeSet<u8>,
}

/// The bytes are not a set. The error quotes none of them, because they may be any evidence.
#[derive(Debug, thiserror::Error)]
#[error("it is not a set of indicators: make one with `cordon hunt` or `--input NAME=@FILE`")]
pub struct InvalidSet;

impl Set {
    /// Reads the result of [`List::encode`].
    ///
    /// # Errors
    /// The bytes are something else, incomplete, or not in order.
    pub fn decode(bytes: Vec<u8>) -> Result<Set, InvalidSet> {
        let mut offsets: [Vec<u32>; Kind::ALL.len()] = Default::default();
        let mut prefixes = BTreeSet::new();
        let mut rest = bytes.strip_prefix(MAGIC).ok_or(InvalidSet)?;
        for kind in Kind::ALL {
            let count;
            (count, rest) = rest.split_first_chunk::<4>().ok_or(InvalidSet)?;
            let mut previous: &[u8] = &[];
            for _ in 0..u32::from_be_bytes(*count) {
                offsets[kind as usize].push(u32::try_from(bytes.len() - rest.len()).map_err(|_| InvalidSet)?);
                let entry;
                (entry, rest) = split_entry(rest).ok_or(InvalidSet)?;
                if entry <= previous || entry.len() > INDICATOR_BYTES_MAX {
                    return Err(InvalidSet);
                }
                if kind == Kind::Cidr {
                    prefixes.extend(entry.last().copied());
                }
                previous = entry;
            }
        }
        if !rest.is_empty() || offsets.iter().all(Vec::is_empty) {
            return Err(InvalidSet);
        }
        Ok(Set {
            bytes,
            offsets,
            prefixes,
        })
    }

    /// Whether the set has indicators of this kind.
    pub fn has(&self, kind: Kind) -> bool {
        !self.offsets[kind as usize].is_empty()
    }

    /// The kinds that the set has.
    pub fn kinds(&self) -> impl Iterator<Item = Kind> {
        Kind::ALL.into_iter().filter(|kind| self.has(*kind))
    }

    /// The indicators that are paths.
    pub fn paths(&self) -> impl Iterator<Item = &[u8]> {
        self.offsets[Kind::Path as usize]
            .iter()
            .map(|offset| self.entry(*offset))
    }

    /// The single addresses, without the networks.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.offsets[Kind::Ip as usize].iter().filter_map(|offset| {
            let key = self.entry(*offset);
            let v4 = <[u8; 4]>::try_from(key).map(IpAddr::from);
            v4.or_else(|_| <[u8; 16]>::try_from(key).map(IpAddr::from)).ok()
        })
    }

    /// The names of files.
    pub fn filenames(&self) -> impl Iterator<Item = &[u8]> {
        self.offsets[Kind::Filename as usize]
            .iter()
            .map(|offset| self.entry(*offset))
    }

    /// Looks up the binary digest of a hash, or the canonical text of a domain, URL, email address, path or file name.
    pub fn find(&self, kind: Kind, key: &[u8]) -> Option<Indicator> {
        self.contains(kind, key).then(|| Indicator {
            kind,
            value: match kind.is_hash() {
                true => hex::encode(key),
                false => values::path::for_people(&String::from_utf8_lossy(key)).into_owned(),
            },
        })
    }

    /// The indicators that are this address, or a network that contains it.
    pub fn find_address(&self, address: IpAddr) -> Vec<Indicator> {
        let address = address.to_canonical();
        let is_listed = self.contains(Kind::Ip, &address_key(address));
        let exact = is_listed.then(|| (Kind::Ip, address.to_string()));
        let networks = self
            .prefixes
            .iter()
            .filter_map(|prefix| IpNet::new(address, *prefix).ok())
            .filter(|network| self.contains(Kind::Cidr, &network_key(*network)))
            .map(|network| (Kind::Cidr, network.trunc().to_string()));
        let found = exact.into_iter().chain(networks);
        found.map(|(kind, value)| Indicator { kind, value }).collect()
    }

    pub(crate) fn urls_starting_with(&self, prefix: &str) -> impl Iterator<Item = &[u8]> {
        let offsets = &self.offsets[Kind::Url as usize];
        let first = offsets.partition_point(|offset| self.entry(*offset) < prefix.as_bytes());
        let urls = offsets[first..].iter().map(|offset| self.entry(*offset));
        urls.take_while(move |url| url.starts_with(prefix.as_bytes()))
    }

    fn contains(&self, kind: Kind, key: &[u8]) -> bool {
        self.offsets[kind as usize]
            .binary_search_by(|offset| self.entry(*offset).cmp(key))
            .is_ok()
    }

    fn entry(&self, offset: u32) -> &[u8] {
        split_entry(&self.bytes[offset as usize..])
            .expect("`decode` checked every entry")
            .0
    }
}

pub(crate) fn encode(list: &List) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    for kind in Kind::ALL {
        let values = list.of(kind).iter();
        let mut keys: Vec<_> = values
            .map(|value| key(kind, value).expect("a list holds canonical values"))
            .collect();
        keys.sort_unstable();
        keys.dedup();
        bytes.extend((keys.len() as u32).to_be_bytes());
        for key in keys {
            bytes.extend((key.len() as u16).to_be_bytes());
            bytes.extend(key);
        }
    }
    bytes
}

fn key(kind: Kind, value: &str) -> Option<Vec<u8>> {
    match kind {
        Kind::Sha256 | Kind::Sha1 | Kind::Md5 => hex::decode(value).ok(),
        Kind::Ip => value.parse().ok().map(address_key),
        Kind::Cidr => value.parse().ok().map(network_key),
        Kind::Url => Some(values::url_with_path(value).into_bytes()),
        Kind::Path => Some(values::path::canonical(value).as_bytes().to_vec()),
        _ => Some(value.as_bytes().to_vec()),
    }
}

fn address_key(address: IpAddr) -> Vec<u8> {
    match address.to_canonical() {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

fn network_key(network: IpNet) -> Vec<u8> {
    let mut key = address_key(network.network());
    key.push(network.prefix_len());
    key
}

fn split_entry(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<2>()?;
    rest.split_at_checked(usize::from(u16::from_be_bytes(*length)))
}
