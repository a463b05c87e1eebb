//! What a playbook needs before it is armed. Each need is a constant of the cluster.

use playbook::manifest::Manifest;
use serde_json::json;

use crate::error::{CliError, Result};

#[derive(Clone, Copy)]
pub struct Need<'a> {
    pub name: &'a str,
    pub about: &'static str,
    pub kind: Kind,
    /// What happens without it. None: it is required.
    pub without: Option<&'static str>,
}

#[derive(Clone, Copy)]
pub enum Kind {
    /// A connection's name.
    Connection(System),
    /// A list of such names.
    Connections(System),
    /// True if there is such a connection. Its action finds the connection by itself.
    Switch(System),
    /// Ids, labels or `*`. The default is this label if a host has it, else the SSH servers, else all hosts.
    Hosts(&'static str),
    /// Absolute paths, with the usual ones. The default is what the backups have of these.
    Paths(&'static str),
    /// `ADDRESS:PORT`.
    Endpoint,
    /// Addresses and networks.
    Networks,
    /// Where sshd logs, for a log source. Or else as [`Kind::Alerts`].
    Logins,
    /// The mapping of a product, for a hook.
    Alerts,
    /// JSON or text.
    Any,
}

/// The connections that can meet a need.
#[derive(Clone, Copy)]
pub struct System {
    /// Empty: only the kind counts.
    pub action: &'static str,
    /// The usual kinds, the preferred one first.
    pub kinds: &'static [&'static str],
}

pub const SSH_SERVERS: &str = "ssh_servers";
pub const BACKUP_SERVER: &str = "backup_server";

const fn system(action: &'static str, kinds: &'static [&'static str]) -> System {
    System { action, kinds }
}

const fn required(name: &'static str, kind: Kind, about: &'static str) -> Need<'static> {
    Need {
        name,
        about,
        kind,
        without: None,
    }
}

const fn optional(
    name: &'static str,
    kind: Kind,
    about: &'static str,
    without: &'static str,
) -> Need<'static> {
    Need {
        name,
        about,
        kind,
        without: Some(without),
    }
}

const PAGER: Need<'_> = required(
    "pager",
    Kind::Connection(system(
        "notify",
        &["pagerduty", "alertmanager", "slack", "teams", "smtp"],
    )),
    "what wakes somebody up",
);
const CHAT: Need<'_> = required(
    "chat",
    Kind::Connection(system(
        "notify",
        &["slack", "teams", "smtp", "alertmanager", "pagerduty"],
    )),
    "where the team is told",
);
const INTEL: Need<'_> = optional(
    "intel_providers",
    Kind::Connections(system(
        "intel.lookup",
        &["list", "misp", "abuseipdb", "urlhaus", "virustotal", "taxii"],
    )),
    "who is asked about addresses, links and hashes",
    "no reputation is looked up",
);

const LOGINS: &[Need<'_>] = &[
    PAGER,
    required(
        SSH_SERVERS,
        Kind::Hosts("role=ssh-server"),
        "whose logins are watched",
    ),
    required(
        "gateways",
        Kind::Hosts("role=gateway"),
        "where addresses are blocked",
    ),
    optional(
        "logins",
        Kind::Logins,
        "where sshd logs: journal, a file's path, or a product such as wazuh",
        "only your own log sources and hooks feed it",
    ),
    INTEL,
    optional(
        "partner_addresses",
        Kind::Networks,
        "addresses and networks that are blocked only after an approval",
        "no address is a partner's",
    ),
];

const PHISHING: &[Need<'_>] = &[
    CHAT,
    optional(
        "mailboxes",
        Kind::Connection(system("mail.purge", &["imap", "microsoft-365", "dovecot"])),
        "what purges mail; imap also reads the report mailbox",
        "people must remove the copies of a mail",
    ),
    optional(
        "check_sender",
        Kind::Switch(system("", &["dns"])),
        "the resolver for SPF, DKIM and DMARC",
        "no sender is checked, and no mail is called benign",
    ),
    optional(
        "answer_reporter",
        Kind::Switch(system("", &["smtp"])),
        "what sends the verdict to the reporter",
        "reporters get no answer",
    ),
    INTEL,
    optional(
        "antivirus",
        Kind::Connection(system("", &["clamd"])),
        "what scans attachments",
        "only YARA rules scan attachments",
    ),
    optional(
        "web_proxy",
        Kind::Connection(system("http.call", &["http"])),
        "a proxy that takes PUT /blocklist/SHA256",
        "links are not blocked",
    ),
];

const RANSOMWARE: &[Need<'_>] = &[
    PAGER,
    CHAT,
    optional(
        "alerts",
        Kind::Alerts,
        "the product that detects ransomware: wazuh, defender, elastic, ocsf or another mapping",
        "only your own log sources and hooks feed it",
    ),
    optional(
        BACKUP_SERVER,
        Kind::Endpoint,
        "the server of the hosts' restic backups, as ADDRESS:PORT",
        "nothing is restored",
    ),
    required(
        "data_paths",
        Kind::Paths("/home, /srv"),
        "the folders to scan, collect from and restore",
    ),
    optional(
        "switch",
        Kind::Connection(system("http.call", &["http"])),
        "a switch that takes PUT /v1/quarantine/HOST",
        "a host whose agent is down is not cut off",
    ),
];

/// The needs of a story. A changed copy of it has them too, as long as it keeps the name.
pub fn of_story(playbook: &str) -> &'static [Need<'static>] {
    match playbook {
        "login-response" => LOGINS,
        "phishing-response" => PHISHING,
        "ransomware-response" => RANSOMWARE,
        _ => &[],
    }
}

/// The constants that a playbook reads without a default.
pub fn required_constants(manifest: &Manifest) -> Vec<String> {
    let none = json!({});
    let mut paths = playbook::missing_constants_at_start(manifest, &none);
    for step in manifest.steps.iter().chain(&manifest.finally) {
        paths.extend(playbook::missing_constants(step, &none));
    }
    paths
        .iter()
        .filter_map(|path| Some(path.split('.').nth(1)?.to_owned()))
        .collect()
}

/// The rule sets that come with Cordon, by name.
pub fn rules(name: &str) -> Result<Option<String>> {
    Ok(match name {
        "maldoc" => Some(include_str!("../../../../library/rulesets/maldoc.yar").to_owned()),
        // Both playbooks about ransomware know a note by the same rule.
        "ransomware" => {
            let text = playbook::library::find("ransomware-contain").unwrap_or_default();
            let compiled =
                playbook::compile(text).map_err(|problems| CliError::invalid(problems.to_string()))?;
            compiled
                .manifest
                .inputs
                .get("rules")
                .and_then(|rules| Some(rules.default.as_ref()?.as_str()?.to_owned()))
        }
        _ => None,
    })
}
