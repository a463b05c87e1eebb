//! An OpenID Connect provider at which people sign in, with a browser (RFC 7636) or a device code (RFC 8628).
//!
//! The coordinator is the provider's client, and redeems each code itself. So no token ever comes from a caller, and a
//! client secret stays on the coordinators.

mod id_token;
mod registration;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use parking_lot::Mutex;
use reqwest::header::ACCEPT;
use reqwest::{Client, RequestBuilder};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use url::Url;

use self::registration::Registration;
use super::response::{no_response, read_body, status_error};
use crate::transport::is_loopback;
use crate::{CONNECT_MAX, CallError, ConfigError, Setup, Transport, codes};

const PROVIDER_ANSWER_BYTES_MAX: usize = 256 << 10;
/// How long the provider's endpoints are remembered.
const DISCOVERY_KEPT: Duration = Duration::from_secs(600);
/// RFC 8628 sets this for a provider that names no interval.
const POLL_SECONDS_DEFAULT: u64 = 5;
/// Separates a device code from its PKCE verifier. The caller keeps both, because any coordinator may redeem the code.
const VERIFIER_MARK: &str = " code_verifier=";

/// The keys of `[login]`.
#[derive(Debug, Default)]
pub struct Config {
    /// The provider's URL, as its tokens have it.
    pub issuer: String,
    /// The cluster's id at the provider.
    pub client_id: String,
    /// None: the client is public.
    pub client_secret_file: Option<PathBuf>,
    /// Another client for device codes: at Google, no client has both flows. None: the same client.
    pub device_client_id: Option<String>,
    /// The secret of that client.
    pub device_client_secret_file: Option<PathBuf>,
    /// As [`Provider::redirect_port`].
    pub redirect_port: u16,
    /// The trusted authorities. None: those of the system.
    pub ca_file: Option<PathBuf>,
    /// The URL of a proxy.
    pub proxy: Option<String>,
}

/// The provider, and the cluster's registration there.
#[derive(Debug)]
pub struct Provider {
    /// As the provider writes it in its tokens.
    pub issuer: String,
    /// The loopback port of the registered redirect URI. 0: any.
    pub redirect_port: u16,
    browser: Registration,
    device: Registration,
    client: Client,
    discovered: Mutex<Option<(Instant, Endpoints)>>,
}

/// The provider's metadata (OpenID Connect Discovery, 3).
#[derive(Clone, Debug, Deserialize)]
struct Endpoints {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    device_authorization_endpoint: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

/// A login that waits for a person to enter a code on any device.
pub struct DeviceLogin {
    /// Redeems the login. It is secret.
    pub device_code: String,
    /// What the person enters or compares.
    pub user_code: String,
    /// Where the person goes.
    pub verification_url: String,
    /// The pause between tries to redeem it.
    pub interval: Duration,
    /// How long the person has.
    pub expires_in: Duration,
}

/// What a person's command has received from the provider.
pub enum Grant<'a> {
    /// The code of a login in a browser.
    Code {
        /// The code.
        code: &'a str,
        /// PKCE's secret.
        verifier: &'a str,
        /// Where the code was sent.
        redirect_uri: &'a str,
        /// The nonce that the login must have begun with.
        nonce: &'a str,
    },
    /// [`DeviceLogin::device_code`].
    Device(&'a str),
}

/// What the provider says about a grant.
#[derive(Debug, PartialEq, Eq)]
pub enum Redeemed {
    /// The account with this subject has signed in.
    Account(String),
    /// The person has not confirmed the device code yet.
    Pending,
    /// The same, and the caller asks too often.
    SlowDown,
}

impl Provider {
    /// Checks the keys and reads the files. It does not use the network.
    pub fn open(home: &Path, config: Config) -> Result<Provider, ConfigError> {
        secure_url(&config.issuer).map_err(|problem| ConfigError::new("issuer", problem))?;
        if config.client_id.is_empty() {
            return Err(ConfigError::new("client_id", "client_id is empty"));
        }
        let proxy = config.proxy.as_deref().map(Url::parse).transpose();
        let proxy =
            proxy.map_err(|error| ConfigError::new("proxy", format!("proxy is not a URL: {error}")))?;
        let transport = Transport {
            ca_file: config.ca_file,
            ..Transport::default()
        };
        let setup = Setup {
            name: "login",
            files: &crate::files::Files::Folder(home.to_owned()),
            transport: &transport,
        };
        let open = |key, file: Option<PathBuf>| file.map(|file| setup.secret(key, &file)).transpose();
        let secret = open("client_secret_file", config.client_secret_file)?;
        let device_secret = open("device_client_secret_file", config.device_client_secret_file)?;
        let device = match (config.device_client_id, device_secret) {
            (None, None) => Registration::new(config.client_id.clone(), secret.clone()),
            (Some(id), secret) if !id.is_empty() => Registration::new(id, secret),
            _ => {
                return Err(ConfigError::new(
                    "device_client_id",
                    "give the id of the client for device codes",
                ));
            }
        };
        Ok(Provider {
            issuer: config.issuer,
            redirect_port: config.redirect_port,
            browser: Registration::new(config.client_id, secret),
            device,
            client: super::endpoint::client(&setup, proxy.as_ref(), None)?,
            discovered: Mutex::default(),
        })
    }

