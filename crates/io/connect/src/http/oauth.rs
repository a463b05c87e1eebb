//! The client credentials grant of OAuth 2.0 (RFC 6749, section 4.4).

use std::path::PathBuf;
use std::time::Duration;

use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use reqwest::{Client, RequestBuilder};
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;
use url::form_urlencoded::{Serializer, byte_serialize};
use values::Redactor;

use super::auth::basic;
use super::call::FORM;
use super::response::{no_response, read_body, status_error};
use crate::redact::hide_in_error;
use crate::{CONNECT_MAX, CallError, ConfigError, SecretFile, Setup, codes};

const TOKEN_RESPONSE_BYTES_MAX: usize = 64 << 10;
/// No token is kept longer, whatever the server says.
const TOKEN_LIFETIME_MAX: Duration = Duration::from_secs(3_600);

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    pub token_url: String,
    client_id: String,
    client_secret_file: PathBuf,
    scope: Option<String>,
    audience: Option<String>,
    /// Sends the credentials in `Authorization` instead of the body.
    #[serde(default)]
    basic: bool,
}

pub(super) struct OAuth {
    config: Config,
    secret: SecretFile,
    /// Locked while a token is fetched, so that concurrent calls share one request.
    last: Mutex<Option<Fetched>>,
}

/// The result of a token request. It serves the calls that began before `good_until`.
struct Fetched {
    token: Result<String, CallError>,
    good_until: Instant,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenResponse {
    access_token: Option<String>,
    /// Seconds. Some servers send them as text.
    expires_in: Value,
    error: Option<String>,
    error_description: Option<String>,
}

impl OAuth {
    pub(super) fn new(config: &Config, setup: &Setup<'_>) -> Result<OAuth, ConfigError> {
        Ok(OAuth {
            secret: setup.secret("oauth", &config.client_secret_file)?,
            config: config.clone(),
            last: Mutex::default(),
        })
    }

    pub(super) async fn token(&self, client: &Client) -> Result<String, CallError> {
        let began = Instant::now();
        let mut last = self.last.lock().await;
        if let Some(fetched) = last.as_ref().filter(|fetched| began < fetched.good_until) {
            return fetched.token.clone();
        }
        let mut redactor = Redactor::default();
        let (token, lifetime) = match self.fetch(client, &mut redactor).await {
            Ok((token, lifetime)) => (Ok(token), lifetime),
            Err(mut error) => {
                error.message = format!("no OAuth token: {error}");
                (
                    Err(hide_in_error(&redactor, error).inconclusive()),
                    Duration::ZERO,
                )
            }
        };
        // The margin keeps a token from expiring on its way.
        *last = Some(Fetched {
            token: token.clone(),
            good_until: Instant::now() + lifetime * 9 / 10,
        });
        token
    }

    /// Drops the token of a rejected header, unless another call has replaced it already.
    pub(super) async fn forget(&self, rejected: &HeaderValue) {
        let is_rejected = |token: &String| *rejected == format!("Bearer {token}");
        self.last
            .lock()
            .await
            .take_if(|fetched| fetched.token.as_ref().is_ok_and(is_rejected));
    }

    async fn fetch(&self, client: &Client, redactor: &mut Redactor) -> Result<(String, Duration), CallError> {
        let response = self
            .request(client, redactor)?
            .send()
            .await
            .map_err(|error| no_response(error, true))?;
        let status = response.status();
        if !status.is_success() && !matches!(status.as_u16(), 400 | 401) {
            return Err(status_error(&response, true));
        }
        let body = read_body(response, TOKEN_RESPONSE_BYTES_MAX, true).await?;
        let answer: TokenResponse = serde_json::from_slice(&body).unwrap_or_default();
        if !status.is_success() || answer.error.is_some() {
            let reasons = [Some(status.to_string()), answer.error, answer.error_description];
            let reasons: Vec<_> = reasons.into_iter().flatten().collect();
            let message = format!("{}; check client_id, its secret and scope", reasons.join(": "));
            return Err(CallError::failed(codes::UNAUTHORIZED, message));
        }
        let Some(token) = answer.access_token.filter(|token| !token.is_empty()) else {
            return Err(CallError::failed(
                codes::BAD_ANSWER,
                "the answer is not JSON with an access_token; check token_url",
            ));
        };
        let seconds = answer
            .expires_in
            .as_u64()
            .or_else(|| answer.expires_in.as_str()?.parse().ok());
        Ok((
            token,
            seconds
                .map_or(Duration::MAX, Duration::from_secs)
                .min(TOKEN_LIFETIME_MAX),
        ))
    }

    fn request(&self, client: &Client, redactor: &mut Redactor) -> Result<RequestBuilder, CallError> {
        let (config, secret) = (&self.config, self.secret.read_token()?);
        let encode = |text: &str| byte_serialize(text.as_bytes()).collect::<String>();
        redactor.add(&secret);
        let credentials = basic(&encode(&config.client_id), &encode(&secret), redactor);
        let mut request = client.post(&config.token_url).timeout(CONNECT_MAX);
        let mut form = Serializer::new(String::new());
        form.append_pair("grant_type", "client_credentials");
        form.extend_pairs(config.scope.iter().map(|scope| ("scope", scope)));
        form.extend_pairs(config.audience.iter().map(|audience| ("audience", audience)));
        if config.basic {
            request = request.header(AUTHORIZATION, format!("Basic {credentials}"));
        } else {
            form.extend_pairs([("client_id", &config.client_id), ("client_secret", &secret)]);
        }
        Ok(request
            .header(CONTENT_TYPE, FORM)
            .header(ACCEPT, "application/json")
            .body(form.finish()))
    }
}
