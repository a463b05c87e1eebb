//! Logs in with a signed JWT, as Google's service accounts (RFC 7523) and GitHub's apps do.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use jsonwebtoken::{Algorithm, EncodingKey, Header};
use parking_lot::Mutex;
use reqwest::header::{ACCEPT, CONTENT_LENGTH, CONTENT_TYPE};
use reqwest::{Client, RequestBuilder};
use serde::Deserialize;
use serde_json::{Value, json};
use url::form_urlencoded::Serializer;
use values::Redactor;

use super::call::FORM;
use super::expiring::Expiring;
use super::oauth::{Token, fetch_token};
use crate::{CONNECT_MAX, CallError, ConfigError, SecretFile, Setup, codes};

/// A JWT is dated this far back, in case the server's clock is behind.
const BACKDATED_SECONDS: u64 = 60;
/// GitHub takes none that lasts more than ten minutes.
const VALID_SECONDS: u64 = 300;
/// The users whose tokens are kept.
const USERS_MAX: usize = 1_000;

/// docs/reference/connections.md explains each key.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    pub token_url: String,
    key_file: PathBuf,
    /// A text, or the number of an app.
    issuer: Option<Value>,
    subject: Option<String>,
    scope: Option<String>,
    /// The scope of requests in the name of other users. Without it, there are none.
    user_scope: Option<String>,
    audience: Option<String>,
    #[serde(default)]
    send_as: SendAs,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum SendAs {
    #[default]
    Grant,
    Header,
}

pub(super) struct Jwt {
    config: Config,
    key: SecretFile,
    /// By user. The connection's own token is under None.
    tokens: Mutex<BTreeMap<Option<String>, Arc<Expiring<Token>>>>,
}

impl Jwt {
    pub(super) fn new(config: &Config, setup: &Setup<'_>) -> Result<Jwt, ConfigError> {
        let jwt = Jwt {
            key: setup.secret("jwt", &config.key_file)?,
            config: config.clone(),
            tokens: Mutex::default(),
        };
        jwt.sign(None)
            .map_err(|error| ConfigError::new("jwt", error.message))?;
        Ok(jwt)
    }

    pub(super) fn acts_for_users(&self) -> bool {
        self.config.user_scope.is_some()
    }

    pub(super) async fn token(&self, client: &Client, user: Option<&str>) -> Result<Token, CallError> {
        let fetch = async {
            let (signed, mut redactor) = (self.sign(user)?, Redactor::default());
            redactor.add(&signed);
            fetch_token(
                self.request(client, &signed),
                &redactor,
                "the keys of `jwt`, and this machine's clock",
            )
            .await
        };
        self.token_of(user).get(fetch).await
    }

    /// Drops a token that a server has rejected.
    pub(super) async fn forget(&self, rejected: &str, user: Option<&str>) {
        self.token_of(user).forget(|token| token.text == rejected).await;
    }

    fn token_of(&self, user: Option<&str>) -> Arc<Expiring<Token>> {
        let mut tokens = self.tokens.lock();
        if tokens.len() > USERS_MAX {
            tokens.clear();
        }
        tokens.entry(user.map(str::to_owned)).or_default().clone()
    }

    /// The key's file is PEM, or the JSON that Google gives for a service account.
    fn sign(&self, user: Option<&str>) -> Result<String, CallError> {
        let (config, text) = (&self.config, self.key.read()?);
        let unusable = |why: &str| CallError::failed(codes::NO_SECRET, why);
        let account: Value = serde_json::from_str(&text).unwrap_or_default();
        let pem = account["private_key"].as_str().unwrap_or(&text).as_bytes();
        let issuer = config.issuer.as_ref().or(account.get("client_email"));
        let (subject, scope) = user.map_or((config.subject.as_deref(), &config.scope), |user| {
            (Some(user), &config.user_scope)
        });
        let now = program::now_ms() / 1_000;
        let mut claims = json!({
            "iss": issuer.ok_or_else(|| unusable("jwt needs `issuer`, because its key file names none"))?,
            "sub": subject,
            "scope": scope,
            "aud": config.audience.as_ref().or((config.send_as == SendAs::Grant).then_some(&config.token_url)),
            "iat": now.saturating_sub(BACKDATED_SECONDS),
            "exp": now + VALID_SECONDS,
        });
        expr::document::drop_nulls(&mut claims);
        let rsa = EncodingKey::from_rsa_pem(pem).map(|key| (key, Algorithm::RS256));
        let signed = rsa
            .or_else(|_| EncodingKey::from_ec_pem(pem).map(|key| (key, Algorithm::ES256)))
            .and_then(|(key, algorithm)| {
                let mut header = Header::new(algorithm);
                header.kid = account["private_key_id"].as_str().map(str::to_owned);
                jsonwebtoken::encode(&header, &claims, &key)
            });
        signed.map_err(|_| unusable("jwt.key_file must have an unencrypted RSA or P-256 key in PEM, or the JSON key of a service account"))
    }

    fn request(&self, client: &Client, signed: &str) -> RequestBuilder {
        let request = client
            .post(&self.config.token_url)
            .timeout(CONNECT_MAX)
            .header(ACCEPT, "application/json");
        match self.config.send_as {
            SendAs::Header => request.bearer_auth(signed).header(CONTENT_LENGTH, 0),
            SendAs::Grant => {
                let fields = [
                    ("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"),
                    ("assertion", signed),
                ];
                request
                    .header(CONTENT_TYPE, FORM)
                    .body(Serializer::new(String::new()).extend_pairs(fields).finish())
            }
        }
    }
}
