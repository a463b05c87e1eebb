//! Says which evidence has too few good copies.

use std::collections::{BTreeSet, HashMap};

use engine::State;
use engine::id::{Digest, NodeId};
use engine::state::people::access::View;
use proto::v1;

use super::{Answers, Diagnosis};
use crate::evidence::shortfall::Shortfall;

/// The most files that are named for one member or one cause. The counts are complete.
pub(super) const LISTED_MAX: usize = 100;

pub(super) fn describe(view: View<'_>, answers: &Answers<'_>, shortfall: &Shortfall, to: &mut Diagnosis) {
    let mut named = BTreeSet::new();
    let mut counted = |count: u64, digests: &[Digest]| {
        let visible = digests.iter().take(LISTED_MAX);
        let visible = Vec::from_iter(visible.filter(|digest| view.check_evidence(digest).is_ok()));
        named.extend(visible.iter().map(ToString::to_string));
        let files = if count == 1 { "file" } else { "files" };
        let example = visible
            .first()
            .map(|digest| format!(": `cordon evidence verify {digest}`"));
        (
            format!("{count} {files} of evidence"),
            example.unwrap_or_default(),
        )
    };
    for (member, answer) in answers.iter().filter(|(_, answer)| answer.bad_copies > 0) {
        let digests = answer
            .bad_copies_sha256
            .iter()
            .filter_map(|text| text.parse().ok());
        let (files, example) = counted(answer.bad_copies, &Vec::from_iter(digests));
        to.problems.push(format!(
            "{member}: its copy of {files} is damaged or missing, and not replaced yet{example}"
        ));
    }
    if !shortfall.short.is_empty() {
        let (files, example) = counted(shortfall.short.len() as u64, &shortfall.short);
        to.problems.push(format!(
            "too few copies of {files} are on coordinators that answer{example}"
        ));
    }
    // Nothing brings these back, so as a problem they would hide new ones for ever.
    if !shortfall.lost.is_empty() {
        let (files, example) = counted(shortfall.lost.len() as u64, &shortfall.lost);
        to.warnings.push(format!(
            "all copies of {files} were on coordinators that were removed{example}"
        ));
    }
    to.short_evidence = named.into_iter().collect();
}

/// A member that answers removes its copies within seconds, or says why not.
///
/// Its role does not tell whether it is up: a stopped follower keeps that role for an election timeout, and a stopped
/// learner keeps it for ever.
pub(super) fn describe_removals(
    state: &State,
    answers: &HashMap<NodeId, v1::HealthReply>,
    to: &mut Diagnosis,
) {
    for (node, count) in state
        .removals_owed()
        .filter(|(node, _)| !answers.contains_key(node))
    {
        // The bucket is no member, and is described by itself.
        let Some(member) = state.node(node) else {
            continue;
        };
        let files = if count == 1 { "file" } else { "files" };
        to.warnings.push(format!(
            "{}: it may still have copies of {count} deleted {files}, until it is back",
            member.name
        ));
    }
}
