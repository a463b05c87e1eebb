//! What the checks among an incident's runs have found.

use std::collections::BTreeSet;

use catalogue::findings::Severity;
use engine::id::RunId;
use engine::state::Run;
use serde::{Deserialize, Serialize};

/// The newest checks that are read.
const CHECKS_MAX: usize = 10;

/// The gravest finding about one implant.
#[derive(Debug, Serialize, Deserialize)]
pub struct FindingLine {
    pub host: String,
    pub severity: Severity,
    pub title: String,
    pub place: String,
    pub run: RunId,
    pub checked_at_ms: u64,
}

impl FindingLine {
    /// `runs` has the oldest first. Only the newest check of a host counts.
    pub(crate) fn of_runs(runs: &[&Run]) -> Vec<FindingLine> {
        let (mut lines, mut checked) = (Vec::new(), BTreeSet::new());
        for (run, judged) in runs
            .iter()
            .rev()
            .filter_map(|run| Some((run, run.judged()?)))
            .take(CHECKS_MAX)
        {
            let new = (judged.findings.into_iter())
                .filter(|one| one.id == one.group && !checked.contains(&one.host));
            lines.extend(new.map(|one| FindingLine {
                host: one.host,
                severity: one.severity,
                title: one.r#match.title,
                place: one.r#match.place,
                run: run.id,
                checked_at_ms: run.created_at.0,
            }));
            let is_unread = |host: &String| {
                judged
                    .gaps
                    .iter()
                    .any(|gap| gap.host == *host && gap.place.is_empty())
            };
            checked.extend(
                judged
                    .hosts
                    .into_iter()
                    .flatten()
                    .map(|one| one.host)
                    .filter(|host| !is_unread(host)),
            );
        }
        lines.sort_by_key(|line| std::cmp::Reverse(line.severity));
        lines
    }
}
