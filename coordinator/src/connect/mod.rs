//! Named connections to other systems, and what is done over them: calls, which the leader carries out.
//!
//! A playbook names a connection, never an address or a secret. Addresses and the files of the secrets are in each
//! coordinator's configuration, because any of them may lead. A secret is read when it is used, so that it can be
//! changed without a restart, and is never logged, reported or part of an error.
//!
//! Absent on purpose: redirects (they would carry the secret elsewhere), proxies of the environment, cookies.

mod http;
mod notify;
mod plan;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use certs::files::{self, FileError};
use engine::Assignment;
use engine::command::{Outcome, OutcomeStatus, TaskError};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{AUTHORIZATION, HeaderName, HeaderValue};
use reqwest::redirect::Policy;
use reqwest::{Client, Url};
use serde::Deserialize;
use serde_json::Value;

/// The connect timeout. The task's timeout limits the whole call.
const CONNECT_MAX: Duration = Duration::from_secs(10);
/// Shorter secrets are not redacted from responses, because they would match by chance.
const SECRET_LENGTH_MIN: usize = 6;
/// The replacement for a redacted secret.
const HIDDEN: &str = "[secret]";

/// One connection, as it is configured.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConnectionConfig {
    /// The base URL: `https://host:port/base`, without a query.
    pub url: String,
    /// Sent as `Authorization: Bearer`.
    #[serde(default)]
    pub token_file: Option<PathBuf>,
    /// With `password_file`: sent as `Authorization: Basic`.
    #[serde(default)]
    pub user: Option<String>,
    /// See `user`.
    #[serde(default)]
    pub password_file: Option<PathBuf>,
    /// A header that holds the secret of `header_file`, such as `X-Api-Key`.
    #[serde(default)]
    pub header: Option<String>,
    /// See `header`.
    #[serde(default)]
    pub header_file: Option<PathBuf>,
    /// The trusted CA certificates, in PEM. Defaults to the system's roots.
    #[serde(default)]
    pub ca_file: Option<PathBuf>,
    /// Allows `http://` to remote hosts. Anyone on the path can read and modify that traffic.
    #[serde(default)]
    pub allow_plain: bool,
}

/// A connection that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    /// One of the connection's files is unusable.
    #[error("connection {name}: {error}")]
    File {
        /// The connection's name.
        name: String,
        /// What is wrong, and how to mend it.
        error: FileError,
    },
    /// Anything else.
    #[error("connection {name}: {what}")]
    Invalid {
        /// The connection's name.
        name: String,
        /// What is wrong.
        what: String,
    },
}

/// All connections of a node.
#[derive(Clone, Debug, Default)]
pub struct Connections {
    by_name: Arc<BTreeMap<String, Connection>>,
}

#[derive(Debug)]
struct Connection {
    name: String,
    url: Url,
    secret: Secret,
    client: Client,
}

/// A connection's authentication method.
#[derive(Debug)]
enum Secret {
    None,
    Bearer(PathBuf),
    Basic { user: String, password: PathBuf },
    Header { name: HeaderName, value: PathBuf },
}

impl Connections {
    /// Builds the clients and reads every secret once, so that missing ones are reported at startup.
    pub fn load(
        home: &Path,
        configured: &BTreeMap<String, ConnectionConfig>,
    ) -> Result<Connections, ConnectionError> {
        let mut by_name = BTreeMap::new();
        for (name, config) in configured {
            let connection = Connection::new(home, name, config)?;
            connection.secret.header().map_err(|why| why.of(name))?;
            by_name.insert(name.clone(), connection);
        }
        Ok(Connections {
            by_name: Arc::new(by_name),
        })
    }

