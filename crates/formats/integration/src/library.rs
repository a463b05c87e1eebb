//! The integrations that come with Cordon.

use std::sync::{Arc, OnceLock};

use crate::Integration;

macro_rules! files {
    ($($name:literal),* $(,)?) => {
        &[$(($name, include_str!(concat!("../../../../library/integrations/", $name, ".yaml")))),*]
    };
}

/// Names and texts, sorted by name.
const FILES: &[(&str, &str)] = files![
    "abuseipdb",
    "alertmanager",
    "crowdstrike",
    "defender",
    "dovecot",
    "elastic",
    "entra-id",
    "glewlwyd",
    "haproxy",
    "jira",
    "microsoft-365",
    "misp",
    "nftables",
    "okta",
    "pagerduty",
    "rdap",
    "servicenow",
    "slack",
    "splunk",
    "taxii",
    "teams",
    "urlhaus",
    "veeam",
    "virustotal",
    "wazuh"
];

/// Their names, sorted.
pub fn names() -> impl Iterator<Item = &'static str> {
    FILES.iter().map(|(name, _)| *name)
}

/// The text of one.
pub fn text(name: &str) -> Option<&'static str> {
    FILES
        .iter()
        .find(|(known, _)| *known == name)
        .map(|(_, text)| *text)
}

/// One of them, compiled at its first use.
pub fn find(name: &str) -> Option<Arc<Integration>> {
    static COMPILED: [OnceLock<Arc<Integration>>; FILES.len()] = [const { OnceLock::new() }; FILES.len()];
    let at = names().position(|known| known == name)?;
    let compile = || Arc::new(crate::compile(FILES[at].1).expect("a test compiles the whole library"));
    Some(COMPILED[at].get_or_init(compile).clone())
}
