//! Puts the findings about one implant together, and decides how far its removal reaches.
//!
//! Signs that share a link are one group. An item of the inventory joins it in one of two ways: it *refers* to something
//! that the group takes away, as a unit to its program, or the group *uses* it, as a cron line its script. The first
//! must go, or it would break or bring the implant back. The second may just as well be the team's own.

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use catalogue::findings::{Finding, Match, Removal, Severity, Signal};
use values::script::Language;

use super::census::is_widespread;
use crate::applications::{containing, file_of};
use crate::merge;

/// Programs that run code besides the interpreters of [`Language`]. A version may follow the name.
const RUNTIMES: [&str; 3] = ["deno", "dotnet", "java"];

/// How sure it is that a member of a group is the intruder's.
#[derive(Clone, Copy, PartialEq)]
enum Certainty {
    /// It is listed, and stays.
    Doubtful,
    /// It is removed, but not what it uses.
    Likely,
    Sure,
}

/// The matches of one host that are no signs.
struct Others<'a> {
    /// None: it has joined a group.
    all: Vec<Option<Finding>>,
    by_link: BTreeMap<String, Vec<usize>>,
    /// The files that lose a line, and so must stay.
    edited: BTreeSet<String>,
    applications: &'a BTreeSet<String>,
}

/// Returns a group for each implant of one host, and the matches that belong to none.
pub fn of(findings: Vec<Finding>, applications: &BTreeSet<String>) -> (Vec<Vec<Finding>>, Vec<Finding>) {
    let (signs, others): (Vec<_>, _) = one_for_each_place(findings).into_iter().partition(is_sign);
    let mut by_link: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (at, other) in others.iter().enumerate() {
        for link in &other.r#match.links {
            by_link.entry(link.clone()).or_default().push(at);
        }
    }
    let mut others = Others {
        all: others.into_iter().map(Some).collect(),
        by_link,
        edited: signs.iter().flat_map(|sign| edited_by(&sign.r#match)).collect(),
        applications,
    };
    let mut groups = of_signs(signs);
    for group in &mut groups {
        others.join(group);
        name(group);
    }
    (groups, others.all.into_iter().flatten().collect())
}

/// Gives a group the id of its first finding.
pub fn name(group: &mut [Finding]) {
    let id = group[0].id.clone();
    group.iter_mut().for_each(|finding| finding.group.clone_from(&id));
}

/// Whether it is a known trick. Any other finding is only new, rare, or related to a sign.
pub fn is_sign(finding: &Finding) -> bool {
    finding.r#match.only_if.is_none() || finding.severity == Severity::High
}

/// The files of a finding that weigh in a trace: those of a sign of medium or high severity that nobody has accepted.
pub fn files_with_sign(finding: &Finding) -> impl Iterator<Item = &str> {
    let counts = finding.severity >= Severity::Medium
        && is_sign(finding)
        && !finding.signals.contains(&Signal::Accepted);
    let links = finding.r#match.links.iter().filter(move |_| counts);
    links.filter_map(|link| link.strip_prefix("file:"))
}

pub fn is_related(finding: &Finding) -> bool {
    finding.signals.contains(&Signal::Related)
}

/// Whether nearly all hosts of its kind have it. It then says nothing about which of them to look at.
pub fn is_shared(finding: &Finding) -> bool {
    is_widespread(finding.hosts, finding.peers)
}

/// The lowest is shown first.
pub fn rank(finding: &Finding) -> impl Ord + use<> {
    let signals = (finding.signals.iter()).filter(|signal| **signal != Signal::Accepted);
    (
        finding.severity != Severity::High,
        is_shared(finding),
        !is_sign(finding),
        Reverse(finding.severity),
        Reverse(signals.count()),
        finding.hosts,
    )
}

/// Keeps the remedies of something that may be the team's own out of the advice.
pub fn withhold_remedies(finding: &mut Finding) {
    let found = &mut finding.r#match;
    finding.if_hostile = Some(std::mem::take(&mut found.remedies)).filter(|all| !all.is_empty());
    (found.on_host, found.reinstall, found.advice) = (None, None, None);
}

fn of_signs(mut signs: Vec<Finding>) -> Vec<Vec<Finding>> {
    signs.sort_by_key(rank);
    let ties = ties(&signs);
    let mut by_link: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, links) in ties.iter().enumerate() {
        for link in links {
            by_link.entry(link).or_default().push(at);
        }
    }
    let mut firsts = vec![None; signs.len()];
    for first in 0..signs.len() {
        let mut left = vec![first];
        while let Some(at) = left.pop() {
            firsts[at].get_or_insert(first);
            left.extend(
                ties[at]
                    .iter()
                    .filter_map(|link| by_link.remove(link.as_str()))
                    .flatten(),
            );
        }
    }
    let mut groups: BTreeMap<_, Vec<Finding>> = BTreeMap::new();
    for (sign, first) in signs.into_iter().zip(firsts) {
        groups.entry(first).or_default().push(sign);
    }
    groups.into_values().collect()
}

