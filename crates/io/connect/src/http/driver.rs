//! Does the IO of an integration: sends the requests that it yields, and hands it the responses.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use integration::{Context, Failure, Input, Integration, Mapper, Next, PREFLIGHT, RESPONSE_BYTES_MAX};
use program::now_ms;
use serde_json::{Map, Value, json};

use super::endpoint::{Endpoint, IDEMPOTENCY_KEY, Session};
use super::files::{TRANSFER_BYTES_MAX, Transfer, not_kept};
use super::rate::Pace;
use super::response::{is_conclusive, read_body};
use super::{ACTION, Config, IntegrationConfig, off_the_runtime};
use crate::redact::hide_in;
use crate::{Call, CallError, ConfigError, Connector, ReadDeadline, SecretFile, Setup, codes};

/// What a call is assumed to cost. A question about a quiet account takes at most so many requests at the library's providers.
const REQUESTS_PER_CALL: u64 = 12;

/// The configured part of a connection whose kind is an integration. It outlives versions of the integration.
pub(crate) struct Account {
    pub endpoint: Arc<Endpoint>,
    pub settings: Map<String, Value>,
    secrets: BTreeMap<String, SecretFile>,
    allows_http_call: bool,
    /// The integration's sources that are polled.
    pub alerts: Vec<String>,
    pub alerts_silent_after_ms: Option<u64>,
}

impl Account {
    pub(crate) fn new(
        endpoint: &Config,
        keys: &IntegrationConfig,
        setup: &Setup<'_>,
    ) -> Result<Account, ConfigError> {
        let mut secrets = BTreeMap::new();
        for (name, file) in &keys.secret_files {
            secrets.insert(name.clone(), setup.secret("secret_files", file)?);
        }
        Ok(Account {
            endpoint: Arc::new(Endpoint::new(endpoint, setup)?),
            settings: keys.settings.clone(),
            secrets,
            allows_http_call: keys.allow_http_call,
            alerts: keys.alerts.clone(),
            alerts_silent_after_ms: keys.alerts_silent_after.map(catalogue::Span::ms),
        })
    }

    /// The connector for a version of the integration, or why the settings do not fit that version.
    pub(crate) fn connector(
        self: &Arc<Self>,
        integration: Arc<Integration>,
        mapper: Mapper,
    ) -> Result<Arc<dyn Connector>, String> {
        let secret_names: Vec<_> = self.secrets.keys().map(String::as_str).collect();
        integration.check_settings(&self.settings, &secret_names)?;
        Ok(Arc::new(Driver {
            account: self.clone(),
            integration,
            mapper,
        }))
    }
}

struct Driver {
    account: Arc<Account>,
    integration: Arc<Integration>,
    mapper: Mapper,
}

#[async_trait]
impl Connector for Driver {
    fn provides(&self, action: &str) -> bool {
        match action {
            ACTION => self.account.allows_http_call,
            _ => self.integration.provides(action),
        }
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        if call.action == ACTION {
            return self.account.endpoint.call(call).await;
        }
        let mut session = self.account.endpoint.session()?;
        session.read_deadline = call.read_deadline;
        let result = self.drive(&mut session, call).await;
        hide_in(&session.redactor, result)
    }

    fn calls_per_day(&self, action: &str) -> Option<u64> {
        let default_rate = self.integration.calls_per_minute.and_then(NonZeroU32::new);
        let requests = self.account.endpoint.requests_per_day(default_rate);
        let of_connection = requests.map(|requests| requests.div_ceil(REQUESTS_PER_CALL));
        let of_provider = self.integration.calls_per_day(action).map(u64::from);
        of_connection.into_iter().chain(of_provider).min()
    }

    async fn preflight(&self) -> Result<String, CallError> {
        for source in &self.account.alerts {
            self.integration
                .alert_source(source)
                .map_err(|why| CallError::failed(codes::NO_CONNECTION, why))?;
        }
        if self.account.endpoint.test_path.is_some() {
            return self.account.endpoint.preflight().await;
        }
        if !self.integration.provides(PREFLIGHT) {
            let found = self.account.endpoint.preflight().await?;
            return Ok(format!("{found} (the integration has no preflight)"));
        }
        let key = format!("{PREFLIGHT}/{}", now_ms());
        let call = Call {
            action: PREFLIGHT,
            parameters: &json!({}),
            idempotency_key: &key,
            read_deadline: ReadDeadline::default(),
            evidence: None,
        };
        let output = self.call(&call).await?;
        Ok(output["detail"]
            .as_str()
            .unwrap_or("the integration's preflight succeeded")
            .to_owned())
    }
}

