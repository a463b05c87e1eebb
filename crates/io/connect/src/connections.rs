//! All connections of a coordinator, by name.

use std::any::Any;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use integration::Integration;
use serde_json::Value;

use crate::config::Keys;
use crate::http::{self, Account, Download, Endpoint};
use crate::{Call, CallError, ConfigError, ConnectionConfig, Connector, Setup, codes};

/// Published integrations by name: each compiled, or why this version cannot compile it. They hide those of the library.
pub type Integrations = BTreeMap<String, Result<Arc<Integration>, String>>;

/// The connections. A clone shares their clients, tokens and rate limits.
#[derive(Clone, Default)]
pub struct Connections {
    by_name: Arc<BTreeMap<String, Connection>>,
    published: Arc<Integrations>,
}

struct Connection {
    kind: String,
    backend: Backend,
}

enum Backend {
    Module(Arc<dyn Connector>),
    /// The integration is looked up for each call, because it can be published at any time.
    Integration(Arc<Account>),
}

/// A connection that cannot be set up.
#[derive(Debug, thiserror::Error)]
#[error("connection {name}: {error}")]
pub struct ConnectionError {
    /// The connection's name.
    pub name: String,
    /// What is wrong.
    pub error: ConfigError,
}

impl Connections {
    /// Builds the clients and reads every secret once. It uses no network.
    pub fn load(
        home: &Path,
        configured: &BTreeMap<String, ConnectionConfig>,
    ) -> Result<Connections, ConnectionError> {
        let mut by_name = BTreeMap::new();
        for (name, config) in configured {
            let setup = Setup {
                name,
                home,
                transport: &config.transport,
            };
            let backend = match &config.keys {
                Keys::Module(module) => module.build(&setup).map(Backend::Module),
                Keys::Integration(endpoint, keys) => Account::new(endpoint, keys, &setup)
                    .map(Arc::new)
                    .map(Backend::Integration),
            };
            let backend = backend.map_err(|error| ConnectionError {
                name: name.clone(),
                error,
            })?;
            let kind = config.kind.clone();
            by_name.insert(name.clone(), Connection { kind, backend });
        }
        Ok(Connections {
            by_name: Arc::new(by_name),
            published: Arc::default(),
        })
    }

    /// Loads connections from TOML with a table `[NAME]` for each.
    pub fn from_toml(home: &Path, text: &str) -> Result<Connections, ConnectionError> {
        let invalid = |name: &str, error| ConnectionError {
            name: name.to_owned(),
            error,
        };
        let tables: BTreeMap<String, toml::Table> =
            toml::from_str(text).map_err(|error| invalid("", ConfigError::new("", error.to_string())))?;
        let mut configured = BTreeMap::new();
        for (name, table) in tables {
            let config = ConnectionConfig::parse(table).map_err(|error| invalid(&name, error))?;
            configured.insert(name, config);
        }
        Connections::load(home, &configured)
    }

    /// The same connections with these published integrations.
    pub fn with_published(&self, published: Integrations) -> Connections {
        Connections {
            by_name: self.by_name.clone(),
            published: Arc::new(published),
        }
    }

    /// The names, sorted.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(String::as_str)
    }

    /// A connection's kind.
    pub fn kind(&self, name: &str) -> Option<&str> {
        Some(&self.by_name.get(name)?.kind)
    }

    /// The names of the connections of a kind.
    pub fn of_kind(&self, kind: &str) -> Vec<String> {
        self.names()
            .filter(|name| self.kind(name) == Some(kind))
            .map(str::to_owned)
            .collect()
    }

    /// The names of the connections that provide an action.
    pub(crate) fn providing(&self, action: &str) -> Vec<String> {
        let provides = |name: &&str| self.get(name).is_ok_and(|connector| connector.provides(action));
        self.names().filter(provides).map(str::to_owned).collect()
    }

    /// The named connection, or else the only one that provides the action.
    pub fn choose(&self, named: Option<&str>, action: &str) -> Result<String, CallError> {
        if let Some(name) = named {
            return Ok(name.to_owned());
        }
        let problem = match self.providing(action).as_slice() {
            [only] => return Ok(only.clone()),
            [] => format!("no connection provides {action}; add one to every coordinator.toml"),
            all => format!("{} provide {action}; name one in `connection`", all.join(", ")),
        };
        Err(CallError::failed(codes::NO_CONNECTION, problem))
    }

    /// A connection's connector.
    pub fn get(&self, name: &str) -> Result<Arc<dyn Connector>, CallError> {
        let connection = self.find(name)?;
        match &connection.backend {
            Backend::Module(connector) => Ok(connector.clone()),
            Backend::Integration(account) => self
                .integration(&connection.kind)
                .and_then(|integration| account.connector(integration))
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
        self.provider(name, call.action)?.call(call).await
    }

    /// [`Endpoint::download`] over a connection that speaks HTTP.
    pub async fn download(
        &self,
        name: &str,
        path: &str,
        etag: Option<&str>,
        bytes_max: usize,
    ) -> Result<Option<Download>, CallError> {
        let endpoint = match &self.find(name)?.backend {
            Backend::Integration(account) => account.endpoint.clone(),
            Backend::Module(_) => self.module::<Endpoint>(name)?,
        };
        endpoint.download(path, etag, bytes_max).await
    }

    fn find(&self, name: &str) -> Result<&Connection, CallError> {
        self.by_name.get(name).ok_or_else(|| {
            CallError::failed(codes::NO_CONNECTION, format!(
                "this coordinator has no connection {name:?}; add [connections.{name}] to every coordinator.toml, \
                 and restart the coordinators one after another"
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
