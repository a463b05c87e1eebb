//! Turns the matches of many hosts into ranked findings.
//!
//! It holds one inventory at a time, so it takes each twice: [`Judge::count`] for all, then [`Judge::judge`] for all.

mod census;
mod changes;
mod doubts;
mod evidence;
mod groups;
mod hosts;
mod restoration;
mod summary;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use approval::secrets::covers;
use catalogue::Json;
use catalogue::findings::{CHECK, Finding, HostGap, Judged, Match, NotSearched, Severity, Signal, Verdict};
use catalogue::schema::LISTING_LENGTH_MAX;
use serde_json::json;

use self::census::Census;
pub use self::census::PEERS_MIN;
pub(crate) use self::changes::TREE_CHECK;
pub use self::changes::is_tree;
pub use self::groups::{files_with_sign, is_related, is_sign};
use self::hosts::Hosts;
use self::restoration::Proven;
use self::summary::Summary;
use crate::applications::{file_of, linked_files};
use crate::inventory::{check_digest, package_digests};
use crate::{Baseline, Inventory, containers, digest, short};

/// The label in which an admin names a host's folders for builds and releases, separated by `:` as in `PATH`.
pub const BUILD_FOLDERS_LABEL: &str = "build-folders";

/// The gaps that follow from what a disk or a host in a domain is. Nothing that a person does closes them.
const LIMIT_CODES: [&str; 3] = ["not_on_a_disk", "directory_service", "command_not_run"];

/// The code of the gap for the findings that had no room.
pub const NOT_LISTED: &str = "not_listed";

/// The bytes of one host's findings, so that no host crowds out the others.
const HOST_BYTES_MAX: usize = 512 << 10;
/// The bytes of the gaps that are named, and the most of one host.
const GAPS_BYTES_MAX: usize = 14 << 10;
const HOST_GAPS_MAX: usize = 8;
/// The bytes of the ranked hosts, and of the applications. With the other lists, they fit into an output.
const LIST_BYTES_MAX: usize = 10 << 10;
/// The most upgraded packages that are named, and the characters of each.
const UPGRADED_MAX: usize = 40;
const PACKAGE_CHARS_MAX: usize = 80;
/// The most places that are named as left out, and the bytes of each as JSON. Any other is a gap.
const NOT_SEARCHED_MAX: usize = 64;
const FOLDER_BYTES_MAX: usize = 128;

/// A host that has answered.
#[derive(Clone, Debug, Default)]
pub struct Host {
    pub id: String,
    /// Hosts with the same text are compared.
    pub kind: String,
    /// The value of [`BUILD_FOLDERS_LABEL`].
    pub build_folders: String,
}

/// The judgement of one run.
#[derive(Default)]
pub struct Judge {
    baseline: Baseline,
    since_baseline: bool,
    kinds: BTreeMap<String, Census>,
    groups: Vec<Vec<Finding>>,
    hosts: Hosts,
    summary: Summary,
    is_cut: bool,
    checked: u64,
    containers: u64,
    is_partial: bool,
    with_baseline: u64,
    with_peers: u64,
    accepted: u64,
    dismissed: u64,
    upgraded: BTreeSet<String>,
    /// How many hosts have each place.
    left_out: BTreeMap<(LeftOut, String), u64>,
    gaps: BTreeMap<String, Vec<HostGap>>,
    gaps_total: u64,
    limits: u64,
}

/// Why a place is named although it is no gap.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum LeftOut {
    OtherSystem,
    NotWatched,
    BuildFolder,
}

/// The matches of one host, by what becomes of them.
#[derive(Default)]
struct Sorted {
    /// Signs, changes, and what may turn out to be related to a sign.
    findings: Vec<Finding>,
    /// The digests of the team's own things that wait to be accepted, each with whether it came with a deployment.
    waiting: BTreeMap<String, bool>,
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

    pub fn baseline(&self) -> &Baseline {
        &self.baseline
    }

