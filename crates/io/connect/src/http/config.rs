//! The keys of connections that speak HTTP.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Map, Value};
use url::Url;

use super::{Endpoint, aws, jwt, oauth};
use crate::{ConfigError, Connector, ModuleConfig, Setup, Transport};

/// Where requests go, and how they are authenticated. docs/reference/connections.md explains each key.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    pub url: Option<String>,
    pub url_file: Option<PathBuf>,
    #[serde(default)]
    pub urls: BTreeMap<String, String>,
    pub token_file: Option<PathBuf>,
    pub user: Option<String>,
    pub password_file: Option<PathBuf>,
    pub header: Option<String>,
    pub header_prefix: Option<String>,
    pub header_file: Option<PathBuf>,
    pub oauth: Option<oauth::Config>,
    pub jwt: Option<jwt::Config>,
    pub aws: Option<aws::Config>,
    pub proxy: Option<String>,
    pub proxy_user: Option<String>,
    pub proxy_password_file: Option<PathBuf>,
    pub calls_per_minute: Option<NonZeroU32>,
    pub calls_per_day: Option<NonZeroU32>,
    pub test_path: Option<String>,
}

/// The further keys of a connection whose kind is an integration.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct IntegrationConfig {
    pub settings: Map<String, Value>,
    pub secret_files: BTreeMap<String, PathBuf>,
    /// Off by default: one person could otherwise send the request of an action that needs two.
    pub allow_http_call: bool,
    pub alerts: Vec<String>,
    pub alerts_silent_after: Option<catalogue::Span>,
}

impl IntegrationConfig {
    pub(crate) const KEYS: &[&str] = &[
        "settings",
        "secret_files",
        "allow_http_call",
        "alerts",
        "alerts_silent_after",
    ];
}

impl ModuleConfig for Config {
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>> {
        let parse = |key, url| self.url_rules(transport)?.parse(key, url);
        let mut checks = vec![match (&self.url, &self.url_file) {
            (Some(url), None) => parse("url", url).and_then(|url| {
                let problem = "the url must have no query; a URL with a secret goes into url_file";
                ConfigError::unless(url.query().is_none(), "url", problem)
            }),
            (None, Some(_)) => self.url_rules(transport).map(drop),
            (None, None) if self.aws.is_some() => self.url_rules(transport).map(drop),
            _ => Err(ConfigError::new("url", "give either url or url_file")),
        }];
        checks.extend(
            self.oauth
                .iter()
                .map(|oauth| parse("oauth", &oauth.token_url).map(drop)),
        );
        checks.extend(self.jwt.iter().map(|jwt| parse("jwt", &jwt.token_url).map(drop)));
        checks.extend(self.urls.values().map(|url| parse("urls", url).map(drop)));
        checks.extend(self.aws.iter().flat_map(aws::Config::check));
        checks.extend(self.test_path.iter().map(|path| {
            let problem = "test_path must begin with `/`, and have no query";
            let is_plain = path.starts_with('/') && !path.contains(['?', '#']);
            ConfigError::unless(is_plain, "test_path", problem)
        }));
        checks.extend(self.check_credentials());
        checks
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        Ok(Arc::new(Endpoint::new(self, setup)?))
    }
}

impl Config {
    pub(super) fn url_rules(&self, transport: &Transport) -> Result<UrlRules, ConfigError> {
        let proxy = self
            .proxy
            .as_deref()
            .map(|proxy| parse_url("proxy", proxy))
            .transpose()?;
        Ok(UrlRules {
            transport: transport.clone(),
            proxy,
        })
    }

    fn check_credentials(&self) -> Vec<Result<(), ConfigError>> {
        let user = ("user", self.user.is_some());
        let password = ("password_file", self.password_file.is_some());
        let header = ("header", self.header.is_some());
        let header_file = ("header_file", self.header_file.is_some());
        let proxy_user = ("proxy_user", self.proxy_user.is_some());
        let proxy_password = ("proxy_password_file", self.proxy_password_file.is_some());
        let pairs = [
            (user, password),
            (password, user),
            (header, header_file),
            (header_file, header),
            (("header_prefix", self.header_prefix.is_some()), header),
            (proxy_user, proxy_password),
            (proxy_password, proxy_user),
            (proxy_user, ("proxy", self.proxy.is_some())),
        ];
        let mut checks = Vec::from(pairs.map(|((key, is_given), (needed, has_needed))| {
            ConfigError::unless(
                has_needed || !is_given,
                key,
                format!("{key} and {needed} must be set together"),
            )
        }));
        let methods = [
            ("token_file", self.token_file.is_some()),
            password,
            header_file,
            ("oauth", self.oauth.is_some()),
            ("jwt", self.jwt.is_some()),
            ("aws", self.aws.is_some()),
        ];
        let further = methods.iter().filter(|(_, is_given)| *is_given).skip(1);
        let problem = "set only one of token_file, password_file, header_file, oauth, jwt and aws";
        checks.extend(further.map(|(key, _)| Err(ConfigError::new(key, problem))));
        checks
    }
}

/// Decides which URLs a connection may use.
pub(super) struct UrlRules {
    transport: Transport,
    pub proxy: Option<Url>,
}

impl UrlRules {
    pub(super) fn parse(&self, key: &str, text: &str) -> Result<Url, ConfigError> {
        let url = parse_url(key, text)?;
        if url.scheme() == "http" {
            // A proxy gets a plain request as it is, even one for a loopback address.
            for host in self.proxy.iter().chain([&url]).filter_map(Url::host_str) {
                self.transport
                    .check_plain(host)
                    .map_err(|error| ConfigError::new(key, error.problem))?;
            }
        }
        Ok(url)
    }
}

/// Errors do not quote the text, which may be a secret.
pub(super) fn parse_url(key: &str, text: &str) -> Result<Url, ConfigError> {
    let invalid = |problem: &str| ConfigError::new(key, format!("the URL in {key} {problem}"));
    let url = Url::parse(text)
        .map_err(|error| invalid(&format!("is not a valid URL such as https://host/path: {error}")))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(invalid(
            "begins with neither https:// nor http://; other protocols need their `kind`",
        ));
    }
    if url.fragment().is_some() || !url.username().is_empty() || url.password().is_some() {
        return Err(invalid("must have no fragment, no user and no password"));
    }
    Ok(url)
}
