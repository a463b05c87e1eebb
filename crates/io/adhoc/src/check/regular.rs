//! Writes the playbook of the regular check.
//!
//! A trigger belongs to a playbook, and passes no options to its runs. So the schedule, the choice of hosts and the
//! options need a playbook of their own. A test keeps its steps equal to those of the library's `check`.

use std::collections::BTreeSet;

use catalogue::findings::{CHECK, JUDGE};
use catalogue::format_duration;
use client::{Api, Client, Result};
use proto::v1::{ListTriggersRequest, Trigger};
use serde_json::json;

use super::Options;
use crate::hosts::{LabelTest, Selection};
use crate::invalid;
use crate::job::{TARGETS, WAIT_MS_DEFAULT};

/// The name under which it is published.
pub const PLAYBOOK: &str = catalogue::findings::REGULAR_CHECK;
const MINUTE_MS: u64 = 60_000;
/// How long a run may take, besides the wait for offline hosts.
const TIMEOUT_MS: u64 = 8 * 60 * MINUTE_MS;

/// The text of a playbook that checks on a schedule, and raises alerts. Each run chooses its hosts anew.
/// `labels` are the names of the labels that hosts have now.
pub fn playbook(
    options: &Options,
    hosts: &Selection,
    labels: &BTreeSet<String>,
    schedule: &str,
    version: u32,
) -> String {
    let named = "(size(inputs.hosts) == 0 || agent.id in inputs.hosts)".to_owned();
    let labelled = hosts.tests.iter().map(|test| condition(test, labels));
    let conditions = Vec::from_iter([named].into_iter().chain(labelled));
    let mut playbook = json!({
        "playbook": PLAYBOOK,
        "version": version,
        "info": {
            "category": "threat-hunting", "impact": 10, "owner": "soc",
            "description": "Check hosts for signs of an intruder",
        },
        "inputs": {
            "hosts": {"type": "list<host>", "default": hosts.names},
            "kind_label": {"type": "string", "default": options.kind_label},
            "since_baseline": {"type": "bool", "default": options.since_baseline},
            "alert": {"type": "bool", "default": true},
        },
        "triggers": [{"schedule": schedule, "time_zone": "UTC", "catch_up": true}],
        "limits": {
            "timeout": format_duration(TIMEOUT_MS.saturating_add(options.wait_offline_ms.unwrap_or(0))),
            "concurrency": {"key": PLAYBOOK, "max": 1, "on_conflict": "drop"},
        },
        "targets": {TARGETS: {"select": conditions.join(" && ")}},
        "steps": {
            "check": {
                "targets": TARGETS,
                "do": CHECK,
                "with": {"brief": true},
                "strategy": {"max_parallel": 200, "fail_when": "failed + unknown == total"},
                "retry": {"max": 2, "initial": "1s", "when": "error.code == \"interrupted\""},
                "timeout": {
                    "queue": format_duration(options.wait_offline_ms.unwrap_or(WAIT_MS_DEFAULT)),
                    "heartbeat": "1m", "attempt": "30m",
                },
                "on_failure": "continue",
            },
            "judge": {
                "needs": ["check.done"],
                "do": JUDGE,
                "with": {
                    "step": "check", "kind_label": "${inputs.kind_label}",
                    "since_baseline": "${inputs.since_baseline}", "alert": "${inputs.alert}",
                },
                "retry": {"max": 2, "initial": "5s", "when": "error.code == \"unavailable\""},
            },
        },
        "outputs": {"verdict": "${steps.judge.output.verdict}", "raised": "${steps.judge.output.raised}"},
    });
    if let Some(checks) = &options.checks {
        playbook["inputs"]["checks"] = json!({"type": "string", "default": checks});
        playbook["steps"]["check"]["with"]["checks"] = "${inputs.checks}".into();
    }
    // JSON is YAML.
    values::escape::json(&format!("{playbook:#}"))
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

/// The trigger of the regular check, also a disabled one.
///
/// # Errors
/// The call failed.
pub async fn trigger(client: &mut Client) -> Result<Option<Trigger>> {
    let listed = client
        .call(Api::list_triggers, &ListTriggersRequest::default())
        .await?;
    let id = format!("{PLAYBOOK}/1");
    Ok(listed.triggers.into_iter().find(|trigger| trigger.id == id))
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

    fn options(wait_offline_ms: Option<u64>) -> Options {
        Options {
            checks: Some("ruleset://ours".to_owned()),
            kind_label: "role".to_owned(),
            since_baseline: false,
            alert: false,
            wait_offline_ms,
        }
    }

    #[test]
    fn regular_check_does_what_the_library_does() {
        for wait_ms in [None, Some(7 * 86_400_000)] {
            let text = playbook(
                &options(wait_ms),
                &Selection::default(),
                &BTreeSet::new(),
                "0 0 * * *",
                1,
            );
            let regular = playbook::compile(&text).unwrap().manifest;
            let library = playbook::library::find(crate::check::PLAYBOOK).unwrap();
            let mut library = playbook::compile(library).unwrap().manifest;
            if let Some(ms) = wait_ms {
                library.wait_for_offline_hosts(ms);
            }
            assert_eq!(regular.steps, library.steps);
            assert_eq!(regular.outputs, library.outputs);
            assert_eq!(regular.limits.timeout_ms, library.limits.timeout_ms);
        }
    }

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
                &options(None),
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