    /// Counts a host among those of its kind, and each of its containers among its replicas.
    pub fn count(&mut self, host: &Host, inventory: &Inventory) {
        let has_baseline = self.baseline.has_host(&host.id);
        let is_new = |found: &Match| has_baseline && !self.baseline.has(&host.id, &found.digest);
        self.kinds
            .entry(host.kind.clone())
            .or_default()
            .add(inventory, is_new);
        for container in &inventory.containers {
            let own = inventory
                .matches
                .iter()
                .filter(|found| found.container.as_ref() == Some(container));
            let own = Inventory {
                checks: inventory.checks.clone(),
                matches: own.cloned().collect(),
                ..Inventory::default()
            };
            self.kinds
                .entry(containers::kind_of(container))
                .or_default()
                .add(&own, is_new);
        }
    }

    /// Notes something that was not checked.
    pub fn add_gap(&mut self, host: &str, place: &str, code: &str) {
        self.gaps_total += 1;
        let is_limit = LIMIT_CODES.contains(&code);
        self.limits += u64::from(is_limit);
        self.hosts.add_gap(host, is_limit);
        let gaps = self.gaps.entry(host.to_owned()).or_default();
        // Nothing else tells that findings are missing.
        if gaps.len() < HOST_GAPS_MAX || code == NOT_LISTED {
            gaps.push(HostGap {
                host: host.to_owned(),
                place: short(place),
                code: short(code),
            });
        }
    }

    /// Notes findings that [`Inventory::dismiss`] has taken out.
    pub fn add_dismissed(&mut self, count: u64) {
        self.dismissed += count;
    }

