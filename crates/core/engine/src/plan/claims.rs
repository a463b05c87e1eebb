//! Evaluates a run's claims (concurrency key and locks) at planning time.

use std::collections::{BTreeMap, BTreeSet};

use expr::canonical::canonical_json;
use expr::eval::{EvalError, Scope, Shared};
use playbook::manifest::{Manifest, OnLocked, Trigger};
use serde_json::Value;

use super::firing_key::key_of_newest;
use super::{ClusterView, PlanError};
use crate::hash::FieldHasher;
use crate::id::{Digest, RunId};
use crate::state::runs::claims::Claims;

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
    let group = &cluster_view.group;
    let mut base = Scope::new();
    base.bind("inputs", inputs);
    base.bind("config", config);
    base.bind("event", &cluster_view.event);
    base.bind("group", group);
    let mut scope = base.child();
    scope.add_aliases(&cluster_view.aliases);
    let mut for_keys = scope.child();
    let has_fired =
        |trigger: &&Trigger| key_of_newest(trigger, group, &base).is_some_and(|key| key == group["key"]);
    let fired = manifest.triggers.iter().find(has_fired);
    if let Some(key) = fired.and_then(|trigger| key_of_newest(trigger, group, &scope)) {
        for_keys.bind_shared("group", &Shared::new(group).with("key", Shared::new(&key)));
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

/// Drops input values that other runs have locked, if the playbook opts in. Returns them with their holders.
///
/// # Errors
/// When nothing is left.
pub(super) fn drop_held(
    manifest: &Manifest,
    inputs: &mut Value,
    claims: &mut Claims,
    cluster_view: &ClusterView,
) -> Result<BTreeMap<String, RunId>, PlanError> {
    if !drops(manifest) {
        return Ok(BTreeMap::new());
    }
    let with_holder = |value: &String| Some((value.clone(), cluster_view.holder(value)?));
    let held = BTreeMap::from_iter(claims.locked.iter().filter_map(with_holder));
    if let Some(run) = held.values().next().filter(|_| held.len() == claims.locked.len()) {
        return Err(PlanError::AllHeld { run: run.to_string() });
    }
    for value in held.keys() {
        claims.locked.remove(value);
    }
    for input in inputs
        .as_object_mut()
        .into_iter()
        .flat_map(|all| all.values_mut())
    {
        if let Value::Array(values) = input {
            values.retain(|value| !held.contains_key(&canonical_json(value)));
        }
    }
    Ok(held)
}
