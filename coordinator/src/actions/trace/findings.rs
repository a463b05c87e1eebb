//! The files in which the hosts' latest checks have found signs of an intruder.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::{CHECK, Check, Finding, JUDGE, Judged, Severity};
use checks::judge::files_with_sign;
use connect::CallError;
use engine::state::people::access::View;
use engine::state::{Run, TaskStatus};
use engine::{State, Timestamp};
use tokio::task::block_in_place;

use crate::actions::{Context, answers};

/// The newest checks that are looked at in each round.
const CHECKS_MAX: usize = 200;
/// No older check is looked at once the newer ones have this many tasks.
const TASKS_MAX: usize = 50_000;

/// Only checks that were judged by `until` count, so that all rounds of a trace get the same findings.
pub(super) async fn latest(
    context: &Context,
    state: &State,
    view: &View<'_>,
    until: Timestamp,
) -> Result<Vec<trace::Finding>, CallError> {
    let mut files = BTreeMap::<_, bool>::new();
    for (judged, hosts) in block_in_place(|| latest_checks(state, view, until)) {
        let findings = read_findings(context, state, judged).await?;
        for finding in (findings.iter()).filter(|finding| hosts.contains(finding.host.as_str())) {
            for path in files_with_sign(finding) {
                let is_high = files.entry((finding.host.clone(), path.to_owned())).or_default();
                *is_high |= finding.severity == Severity::High;
            }
        }
    }
    let files = files.into_iter();
    Ok(files
        .map(|((host, path), is_high)| trace::Finding { host, path, is_high })
        .collect())
}

/// Each check with the hosts for which no complete check has replaced it.
fn latest_checks<'a>(
    state: &'a State,
    view: &View<'_>,
    until: Timestamp,
) -> Vec<(Judged, BTreeSet<&'a str>)> {
    let step_with =
        |run: &Run, action| (0..run.manifest().step_count()).find(|step| run.kind(*step).1 == Some(action));
    let checks = state.runs_newest_first().filter_map(|run| {
        let judged_at = run.steps[usize::from(step_with(run, JUDGE)?)].ended_at?;
        (judged_at <= until).then_some((run, step_with(run, CHECK)?, run.judged()?))
    });
    let (mut latest, mut replaced, mut tasks) = (Vec::new(), BTreeSet::new(), 0);
    for (run, step, judged) in checks.take(CHECKS_MAX) {
        let mut hosts = BTreeSet::new();
        for task in state.tasks(&run.id, step, 0) {
            tasks += 1;
            if let Some(host) = task.agent
                && task.task.status == TaskStatus::Succeeded
                && !replaced.contains(host)
                && view.has_host(host)
            {
                hosts.insert(host.as_str());
                let asked = super::parameters_of::<Check>(run, &task);
                if asked.is_some_and(|asked| asked.tables.is_empty() && asked.containers.is_empty()) {
                    replaced.insert(host);
                }
            }
        }
        latest.extend((!hosts.is_empty()).then_some((judged, hosts)));
        if tasks >= TASKS_MAX {
            break;
        }
    }
    latest
}

/// The most severe groups come first, so the start of a long list is enough once it has a group of low severity.
async fn read_findings(context: &Context, state: &State, judged: Judged) -> Result<Vec<Finding>, CallError> {
    let is_enough =
        (judged.findings.iter()).any(|first| first.id == first.group && first.severity == Severity::Low);
    let is_stored = |sha256: &str| sha256.parse().is_ok_and(|sha256| state.file(&sha256).is_some());
    match judged.whole_list {
        Some(whole) if !is_enough && is_stored(&whole.sha256) => {
            answers::read_list(context, &whole.sha256, "the findings of a check").await
        }
        _ => Ok(judged.findings),
    }
}

#[cfg(test)]
mod tests {
    use catalogue::findings::Signal;
    use serde_json::json;

    use super::*;

    #[test]
    fn findings_leave_out_inventory_and_accepted_signs() {
        for (severity, only_if, signals, expected) in [
            ("medium", None, vec![], vec!["/tmp/a"]),
            ("low", None, vec![], vec![]),
            ("medium", Some(vec![Signal::Rare]), vec!["rare"], vec![]),
            ("high", None, vec!["accepted"], vec![]),
        ] {
            let found = json!({
                "severity": severity, "check": "a", "title": "", "place": "", "detail": "", "why": "", "technique": "",
                "table": "files", "digest": "", "links": ["file:/tmp/a", "pid:7"], "remedies": [],
            });
            let finding = json!({
                "host": "web", "severity": severity, "id": "", "group": "", "signals": signals, "hosts": 1, "peers": 1,
                "match": found,
            });
            let mut finding: Finding = serde_json::from_value(finding).unwrap();
            finding.r#match.only_if = only_if;
            assert_eq!(Vec::from_iter(files_with_sign(&finding)), expected);
        }
    }
}