    /// Executes a call. Dropping the future aborts the call at any point.
    pub async fn call(&self, call: &Assignment, idempotency_key: &str) -> Outcome {
        let parameters: Value = match serde_json::from_str(&call.parameters) {
            Ok(parameters) => parameters,
            Err(error) => return failed("parameters", error.to_string()),
        };
        match call.action.as_str() {
            engine::NOTIFY => notify::send(self, &parameters, idempotency_key).await,
            "http.call" => http::call(self, &parameters, idempotency_key).await,
            other => failed(
                catalogue::NOT_IMPLEMENTED,
                format!("this version of the coordinator cannot carry out {other}"),
            ),
        }
    }

    fn get(&self, name: &str) -> Result<&Connection, Box<Outcome>> {
        self.by_name.get(name).ok_or_else(|| {
            Box::new(failed(
                "no_connection",
                format!(
                    "the leader has no connection {name:?}; add [connections.{name}] to every coordinator.toml, and restart the coordinators one after another"
                ),
            ))
        })
    }
}

impl Connection {
    fn new(home: &Path, name: &str, config: &ConnectionConfig) -> Result<Connection, ConnectionError> {
        let invalid = |what: String| ConnectionError::Invalid {
            name: name.to_owned(),
            what,
        };
        let url = check(config).map_err(invalid)?;
        let mut builder = Client::builder()
            .redirect(Policy::none())
            .no_proxy()
            .connect_timeout(CONNECT_MAX)
            .https_only(url.scheme() == "https")
            .user_agent(concat!("cordon/", env!("CARGO_PKG_VERSION")));
        if let Some(file) = &config.ca_file {
            let pem = files::read_public(&home.join(file)).map_err(|error| ConnectionError::File {
                name: name.to_owned(),
                error,
            })?;
            let roots = reqwest::Certificate::from_pem_bundle(certs::text::pem_text(&pem).as_bytes())
                .map_err(|error| invalid(format!("ca_file {}: {error}", file.display())))?;
            if roots.is_empty() {
                return Err(invalid(format!(
                    "ca_file {} holds no certificate",
                    file.display()
                )));
            }
            builder = builder.tls_certs_only(roots);
        }
        let secret = match config {
            ConnectionConfig {
                token_file: Some(file),
                ..
            } => Secret::Bearer(home.join(file)),
            ConnectionConfig {
                user: Some(user),
                password_file: Some(file),
                ..
            } => Secret::Basic {
                user: user.clone(),
                password: home.join(file),
            },
            ConnectionConfig {
                header: Some(header),
                header_file: Some(file),
                ..
            } => Secret::Header {
                name: header
                    .parse()
                    .map_err(|_| invalid(format!("{header:?} is no name of a header")))?,
                value: home.join(file),
            },
            _ => Secret::None,
        };
        Ok(Connection {
            name: name.to_owned(),
            url,
            secret,
            client: builder
                .build()
                .map_err(|error| invalid(format!("no client can be made: {error}")))?,
        })
    }
}

/// Validates a connection's settings and returns its URL.
pub(crate) fn check(config: &ConnectionConfig) -> Result<Url, String> {
    let url = Url::parse(&config.url).map_err(|error| format!("{:?} is no URL: {error}", config.url))?;
    if url.query().is_some()
        || url.fragment().is_some()
        || !url.username().is_empty()
        || url.password().is_some()
    {
        return Err("the url has no query, no fragment, no user and no password".to_owned());
    }
    let local = match url.host() {
        None => return Err("the url has no host".to_owned()),
        Some(url::Host::Domain(name)) => name == "localhost",
        Some(url::Host::Ipv4(ip)) => ip.is_loopback(),
        Some(url::Host::Ipv6(ip)) => ip.is_loopback(),
    };
    match url.scheme() {
        "https" => {}
        "http" if local || config.allow_plain => {}
        "http" => {
            return Err(
                "http:// to another machine can be read and changed by everybody between; use https://, or say allow_plain = true"
                    .to_owned(),
            );
        }
        other => return Err(format!("{other}:// is neither https:// nor http://")),
    }
    if config.user.is_some() != config.password_file.is_some() {
        return Err("user and password_file go together".to_owned());
    }
    if config.header.is_some() != config.header_file.is_some() {
        return Err("header and header_file go together".to_owned());
    }
    let secrets = [&config.token_file, &config.password_file, &config.header_file];
    if secrets.iter().filter(|file| file.is_some()).count() > 1 {
        return Err(
            "a connection has one secret: token_file, or user and password_file, or header and header_file"
                .to_owned(),
        );
    }
    Ok(url)
}

