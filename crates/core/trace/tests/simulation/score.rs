//! Counts how much the trace finds, because a trace that says nothing meets all four properties.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::trace::Verdict;

use crate::hosts::Hosts;
use crate::scenario::Scenario;
use crate::story::Story;
use crate::world::{EventId, Host};

/// The least share of each measure, in percent.
const FLOORS: [(Measure, usize); 5] = [
    (Measure::Intrusion, 90),
    (Measure::Explained, 25),
    (Measure::Entry, 85),
    (Measure::Hosts, 80),
    (Measure::Steps, 75),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Measure {
    /// Intrusions with that verdict.
    Intrusion,
    /// Alerts about ordinary work with that verdict.
    Explained,
    Entry,
    /// Intrusions whose hosts are exactly right. The proxy does not count.
    Hosts,
    /// The told steps, of those that left a record.
    Steps,
}

/// How many were found, of how many, by measure and kind of scenario.
#[derive(Default)]
pub struct Score(BTreeMap<Measure, BTreeMap<String, (usize, usize)>>);

impl Score {
    /// Returns the steps that left a record and were not told.
    pub fn add(&mut self, scenario: &Scenario, hosts: Hosts<'_>, story: &Story) -> Vec<String> {
        let mut count = |measure, is_found: bool| {
            let (found, all) = self
                .0
                .entry(measure)
                .or_default()
                .entry(scenario.kind())
                .or_default();
            *found += usize::from(is_found);
            *all += 1;
        };
        let Some(intrusion) = &scenario.intrusion else {
            count(Measure::Explained, story.traced.verdict == Verdict::Explained);
            return Vec::new();
        };
        count(Measure::Intrusion, story.traced.verdict == Verdict::Intrusion);

        let is_right = story.entry.as_ref().is_some_and(|entry| {
            let names_proxy = entry.step.address == Some(Host::Edge.address().to_string());
            intrusion.entry.contains(&entry.event) && !entry.party.is_innocent() && !names_proxy
        });
        count(Measure::Entry, story.accuses() && is_right);

        let named = BTreeSet::from_iter(
            story
                .traced
                .hosts
                .iter()
                .map(String::as_str)
                .filter(|name| *name != Host::Edge.name()),
        );
        count(
            Measure::Hosts,
            story.accuses() && named == intrusion.hosts.iter().map(|host| host.name()).collect(),
        );

        let step_of = |event: EventId| scenario.world.events[event].step.as_ref();
        let rows = Host::ALL.into_iter().flat_map(|host| hosts.rows(host, |_| true));
        let recorded = BTreeSet::from_iter(rows.filter_map(|row| step_of(row.event)));
        let told = BTreeSet::from_iter(
            story
                .steps
                .iter()
                .filter(|_| story.accuses())
                .filter_map(|claim| step_of(claim.event)),
        );
        for step in &recorded {
            count(Measure::Steps, told.contains(step));
        }
        recorded.difference(&told).map(|step| (*step).clone()).collect()
    }

    /// Prints the shares. Returns those below their floor.
    pub fn report(&self) -> Vec<String> {
        let mut too_low = Vec::new();
        for (measure, floor) in FLOORS {
            let kinds = || self.0.get(&measure).into_iter().flatten();
            let (found, all) = kinds().fold((0, 0), |sum, (_, (found, all))| (sum.0 + found, sum.1 + all));
            let percent = 100 * found / all.max(1);
            let parts = Vec::from_iter(kinds().map(|(kind, (found, all))| format!("{kind} {found}/{all}")));
            println!(
                "{measure:?}: {percent} %, {found} of {all} ({})",
                parts.join(", ")
            );
            if percent < floor {
                too_low.push(format!(
                    "{measure:?}: {percent} % were found; the floor is {floor} %"
                ));
            }
        }
        too_low
    }
}
