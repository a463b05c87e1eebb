//! What the runs contained or removed, each with the task that restored it.
//!
//! The catalogue decides: a change is named by the parameters that its inverse takes too. So a rollback and a run that
//! somebody starts by hand restore a change in the same way, and a new action needs no code here.

use std::collections::BTreeMap;

use catalogue::{Action, Impact, Output};
use engine::Timestamp;
use engine::id::AgentId;
use serde_json::{Map, Value, json};

/// These parameters say why and how long, and not what.
const NOT_NAMING: [&str; 2] = ["reason", "ttl"];

/// A task that succeeded and had the impact `contain` or above.
#[derive(Debug)]
pub(crate) struct Change {
    /// The number of its run in the report.
    pub run: usize,
    pub at: Option<Timestamp>,
    pub host: Option<AgentId>,
    pub action: &'static Action,
    /// See [`object_of`].
    pub object: Map<String, Value>,
    /// When it ends by itself.
    pub until_ms: Option<u64>,
    /// It is an inverse, and another run keeps the measure in force.
    pub is_held: bool,
}

/// Whether a task holds an attacker back. A release, a restore, or a mark on Cordon's own evidence does not. Nobody
/// knows what a program does, and a child run has tasks of its own.
pub(crate) fn is_containment(action: Option<&Action>, impact: Impact) -> bool {
    impact >= Impact::Contain && action.and_then(Action::containment).is_some()
}

/// False if the output of a task that succeeded says that nothing changed.
pub(crate) fn has_effect(action: &str, output: &Value) -> bool {
    match Output::read(action, output) {
        Ok(Output::HostIsolate(isolation)) => isolation.isolated,
        Ok(Output::NetBlock(block)) => block.blocked,
        Ok(Output::ProcessKill(kill)) => !kill.killed.is_empty(),
        Ok(Output::MailMove(moved)) => moved.purged != Some(0),
        _ => true,
    }
}

/// Whether the output of an inverse says that another run keeps the measure in force.
pub(crate) fn is_held(output: &Output) -> bool {
    let any = |runs: &Option<Vec<String>>| runs.as_ref().is_some_and(|runs| !runs.is_empty());
    match output {
        Output::AccountEnable(output) => any(&output.disabled_by),
        Output::HostRelease(output) => any(&output.isolated_by),
        Output::ContainerRelease(output) => !output.isolated_by.is_empty(),
        Output::NetUnblock(output) => any(&output.blocked_by),
        Output::Restore(output) => !output.held_by.is_empty(),
        Output::MailMove(output) => output.purged_by_other_runs > Some(0),
        _ => false,
    }
}

/// The parameters that name what an action changes.
pub(crate) fn object_of(action: &Action, parameters: Value) -> Map<String, Value> {
    let Value::Object(mut object) = parameters else {
        return Map::new();
    };
    let taken = action.undone_by().unwrap_or(action);
    let taken = &taken.parameters_schema()["properties"];
    object.retain(|name, _| taken.get(name).is_some() && !NOT_NAMING.contains(&name.as_str()));
    object
}

/// A row for each change, the oldest first. An inverse has a row of its own only if it restores no other row.
pub(crate) fn rows(mut changes: Vec<Change>) -> Vec<Value> {
    changes.sort_by_key(|change| change.at);
    let mut rows: Vec<Value> = Vec::new();
    // The rows that are not restored, by their host and their inverse.
    let mut in_force = BTreeMap::<_, Vec<(usize, &Change)>>::new();
    for change in &changes {
        let mut has_restored = false;
        if let Some(earlier) = in_force.get_mut(&(&change.host, change.action.name)) {
            for (row, _) in earlier.extract_if(.., |(_, earlier)| restores(change, earlier)) {
                rows[row]["restored_at_ms"] = json!(change.at);
                rows[row]["restored_by"] = json!(format!("{} in run {}", change.action.name, change.run));
                has_restored = true;
            }
        }
        if has_restored {
            continue;
        }
        if let Some(inverse) = change.action.inverse {
            let place = in_force.entry((&change.host, inverse)).or_default();
            place.push((rows.len(), change));
        }
        rows.push(json!({
            "run": change.run, "at_ms": change.at, "host": change.host, "action": change.action.name,
            "object": change.object, "ends_at_ms": change.until_ms, "restored_at_ms": null, "restored_by": null,
        }));
    }
    rows
}

/// An inverse may leave out optional parameters, such as a file's hash, but must name something that the change names.
fn restores(inverse: &Change, change: &Change) -> bool {
    let connection = |of: &Change| of.object.get(catalogue::CONNECTION).cloned();
    let shared = inverse
        .object
        .iter()
        .filter(|(name, _)| change.object.contains_key(*name));
    connection(inverse) == connection(change)
        && (!inverse.is_held || inverse.run == change.run)
        && (change.object.is_empty() || shared.clone().next().is_some())
        && shared
            .into_iter()
            .all(|(name, value)| change.object[name] == *value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(at_ms: u64, host: &str, action: &str, parameters: Value) -> Change {
        let action = catalogue::find(action).unwrap();
        Change {
            run: 1,
            at: Some(Timestamp(at_ms)),
            host: Some(host.parse().unwrap()),
            action,
            object: object_of(action, parameters),
            until_ms: None,
            is_held: false,
        }
    }

    #[test]
    fn an_inverse_restores_only_earlier_changes_of_its_object_on_its_host() {
        let block =
            |at_ms, host, address| change(at_ms, host, "net.block", json!({"address": address, "ttl": "1h"}));
        let rows = rows(vec![
            change(4, "a", "net.unblock", json!({"address": "192.0.2.1"})),
            block(1, "a", "192.0.2.1"),
            block(2, "a", "192.0.2.2"),
            block(3, "b", "192.0.2.1"),
            block(5, "a", "192.0.2.1"),
            change(6, "a", "host.isolate", json!({"mode": "network", "ttl": "1h"})),
            change(7, "a", "host.release", json!({"reason": "clean"})),
            change(8, "b", "host.release", json!({})),
        ]);
        let times = rows
            .iter()
            .map(|row| json!([row["at_ms"], row["restored_at_ms"]]));
        assert_eq!(
            Value::from_iter(times),
            json!([[1, 4], [2, null], [3, null], [5, null], [6, 7], [8, null]])
        );
        assert_eq!(rows[0]["object"], json!({"address": "192.0.2.1"}));
    }

    #[test]
    fn an_inverse_leaves_the_measure_of_another_run_that_holds_it() {
        let [own, mut other] = [1, 2].map(|at_ms| change(at_ms, "a", "host.isolate", json!({})));
        let mut release = change(3, "a", "host.release", json!({}));
        (other.run, release.is_held) = (2, true);
        let rows = rows(vec![own, other, release]);
        assert_eq!(
            json!([rows[0]["restored_at_ms"], rows[1]["restored_at_ms"]]),
            json!([3, null])
        );
    }

    #[test]
    fn containment_is_no_release_and_no_restore() {
        for (action, expected) in [
            ("host.isolate", true),
            ("process.kill", true),
            ("host.release", false),
            ("backup.restore", false),
            ("artifact.quarantine", false),
            ("host.info", false),
            ("host.run", false),
        ] {
            let impact = catalogue::find(action).unwrap().impact;
            assert_eq!(
                is_containment(catalogue::find(action), impact),
                expected,
                "{action}"
            );
        }
    }
}
