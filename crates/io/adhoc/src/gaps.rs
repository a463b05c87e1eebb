//! The gaps of a whole run, in a few lines.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::coverage::{Coverage, NO_ANSWER};
use client::{
    Client,
    view::{Run, Step, Task},
    words::named,
};

use crate::results;

/// The most codes that are named for one step. Hosts choose the codes.
const CODES_MAX: usize = 10;

/// Fills [`Run::gaps`] from the tasks that have ended. Tasks that cannot be read are a gap too.
pub async fn add_to_run(client: &mut Client, run: &mut Run) {
    let is_asked =
        |step: &&Step| step.tasks.succeeded + step.tasks.failed > 0 && Coverage::applies_to(&step.action);
    for step in run.steps.iter().filter(is_asked) {
        let lines = match results::tasks(client, &run.id, &step.name).await {
            Ok(tasks) if tasks.is_empty() => vec!["the cluster no longer keeps its tasks".to_owned()],
            Ok(tasks) => describe(&tasks),
            Err(error) => vec![format!("its tasks could not be read: {error}")],
        };
        run.gaps
            .extend(lines.iter().map(|line| format!("step {}: {line}", step.name)));
    }
}

/// One line for each code, with the hosts that have such a gap.
fn describe(tasks: &[Task]) -> Vec<String> {
    let mut by_code: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for task in tasks {
        let host = if task.agent_id.is_empty() {
            "the coordinator"
        } else {
            &task.agent_id
        };
        for gap in task.coverage.iter().flat_map(Coverage::gaps) {
            by_code.entry(&gap.code).or_default().insert(host);
        }
    }
    // The counts of the step show these tasks.
    by_code.remove(NO_ANSWER);
    let more = (by_code.len() > CODES_MAX).then(|| "further kinds of gaps".to_owned());
    let first = by_code.into_iter().take(CODES_MAX);
    let lines = first.map(|(code, hosts)| format!("{code} on {}", named(&Vec::from_iter(hosts))));
    lines.chain(more).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn gaps_name_the_hosts_that_ended_without_reading_everything() {
        let scan = |code| {
            json!({"matches": [], "scanned": 1, "truncated": false, "skipped": [{"path": "/a", "code": code}]}).to_string()
        };
        let tasks = [
            ("a", "succeeded", scan("too_large")),
            ("b", "succeeded", scan("not_found")),
            ("c", "succeeded", "{".to_owned()),
            ("d", "expired", String::new()),
            ("e", "skipped", String::new()),
            ("f", "running", String::new()),
        ];
        let tasks = tasks.map(|(host, status, output_json)| {
            Task::new(&proto::v1::Task {
                agent_id: host.into(),
                action: "scan.yara".into(),
                status: status.into(),
                output_json,
                ..Default::default()
            })
        });
        assert_eq!(describe(&tasks), ["too_large on a", "unreadable on c"]);
    }
}
