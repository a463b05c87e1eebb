//! The kind `dns`: a resolver, for the checks of a mail's sender and for block lists.

mod authenticate;
mod block_list;
pub(crate) mod dkim;
mod list_codes;
mod spf;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ipnet::IpNet;
use mail_auth::MessageAuthenticator;
use mail_auth::hickory_resolver::config::{NameServerConfig, ResolveHosts, ResolverConfig, ResolverOpts};
use mail_auth::hickory_resolver::proto::rr::{Name, RData, RecordType};
use serde::Deserialize;
use serde_json::Value;
use values::{AddressKind, Kind};

use crate::mail_server::split_url;
use crate::{Call, CallError, ConfigError, Connector, ModuleConfig, Setup, Transport, codes};

use spf::Resolver;

/// The wait for one answer. A query is sent twice.
const DNS_QUERY_MAX: Duration = Duration::from_secs(3);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    url: String,
    #[serde(default)]
    trusted_relays: Vec<String>,
    rdap: Option<String>,
    #[serde(default)]
    block_lists: Vec<String>,
    #[serde(default)]
    domain_block_lists: Vec<String>,
    #[serde(default)]
    scores: BTreeMap<String, u8>,
}

/// A connection to a resolver.
pub struct Dns {
    server: SocketAddr,
    authenticator: MessageAuthenticator,
    trusted_relays: Vec<IpNet>,
    rdap: Option<String>,
    block_lists: Vec<String>,
    domain_block_lists: Vec<String>,
    /// By `LIST=CODE`, or by `LIST` for all its codes.
    scores: BTreeMap<String, u8>,
}

impl Config {
    fn server(&self) -> Result<SocketAddr, ConfigError> {
        let parts = split_url(&self.url).filter(|(scheme, ..)| scheme == "dns");
        let server =
            parts.and_then(|(_, host, port)| Some(SocketAddr::new(host.parse().ok()?, port.unwrap_or(53))));
        server.ok_or_else(|| {
            ConfigError::new(
                "url",
                "expected dns://ADDRESS[:PORT], with the resolver's IP address",
            )
        })
    }

    fn relays(&self) -> Result<Vec<IpNet>, ConfigError> {
        let parse = |text: &str| {
            let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
            network.map_err(|_| {
                ConfigError::new(
                    "trusted_relays",
                    format!("{text:?} is not a valid address or network, such as 192.0.2.0/24"),
                )
            })
        };
        // Mail from outside never comes from these. A shared network may also have other customers of the provider.
        let own = AddressKind::networks(|kind| matches!(kind, AddressKind::Private | AddressKind::LinkLocal));
        self.trusted_relays
            .iter()
            .map(String::as_str)
            .chain(["127.0.0.1", "::1"])
            .map(parse)
            .chain(own.map(Ok))
            .collect()
    }
}

impl ModuleConfig for Config {
    fn check(&self, _: &Transport) -> Vec<Result<(), ConfigError>> {
        let lists = [
            zones("block_lists", &self.block_lists),
            zones("domain_block_lists", &self.domain_block_lists),
        ];
        let valid: Vec<String> = lists.iter().flatten().flatten().cloned().collect();
        let mut checks = Vec::from(lists.map(|zones| zones.map(drop)));
        checks.extend([
            block_list::check_scores(&self.scores, &valid),
            self.server().map(drop),
            self.relays().map(drop),
        ]);
        checks
    }

    fn build(&self, _: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        let server = self.server()?;
        let mut name_server = NameServerConfig::udp_and_tcp(server.ip());
        for connection in &mut name_server.connections {
            connection.port = server.port();
        }
        let mut options = ResolverOpts::default();
        (options.timeout, options.attempts) = (DNS_QUERY_MAX, 1);
        options.use_hosts_file = ResolveHosts::Never;
        let authenticator =
            MessageAuthenticator::new(ResolverConfig::from_name_servers(vec![name_server]), options);
        Ok(Arc::new(Dns {
            server,
            authenticator: authenticator.map_err(|error| ConfigError::new("url", error.to_string()))?,
            trusted_relays: self.relays()?,
            rdap: self.rdap.clone(),
            block_lists: zones("block_lists", &self.block_lists)?,
            domain_block_lists: zones("domain_block_lists", &self.domain_block_lists)?,
            scores: self.scores.clone(),
        }))
    }
}

fn zones(key: &str, names: &[String]) -> Result<Vec<String>, ConfigError> {
    let zones = names
        .iter()
        .map(|name| values::parse(Kind::Domain, name).map(|parsed| parsed.text));
    zones
        .collect::<Result<_, _>>()
        .map_err(|_| ConfigError::new(key, "expected names of DNS zones, such as bl.example.org"))
}

#[async_trait]
impl Connector for Dns {
    fn provides(&self, action: &str) -> bool {
        let has_lists = !self.block_lists.is_empty() || !self.domain_block_lists.is_empty();
        action == catalogue::EMAIL_AUTHENTICATE.name || (action == catalogue::INTEL_LOOKUP.name && has_lists)
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        self.look_up(call.parse()?).await
    }

    async fn preflight(&self) -> Result<String, CallError> {
        // A server that knows only its own zones would make every sender look as if it had no records.
        if self.records("example.com", RecordType::TXT).await?.is_empty()
            && self.records("example.com", RecordType::NS).await?.is_empty()
        {
            let message = format!(
                "{} does not know example.com: use a resolver for the internet's names",
                self.server
            );
            return Err(CallError::failed(codes::BAD_ANSWER, message));
        }
        let lists = self.check_lists().await?;
        Ok(format!(
            "{} answers for example.com; block lists with their test entry: {lists}",
            self.server
        ))
    }
}

impl Dns {
    /// The connection that knows when domains were registered.
    pub fn rdap(&self) -> Option<&str> {
        self.rdap.as_deref()
    }

    /// Empty only if the resolver says that there is no such record.
    async fn records(&self, name: &str, kind: RecordType) -> Result<Vec<RData>, CallError> {
        let labels = name.split('.').map(str::as_bytes);
        // A name that DNS cannot hold was not asked about, so it is not known to have no record.
        let name = Name::from_labels(labels).map_err(|_| {
            CallError::failed(
                codes::PARAMETERS,
                "the name is too long for a query, or has an empty label",
            )
        })?;
        self.resolve(name, kind).await
    }
}

#[async_trait]
impl Resolver for Dns {
    async fn resolve(&self, name: Name, kind: RecordType) -> Result<Vec<RData>, CallError> {
        let text = name.to_ascii();
        match self.authenticator.resolver().lookup(name, kind).await {
            Ok(found) => Ok(found.answers().iter().map(|record| record.data.clone()).collect()),
            Err(error) if error.is_no_records_found() => Ok(Vec::new()),
            Err(error) => {
                // The zone of a commercial list contains the customer's key.
                let why = error.to_string().replace(text.trim_end_matches('.'), "the name");
                Err(CallError::failed(
                    codes::UNAVAILABLE,
                    format!("the resolver {} has no answer: {why}", self.server),
                ))
            }
        }
    }
}
