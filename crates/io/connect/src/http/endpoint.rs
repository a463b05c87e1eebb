//! The HTTP client of one connection. Every request to the connection's URL passes [`Session::send`].

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use reqwest::header::HOST;
use reqwest::redirect::Policy;
use reqwest::{Client, Method, Proxy, Request, RequestBuilder, Response};
use tokio::time::Instant;
use url::Url;
use values::Redactor;

use super::auth::{Auth, Credential, basic};
use super::config::{Config, UrlRules};
use super::rate::{Pace, RateLimiter};
use super::response::no_response;
use super::socket::Socket;
use crate::{
    CONNECT_MAX, CallError, CloudScope, ConfigError, ReadDeadline, SecretFile, Setup, codes, error_chain,
};

pub(super) const IDEMPOTENCY_KEY: &str = "idempotency-key";
/// Shorter parts of a secret URL are taken for ordinary words, such as `services`.
const URL_TOKEN_LENGTH_MIN: usize = 16;
const HTTP_1: &str = "http/1.1";
const ALL_PROTOCOLS: [&str; 2] = ["h2", HTTP_1];

/// A URL with its client, credentials and rate limit. It is the connector of the kind `http`.
pub struct Endpoint {
    address: Address,
    /// See [`Endpoint::url_of`].
    api_urls: BTreeMap<String, Url>,
    has_url: bool,
    client: Client,
    /// Builds a client for WebSockets, which begin as HTTP/1.1.
    network: Network,
    auth: Auth,
    /// The proxy's user and password, which its error pages may echo.
    proxy_login: Option<(String, String)>,
    calls_per_minute: Option<NonZeroU32>,
    limiter: RateLimiter,
    /// What the test of the connection reads.
    pub(super) test_path: Option<String>,
}

enum Address {
    Public(Url),
    Secret(SecretFile, UrlRules),
}

/// The requests of one call.
pub(crate) struct Session<'a> {
    endpoint: &'a Endpoint,
    pub base: Url,
    pub redactor: Redactor,
    pub calls_per_minute: Option<NonZeroU32>,
    /// How the next request counts against that limit.
    pub(super) pace: Pace,
    /// The `api` and the `as_user` of the next request, if an integration makes it.
    pub(super) api: Option<String>,
    pub(super) as_user: Option<String>,
    pub read_deadline: ReadDeadline,
    has_sent: bool,
    /// Whether the last answer may have been about the request's token.
    is_token_rejected: bool,
}

impl Endpoint {
    pub(crate) fn new(config: &Config, setup: &Setup<'_>) -> Result<Endpoint, ConfigError> {
        let rules = config.url_rules(setup.transport)?;
        let proxy_login = match (&config.proxy_user, &config.proxy_password_file) {
            (Some(user), Some(file)) => {
                let key = "proxy_password_file";
                let password = setup.secret(key, file)?.read();
                Some((
                    user.clone(),
                    password.map_err(|error| ConfigError::new(key, error.message))?,
                ))
            }
            _ => None,
        };
        let network = Network::new(setup, rules.proxy.as_ref(), proxy_login.as_ref())?;
        let client = network.client(&ALL_PROTOCOLS)?;
        let api_urls = config
            .urls
            .iter()
            .map(|(api, url)| Ok((api.clone(), rules.parse("urls", url)?)));
        let api_urls = api_urls.collect::<Result<_, ConfigError>>()?;
        let of_aws = config
            .aws
            .as_ref()
            .map(|aws| aws.url_of(aws.service.as_deref().unwrap_or("sts")));
        let address = match &config.url_file {
            Some(file) => Address::Secret(setup.secret("url_file", file)?, rules),
            None => Address::Public(rules.parse("url", &config.url.clone().or(of_aws).unwrap_or_default())?),
        };
        address
            .url(&mut Redactor::default())
            .map_err(|error| ConfigError::new("url_file", error.message))?;
        Ok(Endpoint {
            address,
            api_urls,
            has_url: config.url.is_some() || config.url_file.is_some(),
            client,
            network,
            auth: Auth::new(config, setup)?,
            proxy_login,
            calls_per_minute: config.calls_per_minute,
            limiter: RateLimiter::new(config.calls_per_day),
            test_path: config.test_path.clone(),
        })
    }

