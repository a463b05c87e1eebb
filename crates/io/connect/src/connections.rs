//! All connections of a coordinator, by name.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

use integration::{Integration, Mapper};
use mapping::{Mapping, Received};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use toml::Table;

use crate::config::{ConnectionConfig, Keys, missing_files};
use crate::files::Files;
use crate::http::{self, Account};
use crate::meter::{Meter, Reading};
use crate::turn::Turn;
use crate::{Call, CallError, CloudScope, ConfigError, Connector, Definition, Setup, codes};

/// Published integrations by name: each compiled, or why this version cannot compile it. They hide those of the library.
pub type Integrations = BTreeMap<String, Result<Arc<Integration>, String>>;

/// The connections. A clone shares their clients, tokens and rate limits.
#[derive(Clone, Default)]
pub struct Connections {
    by_name: Arc<BTreeMap<String, Connection>>,
    published: Arc<Integrations>,
    /// The connections that the holder of this clone may not use, each with the reason.
    denied: Arc<BTreeMap<String, String>>,
    /// Published mappings by name, each compiled or with its problems. They hide those of the library.
    mappings: Arc<BTreeMap<String, Result<Mapping, String>>>,
    meter: Option<Meter>,
    /// None: each call has an ordinary turn of its own.
    turn: Option<Arc<Turn>>,
}

/// One connection, ready for use.
#[derive(Clone)]
pub struct Connection {
    kind: String,
    backend: Backend,
    /// Equal for two connections that behave alike. It depends on secrets, so it never leaves the process.
    fingerprint: [u8; 32],
    /// The names and ids with which it signs in. They are no secrets.
    credentials: Vec<String>,
    /// What it was opened from.
    origin: Option<Arc<(Table, Files)>>,
}

#[derive(Clone)]
enum Backend {
    Module(Arc<dyn Connector>),
    /// The integration is looked up for each call, because it can be published at any time.
    Integration(Arc<Account>),
    /// Every use fails for this reason.
    Unusable(String),
}

impl Connection {
    /// Checks a table, builds its client and reads each of its secrets once. It uses no network.
    ///
    /// # Errors
    /// All problems of the table, at most one for each key.
    pub fn open(name: &str, home: &Path, table: Table) -> Result<Connection, Vec<ConfigError>> {
        Connection::open_with(name, Files::Folder(home.to_owned()), table.clone()).map_err(|problems| {
            let mut missing = missing_files(home, &table);
            missing.retain(|file| problems.iter().all(|earlier| earlier.key != file.key));
            [problems, missing].concat()
        })
    }

    /// Like [`Connection::open`], for a connection that has its files with it.
    ///
    /// # Errors
    /// Also a key that would use the coordinator's own disk or identity.
    pub fn open_stored(name: &str, definition: &Definition) -> Result<Connection, Vec<ConfigError>> {
        let files = Files::Stored(Arc::new(definition.files.clone()));
        Connection::open_with(name, files, definition.keys.clone())
    }

    /// Stands for a connection that cannot be opened, so that lists and tests name it with its problem.
    pub fn unusable(kind: &str, problem: String) -> Connection {
        Connection {
            kind: kind.to_owned(),
            fingerprint: Sha256::digest(&problem).into(),
            backend: Backend::Unusable(problem),
            credentials: Vec::new(),
            origin: None,
        }
    }

    /// Its keys, with the present contents of the files that they name.
    ///
    /// # Errors
    /// A file cannot be read.
    pub fn definition(&self) -> Result<Definition, String> {
        let (table, files) = self.origin.as_deref().ok_or("it has no keys of its own")?;
        Definition::read(table.clone(), files)
    }

    fn open_with(name: &str, files: Files, table: Table) -> Result<Connection, Vec<ConfigError>> {
        let mut problems = Vec::new();
        let config = ConnectionConfig::read(table.clone(), &mut problems);
        match config.filter(|_| problems.is_empty()) {
            Some(config) => Connection::build(name, files, table, config).map_err(|error| vec![error]),
            None => Err(problems),
        }
    }

    fn build(
        name: &str,
        files: Files,
        table: Table,
        config: ConnectionConfig,
    ) -> Result<Connection, ConfigError> {
        let fingerprint = fingerprint(&files, &table);
        let ConnectionConfig {
            kind,
            transport,
            keys,
        } = config;
        let setup = Setup {
            name,
            files: &files,
            transport: &transport,
        };
        let backend = match keys {
            Keys::Module(module) => Backend::Module(module.build(&setup)?),
            Keys::Integration(endpoint, keys) => {
                Backend::Integration(Arc::new(Account::new(&endpoint, &keys, &setup)?))
            }
        };
        Ok(Connection {
            kind,
            backend,
            fingerprint,
            credentials: credentials(&table),
            origin: Some(Arc::new((table, files))),
        })
    }
}

