//! OAuth tokens for protocols other than HTTP.

use reqwest::Client;

use super::oauth::{self, OAuth};
use super::{Config, endpoint};
use crate::{CallError, ConfigError, Setup, Transport};

/// The client of a token server.
pub(crate) struct Tokens {
    oauth: OAuth,
    client: Client,
}

impl Tokens {
    pub fn check(config: &oauth::Config, transport: &Transport) -> Result<(), ConfigError> {
        let rules = Config::default().url_rules(transport)?;
        rules.parse("oauth", &config.token_url).map(drop)
    }

    pub fn new(config: &oauth::Config, setup: &Setup<'_>) -> Result<Tokens, ConfigError> {
        Ok(Tokens {
            oauth: OAuth::new(config, setup)?,
            client: endpoint::client(setup, None, None)?,
        })
    }

    /// The current token. Calls share it until it expires.
    pub async fn get(&self) -> Result<String, CallError> {
        Ok(self.oauth.token(&self.client).await?.text)
    }

    /// Drops a token that a server has rejected.
    pub async fn forget(&self, token: &str) {
        self.oauth.forget(token).await;
    }
}
