//! The regular check: the library's playbook with a schedule.

use std::collections::BTreeSet;

use client::Result;
use serde_json::json;

use crate::hosts::{LabelTest, Selection};
use crate::invalid;
use crate::job::{Job, TARGETS};

/// The name under which it is published.
pub const PLAYBOOK: &str = "regular-check";
const MINUTE_MS: u64 = 60_000;

/// The text of a playbook that does this job on a schedule, and raises alerts. Each run chooses its hosts anew.
/// `labels` are the names of the labels that hosts have now.
pub fn playbook(
    mut job: Job,
    hosts: &Selection,
    labels: &BTreeSet<String>,
    schedule: &str,
    version: u32,
) -> String {
    job.set_input("alert", true.into());
    // A trigger has no options, so the published playbook must say how long it waits.
    if let Some(ms) = job.wait_offline_ms {
        job.write_wait(ms);
    }
    let playbook = &mut job.playbook;
    for (name, value) in &job.inputs {
        playbook["inputs"][name]["default"] = value.clone();
    }
    playbook["inputs"]["hosts"] = json!({"type": "list<host>", "default": hosts.names});
    let named = "(size(inputs.hosts) == 0 || agent.id in inputs.hosts)".to_owned();
    let conditions = Vec::from_iter(
        [named]
            .into_iter()
            .chain(hosts.tests.iter().map(|test| condition(test, labels))),
    );
    playbook["targets"] = json!({TARGETS: {"select": conditions.join(" && ")}});
    playbook["playbook"] = PLAYBOOK.into();
    playbook["version"] = version.into();
    playbook["triggers"] = json!([{"schedule": schedule, "time_zone": "UTC", "catch_up": true}]);
    playbook["limits"]["concurrency"] = json!({"key": PLAYBOOK, "max": 1, "on_conflict": "drop"});
    job.written()
}

/// The cron line for a period.
///
/// # Errors
/// No cron line has this period.
pub fn schedule(every_ms: u64) -> Result<String> {
    match (every_ms / MINUTE_MS, every_ms % MINUTE_MS) {
        (minutes @ 1..60, 0) if 60 % minutes == 0 => Ok(format!("*/{minutes} * * * *")),
        (minutes @ 60..1440, 0) if minutes % 60 == 0 && 1440 % minutes == 0 => {
            Ok(format!("0 */{} * * *", minutes / 60))
        }
        (1440, 0) => Ok("0 0 * * *".to_owned()),
        (10_080, 0) => Ok("0 0 * * 1".to_owned()),
        _ => Err(invalid(
            "the period must divide an hour or a day evenly, or be a week",
            "give one such as 30m, 6h, 1d or 7d",
        )),
    }
}

/// Expressions cannot search the keys of a map, so this names each known spelling of the label.
fn condition(test: &LabelTest, labels: &BTreeSet<String>) -> String {
    let known = labels.iter().filter(|name| name.eq_ignore_ascii_case(&test.key));
    let spellings = BTreeSet::from_iter(known.chain([&test.key]));
    let parts = Vec::from_iter(spellings.into_iter().map(|name| {
        let name = json!(name);
        match test.value.as_ref().map(|value| json!(value.to_ascii_lowercase())) {
            Some(value) => {
                format!("({name} in agent.labels && agent.labels[{name}].lowerAscii() == {value})")
            }
            None => format!("{name} in agent.labels"),
        }
    }));
    format!(
        "{}({})",
        if test.is_negated { "!" } else { "" },
        parts.join(" || ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn regular_check_chooses_hosts_by_their_labels_and_alerts() {
        let hosts = Selection {
            tests: LabelTest::parse_all("role=web,!lab").unwrap(),
            ..Selection::default()
        };
        let fleet = [
            ("a", json!({"Role": "Web"})),
            ("b", json!({"role": "web", "lab": "1"})),
            ("c", json!({})),
        ];
        let fleet = fleet.map(|(id, labels)| playbook::Candidate {
            id: id.into(),
            agent: expr::eval::Shared::new(&json!({"id": id, "labels": labels})),
            unconfirmed: None,
        });
        let mut fleet = playbook::Candidates::new(fleet);
        for minutes in [1, 30, 60, 360, 1440, 10_080] {
            let text = playbook(
                Job::library(crate::library::Library::NEWEST, "check").unwrap(),
                &hosts,
                &BTreeSet::from(["Role".to_owned()]),
                &schedule(minutes * MINUTE_MS).unwrap(),
                2,
            );
            let manifest = playbook::compile(&text).unwrap().manifest;
            let inputs = playbook::bind_inputs(&manifest, &json!({})).unwrap();
            assert_eq!(inputs["alert"], true);
            let targets =
                playbook::resolve_targets(&manifest, &inputs, &json!({}), &mut fleet, &playbook::by_id)
                    .unwrap();
            assert_eq!(
                Vec::from_iter(targets.sets[TARGETS].iter().map(|at| fleet.id(*at))),
                ["a"]
            );
        }
        assert!(
            [0, 7, 90, 300]
                .iter()
                .all(|minutes| schedule(minutes * MINUTE_MS).is_err())
        );
    }
}
