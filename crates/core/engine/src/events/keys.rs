//! One spelling for the hosts and mail addresses in the keys of triggers.
//!
//! An event keeps a host's full name and a sender's display name, because conditions and people read them. In a key,
//! they would make one host or one sender count as several.

use std::collections::{BTreeMap, BTreeSet};

use expr::eval::field_uses;
use expr::ocsf::{drop_display_names, is_mail_field};
use playbook::manifest::Expression;
use serde_json::Value;

use crate::names::{Called, agent_called};
use crate::state::State;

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

fn hostname(event: &Value) -> Option<&str> {
    event["device"]["hostname"].as_str()
}

/// The agents of the devices in some events, by their host names.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyFields(BTreeMap<String, Called>);

impl KeyFields {
    pub fn of<'a>(state: &State, events: impl IntoIterator<Item = &'a Value>) -> KeyFields {
        let names: BTreeSet<&str> = events.into_iter().filter_map(hostname).collect();
        let resolve = |name: &str| Some((name.to_owned(), agent_called(state, name)?));
        KeyFields(names.into_iter().filter_map(resolve).collect())
    }

    /// A note if the event's host may be an agent, and counts apart from it.
    pub fn ambiguity(&self, event: &Value) -> Option<String> {
        let name = hostname(event)?;
        let Called::Maybe(agent) = self.0.get(name)? else {
            return None;
        };
        Some(format!(
            "{name} has another key than {agent}, because that agent is not known under this full name; \
             `limits.lock` on a `host` input prevents two runs at once on one host"
        ))
    }

    /// The event as keys read it: with its device's agent id, and with bare mail addresses.
    pub fn respell(&self, event: &Value) -> Value {
        let mut event = event.clone();
        drop_display_names(&mut event);
        if let Some(name) = event.pointer_mut(DEVICE_HOSTNAME)
            && let Some(Called::Certainly(agent)) = name.as_str().and_then(|name| self.0.get(name))
        {
            *name = agent.as_str().into();
        }
        event
    }
}