/// Why a secret cannot be sent.
enum NoSecret {
    File(FileError),
    Empty(PathBuf),
    Encoding(PathBuf, values::text::EncodingError),
    Content(PathBuf),
}

impl NoSecret {
    fn of(self, name: &str) -> ConnectionError {
        let name = name.to_owned();
        match self {
            NoSecret::File(error) => ConnectionError::File { name, error },
            NoSecret::Empty(file) => ConnectionError::Invalid {
                name,
                what: format!("{} is empty", file.display()),
            },
            NoSecret::Encoding(file, error) => ConnectionError::Invalid {
                name,
                what: format!("{}: {error}", file.display()),
            },
            NoSecret::Content(file) => ConnectionError::Invalid {
                name,
                what: format!(
                    "{} has several lines or a control character: keep only the secret in it",
                    file.display()
                ),
            },
        }
    }
}

/// The authentication header, and the secrets that must be removed from the answer.
struct Sent {
    header: (HeaderName, HeaderValue),
    /// The secrets in each encoding that a response may use.
    secrets: BTreeSet<String>,
}

impl Sent {
    /// Redacts secrets from an outcome. Some servers echo requests, and outcomes are stored in the log.
    fn hide_in(&self, outcome: Outcome) -> Outcome {
        Outcome {
            output: self.hide(outcome.output),
            error: outcome.error.map(|error| TaskError {
                message: self.hide_text(error.message),
                ..error
            }),
            ..outcome
        }
    }

    fn hide(&self, value: Value) -> Value {
        match value {
            Value::String(text) => self.hide_text(text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.hide(item)).collect(),
            Value::Object(entries) => entries
                .into_iter()
                .map(|(name, value)| (self.hide_text(name), self.hide(value)))
                .collect(),
            other => other,
        }
    }

    fn hide_text(&self, mut text: String) -> String {
        for secret in &self.secrets {
            text = text.replace(secret, HIDDEN);
            // A truncated response may end in the middle of a secret.
            let ends = |end: &usize| secret.is_char_boundary(*end) && text.ends_with(&secret[..*end]);
            if let Some(end) = (SECRET_LENGTH_MIN..secret.len()).rev().find(ends) {
                text.truncate(text.len() - end);
                text.push_str(HIDDEN);
            }
        }
        text
    }
}

/// Percent-encodes everything except a URL's unreserved characters.
const UNRESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// Like `UNRESERVED`, but also keeps `/`.
const IN_PATH: &AsciiSet = &UNRESERVED.remove(b'/');

/// The encodings of a secret: literal, JSON-escaped (with `/` escaped or not), and percent-encoded.
fn written(secret: &str) -> BTreeSet<String> {
    let quoted = Value::from(secret).to_string();
    let json = &quoted[1..quoted.len() - 1];
    let mut all = BTreeSet::from([secret.to_owned(), json.to_owned(), json.replace('/', "\\/")]);
    for set in [NON_ALPHANUMERIC, UNRESERVED, IN_PATH] {
        let parts = || utf8_percent_encode(secret, set);
        all.insert(parts().collect());
        let small = |part: &str| match part.starts_with('%') {
            true => part.to_ascii_lowercase(),
            false => part.to_owned(),
        };
        all.insert(parts().map(small).collect());
    }
    all
}

