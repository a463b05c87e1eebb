//! Puts the findings about one implant together, and ranks them.

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::{Finding, Signal};

use crate::merge;

/// Groups the findings of one host by their links. Those that are only [`Signal::Related`] begin no group.
pub fn of(findings: Vec<Finding>) -> Vec<Vec<Finding>> {
    let mut findings = one_for_each_place(findings);
    findings.sort_by_key(rank);
    let ties = ties(&findings);
    let mut by_link: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, links) in ties.iter().enumerate() {
        for link in links {
            by_link.entry(link).or_default().push(at);
        }
    }
    let mut firsts = vec![None; findings.len()];
    for first in (0..findings.len()).filter(|at| !is_related(&findings[*at])) {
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
    let mut groups: BTreeMap<usize, Vec<Finding>> = BTreeMap::new();
    for (mut finding, first) in findings.into_iter().zip(firsts) {
        let Some(first) = first else { continue };
        let group = groups.entry(first).or_default();
        finding.group = group.first().unwrap_or(&finding).id.clone();
        group.push(finding);
    }
    groups.into_values().collect()
}

/// The links of each of the ranked findings. Lines that are removed one by one need not belong together, so only the
/// gravest is tied to their file.
fn ties(findings: &[Finding]) -> Vec<Vec<String>> {
    let mut tied = BTreeSet::new();
    let of_finding = |finding: &Finding| {
        let found = &finding.r#match;
        let mut links = found.links.clone();
        for (path, text) in found
            .remedies
            .iter()
            .filter_map(|one| one.path.as_ref().zip(one.text.as_ref()))
        {
            let file = format!("file:{path}");
            if found.place != *path && !tied.insert(file.clone()) {
                links.retain(|link| *link != file);
            }
            links.push(format!("line:{path}:{text}"));
        }
        links
    };
    findings.iter().map(of_finding).collect()
}

/// The lowest is shown first.
pub fn rank(finding: &Finding) -> impl Ord + use<> {
    let signals = finding
        .signals
        .iter()
        .filter(|signal| **signal != Signal::Accepted);
    (
        is_related(finding),
        Reverse(finding.severity),
        finding.r#match.only_if.is_some(),
        Reverse(signals.count()),
        finding.hosts,
    )
}

pub fn is_related(finding: &Finding) -> bool {
    finding.signals.contains(&Signal::Related)
}

/// Of several checks that hold for one place, the gravest speaks. A check that needs no comparison says more.
fn one_for_each_place(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by_key(|finding| {
        (
            is_related(finding),
            finding.r#match.only_if.is_some(),
            Reverse(finding.r#match.severity),
        )
    });
    let mut by_place: BTreeMap<String, Finding> = BTreeMap::new();
    for finding in findings {
        match by_place.entry(finding.r#match.place.clone()) {
            Entry::Occupied(kept) => {
                let kept = kept.into_mut();
                kept.severity = kept.severity.max(finding.severity);
                merge(&mut kept.r#match, finding.r#match);
            }
            Entry::Vacant(place) => {
                place.insert(finding);
            }
        }
    }
    by_place.into_values().collect()
}
