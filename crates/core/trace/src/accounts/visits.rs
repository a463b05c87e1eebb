//! Groups records by person and address, and says how usual each address is for its person.

use std::collections::BTreeMap;

use catalogue::identity::ActivityRecord;
use values::AddressKind;
use values::habit::{Familiarity, Habit, Standard};

use super::facts::{Fact, Facts, Person};
use crate::DAY;

/// An address that is usual for so many people is the company's, such as an office or a VPN.
const COLLEAGUES_MIN: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The address is a habit of the owner, or the company's.
    Usual,
    /// The address is no habit, but the owner has used it, the device or the network before.
    Familiar,
    /// The logs of the person are too short to tell, or these records have no address.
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
        compare_with_habits(own, facts);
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
        let first = visit.successes().next().unwrap_or(visit.facts[0]);
        let is_vouched_for = visit.address.is_some() && facts.is_innocent(first);
        if is_companys || is_vouched_for {
            visit.origin = Origin::Usual;
        }
        visit.facts.retain(|fact| !facts.is_innocent(fact));
    }
    visits.retain(|visit| !visit.facts.is_empty());
    visits.sort_by_key(|visit| visit.facts[0].time_ms);
    visits
}

/// Sets the origins of one person's visits. Only what came before the time under suspicion makes a habit.
fn compare_with_habits(visits: &mut [Visit<'_>], facts: &Facts<'_>) {
    let mut visits = Vec::from_iter(visits.iter_mut().filter(|visit| visit.address.is_some()));
    let reach_ms = visits.iter().filter_map(|visit| visit.began_ms()).min();
    let mut past = BTreeMap::<&String, Vec<i64>>::new();
    for visit in visits.iter().filter(|visit| !has_settled_in(visit, reach_ms)) {
        for fact in visit.successes().filter(|fact| fact.time_ms < facts.horizon_ms) {
            for mark in marks_of(&fact.record).chain(visit.address) {
                past.entry(mark).or_default().push(fact.time_ms);
            }
        }
    }
    let habits = past
        .into_iter()
        .filter_map(|(mark, times)| Some((mark, Habit::of(times.iter().copied())?)));
    let habits = BTreeMap::from_iter(habits);
    let meets = |mark: &String, standard, at_ms| {
        habits
            .get(mark)
            .is_some_and(|habit| habit.is_usual(standard, at_ms))
    };
    for visit in &mut visits {
        let now_ms = facts.inquiry.now_ms;
        let is_usual = visit
            .address
            .is_some_and(|address| meets(address, Standard::TO_CLEAR, now_ms));
        let mut marks = visit
            .facts
            .iter()
            .flat_map(|fact| marks_of(&fact.record))
            .chain(visit.address);
        let first_ms = visit.began_ms().unwrap_or(visit.facts[0].time_ms);
        visit.origin = if is_usual {
            Origin::Usual
        } else if marks.any(|mark| meets(mark, Standard::TO_STAY_QUIET, facts.horizon_ms)) {
            Origin::Familiar
        } else if Habit::between(first_ms, first_ms).familiarity(now_ms, reach_ms) == Familiarity::New {
            Origin::New
        } else {
            Origin::Unknown
        };
    }
}

/// An intruder who came weeks before the alert has habits too. Such a visit began by adding a way back.
fn has_settled_in(visit: &Visit<'_>, reach_ms: Option<i64>) -> bool {
    visit
        .began_ms()
        .zip(reach_ms)
        .is_some_and(|(began_ms, reach_ms)| {
            let mut first_day = visit.successes().filter(|fact| fact.time_ms < began_ms + DAY);
            reach_ms + DAY < began_ms && first_day.any(Fact::is_lasting)
        })
}

/// What stays the same when a person's address changes.
fn marks_of(record: &ActivityRecord) -> impl Iterator<Item = &String> {
    record
        .device
        .iter()
        .chain(&record.network)
        .filter(|mark| !mark.is_empty())
}
