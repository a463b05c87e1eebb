//! The keys of a threshold's complete group: its `dedupe.key`, and the `group.key` that its run sees.

use expr::canonical::canonical_json;
use expr::eval::Scope;
use playbook::manifest::{Trigger, TriggerOn};
use serde_json::Value;

use crate::events::by_key_only;
use crate::hash::digest_of;
use crate::id::Digest;

/// The dedupe key of a group, or of a change in Cordon. None: the trigger has no key, or the intake has computed it.
/// `base` has the constants and the names of hosts.
///
/// # Errors
/// The key has no value.
pub(super) fn dedupe_key(
    trigger: &Trigger,
    event: &Value,
    group: &Value,
    base: &Scope<'_>,
) -> Result<Option<Digest>, String> {
    let key = match (&trigger.on, &trigger.dedupe) {
        (TriggerOn::Threshold { .. }, Some(dedupe)) if !by_key_only(&dedupe.key) => &dedupe.key,
        (TriggerOn::Change(_), Some(dedupe)) => &dedupe.key,
        _ => return Ok(None),
    };
    let mut scope = base.child();
    scope.bind("event", event);
    scope.bind("group", group);
    let key = scope
        .render_key(key)
        .map_err(|why| format!("dedupe.key: {why}"))?;
    Ok(Some(digest_of(&canonical_json(&key))))
}

/// The key of a group's newest event, if the trigger groups by names. It has an agent's id if `base` has its names.
///
/// A group is counted under the id. Its run gets the name as it was sent, because it compares the key with its events,
/// and passes it to other systems. None also if a constant that `by` reads is gone.
pub(super) fn key_of_newest(trigger: &Trigger, group: &Value, base: &Scope<'_>) -> Option<Value> {
    let TriggerOn::Threshold { by, .. } = &trigger.on else {
        return None;
    };
    let mut scope = base.child();
    scope.bind("event", group["events"].as_array()?.last()?);
    scope
        .eval_key(by)
        .ok()
        .filter(|_| expr::eval::reads_whole_names(by))
}