    /// The URL for an integration's requests with this `api`. None: it is the connection's `url`.
    pub(super) fn url_of(&self, api: &str) -> Option<Url> {
        self.api_urls.get(api).cloned().or_else(|| match &self.auth {
            Auth::Aws(aws) if !self.has_url => aws.config.url_of(api).parse().ok(),
            _ => None,
        })
    }

    /// The requests that fit into a day. `default_rate` is the integration's `calls_per_minute`.
    pub(super) fn requests_per_day(&self, default_rate: Option<NonZeroU32>) -> Option<u64> {
        self.limiter
            .requests_per_day(self.calls_per_minute.or(default_rate))
    }

    pub(crate) async fn cloud_scope(&self) -> Result<Option<CloudScope>, CallError> {
        match &self.auth {
            Auth::Aws(aws) => aws.scope(&self.client, self.session()?.redactor).await.map(Some),
            _ => Ok(None),
        }
    }

    /// Opens the socket at an address that the connection's service has named.
    pub(crate) async fn open_socket(&self, address: &str) -> Result<Socket, CallError> {
        let client = self.network.client(&[HTTP_1]);
        let client = client.map_err(|error| CallError::failed(codes::INTERNAL, error.problem))?;
        let base = self.session()?.base;
        Socket::open(&client, &base, address).await
    }

    pub(crate) fn session(&self) -> Result<Session<'_>, CallError> {
        let mut redactor = Redactor::default();
        if let Some((user, password)) = &self.proxy_login {
            basic(user, password, &mut redactor);
        }
        Ok(Session {
            endpoint: self,
            base: self.address.url(&mut redactor)?,
            redactor,
            calls_per_minute: self.calls_per_minute,
            pace: Pace::default(),
            api: None,
            as_user: None,
            read_deadline: ReadDeadline::default(),
            has_sent: false,
            is_token_rejected: false,
        })
    }
}

impl Address {
    fn url(&self, redactor: &mut Redactor) -> Result<Url, CallError> {
        let (file, rules) = match self {
            Address::Public(url) => return Ok(url.clone()),
            Address::Secret(file, rules) => (file, rules),
        };
        let url = rules
            .parse("url_file", &file.read_token()?)
            .map_err(|error| CallError::failed(codes::NO_SECRET, error.problem))?;
        redactor.add(url.path());
        redactor.add(url.query().unwrap_or_default());
        let parts = url
            .path()
            .split('/')
            .map(std::borrow::Cow::from)
            .chain(url.query_pairs().map(|(_, value)| value));
        for part in parts {
            if part.len() >= URL_TOKEN_LENGTH_MIN {
                redactor.add(&part);
            }
        }
        Ok(url)
    }
}

