//! Embeds the library in the program that includes this module. The crate `embedded` reads it.

mod checks;

use embedded::{Collection, embed};

macro_rules! playbooks_with_tests {
    ($($names:tt)*) => {
        embed!(Collection::Playbooks, "../playbooks", "yaml", [$($names)*]);
        embed!(Collection::PlaybookTests, "../playbooks", "test.yaml", [$($names)*]);
    };
}

playbooks_with_tests![
    "ask-colleague",
    "check",
    "check-containers",
    "contain",
    "contain-propose",
    "contain-watch",
    "container-response",
    "cryptominer",
    "drill",
    "enrich-incident",
    "failed-logins",
    "hold",
    "hunt",
    "ioc-sweep",
    "isolate",
    "leaked-credential",
    "linux-triage",
    "login-response",
    "offboarding",
    "phishing-response",
    "ransomware-contain",
    "ransomware-response",
    "ransomware-restore",
    "ransomware-spread",
    "summary",
    "suspicious-login",
    "suspicious-process",
    "trace",
    "un-isolate",
    "webshell",
    "weekly-message"
];

embed!(
    Collection::Integrations,
    "../integrations",
    "yaml",
    [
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
    ]
);

embed!(
    Collection::Mappings,
    "../mappings",
    "yaml",
    [
        "alertmanager",
        "crowdstrike",
        "defender",
        "elastic",
        "entra-id",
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
    ]
);

embed!(Collection::Rulesets, "../rulesets", "yar", ["maldoc"]);

embed!(Collection::Signals, "../signals", "yaml", ["linux"]);

embed!(
    Collection::FrozenPlaybooks { level_max: 2 },
    "../compat/level-1",
    "yaml",
    [
        "cryptominer",
        "failed-logins",
        "hunt",
        "ioc-sweep",
        "linux-triage",
        "login-response",
        "phishing-response",
        "ransomware-contain",
        "ransomware-response",
        "suspicious-process",
        "un-isolate",
        "webshell"
    ]
);

embed!(
    Collection::FrozenPlaybooks { level_max: 3 },
    "../compat/level-3",
    "yaml",
    [
        "check",
        "cryptominer",
        "enrich-incident",
        "failed-logins",
        "hunt",
        "ioc-sweep",
        "isolate",
        "linux-triage",
        "login-response",
        "phishing-response",
        "ransomware-contain",
        "ransomware-response",
        "suspicious-process",
        "un-isolate",
        "webshell"
    ]
);

embed!(
    Collection::FrozenPlaybooks { level_max: 4 },
    "../compat/level-4",
    "yaml",
    [
        "contain",
        "contain-propose",
        "contain-watch",
        "leaked-credential",
        "login-response",
        "phishing-response",
        "ransomware-response",
        "trace"
    ]
);
