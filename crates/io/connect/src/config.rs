//! One `[connections.NAME]` table. Its `kind` decides which other keys it has.

use std::fmt::Debug;
use std::path::Path;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use toml::Table;

use crate::{Connector, SecretFile, Tls, Transport, http};

type Parser = fn(Table) -> Result<Arc<dyn ModuleConfig>, ConfigError>;

/// The kinds that are written in Rust. Every other kind names an integration.
#[rustfmt::skip]
const MODULES: &[(&str, Parser)] = &[
    (http::KIND, parse::<http::Config>),
    (crate::list::KIND, crate::list::parse),
    ("active-directory", parse::<crate::ldap::ActiveDirectory>),
    ("clamd", parse::<crate::clamd::Config>),
    ("dns", parse::<crate::dns::Config>),
    ("imap", parse::<crate::imap::Config>),
    ("ldap", parse::<crate::ldap::OpenLdap>),
    ("postgres", parse::<crate::postgres::Config>),
    ("smtp", parse::<crate::smtp::Config>),
];

/// The keys of a module, without `kind` and those of [`Transport`]. Derive it with `deny_unknown_fields`.
pub trait ModuleConfig: Debug + Send + Sync + 'static {
    /// Checks the values without IO.
    fn check(&self, _transport: &Transport) -> Result<(), ConfigError> {
        Ok(())
    }

    /// Builds the connector. It may read files, but uses neither the network nor a runtime.
    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError>;
}

/// What a module needs to build its connector.
pub struct Setup<'a> {
    /// The connection's name.
    pub name: &'a str,
    /// The folder to which paths are relative.
    pub home: &'a Path,
    /// The keys that all kinds share.
    pub transport: &'a Transport,
}

impl Setup<'_> {
    /// The secret that `key` names. It is read once now, so that a missing one is reported with the configuration.
    pub fn secret(&self, key: &str, file: &Path) -> Result<SecretFile, ConfigError> {
        let secret =
            SecretFile::open(self.home.join(file)).map_err(|error| ConfigError::new(key, error.message))?;
        if key.ends_with("password_file") && secret.has_outer_spaces() {
            tracing::warn!(key, file = %file.display(), "the password begins or ends with a space, which is sent with it");
        }
        Ok(secret)
    }

    /// The TLS client, with the connection's authorities and certificate.
    pub fn tls(&self) -> Result<Tls, ConfigError> {
        Tls::load(self.home, self.transport)
    }
}

/// A key that is wrong or missing.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{problem}")]
pub struct ConfigError {
    /// The key, to find its line.
    pub key: String,
    /// What is wrong, and how to fix it.
    pub problem: String,
}

impl ConfigError {
    /// A problem with this key.
    pub fn new(key: &str, problem: impl Into<String>) -> ConfigError {
        ConfigError {
            key: key.to_owned(),
            problem: problem.into(),
        }
    }
}

/// A checked connection whose files have not been read.
pub(crate) struct ConnectionConfig {
    pub(crate) kind: String,
    pub(crate) transport: Transport,
    pub(crate) keys: Keys,
}

pub(crate) enum Keys {
    Module(Arc<dyn ModuleConfig>),
    Integration(Arc<http::Config>, http::IntegrationConfig),
}

impl ConnectionConfig {
    /// Checks a table. An integration need not exist yet, because it can be published later.
    pub fn parse(mut table: Table) -> Result<ConnectionConfig, ConfigError> {
        let kind = match table.remove("kind") {
            None => http::KIND.to_owned(),
            Some(toml::Value::String(kind)) if !kind.is_empty() => kind.to_ascii_lowercase(),
            Some(_) => {
                return Err(ConfigError::new(
                    "kind",
                    "kind must be a string, such as \"ldap\"",
                ));
            }
        };
        let transport: Transport = deserialize(split_off(&mut table, Transport::KEYS))?;
        transport.check()?;
        let keys = match MODULES.iter().find(|(name, _)| *name == kind) {
            Some((_, parse)) => {
                let module = parse(table)?;
                module.check(&transport)?;
                Keys::Module(module)
            }
            None => integration_keys(table, &transport).map_err(|error| ConfigError {
                problem: format!("{error} (the kind {kind:?} is taken as the name of an integration)"),
                ..error
            })?,
        };
        Ok(ConnectionConfig {
            kind,
            transport,
            keys,
        })
    }
}

/// Whether a kind is written in Rust, so that no integration can have its name.
pub fn is_module(kind: &str) -> bool {
    MODULES.iter().any(|(name, _)| *name == kind)
}

fn integration_keys(mut table: Table, transport: &Transport) -> Result<Keys, ConfigError> {
    let integration = deserialize(split_off(&mut table, http::IntegrationConfig::KEYS))?;
    let endpoint: http::Config = deserialize(table)?;
    endpoint.check(transport)?;
    Ok(Keys::Integration(Arc::new(endpoint), integration))
}

fn parse<T: ModuleConfig + DeserializeOwned>(table: Table) -> Result<Arc<dyn ModuleConfig>, ConfigError> {
    Ok(Arc::new(deserialize::<T>(table)?))
}

/// Moves these keys into a table of their own. Unlike `serde(flatten)`, this keeps unknown keys an error.
pub(crate) fn split_off(table: &mut Table, keys: &[&str]) -> Table {
    keys.iter().filter_map(|key| table.remove_entry(*key)).collect()
}

pub(crate) fn deserialize<T: DeserializeOwned>(table: Table) -> Result<T, ConfigError> {
    table.try_into().map_err(|error| key_error(&error))
}

/// `toml` reveals the key of an error only in its text.
fn key_error(error: &toml::de::Error) -> ConfigError {
    let text = error.to_string();
    let key_after = |marker| text.split_once(marker)?.1.split(['`', '.']).next();
    let key = key_after("\nin `").or_else(|| key_after("unknown field `"));
    ConfigError::new(key.unwrap_or_default(), text.trim_end().replace('\n', " "))
}