/// The links of each of the ranked signs. Lines that are removed one by one need not belong together, so only the
/// gravest is tied to their file, unless the whole file goes.
fn ties(signs: &[Finding]) -> Vec<Vec<String>> {
    let taken = BTreeSet::from_iter(signs.iter().flat_map(|sign| taken_by(&sign.r#match)));
    let mut tied = BTreeSet::new();
    let of_sign = |sign: &Finding| {
        let found = &sign.r#match;
        let mut links = found.links.clone();
        for (path, text) in (found.remedies.iter()).filter_map(|one| one.path.as_ref().zip(one.text.as_ref()))
        {
            let file = format!("file:{path}");
            if found.place != *path && !taken.contains(&file) && !tied.insert(file.clone()) {
                links.retain(|link| *link != file);
            }
            links.push(format!("line:{path}:{text}"));
        }
        links
    };
    signs.iter().map(of_sign).collect()
}

impl Others<'_> {
    /// Moves what belongs to these signs into their group.
    fn join(&mut self, group: &mut Vec<Finding>) {
        let certainty = |sign: &Finding| match sign.severity {
            Severity::High if has_removal(&sign.r#match) => Certainty::Sure,
            _ => Certainty::Likely,
        };
        let mut left = VecDeque::from_iter(group.iter().map(|sign| (sign.r#match.clone(), certainty(sign))));
        while let Some((member, certainty)) = left.pop_front() {
            let taken = taken_by(&member);
            let mut joining = Vec::from_iter(self.linked(&taken).into_iter().map(|at| (at, certainty)));
            // A line goes before its file is considered, because the file then stays.
            joining.sort_by_key(|(at, _)| {
                self.all[*at]
                    .as_ref()
                    .is_none_or(|one| edited_by(&one.r#match).is_empty())
            });
            joining.extend(self.used_by(&member, certainty));
            for (at, certainty) in joining {
                let Some(mut other) = self.take(at, &taken, certainty) else {
                    continue;
                };
                // What is doubtful is looked at last, so that it claims nothing that surely belongs here.
                if certainty == Certainty::Doubtful {
                    left.push_back((other.r#match.clone(), certainty));
                    withhold_remedies(&mut other);
                } else {
                    left.push_front((other.r#match.clone(), certainty));
                }
                group.push(other);
            }
        }
    }

    fn linked<'a>(&self, links: impl IntoIterator<Item = &'a String>) -> BTreeSet<usize> {
        let all = links.into_iter().filter_map(|link| self.by_link.get(link));
        all.flatten().copied().collect()
    }

    /// The files and processes that a member names, besides its own file.
    fn used_by(&self, member: &Match, certainty: Certainty) -> Vec<(usize, Certainty)> {
        let mut used = Vec::new();
        for link in member.links.iter().filter(|_| certainty != Certainty::Doubtful) {
            let path = link.strip_prefix("file:");
            let is_common = |path| is_interpreter(path) || containing(self.applications, path).is_some();
            if !path.map_or(link.starts_with("pid:"), |path| {
                Some(path) != file_of(member) && !is_common(path)
            }) {
                continue;
            }
            let linked = self.linked([link]).into_iter();
            let (objects, users): (Vec<_>, Vec<_>) = linked
                .filter_map(|at| Some((at, self.all[at].as_ref()?)))
                .partition(|(_, other)| taken_by(&other.r#match).contains(link));
            // The team's own job may run the same program, and so may a second job of the intruder.
            let has_other_use = (users.iter()).any(|(_, user)| {
                user.r#match.table == "startup" && file_of(&user.r#match) != file_of(member)
            });
            for (at, object) in objects {
                let stands_out = !is_related(object);
                let is_sure =
                    certainty == Certainty::Sure && (stands_out || !(has_other_use || is_shared(object)));
                used.push((
                    at,
                    if is_sure {
                        Certainty::Sure
                    } else {
                        Certainty::Doubtful
                    },
                ));
            }
        }
        used
    }

    /// None: it has joined a group before, or adds nothing to this one.
    fn take(&mut self, at: usize, taken: &[String], certainty: Certainty) -> Option<Finding> {
        let found = &self.all[at].as_ref()?.r#match;
        let edited = edited_by(found);
        if edited.is_empty() && file_of(found).is_some_and(|path| self.edited.contains(path)) {
            return None;
        }
        let goes_with_its_file = edited.iter().any(|path| taken.contains(&format!("file:{path}")));
        if !goes_with_its_file && certainty != Certainty::Doubtful {
            self.edited.extend(edited);
        }
        self.all[at].take().filter(|_| !goes_with_its_file)
    }
}

/// The links to the things that the remedies of a match take away whole.
fn taken_by(found: &Match) -> Vec<String> {
    let link = |remedy: &catalogue::findings::Remedy| match remedy.action {
        Removal::Quarantine if remedy.only.is_none() => Some(format!("file:{}", remedy.path.as_ref()?)),
        Removal::Kill => Some(format!("pid:{}", remedy.pid?)),
        Removal::DisableAccount => Some(format!("user:{}", remedy.user.as_ref()?)),
        Removal::DisableService => Some(format!("unit:{}", remedy.unit.as_ref()?.rsplit_once('.')?.0)),
        Removal::Quarantine | Removal::RemoveKey => None,
    };
    found.remedies.iter().filter_map(link).collect()
}

/// The files from which the remedies of a match take a line.
fn edited_by(found: &Match) -> Vec<String> {
    let lines = found.remedies.iter().filter(|remedy| remedy.text.is_some());
    lines.filter_map(|remedy| remedy.path.clone()).collect()
}

fn has_removal(found: &Match) -> bool {
    !found.remedies.is_empty() || found.on_host.is_some() || found.reinstall.is_some()
}

/// Intruders run their code with such a program, and so does everybody else.
fn is_interpreter(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    Language::of_interpreter(name).is_some()
        || RUNTIMES.contains(&name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '.'))
}

/// Of several checks that hold for one place, the gravest speaks, and a sign before any other.
fn one_for_each_place(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by_key(|finding| (!is_sign(finding), is_related(finding), Reverse(finding.severity)));
    let mut by_place: BTreeMap<String, Finding> = BTreeMap::new();
    for finding in findings {
        match by_place.entry(finding.r#match.place.clone()) {
            Entry::Occupied(kept) => {
                let kept = kept.into_mut();
                // That a thing is also in the inventory is no reason to remove more than its sign does.
                if is_sign(kept) == is_sign(&finding) || !taken_by(&kept.r#match).is_empty() {
                    merge(&mut kept.r#match, finding.r#match);
                    let if_hostile = kept.if_hostile.take().or(finding.if_hostile);
                    kept.if_hostile = if_hostile.filter(|_| kept.r#match.remedies.is_empty());
                }
            }
            Entry::Vacant(place) => {
                place.insert(finding);
            }
        }
    }
    by_place.into_values().collect()
}