fn credentials(table: &Table) -> Vec<String> {
    let nested = [
        ("aws", "access_key_id"),
        ("oauth", "client_id"),
        ("jwt", "subject"),
    ]
    .map(|(part, key)| table.get(part)?.get(key));
    let all = nested.into_iter().chain([table.get("user")]);
    all.filter_map(|value| Some(value?.as_str()?.to_owned()))
        .collect()
}

/// Hashes a table with the files that are read only when a connection is opened. Other secrets are read at each use.
fn fingerprint(files: &Files, table: &Table) -> [u8; 32] {
    let contents = ["ca_file", "cert_file", "key_file", "proxy_password_file"].map(|key| {
        // Opening the connection reports a file that cannot be read.
        let content = files.read_public(table.get(key)?.as_str()?.as_ref());
        content.ok().map(Sha256::digest)
    });
    Sha256::digest(format!("{:?}", (files.fingerprint(), table, contents))).into()
}

impl FromIterator<(String, Connection)> for Connections {
    fn from_iter<I: IntoIterator<Item = (String, Connection)>>(named: I) -> Connections {
        Connections {
            by_name: Arc::new(named.into_iter().collect()),
            ..Connections::default()
        }
    }
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}

impl Connections {
    /// The users, clients and access keys with which connections sign in, each with the name of one such connection.
    pub fn own_credentials(&self) -> BTreeMap<String, String> {
        let all = self.by_name.iter();
        all.flat_map(|(name, own)| {
            own.credentials
                .iter()
                .map(|credential| (credential.clone(), name.clone()))
        })
        .collect()
    }

    /// Opens connections from TOML with a table `[NAME]` for each. The error is the first problem.
    pub fn from_toml(home: &Path, text: &str) -> Result<Connections, ConfigError> {
        let tables: BTreeMap<String, Table> =
            toml::from_str(text).map_err(|error| ConfigError::new("", error.to_string()))?;
        let open = |(name, table): (String, Table)| match Connection::open(&name, home, table) {
            Ok(open) => Ok((name, open)),
            Err(mut problems) => Err(problems.swap_remove(0)),
        };
        tables.into_iter().map(open).collect()
    }

    /// Takes each connection that has not changed from `before`, with its tokens, rate limit and loaded list.
    pub fn keeping_unchanged(&self, before: &Connections) -> Connections {
        let keep = |(name, new): (&String, &Connection)| {
            let old = before
                .by_name
                .get(name)
                .filter(|old| old.fingerprint == new.fingerprint);
            (name.clone(), old.unwrap_or(new).clone())
        };
        self.by_name.iter().map(keep).collect()
    }

    /// A value that changes when the connection is configured anew.
    pub(crate) fn fingerprint(&self, name: &str) -> Option<[u8; 32]> {
        Some(self.by_name.get(name)?.fingerprint)
    }

    /// The same connections with these published integrations.
    pub fn with_published(&self, published: Integrations) -> Connections {
        Connections {
            published: Arc::new(published),
            ..self.clone()
        }
    }

    /// The same connections, and these that the cluster provides itself. They hide configured ones of the same name.
    pub fn with_own(&self, names: &[String], kind: &str, connector: Arc<dyn Connector>) -> Connections {
        let own = Connection {
            kind: kind.to_owned(),
            backend: Backend::Module(connector),
            fingerprint: Sha256::digest(kind).into(),
            credentials: Vec::new(),
            origin: None,
        };
        self.with(names.iter().map(|name| (name.clone(), own.clone())))
    }

    /// The same connections and further ones, which hide those of the same name.
    pub fn with(&self, further: impl IntoIterator<Item = (String, Connection)>) -> Connections {
        let mut by_name = BTreeMap::clone(&self.by_name);
        by_name.extend(further);
        Connections {
            by_name: Arc::new(by_name),
            ..self.clone()
        }
    }

    /// The same connections with another version of one integration.
    pub fn with_version(&self, integration: Arc<Integration>) -> Connections {
        let mut published = Integrations::clone(&self.published);
        published.insert(integration.name.clone(), Ok(integration));
        self.with_published(published)
    }

    /// The integration of a connection, if it has one that can be used.
    pub fn integration_of(&self, name: &str) -> Option<Arc<Integration>> {
        self.integration(self.kind(name)?).ok()
    }

    /// The sources of alerts that are polled, as `CONNECTION/SOURCE`. Each has the time without an alert after which it
    /// counts as silent, in ms.
    pub fn alert_sources(&self) -> Vec<(String, Option<u64>)> {
        let mut all = Vec::new();
        for (name, connection) in self.by_name.iter() {
            if let Backend::Integration(account) = &connection.backend {
                all.extend(
                    account
                        .alerts
                        .iter()
                        .map(|source| (format!("{name}/{source}"), account.alerts_silent_after_ms)),
                );
            }
        }
        all
    }

