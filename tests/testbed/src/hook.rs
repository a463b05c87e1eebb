//! A sender of alerts, as another product is one.

use std::path::Path;

use serde_json::Value;

use crate::{Node, WorldError};

/// Posts to one hook on one coordinator, with a bearer token.
#[derive(Clone)]
pub struct HookClient {
    client: reqwest::Client,
    url: String,
    token: String,
}

impl HookClient {
    /// For [`crate::Cluster::configure`]: the listener that [`HookClient::at`] expects.
    pub const LISTENER: &str = "[hooks]\nlisten = \"{address}:7443\"\n";

    /// `ca_file` holds the only trusted authority.
    pub fn new(
        url: impl Into<String>,
        ca_file: impl AsRef<Path>,
        token: impl Into<String>,
    ) -> Result<HookClient, WorldError> {
        let path = ca_file.as_ref().to_owned();
        let pem = std::fs::read(&path).map_err(|source| WorldError::File { path, source })?;
        let roots = reqwest::Certificate::from_pem_bundle(&pem).map_err(failed)?;
        let client = reqwest::Client::builder()
            .tls_certs_only(roots)
            .no_proxy()
            .timeout(wait::limit())
            .build()
            .map_err(failed)?;
        Ok(HookClient {
            client,
            url: url.into(),
            token: token.into(),
        })
    }

    /// A client for a hook on this node.
    pub fn at(node: &Node, hook: &str, token: &str) -> Result<HookClient, WorldError> {
        let url = format!("https://{}:7443/hooks/{hook}", node.member.host);
        HookClient::new(url, node.home().join("roots/coordinator.pem"), token)
    }

    /// The status and the JSON of the answer.
    pub async fn post(&self, body: impl ToString) -> Result<(u16, Value), WorldError> {
        let request = self
            .client
            .post(&self.url)
            .bearer_auth(&self.token)
            .body(body.to_string());
        let answer = request.send().await.map_err(failed)?;
        Ok((answer.status().as_u16(), answer.json().await.map_err(failed)?))
    }
}

fn failed(error: reqwest::Error) -> WorldError {
    WorldError::Call {
        call: "a request to a hook",
        reason: format!("{error:?}"),
    }
}
