//! Runs the example exchanges of an integration as tests, in virtual time.

use std::collections::BTreeMap;

use expr::Template;
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use crate::call::{Call, Context, Failure, Input, Mapper, Next, Request, Response};
use crate::definition::Integration;

const URL: &str = "https://api.example";
/// 2026-01-01T00:00:00Z.
const NOW_MS: u64 = 1_767_225_600_000;

#[derive(Debug)]
pub(crate) struct Example {
    pub name: String,
    pub action: String,
    pub parameters: Value,
    pub settings: Map<String, Value>,
    pub secrets: BTreeMap<String, String>,
    pub now_ms: Option<u64>,
    pub exchanges: Vec<ExpectedExchange>,
    pub expected: Expected,
}

#[derive(Debug)]
pub(crate) struct ExpectedExchange {
    /// The parts of the request that are compared.
    pub request: Value,
    /// None: the response is lost.
    pub response: Option<Response>,
}

#[derive(Debug)]
pub(crate) enum Expected {
    Output(Value),
    Error {
        code: String,
        message: Option<String>,
        retry_after_ms: Option<u64>,
        is_effect_unknown: bool,
    },
}

/// How one example ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExampleResult {
    /// The example's name.
    pub name: String,
    /// The first difference from the example. None: it passed.
    pub failure: Option<String>,
}

impl Integration {
    /// Runs all examples.
    pub fn test(&self, mapper: &Mapper) -> Vec<ExampleResult> {
        let run = |example: &Example| ExampleResult {
            name: example.name.clone(),
            failure: example
                .play(self, mapper)
                .and_then(|end| example.expected.check(&end))
                .err(),
        };
        self.examples.iter().map(run).collect()
    }

    /// What a rollback of the actions would get wrong.
    pub fn rollback_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for action in &self.actions {
            let name = &action.contract.name;
            let Some(declared) = catalogue::find(name) else {
                continue;
            };
            if let Some(inverse) = declared.inverse.filter(|inverse| !self.provides(inverse)) {
                warnings.push(format!("`{name}` cannot be rolled back without `{inverse}`"));
            }
            let lacks = |field: &&str| match &action.output {
                Some(Template::Map(fields)) => !fields.contains_key(*field),
                Some(Template::Literal(output)) => output.get(*field).is_none(),
                _ => false,
            };
            if let Some(field) = declared.found_already_done().filter(lacks) {
                warnings.push(format!(
                    "without `{field}` in the output of `{name}`, a rollback also undoes what others did before"
                ));
            }
        }
        let blind = self
            .declared
            .iter()
            .filter(|declared| declared.inverse.is_some() && declared.already_done.is_none());
        warnings.extend(blind.map(|declared| {
            format!(
                "without `already_done`, a rollback of `{}` also undoes what others did before",
                declared.name
            )
        }));
        warnings
    }

    /// The actions that no example carries out successfully.
    pub fn untested_actions(&self) -> Vec<&str> {
        let successes = || {
            self.examples
                .iter()
                .filter(|example| matches!(example.expected, Expected::Output(_)))
        };
        let names = self.actions.iter().map(|action| action.contract.name.as_str());
        names
            .filter(|name| successes().all(|example| example.action != *name))
            .collect()
    }
}

impl Example {
    /// Starts the example's call, and returns it with its time.
    pub fn start<'a>(
        &self,
        integration: &'a Integration,
        mapper: &Mapper,
    ) -> Result<(Call<'a>, u64), String> {
        if let Some(action) = integration.action(&self.action) {
            action.contract.check_parameters(&self.parameters)?;
        }
        let mut secrets = self.secrets.clone();
        for secret in integration
            .settings
            .iter()
            .filter(|setting| setting.is_secret && setting.is_required)
        {
            secrets
                .entry(secret.name.clone())
                .or_insert_with(|| format!("<{}>", secret.name));
        }
        let context = Context {
            url: URL.to_owned(),
            api_urls: BTreeMap::new(),
            settings: self.settings.clone(),
            secrets,
            key: "example-key".to_owned(),
            mapper: mapper.clone(),
        };
        let call = Call::new(integration, &self.action, &self.parameters, context)
            .map_err(|failure| failure.message)?;
        Ok((call, self.now_ms.unwrap_or(NOW_MS)))
    }

    /// Returns how the call ended, or how its requests differ from the exchanges.
    fn play(&self, integration: &Integration, mapper: &Mapper) -> Result<Result<Value, Failure>, String> {
        let (mut call, mut now_ms) = self.start(integration, mapper)?;
        let (mut input, mut sent) = (Input::Resume, 0);
        let end = loop {
            input = match call.advance(input, now_ms) {
                Ok(Next::Send(request)) => {
                    sent += 1;
                    respond(self.exchanges.get(sent - 1), &request)
                        .map_err(|why| format!("exchange {sent}: {why}"))?
                }
                Ok(Next::Wait { ms }) => {
                    now_ms += ms;
                    Input::Resume
                }
                Ok(Next::Done(output)) => break Ok(output),
                Err(failure) => break Err(failure),
            };
        };
        if sent < self.exchanges.len() {
            return Err(format!(
                "exchange {} did not take place: {}",
                sent + 1,
                describe(&end)
            ));
        }
        Ok(end)
    }
}

