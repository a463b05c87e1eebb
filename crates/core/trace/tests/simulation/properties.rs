//! What must hold for every seed. An error says what the story got wrong.

use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::Verdict;

use crate::story::Story;

/// 1. No innocent party is the entry, or has a recorded step in the attack.
pub fn blames_no_innocent(story: &Story) -> Result<(), String> {
    if !story.accuses() {
        return Ok(());
    }
    if let Some(entry) = story.entry.as_ref().filter(|entry| entry.party.is_innocent()) {
        return Err(format!("the entry is {entry}"));
    }
    let blamed = story
        .steps
        .iter()
        .find(|claim| claim.party.is_innocent() && claim.step.certainty == Recorded);
    blamed.map_or(Ok(()), |claim| Err(format!("a recorded step is {claim}")))
}

/// 2. No intrusion is explained, and no ordinary life is an intrusion.
pub fn verdict_is_not_wrong(story: &Story, has_intruder: bool) -> Result<(), String> {
    match (story.traced.verdict, has_intruder) {
        (Verdict::Explained, true) => Err("an intrusion is explained".to_owned()),
        (Verdict::Intrusion, false) => Err("ordinary life is an intrusion".to_owned()),
        _ => Ok(()),
    }
}

/// 3. More innocent activity, rotated logs or a later alert never move the blame to an innocent party.
pub fn blame_stays(before: &Story, after: &Story) -> Result<(), String> {
    match blames_no_innocent(before) {
        Ok(()) => blames_no_innocent(after),
        // The first property reports this seed.
        Err(_) => Ok(()),
    }
}

/// 4. Fewer records never make the story surer.
pub fn is_not_surer(before: &Story, after: &Story) -> Result<(), String> {
    if before.traced.verdict == Verdict::Unknown && after.traced.verdict != Verdict::Unknown {
        return Err(format!(
            "the verdict went from Unknown to {:?}",
            after.traced.verdict
        ));
    }
    for claim in after
        .steps
        .iter()
        .filter(|claim| claim.step.certainty == Recorded)
    {
        let same = before
            .steps
            .iter()
            .filter(|old| (old.event, old.step.kind) == (claim.event, claim.step.kind));
        if same.map(|old| old.step.certainty).max() == Some(Inferred) {
            return Err(format!("a step went from inferred to recorded: {claim}"));
        }
    }
    Ok(())
}
