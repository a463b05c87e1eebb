//! The facts that both a report and a containment plan derive from the story of a trace.

use std::collections::{BTreeMap, BTreeSet};

use super::{CANDIDATES, Certainty, Detail, Indicator, ROOT, Step, Traced};

/// The heading of [`candidates`].
pub const CANDIDATES_HEADING: &str = "Only the time points to these, so they are not blamed";

/// The command line that a step ran.
pub fn command_of(step: &Step) -> Option<&str> {
    (step.command.as_deref()).or_else(|| command_of_released_step(step))
}

/// A step from before feature level 5 has no `why` and no `command`. Its text quotes the command.
fn command_of_released_step(step: &Step) -> Option<&str> {
    step.text.split('`').nth(1).filter(|_| step.why.is_none())
}

/// The sentences about those who were there at the time, and whom nothing else ties to the story.
pub fn candidates(story: &Traced) -> impl Iterator<Item = &String> {
    let ends = story.trail_ends.iter();
    ends.filter(|end| end.code == CANDIDATES).map(|end| &end.text)
}

/// The sentences about all other ends of the trail.
pub fn gaps(story: &Traced) -> impl Iterator<Item = &String> {
    let ends = story.trail_ends.iter();
    ends.filter(|end| end.code != CANDIDATES).map(|end| &end.text)
}

/// The team's files that the intruder has deleted or overwritten.
pub fn destroyed_files(story: &Traced) -> impl Iterator<Item = &Indicator> + Clone {
    let indicators = story.indicators.iter();
    indicators.filter(|one| one.detail == Some(Detail::Destroyed))
}

/// Whether the intruder has destroyed files, backups or the content of a database.
pub fn has_destroyed_data(story: &Traced) -> bool {
    destroyed_files(story).next().is_some() || story.steps.iter().any(Step::destroys_data)
}

/// Whether all of the intruder's visits to a host are inferred.
pub fn is_inferred_host(story: &Traced, host: &str) -> bool {
    let visits = story.visits.iter().filter(|visit| visit.host == host);
    visits.map(|visit| visit.certainty).max() == Some(Certainty::Inferred)
}

/// The hosts on which the intruder was root, and for which the best evidence of that has this certainty. It is never
/// more certain than the visits to the host.
pub fn hosts_with_root(story: &Traced, certainty: Certainty) -> BTreeSet<&String> {
    let steps = story
        .steps
        .iter()
        .filter_map(|step| Some((&step.host, step.as_root()?)));
    let logins = story
        .visits
        .iter()
        .filter(|visit| visit.account.as_deref() == Some(ROOT));
    let mut best = BTreeMap::new();
    for (host, own) in steps.chain(logins.map(|visit| (&visit.host, Certainty::Recorded))) {
        let known = best.entry(host).or_insert(Certainty::Inferred);
        if own == Certainty::Recorded && !is_inferred_host(story, host) {
            *known = own;
        }
    }
    best.retain(|_, best| *best == certainty);
    best.into_keys().collect()
}
