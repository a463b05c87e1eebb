//! One spelling for the hosts and mail addresses in the keys of triggers.
//!
//! An event keeps a host's full name and a sender's display name, because conditions and people read them. In a key,
//! they would make one host or one sender count as several.

use std::collections::{BTreeMap, BTreeSet};

use playbook::eval::field_uses;
use playbook::manifest::Expression;
use playbook::ocsf::{drop_display_names, is_mail_field};
use serde_json::Value;

use crate::id::AgentId;

/// Other fields named `hostname` often hold the names of foreign servers.
const DEVICE_HOSTNAME: &str = "/device/hostname";

/// Whether a key has a host name or a mail address in it. A key that takes such a field apart reads it as it was sent.
pub(crate) fn reads_names(key: &[&Expression]) -> bool {
    let uses = key.iter().flat_map(|part| field_uses(part));
    let names: Vec<_> = uses
        .filter(|used| used.name == "hostname" || is_mail_field(&used.name))
        .collect();
    !names.is_empty() && names.iter().all(|used| used.is_whole)
}

/// The agents of the devices in some events, by their host names.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyFields(BTreeMap<String, AgentId>);

impl KeyFields {
    /// Resolves the host names that have no agent yet.
    pub fn resolve<'a, 'b>(
        &mut self,
        events: impl IntoIterator<Item = &'a Value>,
        find: impl Fn(&str) -> Option<&'b AgentId>,
    ) {
        let names: BTreeSet<&str> = events
            .into_iter()
            .filter_map(|event| event["device"]["hostname"].as_str())
            .collect();
        for name in names {
            if let Some(agent) = find(name) {
                self.0.entry(name.to_owned()).or_insert_with(|| agent.clone());
            }
        }
    }

    /// The event as keys read it: with its device's agent id, and with bare mail addresses.
    pub fn respell(&self, event: &Value) -> Value {
        let mut event = event.clone();
        drop_display_names(&mut event);
        if let Some(name) = event.pointer_mut(DEVICE_HOSTNAME)
            && let Some(agent) = name.as_str().and_then(|name| self.0.get(name))
        {
            *name = agent.as_str().into();
        }
        event
    }
}