    /// Where a browser signs in, without the parameters that belong to one login.
    pub async fn authorization_url(&self) -> Result<String, CallError> {
        let mut url = secure_url(&self.endpoints().await?.authorization_endpoint).map_err(bad_answer)?;
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.browser.id)
            .append_pair("scope", "openid");
        Ok(url.into())
    }

    /// Begins a login with a device code.
    pub async fn begin_device_login(&self) -> Result<DeviceLogin, CallError> {
        let endpoints = self.endpoints().await?;
        let url = endpoints
            .device_authorization_endpoint
            .as_deref()
            .ok_or_else(|| {
                CallError::failed(
                    codes::UNSUPPORTED,
                    "it has no device codes: sign in with a browser",
                )
            })?;
        let (mut form, mut code_suffix) = (vec![("scope", "openid")], String::new());
        let answer = match self.device.post(&self.client, &endpoints, url, &form).await {
            // RFC 8628 has no PKCE, but Keycloak demands it in all flows of a client that has it on.
            Err(error) if error.message.contains("code_challenge") => {
                let verifier = BASE64_URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>());
                let challenge = BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(&verifier));
                form.extend([
                    ("code_challenge", challenge.as_str()),
                    ("code_challenge_method", "S256"),
                ]);
                code_suffix = format!("{VERIFIER_MARK}{verifier}");
                self.device.post(&self.client, &endpoints, url, &form).await?
            }
            answer => answer?,
        };
        let text = |names: &[&str]| {
            let found = names.iter().find_map(|name| answer[*name].as_str());
            found
                .map(str::to_owned)
                .ok_or_else(|| bad_answer(format!("its answer has no {}", names[0])))
        };
        // Some providers send numbers as text.
        let seconds = |name: &str| {
            answer[name]
                .as_u64()
                .or_else(|| answer[name].as_str()?.parse().ok())
        };
        let expires_in = seconds("expires_in").ok_or_else(|| bad_answer("its answer has no expires_in"))?;
        Ok(DeviceLogin {
            device_code: text(&["device_code"])? + &code_suffix,
            user_code: text(&["user_code"])?,
            // Google has its own name for it.
            verification_url: text(&["verification_uri", "verification_url"])?,
            interval: Duration::from_secs(seconds("interval").unwrap_or(POLL_SECONDS_DEFAULT)),
            expires_in: Duration::from_secs(expires_in),
        })
    }

    /// Asks the provider who has signed in. `now_ms` is the date in Unix milliseconds.
    pub async fn redeem(&self, grant: Grant<'_>, now_ms: u64) -> Result<Redeemed, CallError> {
        let endpoints = self.endpoints().await?;
        let (registration, form, nonce) = match grant {
            Grant::Code {
                code,
                verifier,
                redirect_uri,
                nonce,
            } => {
                let form = vec![
                    ("grant_type", "authorization_code"),
                    ("code", code),
                    ("code_verifier", verifier),
                    ("redirect_uri", redirect_uri),
                ];
                (&self.browser, form, Some(nonce))
            }
            Grant::Device(code) => {
                let grant_type = "urn:ietf:params:oauth:grant-type:device_code";
                let mut form = vec![("grant_type", grant_type)];
                form.extend(
                    ["device_code", "code_verifier"]
                        .into_iter()
                        .zip(code.split(VERIFIER_MARK)),
                );
                (&self.device, form, None)
            }
        };
        let answer = match registration
            .post(&self.client, &endpoints, &endpoints.token_endpoint, &form)
            .await
        {
            Err(error) if error.code == PENDING => return Ok(Redeemed::Pending),
            Err(error) if error.code == SLOW_DOWN => return Ok(Redeemed::SlowDown),
            answer => answer?,
        };
        let token = answer["id_token"].as_str();
        let token = token
            .ok_or_else(|| bad_answer("it sent no ID token: allow the scope `openid` for the client"))?;
        let expected = id_token::Expected {
            issuer: &self.issuer,
            client_id: &registration.id,
            nonce,
            now_ms,
        };
        id_token::subject(token, expected)
            .map(Redeemed::Account)
            .map_err(|why| CallError::failed(codes::UNAUTHORIZED, format!("its ID token is refused: {why}")))
    }

    async fn endpoints(&self) -> Result<Endpoints, CallError> {
        let known = self.discovered.lock().clone();
        if let Some((_, endpoints)) = known.filter(|(at, _)| at.elapsed() < DISCOVERY_KEPT) {
            return Ok(endpoints);
        }
        let url = format!(
            "{}/.well-known/openid-configuration",
            self.issuer.trim_end_matches('/')
        );
        let endpoints: Endpoints = send(self.client.get(&url)).await.map_err(|error| CallError {
            message: format!("{url}: {error}"),
            ..error
        })?;
        if endpoints.issuer != self.issuer {
            // Entra ID's `common` and `organizations` stand for any tenant.
            let own = endpoints.issuer.replace("{tenantid}", "YOUR-TENANT-ID");
            return Err(bad_answer(format!(
                "it calls itself {own:.200}: write that as `issuer` in [login]"
            )));
        }
        *self.discovered.lock() = Some((Instant::now(), endpoints.clone()));
        Ok(endpoints)
    }
}

