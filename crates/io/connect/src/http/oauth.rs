//! The client credentials grant of OAuth 2.0 (RFC 6749, section 4.4).

use std::path::PathBuf;
use std::time::Duration;

use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use reqwest::{Client, RequestBuilder, StatusCode};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;
use url::form_urlencoded::{Serializer, byte_serialize};
use values::Redactor;

use super::auth::basic;
use super::call::FORM;
use super::expiring::{Expiring, time_until};
use super::response::{no_response, read_body, status_error};
use crate::redact::hide_in_error;
use crate::{CONNECT_MAX, CallError, ConfigError, SecretFile, Setup, codes};

pub(super) const TOKEN_RESPONSE_BYTES_MAX: usize = 64 << 10;
/// Until this age, a token with a stated lifetime is not blamed for a 403. So a missing permission costs at most one
/// token in this time, however many calls it fails.
const TOKEN_TRUSTED_FOR: Duration = Duration::from_secs(60);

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
    last: Expiring<Token>,
}

/// An access token, with what tells whether it may have expired.
#[derive(Clone)]
pub(super) struct Token {
    pub text: String,
    fetched_at: Instant,
    has_lifetime: bool,
}

impl Token {
    /// Whether a new token may help a request that began at `began` and got this status.
    pub(super) fn is_rejected_by(&self, status: StatusCode, began: Instant) -> bool {
        match status {
            StatusCode::UNAUTHORIZED => true,
            // Some services answer an expired token like a missing permission. One that this request fetched has not expired.
            StatusCode::FORBIDDEN if self.has_lifetime => self.fetched_at + TOKEN_TRUSTED_FOR <= began,
            StatusCode::FORBIDDEN => self.fetched_at < began,
            _ => false,
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenResponse {
    access_token: Option<String>,
    /// Seconds. Some servers send them as text.
    expires_in: Value,
    /// GitHub's names for the token, its end and an error.
    token: Value,
    expires_at: Value,
    message: Value,
    error: Option<String>,
    error_description: Option<String>,
}

impl OAuth {
    pub(super) fn new(config: &Config, setup: &Setup<'_>) -> Result<OAuth, ConfigError> {
        Ok(OAuth {
            secret: setup.secret("oauth", &config.client_secret_file)?,
            config: config.clone(),
            last: Expiring::default(),
        })
    }

    pub(super) async fn token(&self, client: &Client) -> Result<Token, CallError> {
        let fetch = async {
            let mut redactor = Redactor::default();
            let request = self.request(client, &mut redactor)?;
            fetch_token(request, &redactor, "client_id, its secret and scope").await
        };
        self.last.get(fetch).await
    }

    /// Drops a token that a server has rejected.
    pub(super) async fn forget(&self, rejected: &str) {
        self.last.forget(|token| token.text == rejected).await;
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

/// Sends a request for a token, and gives that with its lifetime. `keys` are what to check if the server refuses.
pub(super) async fn fetch_token(
    request: RequestBuilder,
    redactor: &Redactor,
    keys: &str,
) -> Result<(Token, Duration), CallError> {
    read_token(request, keys).await.map_err(|mut error| {
        error.message = format!("no OAuth token: {error}");
        hide_in_error(redactor, error)
    })
}

async fn read_token(request: RequestBuilder, keys: &str) -> Result<(Token, Duration), CallError> {
    let response = request.send().await.map_err(|error| no_response(error, true))?;
    let status = response.status();
    if !status.is_success() && !matches!(status.as_u16(), 400 | 401) {
        return Err(status_error(&response, true));
    }
    let body = read_body(response, TOKEN_RESPONSE_BYTES_MAX, true).await?;
    let answer: TokenResponse = serde_json::from_slice(&body).unwrap_or_default();
    let text = |value: &Value| value.as_str().map(str::to_owned);
    if !status.is_success() || answer.error.is_some() {
        let reasons = [
            Some(status.to_string()),
            answer.error,
            answer.error_description,
            text(&answer.message),
        ];
        let reasons: Vec<_> = reasons.into_iter().flatten().collect();
        return Err(CallError::failed(
            codes::UNAUTHORIZED,
            format!("{}; check {keys}", reasons.join(": ")),
        ));
    }
    let Some(token) = answer
        .access_token
        .or(text(&answer.token))
        .filter(|token| !token.is_empty())
    else {
        return Err(CallError::failed(
            codes::BAD_ANSWER,
            "the answer is not JSON with an access_token; check token_url",
        ));
    };
    let seconds = answer
        .expires_in
        .as_u64()
        .or_else(|| answer.expires_in.as_str()?.parse().ok());
    let lifetime = seconds
        .map(Duration::from_secs)
        .or_else(|| time_until(answer.expires_at.as_str()?));
    let token = Token {
        text: token,
        fetched_at: Instant::now(),
        has_lifetime: lifetime.is_some(),
    };
    Ok((token, lifetime.unwrap_or(Duration::MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_with_a_lifetime_is_blamed_for_a_403_only_once_it_is_old() {
        let token = Token {
            text: String::new(),
            fetched_at: Instant::now(),
            has_lifetime: true,
        };
        let is_rejected_at = |age| token.is_rejected_by(StatusCode::FORBIDDEN, token.fetched_at + age);
        assert!(!is_rejected_at(TOKEN_TRUSTED_FOR / 2));
        assert!(is_rejected_at(TOKEN_TRUSTED_FOR));
    }
}