    /// Judges a host that was counted. Returns its findings.
    pub fn judge(&mut self, host: &Host, mut inventory: Inventory) -> Vec<Finding> {
        self.checked += 1;
        self.is_partial |= inventory.is_partial;
        self.containers += inventory.containers.len() as u64;
        self.with_peers += u64::from(self.kinds[&host.kind].hosts >= PEERS_MIN);
        if self.baseline.has_host(&host.id) {
            self.with_baseline += 1;
        } else if self.since_baseline {
            self.add_gap(&host.id, "", "no_baseline");
        }
        self.name_left_out(host, &inventory);
        let has = |digest: &str| self.baseline.has(&host.id, digest);
        evidence::confirm(&mut inventory, |found| {
            has(&check_digest(&found.check)) && !has(&found.digest)
        });
        let mut sorted = Sorted::default();
        let matches = std::mem::take(&mut inventory.matches);
        let proven = Proven::new(&inventory, &matches, |digest| self.baseline.has(&host.id, digest));
        for found in matches {
            if found.severity != Severity::High
                && found.only_if.is_none()
                && proven.refuted.contains(&found.digest)
            {
                self.accepted += 1;
                continue;
            }
            let is_inventory = inventory.inventory_checks.contains(&found.check);
            self.weigh(host, found, is_inventory, &mut sorted);
        }
        for sign in sorted
            .findings
            .iter_mut()
            .filter(|one| is_sign(one) && one.r#match.remedies.is_empty())
        {
            sign.if_hostile =
                (inventory.if_hostile.get(&sign.r#match.digest).cloned()).filter(|all| !all.is_empty());
        }
        let applications = &inventory.applications;
        doubts::resolve(&mut sorted.findings, applications);
        proven.advise(&mut sorted.findings);
        let (mut groups, others) = groups::of(sorted.findings, applications);
        let (unrelated, changes): (Vec<_>, Vec<_>) = others.into_iter().partition(is_related);
        for deployed in [true, false] {
            let items = unrelated.iter().map(|other| &other.r#match);
            let items = items.filter(|found| sorted.waiting.get(&found.digest) == Some(&deployed));
            self.summary.add(items, applications, deployed);
        }
        groups.extend(changes::group(changes, applications));
        groups.sort_by_key(|group| groups::rank(&group[0]));
        self.drop_unfit(&host.id, &mut groups);
        self.hosts.add(&host.id, &groups);
        let findings = groups.concat();
        self.groups.extend(groups);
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
        let left_out = |wanted: LeftOut| {
            let places = self.left_out.iter().filter(|((why, _), _)| *why == wanted);
            Vec::from_iter(places.map(|((_, place), hosts)| NotSearched {
                place: place.clone(),
                hosts: *hosts,
            }))
        };
        let inventory = self.summary.ranked();
        Judged {
            verdict: match self.groups.is_empty() {
                false => Verdict::Found,
                true if self.gaps_total > 0 || self.checked == 0 => Verdict::Incomplete,
                true => Verdict::Clean,
            },
            findings: self.groups.into_iter().flatten().collect(),
            whole_list: None,
            hosts: Some(first_bytes(self.hosts.ranked(), LIST_BYTES_MAX)),
            inventory_total: Some(inventory.len() as u64),
            inventory: Some(first_bytes(inventory, LIST_BYTES_MAX)),
            checked: self.checked,
            only_containers: self.is_partial.then_some(true),
            containers: Some(self.containers).filter(|count| *count > 0),
            with_baseline: self.with_baseline,
            with_peers: self.with_peers,
            accepted: self.accepted,
            dismissed: Some(self.dismissed).filter(|count| *count > 0),
            upgraded: self.upgraded.into_iter().collect(),
            raised,
            not_searched: left_out(LeftOut::OtherSystem),
            not_watched: Some(left_out(LeftOut::NotWatched)),
            build_folders: Some(left_out(LeftOut::BuildFolder)),
            gaps: first_bytes(gaps, GAPS_BYTES_MAX),
            gaps_total: self.gaps_total,
            limits: Some(self.limits).filter(|count| *count > 0),
            truncated: self.is_cut,
        }
    }

    fn name_left_out(&mut self, host: &Host, inventory: &Inventory) {
        let places = (inventory.not_searched.iter()).map(|place| (LeftOut::OtherSystem, place.as_str()));
        let places = places
            .chain((inventory.not_watched.iter()).map(|place| (LeftOut::NotWatched, place.as_str())))
            .chain(host.build_folders().map(|place| (LeftOut::BuildFolder, place)));
        for (why, place) in places {
            let key = (why, place.to_owned());
            let has_room = self.left_out.len() < NOT_SEARCHED_MAX || self.left_out.contains_key(&key);
            match has_room && json!(place).to_string().len() <= FOLDER_BYTES_MAX {
                true => *self.left_out.entry(key).or_default() += 1,
                false => self.add_gap(&host.id, place, "unsupported"),
            }
        }
    }

    /// Turns the findings that are malformed or too many into a gap.
    fn drop_unfit(&mut self, host: &str, groups: &mut Vec<Vec<Finding>>) {
        let (mut dropped, mut bytes) = (0, 0);
        // No coordinator has checked the content of evidence, and one wrong text would fail the whole output.
        let action = catalogue::find(CHECK).expect("the catalogue declares it");
        let mut fits = |finding: &Finding| {
            let mut found = finding.r#match.clone();
            found
                .remedies
                .extend(finding.if_hostile.iter().flatten().cloned());
            let output = json!({"findings": [found], "rows": 0, "gaps": [], "truncated": false});
            bytes += output.to_string().len();
            let fits = bytes <= HOST_BYTES_MAX && action.check_output(&output).is_empty();
            dropped += usize::from(!fits);
            fits
        };
        groups.iter_mut().for_each(|group| group.retain(&mut fits));
        groups.retain(|group| !group.is_empty());
        if dropped > 0 {
            self.add_gap(host, &format!("{dropped} further findings"), NOT_LISTED);
        }
    }

    /// Decides whether a match is a sign, a change, an item that waits to be accepted, or nothing.
    fn weigh(&mut self, host: &Host, mut found: Match, is_inventory: bool, sorted: &mut Sorted) {
        let workload = found.container.as_ref().map(containers::kind_of);
        let kind = workload
            .as_ref()
            .filter(|kind| self.kinds.contains_key(*kind))
            .unwrap_or(&host.kind);
        let is_accepted = self.baseline.has(&host.id, &found.digest);
        let is_high = found.severity == Severity::High && !is_inventory;
        let is_expected = !is_high && host.builds_there(&found);
        let is_listed = found.only_if.is_none();
        if is_inventory || is_expected {
            found
                .only_if
                .get_or_insert_with(|| vec![Signal::Rare, Signal::New, Signal::Related]);
        }
        let is_left_behind = is_accepted
            && found.only_if.is_some()
            && !is_expected
            && self.kinds[kind].has_changed_everywhere(&found)
            && self.kinds[kind].is_rare(&found, false);
        if is_accepted && !is_left_behind && (self.since_baseline || !is_listed || !is_high) {
            self.accepted += u64::from(is_listed);
            return;
        }
        let is_upgrade = !is_accepted && self.note_upgrade(&host.id, &found);
        // A check or a workload that is younger than the baseline cannot tell what is new.
        let is_new = !is_accepted
            && !is_upgrade
            && self.baseline.has(&host.id, &check_digest(&found.check))
            && own_version(&found)
                .or(workload.clone())
                .is_none_or(|version| self.baseline.has(&host.id, &version));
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
            (Signal::Accepted, is_accepted && !is_left_behind),
        ];
        let mut signals = Vec::from_iter(
            signals
                .into_iter()
                .filter_map(|(signal, holds)| holds.then_some(signal)),
        );
        let severity = match &found.only_if {
            None if is_rare || is_new => found.severity.max(Severity::Medium),
            None => found.severity,
            Some(needed) => {
                let stands_out = needed.iter().any(|signal| signals.contains(signal));
                let is_deployed = stands_out && is_new && !is_high && census.is_deployed(&found);
                if stands_out && !is_deployed && !is_expected {
                    if is_high {
                        Severity::High
                    } else {
                        found.severity.min(Severity::Medium)
                    }
                } else {
                    let waits = is_deployed || ((is_inventory || is_listed) && !is_upgrade);
                    if waits {
                        sorted.waiting.insert(found.digest.clone(), is_deployed);
                    } else if !needed.contains(&Signal::Related) {
                        return;
                    }
                    signals.push(Signal::Related);
                    Severity::Low
                }
            }
        };
        sorted.findings.push(Finding {
            host: host.id.clone(),
            severity,
            id: finding_id(&host.id, &found),
            group: String::new(),
            signals,
            hosts: census.count(&found.digest),
            peers: census.hosts,
            r#match: found,
            if_hostile: None,
        });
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

impl Host {
    fn build_folders(&self) -> impl Iterator<Item = &str> {
        let folders = self.build_folders.split(':').map(str::trim);
        folders.filter(|folder| folder.starts_with('/'))
    }

    /// Whether a match is a file in one of its folders for builds and releases, or a process of such a file.
    fn builds_there(&self, found: &Match) -> bool {
        let is_inside = |path: &str| self.build_folders().any(|folder| covers(folder, path.as_bytes()));
        file_of(found).map_or_else(|| linked_files(found).any(is_inside), is_inside)
    }
}

/// The first entries whose JSON has at most so many bytes.
fn first_bytes<T: Json>(entries: Vec<T>, bytes_max: usize) -> Vec<T> {
    let mut bytes = 0;
    let fits = |entry: &T| {
        bytes += entry.to_json().to_string().len();
        bytes <= bytes_max
    };
    entries.into_iter().take_while(fits).collect()
}

/// The digest of a package's version, if the match is that package's content. Only equal versions must be equal.
fn own_version(found: &Match) -> Option<String> {
    let [_, version] = package_digests(found.package.as_deref().filter(|_| found.table == "packages")?);
    Some(version)
}

/// Whether nothing was found, and only limits that no check can overcome keep the result from being clean.
pub fn is_clean_within_limits(judged: &Judged) -> bool {
    judged.verdict == Verdict::Incomplete && judged.checked > 0 && judged.limits == Some(judged.gaps_total)
}

/// The findings of a result, implant by implant. The changes of a host are one such group.
pub fn grouped(findings: &[Finding]) -> impl Iterator<Item = &[Finding]> {
    findings.chunk_by(|one, other| one.group == other.group)
}

pub(crate) fn finding_id(host: &str, found: &Match) -> String {
    let container = found.container.as_ref().map_or("", |container| &container.name);
    digest(&format!("{host}{container} {} {}", found.check, found.digest))
}
