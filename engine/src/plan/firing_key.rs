//! The part of deduplication that waits for a firing's plan.
//!
//! A key that reads a whole group is known only now. And only the plan shows that `web-1.corp.example` is taken for the
//! agent `web-1`, whose domain is unknown: two runs on that host are duplicates, two tickets about such names are not.

use playbook::canonical::canonical_json;
use playbook::eval::Scope;
use playbook::manifest::{Expression, Template, Trigger, TriggerOn};
use serde_json::Value;

use super::{ClusterView, Plan};
use crate::events::by_key_only;
use crate::events::keys::{KeyFields, reads_names};
use crate::hash::digest_of;
use crate::id::Digest;

/// A trigger's `dedupe.key` with all that it reads.
#[derive(Debug)]
pub(super) struct FiringKey {
    key: Template,
    /// The threshold's `by`, if it has names in it.
    by: Option<Expression>,
    /// Whether the key is not evaluated when an event arrives.
    needs_group: bool,
    fields: KeyFields,
    event: Value,
    group: Value,
}

impl FiringKey {
    /// None: the trigger has no key, or the plan cannot change it.
    pub fn new(trigger: &Trigger, fields: KeyFields, event: &Value, group: &Value) -> Option<FiringKey> {
        let key = &trigger.dedupe.as_ref()?.key;
        let needs_group = matches!(trigger.on, TriggerOn::Threshold { .. }) && !by_key_only(key);
        let by = by_with_names(trigger);
        (needs_group || by.is_some() || reads_names(&key.expressions())).then(|| FiringKey {
            key: key.clone(),
            by: by.cloned(),
            needs_group,
            fields,
            event: event.clone(),
            group: group.clone(),
        })
    }

    /// The key with the hosts that the plan has in its inputs. None: it has no value, and the sender knows that.
    ///
    /// # Errors
    /// A key that reads the group has no value.
    pub fn digest(mut self, plan: &Plan, cluster_view: &ClusterView) -> Result<Option<Digest>, String> {
        let (names, hosts) = (
            cluster_view.names(),
            playbook::hosts_in(&plan.manifest.inputs, &plan.inputs),
        );
        self.fields
            .resolve(events_of(&self.group).chain([&self.event]), |name| {
                let found = names.find(name).ok().filter(|found| !found.is_reported)?;
                hosts.contains(found.id.as_str()).then_some(found.id)
            });
        if let Some(by) = &self.by {
            set_group_key(&mut self.group, by, &self.fields, &plan.config);
        }
        if reads_names(&self.key.expressions()) {
            let events = self.group.get_mut("events").and_then(Value::as_array_mut);
            for event in events.into_iter().flatten().chain([&mut self.event]) {
                *event = self.fields.respell(event);
            }
        }
        let mut scope = Scope::new();
        scope.bind("event", &self.event);
        scope.bind("group", &self.group);
        scope.bind("config", &plan.config);
        match scope.render(&self.key) {
            Ok(key) => Ok(Some(digest_of(&canonical_json(&key)))),
            Err(why) if self.needs_group => Err(format!("dedupe.key: {why}")),
            Err(_) => Ok(None),
        }
    }
}

/// Gives a group the host name of its newest event as its key. It was counted under the agent's id, but the run compares
/// the key with its events, and passes it to other systems.
pub(super) fn restore_group_key(trigger: &Trigger, group: &mut Value, config: &Value) {
    if let Some(by) = by_with_names(trigger) {
        set_group_key(group, by, &KeyFields::default(), config);
    }
}

/// The events of a group. Null has none.
pub(super) fn events_of(group: &Value) -> impl DoubleEndedIterator<Item = &Value> {
    group["events"].as_array().into_iter().flatten()
}

fn by_with_names(trigger: &Trigger) -> Option<&Expression> {
    match &trigger.on {
        TriggerOn::Threshold { by, .. } => reads_names(&[by]).then_some(by),
        _ => None,
    }
}

/// The key stays if the group has kept no event, or a constant that `by` reads is gone.
fn set_group_key(group: &mut Value, by: &Expression, fields: &KeyFields, config: &Value) {
    let Some(newest) = events_of(group).next_back() else {
        return;
    };
    let mut scope = Scope::new();
    scope.bind("event", &fields.respell(newest));
    scope.bind("config", config);
    if let Ok(key) = scope.eval(by) {
        group["key"] = key;
    }
}
