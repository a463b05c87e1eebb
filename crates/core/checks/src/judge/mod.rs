//! Turns the matches of many hosts into ranked findings.
//!
//! It holds one inventory at a time, so it takes each twice: [`Judge::count`] for all, then [`Judge::judge`] for all.

mod census;
mod groups;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::Json;
use catalogue::findings::{CHECK, Finding, HostGap, Judged, Match, NotSearched, Severity, Signal, Verdict};
use catalogue::schema::LISTING_LENGTH_MAX;
use serde_json::json;

use self::census::Census;
pub use self::census::PEERS_MIN;
pub use self::groups::is_related;
use crate::inventory::{check_digest, package_digests};
use crate::{Baseline, Inventory, digest, short};

/// The bytes of one host's findings, so that no host crowds out the others.
const HOST_BYTES_MAX: usize = 512 << 10;
/// The bytes of the gaps that are named, and the most of one host.
const GAPS_BYTES_MAX: usize = 24 << 10;
const HOST_GAPS_MAX: usize = 8;
/// The most upgraded packages that are named, and the characters of each.
const UPGRADED_MAX: usize = 40;
const PACKAGE_CHARS_MAX: usize = 80;
/// The most folders of other systems that are named, and the bytes of each as JSON. Any other is a gap.
const NOT_SEARCHED_MAX: usize = 64;
const FOLDER_BYTES_MAX: usize = 128;

/// The judgement of one run.
#[derive(Default)]
pub struct Judge {
    baseline: Baseline,
    since_baseline: bool,
    kinds: BTreeMap<String, Census>,
    groups: Vec<Vec<Finding>>,
    is_cut: bool,
    checked: u64,
    with_baseline: u64,
    with_peers: u64,
    accepted: u64,
    upgraded: BTreeSet<String>,
    /// How many hosts have each folder.
    not_searched: BTreeMap<String, u64>,
    gaps: BTreeMap<String, Vec<HostGap>>,
    gaps_total: u64,
}

impl Judge {
    /// With `since_baseline`, no accepted match is listed. Otherwise those of high severity are.
    pub fn new(baseline: Baseline, since_baseline: bool) -> Judge {
        Judge {
            baseline,
            since_baseline,
            ..Judge::default()
        }
    }

    /// Counts a host among those of its kind.
    pub fn count(&mut self, kind: &str, inventory: &Inventory) {
        self.kinds.entry(kind.to_owned()).or_default().add(inventory);
    }

    /// Notes something that was not checked.
    pub fn add_gap(&mut self, host: &str, place: &str, code: &str) {
        self.gaps_total += 1;
        let gaps = self.gaps.entry(host.to_owned()).or_default();
        if gaps.len() < HOST_GAPS_MAX {
            gaps.push(HostGap {
                host: host.to_owned(),
                place: short(place),
                code: short(code),
            });
        }
    }

