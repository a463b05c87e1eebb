//! The keys of a threshold's complete group: its `dedupe.key`, and the `group.key` that its run sees.

use expr::canonical::canonical_json;
use expr::eval::{HostAliases, Scope};
use playbook::manifest::{Trigger, TriggerOn};
use serde_json::Value;

use crate::events::by_key_only;
use crate::events::keys::{reads_names, respell};
use crate::hash::digest_of;
use crate::id::Digest;

/// The dedupe key of a group. None: the trigger has no key that waits for the whole group.
/// `base` has the constants and the names of hosts.
///
/// # Errors
/// The key has no value.
pub(super) fn dedupe_key(
    trigger: &Trigger,
    aliases: &HostAliases,
    event: &Value,
    group: &Value,
    base: &Scope<'_>,
) -> Result<Option<Digest>, String> {
    let key = match (&trigger.on, &trigger.dedupe) {
        (TriggerOn::Threshold { .. }, Some(dedupe)) if !by_key_only(&dedupe.key) => &dedupe.key,
        _ => return Ok(None),
    };
    let (mut event, mut group) = (event.clone(), group.clone());
    if reads_names(&key.expressions()) {
        let events = group.get_mut("events").and_then(Value::as_array_mut);
        for event in events.into_iter().flatten().chain([&mut event]) {
            *event = respell(event, aliases);
        }
    }
    let mut scope = base.child();
    scope.bind("event", &event);
    scope.bind("group", &group);
    let key = scope.render(key).map_err(|why| format!("dedupe.key: {why}"))?;
    Ok(Some(digest_of(&canonical_json(&key))))
}

/// Gives a group the host name of its newest event as its key. It was counted under the agent's id, but the run compares
/// the key with its events, and passes it to other systems.
pub(super) fn restore_group_key(trigger: &Trigger, group: &mut Value, base: &Scope<'_>) {
    let newest = group["events"].as_array().and_then(|events| events.last());
    let (TriggerOn::Threshold { by, .. }, Some(newest)) = (&trigger.on, newest) else {
        return;
    };
    if !reads_names(&[by]) {
        return;
    }
    let mut scope = base.child();
    scope.bind("event", &respell(newest, &HostAliases::default()));
    // The key stays if a constant that `by` reads is gone.
    if let Ok(key) = scope.eval(by) {
        group["key"] = key;
    }
}
