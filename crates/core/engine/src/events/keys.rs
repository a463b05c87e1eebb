//! One spelling for the hosts and mail addresses in the keys of triggers.
//!
//! An event keeps a host's full name and a sender's display name, because conditions and people read them. In a key,
//! they would make one host or one sender count as several. The ids come from [`HostAliases`], as in the keys of limits.

use expr::eval::{HostAliases, field_uses};
use expr::ocsf::{drop_display_names, is_mail_field};
use playbook::manifest::Expression;
use serde_json::Value;

/// Whether a key has a host name or a mail address in it. A key that takes such a field apart reads it as it was sent.
pub(crate) fn reads_names(key: &[&Expression]) -> bool {
    let uses = key.iter().flat_map(|part| field_uses(part));
    let names: Vec<_> = uses
        .filter(|used| used.name == "hostname" || is_mail_field(&used.name))
        .collect();
    !names.is_empty() && names.iter().all(|used| used.is_whole)
}

/// The host name of an event's device. Other fields named `hostname` often hold the names of foreign servers.
pub(super) fn hostname(event: &Value) -> Option<&str> {
    event["device"]["hostname"].as_str()
}

/// The event as keys read it: with its device's agent id, and with bare mail addresses.
pub(crate) fn respell(event: &Value, aliases: &HostAliases) -> Value {
    let mut event = event.clone();
    drop_display_names(&mut event);
    if let Some(agent) = hostname(&event).and_then(|name| aliases.certain_agent(name)) {
        event["device"]["hostname"] = agent.into();
    }
    event
}

/// A note if the event's host may be an agent, and counts apart from it.
pub(super) fn ambiguity(event: &Value, aliases: &HostAliases) -> Option<String> {
    let name = hostname(event)?;
    let agent = aliases.assumed_agent(name)?;
    Some(format!(
        "{name} has another key than {agent}, because that agent is not known under this full name; \
         `limits.lock` on a `host` input prevents two runs at once on one host"
    ))
}