impl Secret {
    /// The header that authenticates a call.
    fn header(&self) -> Result<Option<Sent>, NoSecret> {
        use base64::Engine as _;
        // Spaces may be part of a password, but not of a header's value.
        let is_password = matches!(self, Secret::Basic { .. });
        let read = |file: &Path| {
            let secret = files::read_secret(file).map_err(NoSecret::File)?;
            let text =
                values::text::decode(&secret).map_err(|error| NoSecret::Encoding(file.to_owned(), error))?;
            let text = if is_password {
                text.trim_end_matches(['\r', '\n'])
            } else {
                text.trim()
            };
            match text {
                // The file may be empty because it is being replaced.
                "" => Err(NoSecret::Empty(file.to_owned())),
                text => Ok(text.to_owned()),
            }
        };
        let (name, text, file, mut secrets) = match self {
            Secret::None => return Ok(None),
            Secret::Bearer(file) => {
                let token = read(file)?;
                (AUTHORIZATION, format!("Bearer {token}"), file, vec![token])
            }
            Secret::Basic { user, password } => {
                let secret = read(password)?;
                let encoded = base64::engine::general_purpose::STANDARD.encode(format!("{user}:{secret}"));
                let text = format!("Basic {encoded}");
                (AUTHORIZATION, text, password, vec![encoded, secret])
            }
            Secret::Header { name, value } => {
                let secret = read(value)?;
                (name.clone(), secret.clone(), value, vec![secret])
            }
        };
        secrets.retain(|secret| secret.len() >= SECRET_LENGTH_MIN);
        let mut value = HeaderValue::try_from(text).map_err(|_| NoSecret::Content(file.clone()))?;
        value.set_sensitive(true);
        Ok(Some(Sent {
            header: (name, value),
            secrets: secrets.iter().flat_map(|secret| written(secret)).collect(),
        }))
    }
}

fn failed(code: &str, message: impl Into<String>) -> Outcome {
    ended(OutcomeStatus::Failed, code, message)
}

fn unknown(code: &str, message: impl Into<String>) -> Outcome {
    ended(OutcomeStatus::Unknown, code, message)
}

fn ended(status: OutcomeStatus, code: &str, message: impl Into<String>) -> Outcome {
    Outcome {
        status,
        output: Value::Null,
        error: Some(TaskError {
            code: code.to_owned(),
            message: message.into(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_empty_secret_is_not_sent() {
        let folder = tempfile::tempdir().unwrap();
        let secrets = folder.path().join("secrets");
        files::make_private_folder(&secrets).unwrap();
        let file = secrets.join("token");
        files::replace(&file, b"\n", files::SECRET_MODE).unwrap();
        let why = Secret::Bearer(file)
            .header()
            .err()
            .map_or(String::new(), |why| why.of("cmdb").to_string());
        assert!(why.ends_with("token is empty"), "{why:?}");
    }

    #[test]
    fn secrets_are_hidden_and_all_else_stays() {
        let sent = Sent {
            header: (AUTHORIZATION, HeaderValue::from_static("x")),
            secrets: ["123456", "a\"quoted\""].into_iter().flat_map(written).collect(),
        };
        let output =
            json!({"status": 200, "json": {"count": 123456, "123456": ["it is 123456", "a\"quoted\""]}});
        assert_eq!(
            sent.hide(output),
            json!({"status": 200, "json": {"count": 123456, "[secret]": ["it is [secret]", "[secret]"]}})
        );
    }

    #[test]
    fn secrets_are_hidden_however_they_are_written() {
        let sent = Sent {
            header: (AUTHORIZATION, HeaderValue::from_static("x")),
            secrets: written("tok/en+with/slashes=="),
        };
        for text in [
            "tok/en+with/slashes==",
            "tok\\/en+with\\/slashes==",
            "tok%2Fen%2Bwith%2Fslashes%3D%3D",
            "tok%2fen%2bwith%2fslashes%3d%3d",
            "tok/en%2Bwith/slashes%3D%3D",
            "tok/en+with/s",
        ] {
            let hidden = sent.hide_text(format!("Bearer {text}"));
            assert_eq!(hidden, "Bearer [secret]", "{text}");
        }
        assert_eq!(sent.hide_text("a to".to_owned()), "a to");
    }
}