/// The errors of RFC 8628 that mean "not yet".
const PENDING: &str = "authorization_pending";
const SLOW_DOWN: &str = "slow_down";

/// The JSON of a good answer. Providers differ in the status of an OAuth error, so the body decides.
async fn send<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, CallError> {
    let request = request.header(ACCEPT, "application/json").timeout(CONNECT_MAX);
    let response = request.send().await.map_err(|error| no_response(error, true))?;
    let bad_status = (!response.status().is_success()).then(|| status_error(&response, true));
    let body = read_body(response, PROVIDER_ANSWER_BYTES_MAX, true).await?;
    let answer: Value = serde_json::from_slice(&body).unwrap_or_default();
    match (answer["error"].as_str(), bad_status) {
        (Some(error @ (PENDING | SLOW_DOWN)), _) => Err(CallError::failed(error, error)),
        (Some(error), _) => {
            let why = answer["error_description"].as_str().unwrap_or("no reason given");
            Err(CallError::failed(
                codes::UNAUTHORIZED,
                format!("it answers {error:.80} ({why:.300})"),
            ))
        }
        (None, Some(error)) => Err(error),
        (None, None) => serde_json::from_value(answer)
            .map_err(|error| bad_answer(format!("its answer is not that of an OpenID provider: {error}"))),
    }
}

/// Only TLS authenticates the provider, so no setting allows plain HTTP to another machine.
fn secure_url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).map_err(|error| format!("{text:.200} is not a URL: {error}"))?;
    match url.scheme() {
        "https" => Ok(url),
        "http" if url.host_str().is_some_and(is_loopback) => Ok(url),
        _ => Err(format!("{text:.200} must begin with https://")),
    }
}

fn bad_answer(problem: impl Into<String>) -> CallError {
    CallError::failed(codes::BAD_ANSWER, problem)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn provider_names_the_key_that_is_wrong() {
        for (issuer, client_id, secret, key) in [
            ("http://idp.test", "c", None, "issuer"),
            ("idp.test", "c", None, "issuer"),
            ("https://idp.test", "", None, "client_id"),
            ("https://idp.test", "c", Some("x"), "client_secret_file"),
        ] {
            let config = Config {
                issuer: issuer.to_owned(),
                client_id: client_id.to_owned(),
                client_secret_file: secret.map(PathBuf::from),
                ..Config::default()
            };
            let error = Provider::open(Path::new("/nonexistent"), config).unwrap_err();
            assert_eq!(error.key, key, "{error}");
        }
    }
}