impl Expected {
    fn check(&self, end: &Result<Value, Failure>) -> Result<(), String> {
        match (self, end) {
            (Expected::Output(expected), Ok(output)) => compare("output", expected, output),
            (Expected::Output(_), Err(_)) => Err(describe(end)),
            (
                Expected::Error {
                    code,
                    message,
                    retry_after_ms,
                    is_effect_unknown,
                },
                Err(failure),
            ) if *code == failure.code => {
                if let Some(part) = message.as_ref().filter(|part| !failure.message.contains(*part)) {
                    return Err(format!(
                        "the message {:?} does not contain {part:?}",
                        failure.message
                    ));
                }
                if retry_after_ms.is_some() {
                    let shown = |ms: Option<u64>| json!(ms.map(values::format_duration));
                    compare(
                        "error.retry_after",
                        &shown(*retry_after_ms),
                        &shown(failure.retry_after_ms),
                    )?;
                }
                compare(
                    "error.unknown",
                    &json!(is_effect_unknown),
                    &json!(failure.is_effect_unknown),
                )
            }
            (Expected::Error { code, .. }, _) => {
                Err(format!("expected the error `{code}`, but {}", describe(end)))
            }
        }
    }
}

fn describe(end: &Result<Value, Failure>) -> String {
    match end {
        Ok(output) => format!("the action succeeded with {output}"),
        Err(failure) => format!("the action failed with `{}`: {}", failure.code, failure.message),
    }
}

fn respond(exchange: Option<&ExpectedExchange>, request: &Request) -> Result<Input, String> {
    let target = request.url.strip_prefix(URL).unwrap_or(&request.url);
    let exchange =
        exchange.ok_or_else(|| format!("the example has no response for {} {target}", request.method))?;
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let body = match &request.upload {
        Some(upload) => upload.with_placeholders().into(),
        None => String::from_utf8_lossy(request.body.as_deref().unwrap_or_default()),
    };
    let parts = json!({
        "method": request.method,
        "path": path,
        "query": decode_pairs(query),
        "headers": request.headers.iter().cloned().collect::<BTreeMap<_, _>>(),
        "json": serde_json::from_str::<Value>(&body).ok(),
        "form": decode_pairs(&body),
        "body": body,
        "as_user": request.as_user,
    });
    compare("request", &exchange.request, &parts)?;
    Ok(match &exchange.response {
        Some(response) if request.is_download && (200..300).contains(&response.status) => {
            let sha256 = hex::encode(Sha256::digest(&response.body));
            Input::Response(Response {
                body: Response::file_body(&sha256, response.body.len()),
                ..response.clone()
            })
        }
        Some(response) => Input::Response(response.clone()),
        None => Input::NoResponse {
            code: if request.only_reads {
                "unreachable"
            } else {
                "answer_lost"
            }
            .to_owned(),
            message: "the response was lost".to_owned(),
            may_have_arrived: true,
        },
    })
}

/// A name that is repeated gives a list.
fn decode_pairs(encoded: &str) -> Value {
    let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let mut pairs = json!({});
    for (name, value) in encoded.split('&').filter_map(|pair| pair.split_once('=')) {
        match &mut pairs[decode(name)] {
            first @ Value::Null => *first = decode(value).into(),
            Value::Array(all) => all.push(decode(value).into()),
            first => *first = json!([first.take(), decode(value)]),
        }
    }
    pairs
}

/// Compares only the fields that `expected` names. Null stands for a missing field.
fn compare(path: &str, expected: &Value, found: &Value) -> Result<(), String> {
    match (expected, found) {
        (Value::Object(fields), Value::Object(_)) => fields
            .iter()
            .try_for_each(|(name, field)| compare(&format!("{path}.{name}"), field, &found[name])),
        (Value::Array(items), Value::Array(found)) if items.len() == found.len() => {
            (0..items.len()).try_for_each(|at| compare(&format!("{path}[{at}]"), &items[at], &found[at]))
        }
        _ if expected == found => Ok(()),
        (_, Value::Null) => Err(format!("`{path}` is missing, expected {expected}")),
        _ => Err(format!("`{path}` is {found}, expected {expected}")),
    }
}
