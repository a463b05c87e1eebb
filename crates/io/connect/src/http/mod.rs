//! Connections that speak HTTP: the kind `http`, and the IO of integrations.

mod auth;
mod aws;
mod call;
mod config;
mod download;
mod driver;
mod endpoint;
mod expiring;
mod files;
pub mod heartbeat;
mod jwt;
mod oauth;
pub mod oidc;
pub mod otlp;
mod output;
mod path;
mod rate;
mod response;
pub mod s3;
mod socket;
#[cfg(test)]
pub(crate) mod tests;
mod tokens;

use async_trait::async_trait;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::runtime::{Handle, RuntimeFlavor};

pub(crate) use self::config::{Config, IntegrationConfig};
pub(crate) use self::download::{Download, Downloader};
pub(crate) use self::driver::Account;
pub use self::endpoint::Endpoint;
pub(crate) use self::oauth::Config as OAuthConfig;
use self::response::status_error;
pub use self::socket::{Click, Socket};
pub(crate) use self::tokens::Tokens;
use crate::{Call, CallError, Connector, NOTIFY};

/// The kind of a connection without an integration.
pub const KIND: &str = "http";
/// The action that sends any request.
pub(crate) const ACTION: &str = "http.call";

#[async_trait]
impl Connector for Endpoint {
    fn provides(&self, action: &str) -> bool {
        matches!(action, ACTION | NOTIFY)
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        match call.action {
            NOTIFY => self.post_message(call).await,
            _ => call::send(self, call).await,
        }
    }

    async fn preflight(&self) -> Result<String, CallError> {
        let mut session = self.session()?;
        if let Some(path) = &self.test_path {
            let request = session.request(Method::GET, path::beneath(&session.base, path)?);
            let response = session.send(request, true).await?;
            return match response.status().as_u16() {
                status @ 200..300 => Ok(format!("GET {path} was answered with {status}")),
                _ => Err(status_error(&response, true)),
            };
        }
        let request = session.request(Method::HEAD, session.base.clone());
        let response = session.send(request, true).await?;
        match response.status().as_u16() {
            401 | 403 | 407 | 429 | 500 | 502.. => Err(status_error(&response, true)),
            status @ ..300 => Ok(format!("HEAD was answered with {status}")),
            // Many APIs serve nothing at their base URL.
            status => Ok(format!(
                "the server is reachable; its answer {status} to HEAD confirms neither the path nor the credentials: set test_path"
            )),
        }
    }
}

impl Endpoint {
    /// Delivers a message to a webhook.
    async fn post_message(&self, call: &Call<'_>) -> Result<Value, CallError> {
        #[derive(Deserialize)]
        struct Message {
            text: String,
            severity: Option<String>,
            key: String,
        }
        let Message { text, severity, key } = call.parse()?;
        let mut session = self.session()?;
        let request = session
            .request(Method::POST, session.base.clone())
            .header(endpoint::IDEMPOTENCY_KEY, call.idempotency_key)
            .json(&json!({"text": text, "severity": severity, "task": key}));
        // A repeat is harmless, because the receiver can deduplicate by task.
        let response = session.send(request, true).await?;
        match response.status().as_u16() {
            200..300 => Ok(Value::Null),
            401 | 403 | 404 => Err(CallError {
                code: crate::codes::REFUSED.to_owned(),
                ..status_error(&response, true)
            }),
            _ => Err(status_error(&response, true)),
        }
    }
}

/// Runs work on a large body. It takes long enough to delay Raft's messages on the same thread.
fn off_the_runtime<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    }
}
