//! The names under which events know the hosts of the fleet.
//!
//! An event keeps the host name that its sender wrote, while inputs, constants and targets hold agents' ids. The
//! caller looks the names up in the cluster, and comparisons with `device.hostname` use the result.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::cached;
use super::value::Cel;
use crate::Expression;

/// The names of some agents.
#[derive(Clone, Debug, Default)]
pub struct HostAliases {
    /// The agent's id for each name, in lower case.
    ids: BTreeMap<String, String>,
    /// The short names of the agents whose domain is not known.
    without_domain: BTreeSet<String>,
    /// The names that the events themselves use.
    devices: BTreeSet<String>,
}

/// Where an operand comes from, as far as the text of its expression shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ValueSource {
    /// The host name of an event's device.
    Device,
    /// An input, an item, a step's own output or the result of a function. It may hold a copy of a device's name.
    Computed,
    /// Another field of an event or of a result. Its value may come from an intruder.
    EventField,
    /// A literal, a constant, or data of the cluster.
    Configured,
}

/// The agent that a name stands for.
#[derive(Clone, Copy)]
pub(super) struct Host<'a> {
    pub id: &'a str,
    /// False if only the part before the domain is known.
    pub is_certain: bool,
    /// An event has a device of exactly this name.
    pub is_in_event: bool,
}

impl Host<'_> {
    /// Whether the two operands of a comparison name the same agent.
    pub(super) fn is_same(self, other: Host<'_>, [own, theirs]: [ValueSource; 2]) -> bool {
        self.id == other.id && (self.accepts(own, other, theirs) || other.accepts(theirs, self, own))
    }

    /// Whether this operand is a device, and `other` is close enough to count as its name.
    fn accepts(self, own: ValueSource, other: Host<'_>, theirs: ValueSource) -> bool {
        if !self.is_device(own) {
            return false;
        }
        match (own, theirs) {
            // One domain may be assumed, but two unknown domains are never taken for the same one.
            (ValueSource::Device, ValueSource::Configured | ValueSource::Device) => {
                self.is_certain || other.is_certain
            }
            (_, ValueSource::EventField) => self.is_certain && other.is_certain,
            // On a host named `mail`, the process `mail.exe` is not that host in some domain.
            _ => other.is_certain,
        }
    }

    fn is_device(self, operand: ValueSource) -> bool {
        operand == ValueSource::Device || (operand == ValueSource::Computed && self.is_in_event)
    }

    /// Whether the agent's id can replace the name, where repeats are looked for.
    pub(super) fn can_use_id(self, operand: ValueSource) -> bool {
        self.is_certain && self.is_device(operand)
    }
}

impl HostAliases {
    /// Records a name of an agent. The id itself is a name too.
    pub fn insert(&mut self, name: String, id: &str) {
        self.ids.insert(name, id.to_owned());
    }

    /// Lets a recorded short name stand for its agent with any domain.
    pub fn allow_any_domain(&mut self, short_name: String) {
        self.without_domain.insert(short_name);
    }

    /// Records that an event has a device of this name.
    pub fn insert_device(&mut self, name: String) {
        self.devices.insert(name);
    }

    /// The agent that a name stands for only because that agent's domain is not known.
    pub fn assumed_agent(&self, name: &str) -> Option<&str> {
        self.find(name)
            .filter(|host| !host.is_certain)
            .map(|host| host.id)
    }

    /// Whether the names of this agent are recorded.
    pub fn has_agent(&self, id: &str) -> bool {
        self.ids.contains_key(id)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ids.is_empty()
    }

    pub(super) fn find(&self, name: &str) -> Option<Host<'_>> {
        let name = values::refang(name.trim());
        let name = name.trim_end_matches('.');
        let name = match name.bytes().any(|byte| byte.is_ascii_uppercase()) {
            true => Cow::Owned(name.to_ascii_lowercase()),
            false => Cow::Borrowed(name),
        };
        let known = self.ids.get(name.as_ref());
        let id = known.or_else(|| self.ids.get(self.without_domain.get(name.split_once('.')?.0)?))?;
        Some(Host {
            id,
            is_certain: known.is_some(),
            is_in_event: self.devices.contains(name.as_ref()),
        })
    }

    /// The recorded names of these agents.
    pub(super) fn names_of<'a>(&'a self, ids: &'a BTreeSet<&str>) -> impl Iterator<Item = &'a str> {
        let is_wanted = |(_, id): &(&String, &String)| ids.contains(id.as_str());
        self.ids.iter().filter(is_wanted).map(|(name, _)| name.as_str())
    }
}

/// Whether an expression over an event may compare the host name of its device, and so needs [`HostAliases`].
pub fn compares_devices(expression: &Expression) -> bool {
    expression.0.contains("hostname")
        && cached(expression).is_ok_and(|parsed| !parsed.device_comparisons.is_empty())
}

/// Adds each `device.hostname` of a value, at any depth.
pub fn collect_device_names<'a>(value: &'a Value, names: &mut BTreeSet<&'a str>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_device_names(item, names)),
        Value::Object(fields) => {
            names.extend(value["device"]["hostname"].as_str());
            fields
                .values()
                .for_each(|field| collect_device_names(field, names));
        }
        _ => {}
    }
}

/// As [`collect_device_names`], for a value that is bound in a scope.
pub(super) fn collect_bound_device_names<'a>(value: &'a Cel, names: &mut BTreeSet<&'a str>) {
    match value {
        Cel::List(items) => items
            .iter()
            .for_each(|item| collect_bound_device_names(item, names)),
        Cel::Map(fields) => {
            if let Some(Cel::Map(device)) = fields.get("device")
                && let Some(Cel::Text(name)) = device.get("hostname")
            {
                names.insert(name);
            }
            fields
                .values()
                .for_each(|field| collect_bound_device_names(field, names));
        }
        _ => {}
    }
}