    /// The same connections with these published mappings, given as names and texts.
    pub fn with_mappings<'a>(&self, texts: impl Iterator<Item = (&'a str, &'a str)>) -> Connections {
        let compile = |(name, text): (&str, &str)| {
            let failed = |problems| format!("this version cannot compile the mapping `{name}`: {problems}");
            (name.to_owned(), Mapping::compile(text).map_err(failed))
        };
        Connections {
            mappings: Arc::new(texts.map(compile).collect()),
            ..self.clone()
        }
    }

    /// The same connections, for somebody who may not use these. Each comes with the reason.
    pub fn denying(self, denied: Arc<BTreeMap<String, String>>) -> Connections {
        Connections { denied, ..self }
    }

    /// The same connections, whose calls are admitted as `turn` says.
    pub fn taking(self, turn: Option<Arc<Turn>>) -> Connections {
        Connections { turn, ..self }
    }

    /// The same connections, whose calls are reported to `meter`.
    pub fn metered(self, meter: Meter) -> Connections {
        Connections {
            meter: Some(meter),
            ..self
        }
    }

    /// Fails if the connection is [denied](Connections::denying).
    pub(crate) fn check_allowed(&self, name: &str) -> Result<(), CallError> {
        let denial = self.denied.get(name);
        denial.map_or(Ok(()), |why| Err(CallError::failed(codes::NOT_ALLOWED, why)))
    }

    /// The names, sorted.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(String::as_str)
    }

    /// A connection's kind.
    pub fn kind(&self, name: &str) -> Option<&str> {
        Some(&self.by_name.get(name)?.kind)
    }

    /// Whether a connection provides an action, whoever asks.
    pub fn provides(&self, name: &str, action: &str) -> bool {
        let all = self.clone().denying(Arc::default());
        all.get(name).is_ok_and(|connector| connector.provides(action))
    }

    /// A text that a connection's `settings` give.
    pub fn setting(&self, name: &str, key: &str) -> Option<&str> {
        match &self.by_name.get(name)?.backend {
            Backend::Integration(account) => account.settings.get(key)?.as_str(),
            Backend::Module(_) | Backend::Unusable(_) => None,
        }
    }

    /// A connection's cloud account and region. None: it leads to no cloud. The first call may ask the provider.
    pub async fn cloud_scope(&self, name: &str) -> Result<Option<CloudScope>, CallError> {
        // The choice of a connection must not depend on who asks, so denials do not count here.
        match self.by_name.get(name).map(|connection| &connection.backend) {
            Some(Backend::Integration(account)) => account.endpoint.cloud_scope().await,
            Some(Backend::Module(_) | Backend::Unusable(_)) | None => Ok(None),
        }
    }

    /// The names of the connections of a kind.
    pub fn of_kind(&self, kind: &str) -> Vec<String> {
        self.names()
            .filter(|name| self.kind(name) == Some(kind))
            .map(str::to_owned)
            .collect()
    }

    /// The names of the connections that provide an action.
    pub fn providing(&self, action: &str) -> Vec<String> {
        // The choice of a connection must not depend on who asks.
        let providing = self.names().filter(|name| self.provides(name, action));
        providing.map(str::to_owned).collect()
    }

    /// The named connection, or else the only one that provides the action.
    pub fn choose(&self, named: Option<&str>, action: &str) -> Result<String, CallError> {
        if let Some(name) = named {
            return Ok(name.to_owned());
        }
        let problem = match self.providing(action).as_slice() {
            [only] => return Ok(only.clone()),
            [] => format!("no connection provides {action}; `cordon connection add` adds one"),
            all => format!("{} provide {action}; name one in `connection`", all.join(", ")),
        };
        Err(CallError::failed(codes::NO_CONNECTION, problem))
    }

    /// A connection's connector.
    pub fn get(&self, name: &str) -> Result<Arc<dyn Connector>, CallError> {
        let connection = self.find(name)?;
        match &connection.backend {
            Backend::Module(connector) => Ok(connector.clone()),
            Backend::Unusable(why) => Err(CallError::failed(
                codes::NO_CONNECTION,
                format!("connection {name:?}: {why}"),
            )),
            Backend::Integration(account) => self
                .integration(&connection.kind)
                .and_then(|integration| account.connector(integration, self.mapper()))
                .map_err(|why| {
                    CallError::failed(codes::NO_CONNECTION, format!("connection {name:?}: {why}"))
                }),
        }
    }

    /// A connection's connector, if it provides the action.
    pub fn provider(&self, name: &str, action: &str) -> Result<Arc<dyn Connector>, CallError> {
        let connector = self.get(name)?;
        if connector.provides(action) {
            return Ok(connector);
        }
        let is_integration = matches!(self.find(name)?.backend, Backend::Integration(_));
        Err(match is_integration && action == http::ACTION {
            true => self.unsupported(name, "http.call without allow_http_call = true"),
            false => self.unsupported(name, action),
        })
    }

    /// A module's connector as its own type, for what does not fit into JSON.
    pub fn module<T: Connector>(&self, name: &str) -> Result<Arc<T>, CallError> {
        let connector: Arc<dyn Any + Send + Sync> = self.get(name)?;
        connector.downcast().map_err(|_| self.unsupported(name, "this"))
    }

    /// Carries out an action over a connection of any kind.
    pub async fn call(&self, name: &str, call: &Call<'_>) -> Result<Value, CallError> {
        let (connector, turn) = (
            self.provider(name, call.action)?,
            self.turn.clone().unwrap_or_default(),
        );
        turn.take(name, self.measure(name, connector.call(call))).await
    }

    /// Opens the socket on which the clicks of a chat's buttons arrive.
    pub async fn open_socket(&self, name: &str) -> Result<http::Socket, CallError> {
        let Backend::Integration(account) = &self.find(name)?.backend else {
            return Err(self.unsupported(name, integration::mirrors::CONNECT));
        };
        let call = Call {
            action: integration::mirrors::CONNECT,
            parameters: &serde_json::json!({}),
            idempotency_key: &program::now_ms().to_string(),
            read_deadline: crate::ReadDeadline::default(),
            evidence: None,
        };
        let output = self.call(name, &call).await?;
        account
            .endpoint
            .open_socket(output["url"].as_str().unwrap_or_default())
            .await
    }

    /// Awaits a call to a [module](Connections::module), and reports it to the meter.
    pub async fn measure<T>(
        &self,
        name: &str,
        call: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
        let reading = self.meter.map(|meter| Reading::begin(meter, name));
        let result = call.await;
        if let Some(reading) = reading {
            reading.end(result.as_ref().err());
        }
        result
    }

    /// A connection by its name.
    pub fn find(&self, name: &str) -> Result<&Connection, CallError> {
        self.check_allowed(name)?;
        self.by_name.get(name).ok_or_else(|| {
            CallError::failed(codes::NO_CONNECTION, format!(
                "this coordinator has no connection {name:?}; `cordon connection add KIND --name {name}` adds it"
            ))
        })
    }

    fn integration(&self, kind: &str) -> Result<Arc<Integration>, String> {
        if let Some(published) = self.published.get(kind) {
            return published.clone();
        }
        integration::library::find(kind).ok_or_else(|| {
            format!(
                "there is no integration {kind:?}; publish it, or take a kind from `cordon integration list`"
            )
        })
    }

    fn mapper(&self) -> Mapper {
        let published = self.mappings.clone();
        Arc::new(move |name: &str, record: &str, at_ms: i64| {
            let Some(mapping) = published.get(name) else {
                return mapping::library::apply(name, record, at_ms);
            };
            let received = Received {
                at_ms,
                ..Received::default()
            };
            let events = mapping.as_ref().map_err(String::clone)?.apply(record, received);
            events.map_err(|error| error.to_string())
        })
    }

    fn unsupported(&self, name: &str, what: &str) -> CallError {
        let kind = self.kind(name).unwrap_or_default();
        CallError::failed(
            codes::UNSUPPORTED,
            format!(
                "connection {name:?} has the kind {kind}, which does not provide {what}; see `cordon connection list`"
            ),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn keeping_unchanged_replaces_a_connection_whose_table_or_files_changed() {
        let home = tempfile::tempdir().unwrap();
        std::fs::set_permissions(&home, std::fs::Permissions::from_mode(0o700)).unwrap();
        let open = |path: &str, password: &str| {
            certs::files::replace(&home.path().join("proxy"), password.as_bytes(), 0o600).unwrap();
            let text = format!(
                "[tool]\nurl = 'https://a.test/{path}'\n\
                 proxy = 'http://127.0.101.1'\nproxy_user = 'u'\nproxy_password_file = 'proxy'"
            );
            Connections::from_toml(home.path(), &text).unwrap()
        };
        let before = open("v1", "one");
        let is_kept = |new: Connections| {
            let new = new.keeping_unchanged(&before);
            Arc::ptr_eq(&new.get("tool").unwrap(), &before.get("tool").unwrap())
        };
        assert!(is_kept(open("v1", "one")));
        assert!(!is_kept(open("v2", "one")));
        assert!(!is_kept(open("v1", "two")));
    }
}
