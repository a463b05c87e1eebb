//! One call of an action, as a state machine without IO.

mod cursor;
mod driver;
mod failure;
mod records;
mod request;
mod response;

use std::collections::BTreeMap;

use expr::document::drop_nulls;
use expr::eval::{Scope, Shared};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use url::Url;

use crate::contract::Effect;
use crate::definition::{Action, Exchange, Integration, Repeat, Work};
use crate::upload::Upload;
use cursor::Cursor;
pub use driver::{Context, Input, Mapper, Next};
pub use failure::Failure;
use failure::Redactor;
use request::NextPage;
pub use request::Request;
pub(crate) use request::{as_text, is_plain_path};
use response::{Decoded, Verdict};
pub use response::{RESPONSE_BYTES_MAX, Response};

/// The name of the result of `login` in `secrets`.
pub(crate) const SESSION: &str = "session";
/// The requests of one call.
const CALL_REQUESTS_MAX: u32 = 50_000;
/// The results of all steps of one call, as JSON.
const CALL_RESULTS_BYTES_MAX: usize = 32 << 20;

/// A call in progress.
pub struct Call<'a> {
    integration: &'a Integration,
    action: &'a Action,
    url: Url,
    api_urls: BTreeMap<String, Url>,
    key: String,
    mapper: Mapper,
    /// The evidence that its parameters name. An answer must not be able to choose another file for a request.
    artifacts: Vec<String>,
    /// All names but `secrets` and `response`.
    scope: Scope<'static>,
    secrets: Shared,
    /// Of the secrets that the connection gives, so that a file can do without an optional one.
    secret_names: Vec<String>,
    redactor: Redactor,
    /// The results of the steps before `position`.
    results: Shared,
    results_bytes: usize,
    position: usize,
    /// The step at `position`, while it waits for a response or a pause.
    cursor: Option<Cursor<'a>>,
    session: Session,
    requests: u32,
    /// Whether a request may have changed the other system.
    has_changed: bool,
    /// The outcome, while the logout is under way.
    outcome: Option<Result<Value, Failure>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Session {
    Closed,
    Fresh,
    /// The server has accepted it, so a later 401 means that it expired.
    Used,
}

