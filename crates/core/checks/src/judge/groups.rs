//! Puts the findings about one implant together, and ranks them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use catalogue::findings::{Finding, Signal};

use crate::merge;

/// Groups the findings of one host by their links. Those that are only [`Signal::Related`] begin no group.
pub fn of(findings: Vec<Finding>) -> Vec<Vec<Finding>> {
    let mut findings = one_for_each_place(findings);
    findings.sort_by_key(rank);
    let mut by_link: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (at, finding) in findings.iter().enumerate() {
        for link in &finding.r#match.links {
            by_link.entry(link).or_default().push(at);
        }
    }
    let mut firsts = vec![None; findings.len()];
    for first in (0..findings.len()).filter(|at| !is_related(&findings[*at])) {
        let mut left = vec![first];
        while let Some(at) = left.pop() {
            firsts[at].get_or_insert(first);
            left.extend(
                findings[at]
                    .r#match
                    .links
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