    /// Judges a host that was counted. Returns its findings.
    pub fn judge(&mut self, host: &str, kind: &str, inventory: Inventory) -> Vec<Finding> {
        self.checked += 1;
        self.with_peers += u64::from(self.kinds[kind].hosts >= PEERS_MIN);
        if self.baseline.has_host(host) {
            self.with_baseline += 1;
        } else if self.since_baseline {
            self.add_gap(host, "", "no_baseline");
        }
        for place in inventory.not_searched {
            let has_room =
                self.not_searched.len() < NOT_SEARCHED_MAX || self.not_searched.contains_key(&place);
            match has_room && json!(place).to_string().len() <= FOLDER_BYTES_MAX {
                true => *self.not_searched.entry(place).or_default() += 1,
                false => self.add_gap(host, &place, "unsupported"),
            }
        }
        let findings = inventory
            .matches
            .into_iter()
            .filter_map(|found| self.weigh(host, kind, found));
        let mut findings = groups::of(findings.collect()).concat();
        let (all, mut bytes) = (findings.len(), 0);
        // No coordinator has checked the content of evidence, and one wrong text would fail the whole output.
        let action = catalogue::find(CHECK).expect("the catalogue declares it");
        findings.retain(|finding| {
            let output = json!({"findings": [finding.r#match], "rows": 0, "gaps": [], "truncated": false});
            bytes += output.to_string().len();
            bytes <= HOST_BYTES_MAX && action.check_output(&output).is_empty()
        });
        if findings.len() < all {
            self.add_gap(
                host,
                &format!("{} further findings", all - findings.len()),
                "not_listed",
            );
        }
        self.groups.extend(grouped(&findings).map(<[Finding]>::to_vec));
        if self.groups.iter().map(Vec::len).sum::<usize>() > 2 * LISTING_LENGTH_MAX as usize {
            self.keep_gravest();
        }
        findings
    }

    /// The result. `raised` counts the alerts.
    pub fn finish(mut self, raised: u64) -> Judged {
        self.keep_gravest();
        let mut gaps = Vec::from_iter(self.gaps.into_values().flatten());
        gaps.sort_by_key(|gap| !gap.place.is_empty());
        let mut bytes = 0;
        gaps.retain(|gap| {
            bytes += gap.to_json().to_string().len();
            bytes <= GAPS_BYTES_MAX
        });
        Judged {
            verdict: match self.groups.is_empty() {
                false => Verdict::Found,
                true if self.gaps_total > 0 || self.checked == 0 => Verdict::Incomplete,
                true => Verdict::Clean,
            },
            findings: self.groups.into_iter().flatten().collect(),
            whole_list: None,
            checked: self.checked,
            with_baseline: self.with_baseline,
            with_peers: self.with_peers,
            accepted: self.accepted,
            upgraded: self.upgraded.into_iter().collect(),
            raised,
            not_searched: self
                .not_searched
                .into_iter()
                .map(|(place, hosts)| NotSearched { place, hosts })
                .collect(),
            gaps,
            gaps_total: self.gaps_total,
            truncated: self.is_cut,
        }
    }

    /// None: the match is no finding, and belongs to none.
    fn weigh(&mut self, host: &str, kind: &str, found: Match) -> Option<Finding> {
        let is_accepted = self.baseline.has(host, &found.digest);
        if is_accepted && (self.since_baseline || found.only_if.is_some() || found.severity < Severity::High)
        {
            self.accepted += u64::from(found.only_if.is_none());
            return None;
        }
        let is_upgrade = !is_accepted && self.note_upgrade(host, &found);
        // A check that is younger than the baseline cannot tell what is new.
        let is_new = !is_accepted
            && !is_upgrade
            && self.baseline.has(host, &check_digest(&found.check))
            && own_version(&found).is_none_or(|version| self.baseline.has(host, &version));
        let census = &self.kinds[kind];
        let is_rare = census.is_rare(&found, is_upgrade);
        let is_foreign = matches!(
            found.provenance.as_deref(),
            Some("unowned" | "modified" | "missing")
        );
        let signals = [
            (Signal::Provenance, is_foreign),
            (Signal::Rare, is_rare),
            (Signal::New, is_new),
            (Signal::Accepted, is_accepted),
        ];
        let mut signals = Vec::from_iter(
            signals
                .into_iter()
                .filter_map(|(signal, holds)| holds.then_some(signal)),
        );
        let severity = match &found.only_if {
            None if is_rare || is_new => found.severity.max(Severity::Medium),
            Some(needed) if !needed.iter().any(|signal| signals.contains(signal)) => {
                signals.push(needed.contains(&Signal::Related).then_some(Signal::Related)?);
                Severity::Low
            }
            _ => found.severity,
        };
        Some(Finding {
            host: host.to_owned(),
            severity,
            id: finding_id(host, &found),
            group: String::new(),
            signals,
            hosts: census.count(&found.digest),
            peers: census.hosts,
            r#match: found,
        })
    }

    /// Whether the match's package had another version in the baseline. That a package owns a file excuses nothing:
    /// a host can rewrite its database. It can forge a version too, so the result names the package.
    fn note_upgrade(&mut self, host: &str, found: &Match) -> bool {
        let Some(package) = &found.package else {
            return false;
        };
        let is_upgrade =
            package_digests(package).map(|digest| self.baseline.has(host, &digest)) == [true, false];
        if is_upgrade && self.upgraded.len() < UPGRADED_MAX {
            self.upgraded
                .insert(values::first_chars(package, PACKAGE_CHARS_MAX).to_owned());
        }
        is_upgrade
    }

    fn keep_gravest(&mut self) {
        self.groups
            .sort_by_key(|group| (groups::rank(&group[0]), Reverse(group.len())));
        let mut count = 0;
        self.groups.retain(|group| {
            count += group.len() as u64;
            count <= LISTING_LENGTH_MAX
        });
        self.is_cut |= count > LISTING_LENGTH_MAX;
    }
}

/// The digest of a package's version, if the match is that package's content. Only equal versions must be equal.
fn own_version(found: &Match) -> Option<String> {
    let [_, version] = package_digests(found.package.as_deref().filter(|_| found.table == "packages")?);
    Some(version)
}

/// The findings of a result, implant by implant.
pub fn grouped(findings: &[Finding]) -> impl Iterator<Item = &[Finding]> {
    findings.chunk_by(|one, other| one.group == other.group)
}

pub(crate) fn finding_id(host: &str, found: &Match) -> String {
    digest(&format!("{host} {} {}", found.check, found.digest))
}
