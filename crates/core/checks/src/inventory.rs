//! All matches of one host, as evidence. An unchanged host gives the same bytes, which the cluster stores once.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};

use catalogue::findings::{Match, PARTS_MAX};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde::{Deserialize, Serialize};

use crate::{advice, digest};

/// The most bytes of an inventory's JSON.
const UNPACKED_BYTES_MAX: u64 = 32 << 20;
/// The most checks, and the most packages.
const NAMES_MAX: usize = 20_000;

/// What the checks saw on one host.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Inventory {
    /// The names of the checks that ran.
    pub checks: BTreeSet<String>,
    /// The installed packages, as `NAME=VERSION`.
    pub packages: BTreeSet<String>,
    pub matches: Vec<Match>,
}

impl Inventory {
    /// The most bytes of its evidence.
    pub const BYTES_MAX: u64 = 8 << 20;

    /// Writes it as compressed JSON.
    ///
    /// # Errors
    /// Those of `to`.
    pub fn write(&self, to: impl Write) -> io::Result<()> {
        let mut packed = GzEncoder::new(to, Compression::default());
        packed.write_all(&serde_json::to_vec(self)?)?;
        packed.try_finish()
    }

    /// Reads what a host has sent.
    ///
    /// # Errors
    /// It is damaged or too large.
    pub fn read(packed: &[u8]) -> io::Result<Inventory> {
        let mut text = Vec::new();
        GzDecoder::new(packed)
            .take(UNPACKED_BYTES_MAX)
            .read_to_end(&mut text)?;
        let inventory: Inventory = serde_json::from_slice(&text)?;
        let has_digests = inventory.matches.iter().all(|found| found.digest.len() == 32);
        match has_digests && inventory.checks.len().max(inventory.packages.len()) <= NAMES_MAX {
            true => Ok(inventory),
            false => Err(io::Error::other("the inventory exceeds a limit")),
        }
    }

    /// All that it has, as digests. Rarity counts them, and a baseline keeps them.
    pub(crate) fn digests(&self) -> BTreeSet<String> {
        let checks = self.checks.iter().map(|name| check_digest(name));
        let packages = self.packages.iter().flat_map(|package| package_digests(package));
        let matches = self.matches.iter().map(|found| found.digest.clone());
        checks.chain(packages).chain(matches).collect()
    }
}

/// Adds the links and remedies of another match about the same thing, such as a second process of one program.
pub fn merge(kept: &mut Match, mut other: Match) {
    fn unite<T: PartialEq>(kept: &mut Vec<T>, other: Vec<T>) {
        for item in other {
            if kept.len() < PARTS_MAX && !kept.contains(&item) {
                kept.push(item);
            }
        }
    }
    unite(&mut kept.links, other.links);
    // Accounts that share a home share the line of a key.
    other.remedies.retain(|new| {
        new.fingerprint.is_none() || kept.remedies.iter().all(|old| old.fingerprint != new.fingerprint)
    });
    unite(&mut kept.remedies, other.remedies);
    kept.advice
        .take_if(|text| text == advice::GENERAL && !kept.remedies.is_empty());
}

pub(crate) fn check_digest(name: &str) -> String {
    digest(&format!("check {name}"))
}

/// The digests of a package in any version, and in this version.
pub(crate) fn package_digests(package: &str) -> [String; 2] {
    let name = package.split('=').next().unwrap_or(package);
    [name, package].map(|text| digest(&format!("package {text}")))
}
