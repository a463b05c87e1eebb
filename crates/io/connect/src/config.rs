//! One `[connections.NAME]` table. Its `kind` decides which other keys it has.

use std::fmt::Debug;
use std::path::Path;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use toml::Table;

use crate::files::Files;
use crate::{Connector, SecretFile, Tls, Transport, http};

/// In a coordinator's home, this has a folder for each connection that `cordon connection add` put into its files.
pub const ADDED_FOLDER: &str = "connections";
/// The keys of such a connection. Its paths are relative to its own folder.
pub const ADDED_FILE: &str = "connection.toml";

type Parser = fn(Table) -> Result<Arc<dyn ModuleConfig>, ConfigError>;

/// The kinds that are written in Rust. Every other kind names an integration.
#[rustfmt::skip]
const MODULES: &[(&str, Parser)] = &[
    (http::KIND, parse::<http::Config>),
    (http::heartbeat::KIND, http::heartbeat::parse),
    (crate::list::KIND, crate::list::parse),
    ("active-directory", parse::<crate::ldap::ActiveDirectory>),
    (crate::backup::KIND, parse::<crate::backup::Config>),
    ("clamd", parse::<crate::clamd::Config>),
    ("dns", parse::<crate::dns::Config>),
    ("imap", parse::<crate::imap::Config>),
    ("ldap", parse::<crate::ldap::OpenLdap>),
    ("postgres", parse::<crate::postgres::Config>),
    ("smtp", parse::<crate::smtp::Config>),
];

/// The keys of a module, without `kind` and those of [`Transport`]. Derive it with `deny_unknown_fields`.
pub trait ModuleConfig: Debug + Send + Sync + 'static {
    /// Checks the values without IO. It returns the result of each check, so that one problem hides no other.
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>>;

    /// Builds the connector. It may read files, but uses neither the network nor a runtime.
    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError>;
}

/// What a module needs to build its connector.
pub struct Setup<'a> {
    /// The connection's name.
    pub name: &'a str,
    /// The files that its keys name.
    pub(crate) files: &'a Files,
    /// The keys that all kinds share.
    pub transport: &'a Transport,
}

impl Setup<'_> {
    /// The secret that `key` names. It is read once now, so that a missing one is reported with the configuration.
    pub fn secret(&self, key: &str, file: &Path) -> Result<SecretFile, ConfigError> {
        let secret =
            SecretFile::open(self.files, file).map_err(|error| ConfigError::new(key, error.message))?;
        if key.ends_with("password_file") && secret.has_outer_spaces() {
            tracing::warn!(key, file = %file.display(), "the password begins or ends with a space, which is sent with it");
        }
        Ok(secret)
    }

    /// The TLS client, with the connection's authorities and certificate.
    pub fn tls(&self) -> Result<Tls, ConfigError> {
        Tls::load(self.files, self.transport)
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

    /// A check for [`ModuleConfig::check`]: each entry of the key's list is one name.
    pub(crate) fn unless_single(key: &str, entries: &[String]) -> Result<(), ConfigError> {
        let checked = entries
            .iter()
            .try_for_each(|entry| values::config::single_entry(entry));
        checked.map_err(|problem| ConfigError::new(key, problem))
    }

    /// A check for [`ModuleConfig::check`]: the key has this problem unless `holds`.
    pub(crate) fn unless(holds: bool, key: &str, problem: impl Into<String>) -> Result<(), ConfigError> {
        holds.then_some(()).ok_or_else(|| ConfigError::new(key, problem))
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
    /// Checks a table, and notes all its problems. None: the keys cannot be read even with placeholders.
    pub fn read(mut table: Table, problems: &mut Vec<ConfigError>) -> Option<ConnectionConfig> {
        let mut note = |error: ConfigError| {
            let is_new = problems.iter().all(|earlier| earlier.key != error.key);
            problems.extend(is_new.then_some(error));
            is_new
        };
        // Serde stops at its first error. So that key gets a placeholder, and goes if even that does not fit.
        let config = loop {
            let error = match ConnectionConfig::parse(table.clone()) {
                Ok(config) => break config,
                Err(error) => error,
            };
            let key = error.key.clone();
            match note(error) {
                _ if matches!(key.as_str(), "" | "kind") => return None,
                true => drop(table.insert(key, "".into())),
                false => drop(table.remove(&key)?),
            }
        };
        let mut checks = match &config.keys {
            Keys::Module(module) => module.check(&config.transport),
            Keys::Integration(endpoint, _) => endpoint.check(&config.transport),
        };
        checks.push(config.transport.check());
        for error in checks.into_iter().filter_map(Result::err) {
            note(error);
        }
        Some(config)
    }

    /// An integration need not exist yet, because it can be published later.
    fn parse(mut table: Table) -> Result<ConnectionConfig, ConfigError> {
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
        let keys = match MODULES.iter().find(|(name, _)| *name == kind) {
            Some((_, parse)) => Keys::Module(parse(table)?),
            None => integration_keys(table).map_err(|error| ConfigError {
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

/// The files that a table names and that are missing, each under its key.
pub(crate) fn missing_files(home: &Path, table: &Table) -> Vec<ConfigError> {
    let mut problems = Vec::new();
    for (key, value) in table {
        let inner = value.as_table().into_iter().flatten();
        let named = inner
            .chain([(key, value)])
            .filter(|(name, _)| name.ends_with("_file") || key == "secret_files");
        // The list of mailboxes is read at each search, and may come later.
        for path in named
            .filter_map(|(_, file)| file.as_str())
            .filter(|_| key != "mailboxes_file")
        {
            let path = home.join(path);
            if let Err(error) = std::fs::metadata(&path) {
                problems.push(ConfigError::new(
                    key,
                    format!("cannot read {}: {error}", path.display()),
                ));
            }
        }
    }
    problems
}

/// Whether a kind is written in Rust, so that no integration can have its name.
pub fn is_module(kind: &str) -> bool {
    module_kinds().any(|name| name == kind)
}

/// The kinds that are written in Rust.
pub fn module_kinds() -> impl Iterator<Item = &'static str> {
    MODULES.iter().map(|(name, _)| *name)
}

fn integration_keys(mut table: Table) -> Result<Keys, ConfigError> {
    let integration = deserialize(split_off(&mut table, http::IntegrationConfig::KEYS))?;
    let endpoint: http::Config = deserialize(table)?;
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
    let key = key_after("\nin `").or_else(|| key_after(" field `"));
    ConfigError::new(key.unwrap_or_default(), text.trim_end().replace('\n', " "))
}