impl Session<'_> {
    pub(crate) fn request(&self, method: Method, url: Url) -> RequestBuilder {
        self.endpoint.client.request(method, url)
    }

    /// Sends a request with the connection's credentials, and waits for the head of the response. `is_harmless`: it
    /// does not matter whether the server acts on it.
    pub(crate) async fn send(
        &mut self,
        request: RequestBuilder,
        is_harmless: bool,
    ) -> Result<Response, CallError> {
        let request = request
            .build()
            .map_err(|error| CallError::failed(codes::PARAMETERS, error_chain(&error.without_url())))?;
        let of_api = self.api.as_ref().and_then(|api| self.endpoint.url_of(api));
        // Behind a shared front end, `Host` selects another server too.
        if request.url().origin() != of_api.as_ref().unwrap_or(&self.base).origin()
            || request.headers().contains_key(HOST)
        {
            return Err(CallError::failed(
                codes::REFUSED,
                "the request was not sent, because it leaves the origin of the connection's URL",
            ));
        }
        let spare = matches!(self.endpoint.auth, Auth::ClientCredentials(_) | Auth::Jwt(_))
            .then(|| request.try_clone())
            .flatten();
        let response = self.send_once(request, is_harmless).await?;
        match spare {
            // The token may have expired or been revoked. The server did nothing, so one repeat with a new token is safe.
            Some(request) if self.is_token_rejected => self.send_once(request, is_harmless).await,
            _ => Ok(response),
        }
    }

    async fn send_once(&mut self, mut request: Request, is_harmless: bool) -> Result<Response, CallError> {
        let Endpoint {
            client,
            auth,
            limiter,
            ..
        } = self.endpoint;
        let deadline = self.read_deadline;
        deadline
            .limit(limiter.admit(self.calls_per_minute, &self.pace, self.has_sent))
            .await?;
        let began = Instant::now();
        let credentials = deadline
            .limit(Box::pin(auth.header(
                client,
                self.as_user.as_deref(),
                &mut self.redactor,
            )))
            .await?;
        if let Some(Credential { name, value, .. }) = &credentials {
            request.headers_mut().entry(name).or_insert_with(|| value.clone());
        }
        if let Auth::Aws(aws) = auth {
            deadline
                .limit(Box::pin(aws.sign(
                    client,
                    &mut request,
                    self.api.as_deref(),
                    &mut self.redactor,
                )))
                .await?;
        }
        self.has_sent = true;
        let sending = async {
            client
                .execute(request)
                .await
                .map_err(|error| no_response(error, is_harmless))
        };
        let response = deadline.only_if(is_harmless).limit(sending).await?;
        let token = credentials.and_then(|credential| credential.token);
        let rejected = token.filter(|token| token.is_rejected_by(response.status(), began));
        self.is_token_rejected = rejected.is_some();
        if let Some(token) = rejected {
            auth.forget(&token, self.as_user.as_deref()).await;
        }
        if let (401 | 403, Auth::Aws(aws)) = (response.status().as_u16(), auth) {
            aws.forget().await;
        }
        Ok(response)
    }
}

/// A client like that of the endpoint, without its certificate.
pub(super) fn anonymous_client(
    endpoint: &Endpoint,
    setup: &Setup<'_>,
    proxy: Option<&Url>,
) -> Result<Client, ConfigError> {
    let transport = &crate::Transport {
        cert_file: None,
        key_file: None,
        ..setup.transport.clone()
    };
    client(
        &Setup { transport, ..*setup },
        proxy,
        endpoint.proxy_login.as_ref(),
    )
}

pub(super) fn client(
    setup: &Setup<'_>,
    proxy: Option<&Url>,
    proxy_login: Option<&(String, String)>,
) -> Result<Client, ConfigError> {
    Network::new(setup, proxy, proxy_login)?.client(&ALL_PROTOCOLS)
}

/// How a connection reaches its server.
struct Network {
    tls: rustls::ClientConfig,
    proxy: Option<Proxy>,
}

impl Network {
    fn new(
        setup: &Setup<'_>,
        proxy: Option<&Url>,
        proxy_login: Option<&(String, String)>,
    ) -> Result<Network, ConfigError> {
        let tls = rustls::ClientConfig::clone(&setup.tls()?.config());
        let proxy = proxy.map(|url| Proxy::all(url.clone())).transpose();
        let mut proxy = proxy.map_err(|error| ConfigError::new("proxy", error_chain(&error)))?;
        if let Some((user, password)) = proxy_login {
            proxy = proxy.map(|proxy| proxy.basic_auth(user, password));
        }
        Ok(Network { tls, proxy })
    }

    fn client(&self, protocols: &[&str]) -> Result<Client, ConfigError> {
        let mut tls = self.tls.clone();
        tls.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
        let mut builder = Client::builder()
            .tls_backend_preconfigured(tls)
            .redirect(Policy::none())
            .no_proxy()
            .connect_timeout(CONNECT_MAX)
            .user_agent(concat!("cordon/", env!("CARGO_PKG_VERSION")));
        if let Some(proxy) = &self.proxy {
            builder = builder.proxy(proxy.clone());
        }
        builder
            .build()
            .map_err(|error| ConfigError::new("url", error_chain(&error)))
    }
}
