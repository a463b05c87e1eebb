//! The mappings that come with Cordon.

use std::sync::OnceLock;

use serde_json::Value;

use crate::{Mapping, Received};

macro_rules! files {
    ($($name:literal),* $(,)?) => {
        &[$(($name, include_str!(concat!("../../../../library/mappings/", $name, ".yaml")))),*]
    };
}

/// The name and the text of each, sorted by name.
pub const ALL: &[(&str, &str)] = files![
    "alertmanager",
    "crowdstrike",
    "defender",
    "elastic",
    "falco",
    "github",
    "google-workspace",
    "guardduty",
    "kubernetes-audit",
    "okta",
    "osquery",
    "security-hub",
    "sentinel",
    "sshd",
    "suricata",
    "wazuh"
];

/// The text of a built-in mapping.
pub fn text(name: &str) -> Option<&'static str> {
    ALL.iter()
        .find(|(known, _)| *known == name)
        .map(|(_, text)| *text)
}

/// The events that a built-in mapping makes of a record which was received at `at_ms`.
///
/// # Errors
/// There is no such mapping, or it cannot read the record.
pub fn apply(name: &str, record: &str, at_ms: i64) -> Result<Vec<Value>, String> {
    static COMPILED: [OnceLock<Mapping>; ALL.len()] = [const { OnceLock::new() }; ALL.len()];
    let at = ALL.iter().position(|(known, _)| *known == name);
    let at = at.ok_or_else(|| format!("there is no built-in mapping `{name}`"))?;
    let mapping =
        COMPILED[at].get_or_init(|| Mapping::compile(ALL[at].1).expect("a test compiles the whole library"));
    let received = Received {
        at_ms,
        ..Received::default()
    };
    mapping.apply(record, received).map_err(|error| error.to_string())
}