impl<'a> Call<'a> {
    /// Prepares a call. [`Input::Resume`] starts it.
    ///
    /// # Errors
    /// The integration lacks the action, or the connection does not fit the integration.
    pub fn new(
        integration: &'a Integration,
        action: &str,
        parameters: &Value,
        context: Context,
    ) -> Result<Call<'a>, Failure> {
        let Context {
            url,
            api_urls,
            mut settings,
            secrets,
            key,
            mapper,
        } = context;
        let action = integration.action(action).ok_or_else(|| {
            let provided = integration.actions().collect::<Vec<_>>().join(", ");
            Failure::new(
                "unsupported",
                format!(
                    "`{}` does not provide `{action}`, only {provided}",
                    integration.name
                ),
            )
        })?;
        let misconfigured = |why| Failure::new("no_connection", why);
        let url = Url::parse(&url)
            .map_err(|why| misconfigured(format!("the connection's URL is invalid: {why}")))?;
        let secret_names: Vec<&str> = secrets.keys().map(String::as_str).collect();
        integration
            .check_settings(&settings, &secret_names)
            .map_err(misconfigured)?;
        for setting in integration.settings.iter().filter(|setting| !setting.is_secret) {
            settings
                .entry(&setting.name)
                .or_insert_with(|| setting.default.clone().unwrap_or_default());
        }
        let mut redactor = Redactor::default();
        secrets.values().for_each(|secret| redactor.add(secret));
        redactor.add_url(&url);
        let results = Shared::map([]);
        let mut scope = Scope::new();
        let mut parameters = parameters.clone();
        for (name, schema) in action.contract.parameters["properties"]
            .as_object()
            .into_iter()
            .flatten()
        {
            if let (Some(given), Some(default)) = (parameters.as_object_mut(), schema.get("default")) {
                given.entry(name).or_insert_with(|| default.clone());
            }
        }
        let artifacts = catalogue::evidence_named_in(&action.contract.parameters, &parameters);
        scope.bind("with", &parameters);
        scope.bind("settings", &settings.into());
        scope.bind_shared("steps", &results);
        Ok(Call {
            integration,
            action,
            url,
            api_urls,
            key,
            mapper,
            artifacts: artifacts.into_iter().map(str::to_owned).collect(),
            scope,
            secret_names: secrets.keys().cloned().collect(),
            secrets: Shared::new(&json!(secrets)),
            redactor,
            results,
            results_bytes: 0,
            position: 0,
            cursor: None,
            session: Session::Closed,
            requests: 0,
            has_changed: false,
            outcome: None,
        })
    }

    /// Takes what happened, and says what to do next. `now_ms` is Unix time.
    ///
    /// # Errors
    /// The action failed. The call is over then, as it is after [`Next::Done`].
    pub fn advance(&mut self, input: Input, now_ms: u64) -> Result<Next, Failure> {
        // A failed logout does not change what the action did.
        if let Some(outcome) = &self.outcome {
            return outcome.clone().map(Next::Done);
        }
        let now = jiff::Timestamp::from_millisecond(now_ms as i64)
            .unwrap_or_default()
            .to_string();
        let origin = self.url.origin().ascii_serialization();
        self.scope.bind(
            "call",
            &json!({"key": self.key, "now": now, "now_ms": now_ms, "origin": origin, "secrets": self.secret_names}),
        );
        let received = self
            .receive(input, now_ms)
            .or_else(|failure| self.give_up_item(failure).map(|()| None));
        let next = received.and_then(|pause_ms| match pause_ms {
            Some(ms) => Ok(Next::Wait { ms }),
            None => self.proceed(now_ms),
        });
        let outcome = match next {
            Ok(Next::Done(output)) => Ok(output),
            Ok(next) => return Ok(next),
            Err(failure) => Err(self.explain(failure)),
        };
        let logout = self
            .integration
            .logout
            .as_ref()
            .filter(|_| self.session != Session::Closed);
        match logout.and_then(|logout| self.request(logout, &NextPage::default(), "logout").ok()) {
            Some(request) => {
                self.outcome = Some(outcome);
                Ok(Next::Send(request))
            }
            None => outcome.map(Next::Done),
        }
    }

    /// Runs steps until one needs a request.
    fn proceed(&mut self, now_ms: u64) -> Result<Next, Failure> {
        while let Some(step) = self.action.steps.get(self.position) {
            if self.cursor.is_none() {
                self.cursor = Cursor::begin(step, &self.scope)?;
            }
            let Some(mut cursor) = self.cursor.take_if(|cursor| cursor.item().is_some()) else {
                let result = self.cursor.take().map_or(Value::Null, Cursor::into_result);
                self.results = self.results.clone().with(&step.name, Shared::new(&result));
                self.scope.bind_shared("steps", &self.results);
                self.position += 1;
                continue;
            };
            if let (Some(foreach), Some(item)) = (&step.foreach, cursor.item()) {
                self.scope.bind(&foreach.variable, item);
            }
            match &step.work {
                Work::Compute(template) => {
                    let result = self.scope.render(template)?;
                    count_result(&mut self.results_bytes, &result)?;
                    self.cursor.insert(cursor).finish_item(result);
                }
                Work::Fail(raise) => {
                    self.has_changed = false;
                    return Err(
                        Failure::new(&raise.code, "its condition holds").described_by(raise, &self.scope)
                    );
                }
                Work::Exchange(exchange) => {
                    let progress = &mut cursor.progress;
                    progress.started_at_ms.get_or_insert(now_ms);
                    progress.sent += 1;
                    // The item's position would not do: a repeated call may find a shorter list.
                    let identity = json!([step.name, cursor.item(), cursor.progress.sent]).to_string();
                    let request = match self.pending_login() {
                        Some(login) => self.request(login, &NextPage::default(), &identity),
                        None => self.request(exchange, &cursor.progress.next_page, &identity),
                    };
                    let polls = cursor.progress.polls;
                    self.cursor = Some(cursor);
                    return request.map(|request| Next::Send(Request { polls, ..request }));
                }
            }
        }
        self.output().map(Next::Done)
    }

    /// `identity` distinguishes the request from the others of the call.
    fn request(&mut self, exchange: &Exchange, page: &NextPage, identity: &str) -> Result<Request, Failure> {
        self.requests += 1;
        if self.requests > CALL_REQUESTS_MAX {
            return Err(Failure::new(
                "too_large",
                format!("the action needs more than {CALL_REQUESTS_MAX} requests; ask for less"),
            ));
        }
        let mut scope = self.scope.child();
        scope.bind_shared("secrets", &self.secrets);
        let headers = if self.pending_login().is_some() {
            &[][..]
        } else {
            &self.integration.headers
        };
        let url = exchange
            .api
            .as_ref()
            .and_then(|api| self.api_urls.get(api))
            .unwrap_or(&self.url);
        let request = exchange.render(url, headers, page, &scope)?;
        let is_given = |sha256: &str| self.artifacts.iter().any(|given| given == sha256);
        if !request.upload.iter().flat_map(Upload::artifacts).all(is_given) {
            return Err(Failure::new(
                "parameters",
                "a request can carry only files that the action got in a parameter of the type `artifact`",
            ));
        }
        Ok(Request {
            key: format!("{}/{}", self.key, hex::encode(&Sha256::digest(identity)[..8])),
            ..request
        })
    }

    /// Takes the outcome of the last request. Returns the pause before the next one, if any.
    fn receive(&mut self, input: Input, now_ms: u64) -> Result<Option<u64>, Failure> {
        let login = self.pending_login();
        let Some(cursor) = &mut self.cursor else {
            return Ok(None);
        };
        let Work::Exchange(own) = &cursor.step.work else {
            return Ok(None);
        };
        let exchange = login.unwrap_or(own);
        let response = match input {
            Input::Resume => return Ok(None),
            Input::Response(response) => response,
            Input::NoResponse {
                code,
                message,
                may_have_arrived,
            } => {
                let is_effect_unknown = may_have_arrived && !exchange.only_reads;
                return self.recover(
                    own,
                    Failure {
                        is_effect_unknown,
                        ..Failure::new(&code, message)
                    },
                    now_ms,
                );
            }
        };
        let response = Decoded::new(&response, exchange.answer, now_ms);
        let mut scope = self.scope.child();
        scope.bind_shared("response", &response.variable());
        let verdict = response.judge(self.integration, exchange, &scope);
        self.has_changed |= !exchange.only_reads && matches!(verdict, Ok(Verdict::Success) | Err(_));
        match verdict? {
            Verdict::Success | Verdict::Accepted => {}
            Verdict::ActionFailed(failure) if login.is_none() && !failure.is_transient() => {
                // The rule cannot speak for the step's other items.
                self.has_changed &= cursor.is_under_way() || cursor.can_spare_item();
                return Err(failure);
            }
            Verdict::ActionFailed(failure) | Verdict::RequestFailed(failure) => {
                return self.recover(own, failure, now_ms);
            }
        }
        if login.is_some() {
            let session = response.into_result(exchange, &scope)?;
            return self.open_session(&session).map(|()| None);
        }
        cursor.progress.retries = 0;
        if self.session == Session::Fresh {
            self.session = Session::Used;
        }
        if let Some(Repeat::Poll(poll)) = &exchange.repeat
            && !scope.test(&poll.until)?
        {
            // The job may still take effect, even if an earlier leader started it.
            self.has_changed = true;
            cursor.progress.polls += 1;
            let pause_ms = cursor
                .progress
                .poll_pause_ms(poll, response.retry_after_ms(), now_ms);
            let timeout = values::format_duration(poll.timeout_ms);
            return pause_ms
                .map(Some)
                .ok_or_else(|| Failure::new("timeout", format!("the job has not ended within {timeout}")));
        }
        scope.bind("pages", &json!({"count": cursor.progress.pages + 1}));
        let result = match &exchange.records {
            Some(records) => records.read(exchange.result.as_ref(), &self.mapper, &scope, now_ms)?,
            None => response.into_result(exchange, &scope)?,
        };
        count_result(&mut self.results_bytes, &result)?;
        if let Some(Repeat::Pages(pages)) = &exchange.repeat {
            return cursor.add_page(pages, result, &mut scope);
        }
        cursor.finish_item(result);
        Ok(None)
    }

    /// Repeats a failed request if giving up would lose work. Otherwise the playbook's `retry` decides.
    fn recover(
        &mut self,
        exchange: &Exchange,
        failure: Failure,
        now_ms: u64,
    ) -> Result<Option<u64>, Failure> {
        if failure.code == "unauthorized" && self.session == Session::Used {
            self.session = Session::Closed;
            return Ok(None);
        }
        // After a 500, nobody knows how far a write came.
        let is_safe = failure.is_transient() && (exchange.only_reads || failure.code != "unavailable");
        let cursor = self.cursor.as_mut().filter(|_| is_safe);
        let pause_ms = cursor.and_then(|cursor| match &exchange.repeat {
            Some(Repeat::Poll(poll)) => cursor
                .progress
                .poll_pause_ms(poll, failure.retry_after_ms, now_ms),
            _ if self.has_changed || cursor.is_under_way() || cursor.can_spare_item() => {
                cursor.progress.retry_pause_ms(failure.retry_after_ms)
            }
            // A step that pauses between its pages expects to be throttled, also by the requests of earlier steps.
            Some(Repeat::Pages(pages)) if pages.after.is_some() && failure.code == "rate_limited" => {
                cursor.progress.retry_pause_ms(failure.retry_after_ms)
            }
            _ => None,
        });
        pause_ms.map(Some).ok_or(failure)
    }

    /// Records the failure as the result of the current item, if its step has `failed_item`. Otherwise it is the error.
    fn give_up_item(&mut self, failure: Failure) -> Result<(), Failure> {
        let is_of_item = self.pending_login().is_none();
        let cursor = self
            .cursor
            .as_mut()
            .filter(|cursor| is_of_item && cursor.can_spare_item());
        let Some((template, cursor)) =
            cursor.and_then(|cursor| Some((cursor.step.failed_item.as_ref()?, cursor)))
        else {
            return Err(failure);
        };
        self.has_changed |= failure.is_effect_unknown;
        let mut scope = self.scope.child();
        scope.bind(
            "error",
            &json!({"code": failure.code, "unknown": failure.is_effect_unknown}),
        );
        let result = scope.render(template)?;
        count_result(&mut self.results_bytes, &result)?;
        cursor.finish_failed_item(result, &failure);
        Ok(())
    }

    fn pending_login(&self) -> Option<&'a Exchange> {
        self.integration
            .login
            .as_deref()
            .filter(|_| self.session == Session::Closed)
    }

    fn open_session(&mut self, session: &Value) -> Result<(), Failure> {
        let session = session.as_str().filter(|text| !text.is_empty());
        let session = session.ok_or_else(|| Failure::bad_answer("its `result` is empty or not text"))?;
        self.redactor.add(session);
        self.secrets = self.secrets.clone().with(SESSION, Shared::text(session));
        self.session = Session::Fresh;
        Ok(())
    }

    fn output(&self) -> Result<Value, Failure> {
        let contract = &self.action.contract;
        let mut output = self
            .action
            .output
            .as_ref()
            .map_or(Ok(json!({})), |output| self.scope.render(output))?;
        drop_nulls(&mut output);
        if let Some(fields) = output.as_object_mut() {
            for (name, default) in &contract.output_defaults {
                fields.entry(name).or_insert_with(|| default.clone());
            }
        }
        self.redactor.output(&mut output);
        contract.check_output(&output).map_err(Failure::bad_answer)?;
        Ok(output)
    }

    /// Says where the call failed, and whether it may have had an effect.
    fn explain(&self, failure: Failure) -> Failure {
        let place = match self.action.steps.get(self.position) {
            Some(_) if self.pending_login().is_some() && self.cursor.is_some() => "login".to_owned(),
            Some(step) => format!("step `{}`", step.name),
            None => "output".to_owned(),
        };
        let may_have_changed = failure.is_effect_unknown || self.has_changed;
        Failure {
            message: format!(
                "{}, {place}: {}",
                self.integration.name,
                self.redactor.message(&failure.message)
            ),
            is_effect_unknown: may_have_changed && self.action.contract.effect == Effect::Changes,
            ..failure
        }
    }
}

fn count_result(total_bytes: &mut usize, result: &Value) -> Result<(), Failure> {
    *total_bytes += result.to_string().len();
    if *total_bytes > CALL_RESULTS_BYTES_MAX {
        let message = format!(
            "the results exceed {CALL_RESULTS_BYTES_MAX} bytes; ask for less, or keep less with `result`"
        );
        return Err(Failure::new("too_large", message));
    }
    Ok(())
}
