//! Gives a doubtful sign its full severity and its removal, if independent evidence agrees with it.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::{Match, Severity};

use crate::Inventory;

/// The evidence is that the sign is new since the baseline, or that a sign of another kind is about the same thing.
pub fn confirm(inventory: &mut Inventory, is_new: impl Fn(&Match) -> bool) {
    let key = |found: &Match| (found.check.clone(), found.digest.clone());
    let mut full = BTreeMap::from_iter(inventory.if_confirmed.drain(..).map(|found| (key(&found), found)));
    if full.is_empty() {
        return;
    }
    // Software that was installed by hand causes several doubtful signs at once, so these do not confirm each other.
    let witnesses = inventory.matches.iter().filter(|found| {
        found.only_if.is_none()
            && found.severity > Severity::Low
            && !inventory.inventory_checks.contains(&found.check)
            && !full.contains_key(&key(found))
    });
    let mut kinds_by_link: BTreeMap<String, BTreeSet<(String, Severity)>> = BTreeMap::new();
    for witness in witnesses {
        for link in &witness.links {
            let kinds = kinds_by_link.entry(link.clone()).or_default();
            kinds.insert((witness.table.clone(), witness.severity));
        }
    }
    for found in &mut inventory.matches {
        let is_independent =
            |(table, severity): &(String, Severity)| *table != found.table || *severity == Severity::High;
        let mut kinds = found
            .links
            .iter()
            .filter_map(|link| kinds_by_link.get(link))
            .flatten();
        if let Some(confirmed) = full
            .remove(&key(found))
            .filter(|_| is_new(found) || kinds.any(is_independent))
        {
            *found = confirmed;
        }
    }
}