impl Driver {
    async fn drive(&self, session: &mut Session<'_>, call: &Call<'_>) -> Result<Value, CallError> {
        let mut secrets = BTreeMap::new();
        for (name, file) in &self.account.secrets {
            let secret = file.read()?.trim_matches(values::text::is_blank).to_owned();
            session.redactor.add(&secret);
            secrets.insert(name.clone(), secret);
        }
        let with_url = |api: &str| Some((api.to_owned(), self.account.endpoint.url_of(api)?));
        let context = Context {
            api_urls: self
                .integration
                .apis_of(call.action)
                .filter_map(with_url)
                .collect(),
            url: session.base.to_string(),
            settings: self.account.settings.clone(),
            secrets,
            key: call.idempotency_key.to_owned(),
            mapper: self.mapper.clone(),
        };
        let mut machine = integration::Call::new(&self.integration, call.action, call.parameters, context)
            .map_err(call_error)?;
        // The connection's own figure counts all requests together.
        let has_own_rate = session.calls_per_minute.is_some();
        let default_rate = self.integration.calls_per_minute.and_then(NonZeroU32::new);
        session.calls_per_minute = session.calls_per_minute.or(default_rate);
        let changes = self.integration.changes(call.action);
        let mut input = Input::Resume;
        // What the last exchange means for a retry.
        let (mut was_conclusive, mut retry_after) = (false, None);
        loop {
            let next = off_the_runtime(|| machine.advance(input, now_ms())).map_err(|failure| {
                let mut error = call_error(failure);
                error.is_conclusive &= was_conclusive;
                error.retry_after = error.retry_after.max(retry_after);
                error
            })?;
            if let Next::Send(request) = &next {
                session.pace = Pace {
                    api: request.api.clone().filter(|_| !has_own_rate),
                    polls: request.polls,
                };
                // A search still works while it is polled, so it keeps its turn.
                if changes && request.polls > 0 {
                    crate::report_polling();
                }
            }
            input = match next {
                Next::Done(output) => return Ok(output),
                Next::Wait { ms } => {
                    tokio::time::sleep(Duration::from_millis(ms)).await;
                    Input::Resume
                }
                Next::Send(request) => match exchange(session, request, call).await {
                    Ok(response) => {
                        (was_conclusive, retry_after) = (is_conclusive(response.status), None);
                        Input::Response(response)
                    }
                    Err(error) => {
                        (was_conclusive, retry_after) = (false, error.retry_after);
                        Input::NoResponse {
                            code: error.code,
                            message: error.message,
                            may_have_arrived: error.effect_unknown,
                        }
                    }
                },
            };
        }
    }
}

async fn exchange(
    session: &mut Session<'_>,
    request: integration::Request,
    call: &Call<'_>,
) -> Result<integration::Response, CallError> {
    let (Ok(method), Ok(url)) = (request.method.parse(), request.url.parse()) else {
        return Err(CallError::failed(
            codes::PARAMETERS,
            "the integration made an invalid method or URL",
        ));
    };
    (session.api, session.as_user) = (request.api, request.as_user);
    let mut builder = session.request(method, url);
    if !request
        .headers
        .iter()
        .any(|(name, _)| name.eq_ignore_ascii_case(IDEMPOTENCY_KEY))
    {
        builder = builder.header(IDEMPOTENCY_KEY, request.key);
    }
    for (name, value) in request.headers {
        // The integration may have logged in by itself.
        if name.eq_ignore_ascii_case("authorization") || name.eq_ignore_ascii_case("cookie") {
            session
                .redactor
                .add(value.split_once([' ', '=']).map_or(&value, |(_, token)| token));
        }
        builder = builder.header(name, value);
    }
    let transfer = if request.upload.is_some() || request.is_download {
        Some(Transfer::begin(call).await?)
    } else {
        None
    };
    let body = match (&transfer, &request.upload) {
        (Some(transfer), Some(upload)) => Some(call.read_deadline.limit(transfer.read(upload)).await?),
        _ => request.body,
    };
    match body.filter(|body| !body.is_empty()) {
        Some(body) => builder = builder.body(body),
        // Some servers answer 411 otherwise.
        None if matches!(request.method, "POST" | "PUT" | "PATCH") => {
            builder = builder.header("content-length", 0);
        }
        None => {}
    }
    let response = session.send(builder, request.only_reads).await?;
    let headers = response.headers().iter();
    let headers = headers.map(|(name, value)| {
        (
            name.to_string(),
            String::from_utf8_lossy(value.as_bytes()).into_owned(),
        )
    });
    let (status, headers) = (response.status(), headers.collect());
    let download = transfer
        .as_ref()
        .filter(|_| request.is_download && status.is_success());
    let bytes_max = download.map_or(RESPONSE_BYTES_MAX, |_| TRANSFER_BYTES_MAX);
    let deadline = session.read_deadline.only_if(request.only_reads);
    let mut body = deadline
        .limit(read_body(response, bytes_max, request.only_reads))
        .await?;
    if let Some(transfer) = download {
        let name = format!("{}/download", call.action);
        let stored = transfer.store(&name, body, &session.redactor).await;
        let (sha256, size_bytes) = stored.map_err(|error| not_kept(&error, request.only_reads))?;
        body = integration::Response::file_body(&sha256, size_bytes);
    }
    Ok(integration::Response {
        status: status.as_u16(),
        headers,
        body,
    })
}

fn call_error(failure: Failure) -> CallError {
    let error = match failure.is_effect_unknown {
        true => CallError::unknown(&failure.code, failure.message),
        false => CallError::failed(&failure.code, failure.message),
    };
    CallError {
        retry_after: failure.retry_after_ms.map(Duration::from_millis),
        ..error
    }
}
