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
    "block-addresses",
    "check",
    "check-containers",
    "contain",
    "contain-propose",
    "contain-watch",
    "container-response",
    "cryptominer",
    "drill",
    "enrich-incident",
    "exploited-cves",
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
    "scheduled-offboarding",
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
        "slack-app",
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

// Never edit these. Coordinators start them by themselves while an upgrade from feature level 4 is not finished.
embed!(
    Collection::PlaybooksOfLevel4,
    "../level-4",
    "yaml",
    ["contain-propose", "contain-watch", "trace"]
);

// Never edit these either. They serve while an upgrade from feature level 5 is not finished.
embed!(
    Collection::PlaybooksOfLevel5,
    "../level-5",
    "yaml",
    ["contain", "hold", "trace"]
);
