//! What people are asked for each kind of connection. The command also takes any other key.

use integration::{Integration, Setting};
use serde_json::Value;

/// The kinds that are written in Rust. Every other kind names an integration.
pub const MODULES: [&str; 11] = [
    "active-directory",
    "backup",
    "clamd",
    "dns",
    "heartbeat",
    "http",
    "imap",
    "ldap",
    "list",
    "postgres",
    "smtp",
];
/// Files that others keep up to date. They stay where they are, while all other files are copied.
pub const LIVE_FILES: [&str; 3] = ["aws.web_identity_token_file", "file", "mailboxes_file"];
/// The key that allows traffic without TLS. It applies to every kind, so it is no field of a form.
pub const ALLOW_PLAIN: &str = "allow_plain";

/// How people give the value of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// The value itself.
    Text,
    /// The content of a file, which people type or paste. It must never be shown.
    Secret,
    /// The content of a file that people have, such as a certificate or a private key.
    File,
}

impl Input {
    /// For a key with dots.
    pub fn of(key: &str) -> Input {
        let names_file =
            key.ends_with("_file") && !key.starts_with("settings.") && !LIVE_FILES.contains(&key);
        if ["ca_file", "cert_file", "jwt.key_file", "key_file"].contains(&key) {
            Input::File
        } else if names_file || key.starts_with("secret_files.") {
            Input::Secret
        } else {
            Input::Text
        }
    }
}

/// One key of a connection. Keys of inner tables have a dot.
pub struct Field {
    pub key: String,
    pub about: String,
    pub default: String,
    pub is_required: bool,
    /// The field counts only if this other key has a value.
    pub only_with: Option<&'static str>,
}

impl Field {
    fn required(key: &str, about: &str) -> Field {
        Field {
            key: key.to_owned(),
            about: about.to_owned(),
            default: String::new(),
            is_required: true,
            only_with: match key {
                "password_file" => Some("user"),
                "aws.secret_access_key_file" => Some("aws.access_key_id"),
                _ => Some("jwt.key_file").filter(|first| key.starts_with("jwt.") && key != *first),
            },
        }
    }

    fn optional(key: &str, about: &str) -> Field {
        Field {
            is_required: false,
            ..Field::required(key, about)
        }
    }

    fn with(self, other_key: &'static str) -> Field {
        Field {
            only_with: Some(other_key),
            ..self
        }
    }

    fn or(self, default: &str) -> Field {
        Field {
            default: default.to_owned(),
            ..self
        }
    }

    fn of(table: &str, setting: &Setting) -> Field {
        let default = setting
            .default
            .as_ref()
            .and_then(Value::as_str)
            .unwrap_or_default();
        let field = Field::required(&format!("{table}{}", setting.name), &setting.about).or(default);
        Field {
            is_required: setting.is_required,
            ..field
        }
    }
}

/// The fields of a kind that is written in Rust.
pub fn of_module(kind: &str) -> Vec<Field> {
    let url = |about| Field::required("url", about);
    let password = Field::required("password_file", "its password");
    match kind {
        "smtp" => vec![
            url("the mail server, as smtp://HOST or smtps://HOST"),
            Field::required("from", "the address that sends"),
            Field::optional("to", "your team's address, for pages and approval requests"),
            Field::optional("user", "the account, if the server needs one"),
            password,
            authority(),
        ],
        "imap" => vec![
            url("the mail server, as imaps://HOST"),
            Field::required("user", "the owner of the report mailbox, or a master user"),
            password,
            Field::optional(
                "report_mailbox",
                "the mailbox to which people forward suspicious mails",
            ),
            Field {
                only_with: Some("report_mailbox"),
                ..Field::required("submission", "the name of its mails in triggers").or("phishing-report")
            },
            Field::optional(
                "mailboxes",
                "the mailboxes that may be searched and purged, with commas",
            ),
            authority(),
        ],
        "dns" => vec![
            url("a recursive resolver, as dns://ADDRESS"),
            Field::optional(
                "trusted_relays",
                "the public addresses of your own mail gateways, with commas",
            ),
        ],
        "clamd" => {
            vec![url("ClamAV's daemon, as unix:///PATH or tcp://HOST").or("unix:///run/clamav/clamd.ctl")]
        }
        "backup" => vec![
            Field::optional("url", "the URL of an S3 service; leave it empty for a folder"),
            Field::required("bucket", "the bucket").with("url"),
            Field::required("region", "its region")
                .or("us-east-1")
                .with("url"),
            Field::required(
                "access_key_id",
                "the id of a key that may list, read, write and delete there",
            )
            .with("url"),
            Field::required("secret_access_key_file", "that key's secret").with("url"),
            Field::required(
                "folder",
                "a folder on the coordinators, best on another disk or a network share",
            )
            .or("/var/backups/cordon"),
            Field::required(
                "passphrase_file",
                "encrypts the backups; keep it elsewhere, because a restore needs it",
            ),
            Field::optional("every", "the time between two backups, if not 24h"),
        ],
        "heartbeat" => vec![
            Field::required("url_file", "the ping URL of your monitor, such as Healthchecks"),
            Field::optional("every", "the time between two beats, if not 1m"),
            authority(),
        ],
        "list" => vec![url("where the list of indicators is downloaded"), authority()],
        "ldap" | "active-directory" => vec![
            url("the directory, as ldaps://HOST"),
            Field::required("user", "an account that may disable others"),
            password,
            Field::required("base", "where accounts are searched, as dc=corp,dc=example"),
            authority(),
        ],
        "postgres" => vec![
            url("the database, as postgres://HOST/NAME"),
            Field::optional("user", "an account that may read the events"),
            Field {
                is_required: false,
                ..password
            },
            authority(),
        ],
        _ => vec![
            url("the base of all paths"),
            Field::optional("token_file", "a bearer token"),
            authority(),
        ],
    }
}

/// The keys that the integration names, or else those of `http`. Then its secrets, and its settings without a default.
pub fn of_integration(integration: &Integration) -> Vec<Field> {
    let mut fields = Vec::from_iter(integration.connection.iter().map(|key| Field::of("", key)));
    // A vendor's own address has a public certificate.
    if fields
        .iter()
        .any(|field| field.key == "url" && field.default.is_empty())
    {
        fields.push(authority());
    } else if fields.is_empty() {
        fields = of_module("http");
    }
    for setting in integration
        .settings
        .iter()
        .filter(|setting| setting.default.is_none())
    {
        fields.push(Field::of(
            if setting.is_secret {
                "secret_files."
            } else {
                "settings."
            },
            setting,
        ));
    }
    if !integration.alerts.is_empty() {
        let names = Vec::from_iter(integration.alerts.iter().map(|source| source.name.as_str())).join(", ");
        fields.push(Field::optional(
            "alerts",
            &format!("the sources to poll for alerts, out of: {names}"),
        ));
    }
    fields
}

fn authority() -> Field {
    Field::optional(
        "ca_file",
        "the file of the server's CA, unless this computer trusts it",
    )
}
