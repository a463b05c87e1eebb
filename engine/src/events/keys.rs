//! One spelling for the hosts and mail addresses in the keys of triggers.
//!
//! An event keeps a host's full name and a sender's display name, because conditions and people read them. In a key,
//! they would make one host or one sender count as several.

use std::collections::BTreeMap;

use playbook::eval::whole_fields;
use playbook::manifest::Expression;
use playbook::ocsf::{drop_display_names, is_mail_field};
use serde_json::Value;

use crate::id::AgentId;
use crate::state::State;

/// Other fields named `hostname` often hold the names of foreign servers.
const DEVICE_HOSTNAME: &str = "/device/hostname";

/// Whether a key is made of whole fields, among them a host name or a mail address. A key that takes such a field
/// apart reads it as it was sent.
pub(crate) fn reads_names(key: &[&Expression]) -> bool {
    let fields: Option<Vec<Vec<String>>> = key.iter().map(|part| whole_fields(part)).collect();
    let is_name = |field: &String| field == "hostname" || is_mail_field(field);
    fields.is_some_and(|fields| fields.iter().flatten().any(is_name))
}

/// The agents of the devices in some events, by their host names.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyFields(BTreeMap<String, Option<AgentId>>);

impl KeyFields {
    pub fn of<'a>(state: &State, events: impl IntoIterator<Item = &'a Value>) -> KeyFields {
        let mut agents = BTreeMap::new();
        let names = events
            .into_iter()
            .filter_map(|event| event["device"]["hostname"].as_str());
        for name in names {
            if !agents.contains_key(name) {
                agents.insert(name.to_owned(), crate::names::agent_called(state, name).cloned());
            }
        }
        KeyFields(agents)
    }

    /// The event as keys read it: with its device's agent id, and with bare mail addresses.
    pub fn respell(&self, event: &Value) -> Value {
        let mut event = event.clone();
        drop_display_names(&mut event);
        if let Some(name) = event.pointer_mut(DEVICE_HOSTNAME)
            && let Some(Some(agent)) = name.as_str().and_then(|name| self.0.get(name))
        {
            *name = agent.as_str().into();
        }
        event
    }
}
