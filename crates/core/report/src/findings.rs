//! What the checks among an incident's runs have found.

use std::collections::BTreeSet;

use catalogue::findings::{Finding, Severity};
use catalogue::measure::Kind;
use engine::State;
use engine::id::RunId;
use engine::state::Run;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{MeasureLine, MeasureStatus};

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
    /// `runs` has the oldest first. Only the newest check of a host counts. What later runs have removed is left out.
    pub(crate) fn of_runs(state: &State, runs: &[&Run], reader: Option<&str>) -> Vec<FindingLine> {
        let (mut lines, mut checked) = (Vec::new(), BTreeSet::new());
        for (run, judged) in runs
            .iter()
            .rev()
            .filter_map(|run| Some((run, run.judged()?)))
            .take(CHECKS_MAX)
        {
            let new = Vec::from_iter(judged.findings.iter().filter(|one| !checked.contains(&one.host)));
            // An implant that a check finds in spite of an earlier measure is back.
            let later = &runs[runs.partition_point(|other| other.created_at <= run.created_at)..];
            let measures = match new.is_empty() {
                true => Vec::new(),
                false => MeasureLine::of_runs(state, later, reader),
            };
            let left = new.iter().filter(|one| !is_removed(one, &measures));
            let left = BTreeSet::from_iter(left.map(|one| (&one.host, &one.group)));
            let current =
                (new.iter()).filter(|one| one.id == one.group && left.contains(&(&one.host, &one.group)));
            lines.extend(current.map(|one| FindingLine {
                host: one.host.clone(),
                severity: one.severity,
                title: one.r#match.title.clone(),
                place: one.r#match.place.clone(),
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

/// Whether its host confirms a measure for each of its remedies. No measure confirms the end of a process.
fn is_removed(finding: &Finding, measures: &[MeasureLine]) -> bool {
    let remedies = &finding.r#match.remedies;
    !remedies.is_empty()
        && remedies.iter().all(|remedy| {
            let Some((kind, true)) = Kind::of_action(remedy.action.as_str()) else {
                return false;
            };
            let subjects = kind.subjects(&json!(remedy));
            measures.iter().any(|line| {
                (line.status, line.kind, &line.place) == (MeasureStatus::InForce, kind, &finding.host)
                    && subjects.contains(&line.subject)
            })
        })
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn finding(remedies: &[&Value]) -> Finding {
        let found = json!({
            "severity": "high", "check": "odd", "title": "", "place": "", "detail": "", "why": "", "technique": "",
            "table": "files", "digest": "", "links": [], "remedies": remedies,
        });
        let finding = json!({
            "host": "web", "severity": "high", "id": "a", "group": "a", "signals": [], "hosts": 1, "peers": 1,
            "match": found,
        });
        serde_json::from_value(finding).unwrap()
    }

    #[test]
    fn finding_is_removed_only_if_its_host_confirms_every_remedy() {
        let file = json!({"action": "file.quarantine", "path": "/tmp/x"});
        let process = json!({"action": "process.kill", "pid": 7});
        for (remedies, place, status, expected) in [
            (&[&file][..], "web", MeasureStatus::InForce, true),
            (&[&file], "db", MeasureStatus::InForce, false),
            (&[&file], "web", MeasureStatus::Lost, false),
            (&[&file], "web", MeasureStatus::Ordered, false),
            (&[&file, &process], "web", MeasureStatus::InForce, false),
            (&[], "web", MeasureStatus::InForce, false),
        ] {
            let measure = MeasureLine {
                status,
                kind: Kind::File,
                subject: "/tmp/x".to_owned(),
                place: place.to_owned(),
                is_on_host: true,
                until_ms: None,
            };
            assert_eq!(
                is_removed(&finding(remedies), &[measure]),
                expected,
                "{remedies:?} {place} {status:?}"
            );
        }
    }
}
