//! Evaluates a run's claims (concurrency key and locks) at planning time.

use std::collections::BTreeSet;

use expr::canonical::canonical_json;
use expr::eval::{EvalError, Scope, Shared};
use playbook::manifest::{Manifest, OnLocked, TriggerOn};
use serde_json::Value;

use super::{ClusterView, PlanError};
use crate::hash::FieldHasher;
use crate::id::Digest;
use crate::state::claims::Claims;

/// The claims of a run with these inputs.
///
/// # Errors
/// When an expression of `limits` fails, or `lock.each` gives no list.
pub(super) fn claims_of(
    manifest: &Manifest,
    inputs: &Value,
    config: &Value,
    cluster_view: &ClusterView,
) -> Result<Claims, PlanError> {
    let mut scope = Scope::new();
    scope.bind("inputs", inputs);
    scope.bind("config", config);
    scope.add_aliases(&cluster_view.aliases);
    scope.bind("event", &cluster_view.event);
    scope.bind("group", &cluster_view.group);
    let mut for_keys = scope.child();
    if let Some(id) = agent_of_group(manifest, &cluster_view.group, &scope) {
        for_keys.bind_shared(
            "group",
            &Shared::new(&cluster_view.group).with("key", Shared::text(&id)),
        );
    }
    let invalid = |what: &'static str| {
        move |error: EvalError| PlanError::Limits {
            what,
            problem: error.to_string(),
        }
    };
    let concurrency = manifest.limits.concurrency.as_ref();
    let key = concurrency.and_then(|limit| limit.key.as_ref());
    let key = key
        .map(|key| for_keys.render_key(key))
        .transpose()
        .map_err(invalid("concurrency.key"))?;
    let mut locked = BTreeSet::new();
    if let Some(lock) = &manifest.limits.lock {
        // A host is locked under its id too. `drop_item` could not find that id among the inputs.
        if !drops(manifest)
            && let Value::Array(values) = for_keys.render_key(&lock.each).map_err(invalid("lock.each"))?
        {
            locked.extend(values.iter().map(canonical_json));
        }
        match scope.render(&lock.each).map_err(invalid("lock.each"))? {
            Value::Array(values) => locked.extend(values.iter().map(canonical_json)),
            other => {
                return Err(PlanError::Limits {
                    what: "lock.each",
                    problem: format!(
                        "expected a list of values to lock, but got {}",
                        canonical_json(&other)
                    ),
                });
            }
        }
    }
    Ok(Claims {
        key: key.as_ref().map(canonical_json),
        locked,
    })
}

/// The agent that a group's key names, if the playbook groups its events by their devices.
fn agent_of_group(manifest: &Manifest, group: &Value, scope: &Scope<'_>) -> Option<String> {
    let key = group["key"].as_str()?;
    let mut agents = manifest.triggers.iter().filter_map(|trigger| match &trigger.on {
        TriggerOn::Threshold { by, .. } => Some(scope.respelling_of_items(by)(key)),
        _ => None,
    });
    let first = agents.next()?;
    agents.all(|agent| agent == first).then_some(first)?
}

/// Hashes the requested inputs, if the playbook may drop some of them.
pub(super) fn asked(manifest: &Manifest, inputs: &Value) -> Option<Digest> {
    drops(manifest).then(|| {
        let mut hash = FieldHasher::new("cordon inputs 1");
        hash.text(&canonical_json(inputs));
        hash.finish()
    })
}

fn drops(manifest: &Manifest) -> bool {
    let lock = manifest.limits.lock.as_ref();
    lock.is_some_and(|lock| lock.on_conflict == OnLocked::DropItem)
}

/// Drops input values that other runs have locked, if the playbook opts in. Returns the dropped values.
///
/// # Errors
/// When nothing is left.
pub(super) fn drop_held(
    manifest: &Manifest,
    inputs: &mut Value,
    claims: &mut Claims,
    cluster_view: &ClusterView,
) -> Result<BTreeSet<String>, PlanError> {
    if !drops(manifest) {
        return Ok(BTreeSet::new());
    }
    let held: BTreeSet<String> = claims
        .locked
        .iter()
        .filter(|value| cluster_view.held.contains_key(*value))
        .cloned()
        .collect();
    if let Some(first) = held.first().filter(|_| held.len() == claims.locked.len()) {
        return Err(PlanError::AllHeld {
            run: cluster_view.held[first].to_string(),
        });
    }
    for value in &held {
        claims.locked.remove(value);
    }
    for input in inputs
        .as_object_mut()
        .into_iter()
        .flat_map(|all| all.values_mut())
    {
        if let Value::Array(values) = input {
            values.retain(|value| !held.contains(&canonical_json(value)));
        }
    }
    Ok(held)
}
