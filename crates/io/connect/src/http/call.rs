//! `http.call`: one request that a playbook spells out.

use catalogue::{Json, http};
use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

use super::endpoint::{Endpoint, IDEMPOTENCY_KEY};
use super::path::beneath;
use super::response::{header, status_error};
use crate::redact::hide_in;
use crate::{Call, CallError, codes, error_chain};

pub(super) const FORM: &str = "application/x-www-form-urlencoded";
/// How much of a response body is kept. With the other fields, it fits the limit on task output.
const KEPT_BYTES_MAX: usize = 48 << 10;
/// Reading a response stops at this size.
const BODY_BYTES_MAX: usize = 16 << 20;

type Parameters = http::Call;

/// Sends the request. Without an answer, only `GET` and `HEAD` are known to have changed nothing.
pub(super) async fn send(endpoint: &Endpoint, call: &Call<'_>) -> Result<Value, CallError> {
    let parameters: Parameters = call.parse()?;
    let method: Method = parameters
        .method
        .parse()
        .map_err(|_| CallError::failed(codes::PARAMETERS, "the HTTP method is not valid"))?;
    let is_harmless = method.is_safe();
    let mut session = endpoint.session()?;
    session.read_deadline = call.read_deadline;
    let request = session
        .request(method, beneath(&session.base, &parameters.path)?)
        .header(IDEMPOTENCY_KEY, call.idempotency_key)
        .query(&pairs(&parameters.query));
    // `null` is a body too, which `parameters.json` cannot tell from none.
    let request = with_body(request, &parameters, call.parameters.get("json"))?;
    let response = session.send(request, is_harmless).await?;
    let is_accepted = match parameters.accept.as_slice() {
        [] => response.status().is_success(),
        statuses => statuses.contains(&response.status().as_u16()),
    };
    let error = (!is_accepted).then(|| status_error(&response, is_harmless));
    let deadline = call.read_deadline.only_if(is_harmless);
    let output = deadline
        .limit(read_output(response, is_harmless))
        .await?
        .to_json();
    hide_in(
        &session.redactor,
        match error {
            Some(error) => Err(error.with_output(output)),
            None => Ok(output),
        },
    )
}

fn with_body(
    mut request: RequestBuilder,
    parameters: &Parameters,
    json: Option<&Value>,
) -> Result<RequestBuilder, CallError> {
    if let Some(content_type) = &parameters.content_type {
        request = request.header(CONTENT_TYPE, content_type);
    }
    let is_form = parameters
        .content_type
        .as_deref()
        .is_some_and(|text| media_type(text) == FORM);
    Ok(match (json, &parameters.text) {
        (Some(Value::Object(fields)), _) if is_form => request.body(
            url::form_urlencoded::Serializer::new(String::new())
                .extend_pairs(pairs(fields))
                .finish(),
        ),
        (Some(_), _) if is_form => {
            return Err(CallError::failed(
                codes::PARAMETERS,
                "`json` must be a map to be sent as a form",
            ));
        }
        (Some(body), _) => request.json(body),
        (None, Some(body)) => request.body(body.clone()),
        (None, None) => request,
    })
}

/// The fields of a query or a form. Null is left out, and a list repeats its name.
fn pairs(fields: &Map<String, Value>) -> Vec<(&str, String)> {
    let mut pairs = Vec::new();
    for (name, value) in fields {
        let values = value
            .as_array()
            .map_or(std::slice::from_ref(value), Vec::as_slice);
        for value in values.iter().filter(|value| !value.is_null()) {
            pairs.push((
                name.as_str(),
                value.as_str().map_or_else(|| value.to_string(), str::to_owned),
            ));
        }
    }
    pairs
}

fn media_type(content_type: &str) -> String {
    content_type
        .split(';')
        .next()
        .unwrap_or_default()
        .trim()
        .to_ascii_lowercase()
}

/// Hashes the body and keeps its start.
async fn read_output(mut response: Response, is_harmless: bool) -> Result<http::Response, CallError> {
    let status = response.status().as_u16();
    let media = media_type(header(&response, CONTENT_TYPE).unwrap_or_default());
    let broken = |error: reqwest::Error| {
        CallError::lost(
            format!("{status}, then {}", error_chain(&error.without_url())),
            is_harmless,
        )
    };
    let (mut hash, mut kept, mut size) = (Sha256::new(), Vec::new(), 0);
    while size <= BODY_BYTES_MAX
        && let Some(chunk) = response.chunk().await.map_err(broken)?
    {
        size += chunk.len();
        hash.update(&chunk);
        kept.extend_from_slice(&chunk[..chunk.len().min(KEPT_BYTES_MAX - kept.len())]);
    }
    let mut output = http::Response {
        status,
        ..http::Response::default()
    };
    if size <= BODY_BYTES_MAX {
        output.sha256 = Some(hex::encode(hash.finalize()));
    }
    if size == 0 {
        return Ok(output);
    }
    if media == "application/json" || media.ends_with("+json") {
        match json_body(&kept, size > kept.len()) {
            Ok(value) => {
                output.json = Some(value);
                return Ok(output);
            }
            Err(error) => output.json_error = Some(values::first_bytes(&error, 256).into()),
        }
    }
    let decoded = values::text::decode(&kept).unwrap_or_else(|_| String::from_utf8_lossy(&kept));
    let text = truncate_for_output(&decoded);
    output.text = Some(text.into());
    if size > kept.len() || text.len() < decoded.len() {
        output.truncated = Some(true);
    }
    Ok(output)
}

fn json_body(body: &[u8], is_truncated: bool) -> Result<Value, String> {
    if is_truncated {
        return Err(format!(
            "the body is over the limit `HTTP answer` of {KEPT_BYTES_MAX} bytes"
        ));
    }
    let text = values::text::decode(body)
        .map_err(|error| format!("line {} is neither UTF-8 nor UTF-16", error.line))?;
    values::json::parse(&text).map_err(|error| error.to_string())
}

/// Returns a prefix that fits in a task's output after JSON escaping, which expands control characters.
fn truncate_for_output(text: &str) -> &str {
    let mut end = text.len();
    while Value::from(&text[..end]).to_string().len() > KEPT_BYTES_MAX + KEPT_BYTES_MAX / 8 {
        end = text.floor_char_boundary(end / 2);
    }
    &text[..end]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_binary_body_is_cut_to_fit_an_output() {
        let plain = "a".repeat(KEPT_BYTES_MAX);
        assert_eq!(truncate_for_output(&plain), plain);
        let binary = String::from_utf8_lossy(&[0, 255].repeat(KEPT_BYTES_MAX / 2)).into_owned();
        let kept = truncate_for_output(&binary);
        assert!(!kept.is_empty() && Value::from(kept).to_string().len() < 56 << 10);
    }
}
