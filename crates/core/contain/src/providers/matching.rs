//! Finds the things that a log shows as added among those that an account has now.

use std::ops::RangeInclusive;

use catalogue::identity::{AccessEntry, LoggedAccess, Removal};
use catalogue::trace::Addition;

use crate::time_ms;

/// How long after its creation a thing is logged. A factor is created when its enrolment begins, and logged when that ends.
const LOGGED_AFTER_MS: RangeInclusive<i64> = -2 * 60_000..=10 * 60_000;

/// Who has added an entry.
pub(super) enum Author<'a> {
    Intruder(&'a Addition),
    /// It fits a record of the intruder, but may also be the owner's.
    Either,
    Owner,
    NotLogged,
}

pub(super) fn author_of<'a>(
    entry: &AccessEntry,
    entries: &[AccessEntry],
    added: &'a [Addition],
    has_acted: bool,
) -> Author<'a> {
    let (by_owner, by_intruder): (Vec<_>, Vec<_>) = added
        .iter()
        .filter(|one| fits(one, entry))
        .partition(|one| one.is_owners);
    let is_identified_by = |one: &&&Addition| {
        // A name alone could be that of the owner's, so it is enough only for a change that can be undone. After a
        // plan, the intruder's may be gone from the list, and the owner's would be the only one with that name.
        let is_specific = one.access.id.is_some()
            || entry.created.is_some()
            || (one.access.name.is_some() && entry.removal == Removal::Disable && !has_acted);
        let rivals = entries
            .iter()
            .filter(|other| fits(one, other) && (other.created.is_some() || entry.created.is_none()));
        // A log can have two records of one addition, but not at two times.
        let times = std::collections::BTreeSet::from_iter(by_intruder.iter().map(|one| &one.time));
        is_specific && rivals.count() <= if entry.created.is_some() { times.len() } else { 1 }
    };
    match (
        by_intruder.iter().find(is_identified_by),
        by_intruder.is_empty(),
        by_owner.is_empty(),
    ) {
        (Some(one), _, true) => Author::Intruder(one),
        (_, false, _) => Author::Either,
        (_, true, false) => Author::Owner,
        (_, true, true) => Author::NotLogged,
    }
}

pub(super) fn fits(added: &Addition, entry: &AccessEntry) -> bool {
    fits_record(&added.access, &added.time, entry)
}

/// Whether an entry can be what a log shows as added at `time`.
pub(super) fn fits_record(logged: &LoggedAccess, time: &str, entry: &AccessEntry) -> bool {
    let is_in_time = (entry.created.as_deref())
        .is_none_or(|created| LOGGED_AFTER_MS.contains(&(time_ms(time) - time_ms(created))));
    entry.kind == logged.kind
        && match (&logged.id, &logged.name) {
            (Some(id), _) => entry.id == *id,
            // The owner may have a harmless rule of the same name, and lists of rules have no times.
            (None, Some(_)) => {
                entry.name == logged.name
                    && is_in_time
                    && [logged.is_dangerous, entry.is_dangerous] != [Some(true), Some(false)]
            }
            (None, None) => {
                is_in_time && (logged.is_dangerous != Some(true) || entry.is_dangerous == Some(true))
            }
        }
}
