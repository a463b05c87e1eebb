//! The settings that should be the same on all coordinators, and the certificates that the configuration names.
//!
//! No secret enters a setting: of a key that names a file, only its presence counts, and a URL loses its user and its
//! query. What may differ from site to site is left out: addresses, folders, disks and proxies.

use std::collections::BTreeMap;
use std::path::Path;

use connect::Definition;
use connect::http::oidc;
use sha2::{Digest as _, Sha256};
use toml::Value;

use super::{Agents, Config, Leader, Raft};
use crate::expiry::{self, CertificateDates};

/// The hash of each value, by section and key. The empty key says that a section exists.
pub(crate) type Settings = BTreeMap<(String, String), [u8; 32]>;

/// What the sections for other systems say. The clients that are made of them do not tell it again.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inventory {
    settings: Settings,
    /// The certificates in their files, as they were loaded.
    pub certificates: Vec<CertificateDates>,
}

impl Inventory {
    pub(super) fn add_connection(&mut self, name: &str, home: &Path, table: &toml::Table) {
        let section = format!("connections.{name}");
        let kind = table.get("kind").and_then(Value::as_str).unwrap_or("http");
        self.add(&section, "", "");
        self.add(&section, "kind", kind.to_ascii_lowercase());
        for (key, value) in table {
            if key != "kind" && !key.starts_with("proxy") {
                self.add_value(&section, key, value);
            }
        }
        for key in ["ca_file", "cert_file"] {
            let file = table.get(key).and_then(Value::as_str);
            let dates = file.and_then(|file| expiry::of_file(&section, key, &home.join(file)));
            self.certificates.extend(dates);
        }
    }

    /// A stored connection is the same on all coordinators, whatever their files say under its name.
    pub(crate) fn replace_by_stored(&mut self, name: &str, definition: Option<&Definition>) {
        let section = format!("connections.{name}");
        self.settings.retain(|(other, _), _| *other != section);
        for key in ["ca_file", "cert_file"] {
            self.certificates
                .retain(|dates| dates.name != format!("{section}.{key}"));
            let pem = definition.and_then(|definition| definition.file_of(key));
            self.certificates
                .extend(pem.and_then(|pem| expiry::of_pem(&section, key, pem)));
        }
    }

    pub(super) fn add_login(&mut self, home: &Path, login: &oidc::Config) {
        self.add("login", "", "");
        self.add("login", "issuer", without_credentials(&login.issuer));
        self.add("login", "client_id", &login.client_id);
        self.add("login", "client_secret_file", login.client_secret_file.is_some());
        self.add("login", "redirect_port", login.redirect_port);
        if let Some(id) = &login.device_client_id {
            self.add("login", "device_client_id", id);
        }
        let file = login.ca_file.as_ref();
        let dates = file.and_then(|file| expiry::of_file("login", "ca_file", &home.join(file)));
        self.certificates.extend(dates);
    }

    fn add_value(&mut self, section: &str, key: &str, value: &Value) {
        match value {
            Value::Table(inner) => {
                for (name, value) in inner {
                    self.add_value(section, &format!("{key}.{name}"), value);
                }
            }
            _ if key.ends_with("_file") || key.starts_with("secret_files.") => self.add(section, key, ""),
            Value::String(text) => self.add(section, key, without_credentials(text)),
            other => self.add(section, key, other),
        }
    }

    fn add(&mut self, section: &str, key: &str, value: impl std::fmt::Display) {
        let hash = Sha256::digest(value.to_string()).into();
        self.settings.insert((section.to_owned(), key.to_owned()), hash);
    }
}

impl Config {
    /// The settings in force that should be the same on all coordinators.
    pub(crate) fn shared_settings(&self) -> Settings {
        let mut all = self.inventory.clone();
        // No `..` here: whoever adds a key must decide whether it is compared.
        let Raft {
            tick_ms,
            election_ticks,
            heartbeat_ticks,
        } = self.raft;
        let Agents {
            heartbeat_ms,
            lease_ms,
            leaderless_ms,
            renewal_grace_days,
        } = self.agents;
        let Leader {
            grace_ms,
            node_lost_ms,
            test_connections_after_ms,
        } = self.leader;
        for (section, key, value) in [
            ("raft", "tick_ms", tick_ms),
            ("raft", "election_ticks", election_ticks as u64),
            ("raft", "heartbeat_ticks", heartbeat_ticks as u64),
            ("agents", "heartbeat_ms", heartbeat_ms),
            ("agents", "lease_ms", lease_ms),
            ("agents", "leaderless_ms", leaderless_ms),
            ("agents", "renewal_grace_days", renewal_grace_days),
            ("leader", "grace_ms", grace_ms),
            ("leader", "node_lost_ms", node_lost_ms),
            ("leader", "test_connections_after_ms", test_connections_after_ms),
            ("evidence", "size_bytes_max", self.evidence.size_bytes_max),
            ("events", "retention_days", self.events.retention_days),
        ] {
            all.add(section, key, value);
        }
        let mut recipients = self.approvals.notify.clone();
        recipients.sort();
        all.add("approvals", "notify", recipients.join("\n"));
        if let Some(s3) = &self.evidence.s3 {
            all.add("evidence.s3", "", "");
            all.add("evidence.s3", "url, bucket or prefix", s3.bucket.location());
            all.add("evidence.s3", "move_after_ms", s3.move_after_ms);
        }
        if self.traces.is_some() {
            all.add("traces", "", "");
        }
        if let Some(hooks) = &self.hooks {
            all.add("hooks", "", "");
            all.add("hooks", "cert_file", hooks.certificate.is_some());
        }
        all.settings
    }
}

/// A URL without its user, password and query. Other text stays as it is.
fn without_credentials(text: &str) -> String {
    let Some((scheme, rest)) = text.split_once("://") else {
        return text.to_owned();
    };
    let rest = rest.split(['?', '#']).next().unwrap_or_default();
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let host = authority.rsplit('@').next().unwrap_or_default();
    format!("{scheme}://{host}/{path}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(text: &str) -> Settings {
        let mut inventory = Inventory::default();
        inventory.add_connection("tool", Path::new("/nonexistent"), &text.parse().unwrap());
        inventory.settings
    }

    #[test]
    fn inventory_depends_on_no_secret_and_on_nothing_of_one_site() {
        let one = settings(
            "url = 'https://ann:one@a.test/v1?key=one'\ntoken_file = 'one'\nsecret_files = {key = 'one'}\n\
             oauth = {client_secret_file = 'one'}\nproxy = 'http://one.test'",
        );
        let two = "kind = 'HTTP'\nurl = 'https://ann:two@a.test/v1?key=two'\ntoken_file = 'two'\n\
             secret_files = {key = 'two'}\noauth = {client_secret_file = 'two'}";
        assert_eq!(one, settings(two));
        assert_ne!(one, settings(&two.replace("/v1", "/v2")));
        assert_ne!(one, settings(&two.replace("token_file = 'two'", "")));
    }
}
