//! Groups records by person and address, and says how usual each address is for its person.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::identity::ActivityRecord;
use values::AddressKind;

use super::facts::{Fact, Facts, Person};
use crate::DAY;

/// An address that is usual for so many people is the company's, such as an office or a VPN.
const COLLEAGUES_MIN: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The owner or the company has used the address before.
    Usual,
    /// The address is new, but the owner has used the device or the network before.
    Familiar,
    /// The logs have no earlier record of the person, or these records have no address.
    Unknown,
    New,
}

/// What one person did from one address, at all providers.
pub(super) struct Visit<'f> {
    pub person: Person<'f>,
    pub address: Option<&'f String>,
    pub origin: Origin,
    /// In order. Never empty.
    pub facts: Vec<&'f Fact>,
}

impl<'f> Visit<'f> {
    /// The records of logs that show the account in use.
    pub fn successes(&self) -> impl DoubleEndedIterator<Item = &'f Fact> + Clone {
        self.facts
            .iter()
            .copied()
            .filter(|fact| fact.has_succeeded() && fact.alert.is_none())
    }

    /// Whether the logs have only refused tries from the address, besides statements about them.
    pub fn is_refused(&self) -> bool {
        self.facts.iter().any(|fact| !fact.has_succeeded())
            && self.successes().all(|fact| fact.record.is_statement())
    }

    fn began_ms(&self) -> Option<i64> {
        self.successes().next().map(|fact| fact.time_ms)
    }
}

/// In the order of their first records.
pub(super) fn of<'f>(facts: &'f Facts<'_>) -> Vec<Visit<'f>> {
    let mut grouped = BTreeMap::<_, Vec<_>>::new();
    for fact in &facts.all {
        grouped
            .entry((fact.account.person(), fact.record.address.as_ref()))
            .or_default()
            .push(fact);
    }
    let mut visits = Vec::from_iter(grouped.into_iter().map(|((person, address), facts)| Visit {
        person,
        address,
        origin: Origin::Unknown,
        facts,
    }));
    for own in visits.chunk_by_mut(|one, other| one.person == other.person) {
        compare_with_habits(own, facts.horizon_ms);
    }
    let mut users = BTreeMap::<_, usize>::new();
    for visit in visits.iter().filter(|visit| visit.origin == Origin::Usual) {
        *users.entry(visit.address).or_default() += 1;
    }
    for visit in &mut visits {
        let is_companys = visit.address.is_some_and(|address| {
            users.get(&visit.address) >= Some(&COLLEAGUES_MIN)
                || facts.inquiry.own_addresses.contains(address)
                || AddressKind::of_text(address).is_some_and(AddressKind::is_internal)
        });
        // Whoever vouches for the first step from an address vouches for that address.
        let is_vouched_for = visit
            .successes()
            .next()
            .is_some_and(|first| facts.is_innocent(first));
        if is_companys || is_vouched_for {
            visit.origin = Origin::Usual;
        }
        visit.facts.retain(|fact| !facts.is_innocent(fact));
    }
    visits.retain(|visit| !visit.facts.is_empty());
    visits.sort_by_key(|visit| visit.facts[0].time_ms);
    visits
}

/// Sets the origins of one person's visits.
fn compare_with_habits(visits: &mut [Visit<'_>], horizon_ms: i64) {
    let mut visits = Vec::from_iter(visits.iter_mut().filter(|visit| visit.address.is_some()));
    let Some(oldest_ms) = visits
        .iter()
        .filter_map(|visit| visit.began_ms())
        .min()
        .filter(|ms| *ms < horizon_ms)
    else {
        return;
    };
    let mut marks = BTreeSet::new();
    for visit in &mut visits {
        // An intruder who came weeks before the alert has habits too. Such a visit began by adding a way back.
        let is_usual = visit.began_ms().is_some_and(|began_ms| {
            let settled_in = visit
                .successes()
                .any(|fact| fact.is_lasting() && fact.time_ms < began_ms + DAY);
            began_ms < horizon_ms && !(settled_in && oldest_ms + DAY < began_ms)
        });
        if is_usual {
            visit.origin = Origin::Usual;
            marks.extend(visit.successes().flat_map(|fact| marks_of(&fact.record)));
        }
    }
    for visit in visits.iter_mut().filter(|visit| visit.origin != Origin::Usual) {
        let is_familiar = visit
            .successes()
            .flat_map(|fact| marks_of(&fact.record))
            .any(|mark| marks.contains(&mark));
        visit.origin = if is_familiar {
            Origin::Familiar
        } else {
            Origin::New
        };
    }
}

/// What stays the same when a person's address changes.
fn marks_of(record: &ActivityRecord) -> impl Iterator<Item = &String> {
    record
        .device
        .iter()
        .chain(&record.network)
        .filter(|mark| !mark.is_empty())
}
