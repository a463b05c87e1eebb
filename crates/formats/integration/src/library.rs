//! The integrations that come with Cordon.

use std::sync::{Arc, OnceLock};

use catalogue::custom::Custom;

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
    "aws",
    "crowdstrike",
    "defender",
    "dovecot",
    "elastic",
    "entra-id",
    "github",
    "glewlwyd",
    "google-workspace",
    "haproxy",
    "jira",
    "kubernetes",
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

/// The custom actions of one of them, each with its text. Their names begin with the integration's and a dot.
pub(crate) fn custom_actions(name: &str) -> &'static [(Custom, Arc<str>)] {
    type Actions = Vec<(Custom, Arc<str>)>;
    static ACTIONS: [OnceLock<Actions>; FILES.len()] = [const { OnceLock::new() }; FILES.len()];
    let Some(at) = names().position(|known| known == name) else {
        return &[];
    };
    ACTIONS[at].get_or_init(|| {
        let text = Arc::<str>::from(FILES[at].1);
        // Compiling is slow, and most files declare nothing.
        let compiled = text.contains("impact:").then(|| find(name)).flatten();
        let actions = compiled
            .iter()
            .flat_map(|integration| integration.custom_actions(|_| true));
        actions.map(|custom| (custom, text.clone())).collect()
    })
}
