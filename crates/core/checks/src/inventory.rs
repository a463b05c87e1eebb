//! All matches of one host, as evidence. An unchanged host gives the same bytes, which travel and are stored once.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};

use catalogue::Json;
use catalogue::container::{self, Described};
use catalogue::findings::{Match, PARTS_MAX, Remedy, Removal, Running};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{Originals, containers, digest, on_host};

/// The most bytes of an inventory's JSON.
const UNPACKED_BYTES_MAX: u64 = 32 << 20;
/// The most checks, and the most packages.
const NAMES_MAX: usize = 20_000;
/// The bytes of JSON after which processes stay in the inventory, because the answer has no room for them.
const RUNNING_BYTES_MAX: usize = 16 << 10;

/// What the checks saw on one host.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Inventory {
    /// The names of the checks that ran.
    pub checks: BTreeSet<String>,
    /// The installed packages, as `NAME=VERSION`.
    pub packages: BTreeSet<String>,
    pub matches: Vec<Match>,
    /// See [`crate::Search::not_searched`].
    #[serde(default)]
    pub not_searched: BTreeSet<String>,
    /// Those of `checks` whose matches are no signs of an intruder. See [`crate::Check::lists_inventory`].
    #[serde(default)]
    pub inventory_checks: BTreeSet<String>,
    /// The top folder of each application that the host runs or serves.
    #[serde(default)]
    pub applications: BTreeSet<String>,
    /// The code and settings that something on the host loads, and that no check has read.
    #[serde(default)]
    pub not_watched: BTreeSet<String>,
    /// By digest: the remedies of signs that may be the team's own. In a match, an older coordinator would advise them.
    #[serde(default)]
    pub if_hostile: BTreeMap<String, Vec<Remedy>>,
    /// The doubtful signs as they are once independent evidence agrees. See [`crate::Check::doubted`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub if_confirmed: Vec<Match>,
    #[serde(default)]
    pub originals: Originals,
    /// The containers that were examined. Their matches are among `matches`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub containers: BTreeSet<Described>,
    /// Only `containers` were examined, and not the host itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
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
        match has_digests
            && inventory.containers.len() <= container::REPORTED_MAX
            && inventory.checks.len().max(inventory.packages.len()) <= NAMES_MAX
        {
            true => Ok(inventory),
            false => Err(io::Error::other("the inventory exceeds a limit")),
        }
    }

    /// Takes out what changes whenever a process starts again or connects again.
    pub fn take_running(&mut self) -> Vec<Running> {
        let (mut all, mut bytes) = (Vec::new(), 0);
        for (index, found) in (0..).zip(&mut self.matches) {
            if !matches!(found.table.as_str(), "processes" | "sockets") || bytes >= RUNNING_BYTES_MAX {
                continue;
            }
            let process = |remedy: &Remedy| remedy.pid.zip(remedy.start_ticks);
            let (pids, start_ticks): (Vec<_>, _) = found.remedies.iter().filter_map(process).unzip();
            found.remedies.retain(|remedy| process(remedy).is_none());
            found
                .links
                .retain(|link| pids.iter().all(|pid| *link != pid_link(pid)));
            let running = Running {
                index,
                place: std::mem::take(&mut found.place),
                pids,
                start_ticks,
            };
            bytes += running.to_json().to_string().len();
            all.push(running);
        }
        all
    }

    /// Reverses [`Inventory::take_running`].
    ///
    /// # Errors
    /// The inventory has no such match.
    pub fn put_running(&mut self, all: Vec<Running>) -> io::Result<()> {
        for running in all {
            let found = self.matches.get_mut(running.index as usize);
            let found = found.ok_or_else(|| io::Error::other("it lacks a match that the answer names"))?;
            let kill = |(pid, ticks)| {
                serde_json::from_value(
                    json!({"action": Removal::Kill.as_str(), "pid": pid, "start_ticks": ticks}),
                )
            };
            let kills = running.pids.iter().zip(running.start_ticks).map(kill);
            unite(&mut found.remedies, kills.collect::<Result<_, _>>()?);
            unite(&mut found.links, running.pids.iter().map(pid_link).collect());
            found.place = running.place;
        }
        Ok(())
    }

    /// All that it has, as digests. Rarity counts them, and a baseline keeps them.
    pub(crate) fn digests(&self) -> BTreeSet<String> {
        let checks = self.checks.iter().map(|name| check_digest(name));
        let packages = self.packages.iter().flat_map(|package| package_digests(package));
        let matches = self.matches.iter().map(|found| found.digest.clone());
        let kinds = self.containers.iter().map(containers::kind_of);
        checks.chain(packages).chain(matches).chain(kinds).collect()
    }
}

/// Adds the links and remedies of another match about the same thing, such as a second process of one program.
pub fn merge(kept: &mut Match, mut other: Match) {
    // A check may count many files as one match. They are not one implant for that.
    if other.table == "files" && other.place != kept.place && other.remedies.is_empty() {
        return;
    }
    unite(&mut kept.links, other.links);
    // Accounts that share a home share the line of a key.
    other.remedies.retain(|new| {
        new.fingerprint.is_none() || kept.remedies.iter().all(|old| old.fingerprint != new.fingerprint)
    });
    unite(&mut kept.remedies, other.remedies);
    if let Some(commands) = other.on_host {
        unite(kept.on_host.get_or_insert_default(), commands);
    }
    kept.reinstall = kept.reinstall.take().or(other.reinstall);
    let has_command = !kept.remedies.is_empty() || kept.on_host.is_some() || kept.reinstall.is_some();
    kept.advice
        .take_if(|text| text == on_host::GENERAL && has_command);
}

pub(crate) fn unite<T: PartialEq>(kept: &mut Vec<T>, other: Vec<T>) {
    for item in other {
        if kept.len() < PARTS_MAX && !kept.contains(&item) {
            kept.push(item);
        }
    }
}

fn pid_link(pid: &i32) -> String {
    format!("pid:{pid}")
}

pub(crate) fn check_digest(name: &str) -> String {
    digest(&format!("check {name}"))
}

/// The digests of a package in any version, and in this version.
pub(crate) fn package_digests(package: &str) -> [String; 2] {
    let name = package.split('=').next().unwrap_or(package);
    [name, package].map(|text| digest(&format!("package {text}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_that_count_as_one_match_are_not_linked() {
        let check =
            crate::Check::parse(include_str!("../../../../library/checks/backdated-file.yaml")).unwrap();
        let [mut kept, other] = ["/a", "/b"].map(|path| check.describe(&json!({"path": path}), None));
        assert_eq!(kept.digest, other.digest);
        merge(&mut kept, other);
        assert_eq!(kept.links, ["file:/a"]);
    }

    #[test]
    fn inventory_stays_the_same_when_a_service_restarts() {
        let checks = crate::library::all();
        let check = checks
            .iter()
            .find(|check| check.name() == "other-listener")
            .unwrap();
        let [before, after] = [[70, 71], [900, 905]].map(|pids| {
            let row = |pid| json!({"protocol": "tcp", "port": 80, "exe": "/opt/web", "pid": pid, "start_ticks": pid * 3});
            let [mut found, worker] = pids.map(|pid: i32| check.describe(&row(pid), None));
            merge(&mut found, worker);
            Inventory { matches: vec![found], ..Inventory::default() }
        });
        let (mut stored, mut next) = (before, after.clone());
        stored.take_running();
        let running = next.take_running();
        assert_eq!(stored, next);
        Inventory::default().put_running(running.clone()).unwrap_err();
        stored.put_running(running).unwrap();
        assert_eq!(stored, after);
    }
}
