//! `http.call`: one request over a named connection.

use engine::command::{Outcome, OutcomeStatus};
use percent_encoding::percent_decode_str;
use reqwest::header::{CONTENT_TYPE, HeaderName, HeaderValue, RETRY_AFTER};
use reqwest::{Method, RequestBuilder, Response, Url};
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use super::{Connection, Connections, Sent, failed, unknown};

/// How much of a response body is kept. With the other fields, it fits the limit on task output.
const KEPT_BYTES_MAX: usize = 48 << 10;
/// Reading a response stops at this size.
const BODY_BYTES_MAX: usize = 16 << 20;

/// Sends one request and returns `{status, json | text, sha256, truncated}`.
///
/// An unsuccessful response fails with `rate_limited` (429), `unavailable` (502, 503, 504), `unauthorized` (401, 403),
/// `not_found` (404) or `refused`, so that `retry.when` can tell them apart. Without a response, the call fails as
/// `unreachable` if nothing was sent or the request only reads. Otherwise it ends unknown, as `answer_lost`, as does a
/// write that gets 502 or 504. This includes `PUT`: it is safe to repeat, but may still have taken effect.
pub(super) async fn call(connections: &Connections, parameters: &Value, idempotency_key: &str) -> Outcome {
    let text = |name: &str| parameters.get(name).and_then(Value::as_str).unwrap_or_default();
    let connection = match connections.get(text("connection")) {
        Ok(connection) => connection,
        Err(outcome) => return *outcome,
    };
    let method: Method = match text("method").parse() {
        Ok(method) => method,
        Err(_) => return failed("parameters", "the method cannot be used"),
    };
    let url = match beneath(&connection.url, text("path")) {
        Ok(url) => url,
        Err(why) => return failed("parameters", why),
    };
    let (request, sent) = match connection.request(method.clone(), url, idempotency_key).await {
        Ok(request) => request,
        Err(outcome) => return *outcome,
    };
    let request = match parameters.get("query").and_then(Value::as_object) {
        Some(query) => {
            let query = query.iter().filter(|(_, value)| !value.is_null());
            request.query(&query.collect::<Vec<_>>())
        }
        None => request,
    };
    let request = match (
        parameters.get("json"),
        parameters.get("text").and_then(Value::as_str),
    ) {
        (Some(body), _) => request.json(body),
        (None, Some(body)) => request.body(body.to_owned()),
        (None, None) => request,
    };
    let harmless = method.is_safe();
    let response = match answer(request, harmless).await {
        Ok(response) => response,
        Err(outcome) => return *outcome,
    };
    let accept: Vec<u64> = parameters
        .get("accept")
        .and_then(Value::as_array)
        .map(|all| all.iter().filter_map(Value::as_u64).collect())
        .unwrap_or_default();
    let outcome = outcome(response, &accept, harmless).await;
    match sent {
        Some(sent) => sent.hide_in(outcome),
        None => outcome,
    }
}

impl Connection {
    /// Builds a request with the common headers.
    pub(super) async fn request(
        &self,
        method: Method,
        url: Url,
        idempotency_key: &str,
    ) -> Result<(RequestBuilder, Option<Sent>), Box<Outcome>> {
        // Read the secret on each call to pick up rotations. The file is small and local.
        let secret = tokio::task::block_in_place(|| self.secret.header())
            .map_err(|why| Box::new(failed("no_secret", why.of(&self.name).to_string())))?;
        let mut request = self.client.request(method, url);
        if let Some(Sent {
            header: (name, value),
            ..
        }) = &secret
        {
            request = request.header(name, value);
        }
        if let Ok(key) = HeaderValue::from_str(idempotency_key) {
            request = request.header(HeaderName::from_static("idempotency-key"), key);
        }
        Ok((request, secret))
    }
}

/// Sends the request and waits for the response headers. `harmless` means that it does not matter whether the server
/// acted on it.
pub(super) async fn answer(request: RequestBuilder, harmless: bool) -> Result<Response, Box<Outcome>> {
    request.send().await.map_err(|error| {
        let nothing_sent = error.is_connect() || error.is_builder();
        Box::new(lost(in_words(&error.without_url()), nothing_sent || harmless))
    })
}

/// The outcome of a request whose response is missing or incomplete.
fn lost(why: String, harmless: bool) -> Outcome {
    match harmless {
        true => failed("unreachable", why),
        false => unknown(
            "answer_lost",
            format!("{why}; the other side may have done what was asked"),
        ),
    }
}

/// Formats an error with its chain of causes, which holds the useful detail.
fn in_words(error: &reqwest::Error) -> String {
    let mut text = error.to_string();
    let mut cause = std::error::Error::source(error);
    while let Some(inner) = cause {
        text = format!("{text}: {inner}");
        cause = inner.source();
    }
    text
}

/// Appends a path to the connection's base URL. Paths may contain untrusted values, so the result must stay on the same
/// host and under the base path.
fn beneath(base: &Url, path: &str) -> Result<Url, String> {
    if !path.starts_with('/') || path.starts_with("//") {
        return Err(format!("the path {path:?} does not begin with one /"));
    }
    if has_dot_segment(path) || path.contains(['?', '#', '\\']) {
        return Err(format!("the path {path:?} has a part that leads elsewhere"));
    }
    let mut url = base.clone();
    let whole = format!("{}{path}", base.path().trim_end_matches('/'));
    url.set_path(&whole);
    if url.origin() != base.origin() {
        return Err(format!("the path {path:?} leads to another host"));
    }
    Ok(url)
}

/// Whether the path has a `.` or `..` segment after any number of percent-decodings.
fn has_dot_segment(path: &str) -> bool {
    let mut plain = path.to_owned();
    loop {
        if plain.split(['/', '\\']).any(|part| matches!(part, "." | "..")) {
            return true;
        }
        let decoded = percent_decode_str(&plain).decode_utf8_lossy().into_owned();
        if decoded == plain {
            return false;
        }
        plain = decoded;
    }
}

async fn outcome(mut response: Response, accept: &[u64], harmless: bool) -> Outcome {
    let status = response.status().as_u16();
    let says_json = response
        .headers()
        .get(CONTENT_TYPE)
        .and_then(|value| value.to_str().ok())
        .is_some_and(|kind| {
            let kind = kind.split(';').next().unwrap_or_default().trim();
            kind.eq_ignore_ascii_case("application/json") || kind.to_ascii_lowercase().ends_with("+json")
        });
    let retry_after = response
        .headers()
        .get(RETRY_AFTER)
        .and_then(|value| value.to_str().ok())
        .map(|text| format!(", retry after {text}"))
        .unwrap_or_default();
    let (mut hash, mut kept, mut size) = (Sha256::new(), Vec::new(), 0);
    loop {
        match response.chunk().await {
            Ok(Some(part)) => {
                size += part.len();
                if size > BODY_BYTES_MAX {
                    // The status already gives the result.
                    break;
                }
                hash.update(&part);
                let room = KEPT_BYTES_MAX.saturating_sub(kept.len()).min(part.len());
                kept.extend_from_slice(&part[..room]);
            }
            Ok(None) => break,
            Err(error) => {
                let why = in_words(&error.without_url());
                return lost(format!("{status}, then {why}"), harmless);
            }
        }
    }
    let truncated = size > kept.len();
    let good = match accept {
        [] => (200..300).contains(&status),
        some => some.contains(&u64::from(status)),
    };
    let mut output = Map::new();
    output.insert("status".into(), status.into());
    if size <= BODY_BYTES_MAX {
        output.insert("sha256".into(), hex::encode(hash.finalize()).into());
    }
    let body = (says_json && size > 0).then(|| json_body(&kept, truncated));
    if let Some(Err(error)) = &body {
        output.insert("json_error".into(), error.as_str().into());
    }
    let mut cut = truncated;
    match body {
        Some(Ok(value)) => output.insert("json".into(), value),
        _ if size > 0 => {
            let whole = values::text::decode(&kept).unwrap_or_else(|_| String::from_utf8_lossy(&kept));
            let text = truncate_for_output(&whole);
            cut |= text.len() < whole.len();
            output.insert("text".into(), text.into())
        }
        _ => None,
    };
    if cut {
        output.insert("truncated".into(), true.into());
    }
    // A proxy may have lost the server's answer.
    let in_doubt = !good && !harmless && matches!(status, 502 | 504);
    let error = (!good).then(|| {
        let code = match status {
            _ if in_doubt => "answer_lost",
            401 | 403 => "unauthorized",
            404 => "not_found",
            429 => "rate_limited",
            502..=504 => "unavailable",
            _ => "refused",
        };
        engine::command::TaskError {
            code: code.to_owned(),
            message: format!("the answer was {status}{retry_after}"),
        }
    });
    Outcome {
        status: match good {
            true => OutcomeStatus::Succeeded,
            false if in_doubt => OutcomeStatus::Unknown,
            false => OutcomeStatus::Failed,
        },
        output: json!(output),
        error,
    }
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
    fn what_is_no_text_is_cut_to_what_fits() {
        let plain = "a".repeat(KEPT_BYTES_MAX);
        assert_eq!(truncate_for_output(&plain), plain);
        let binary = String::from_utf8_lossy(&[0, 255].repeat(KEPT_BYTES_MAX / 2)).into_owned();
        let kept = truncate_for_output(&binary);
        assert!(!kept.is_empty() && Value::from(kept).to_string().len() < 56 << 10);
    }

    #[test]
    fn a_path_stays_beneath_its_connection() {
        let base = Url::parse("https://switch.test:8443/api/v1/").unwrap();
        let at = |path: &str| beneath(&base, path).map(|url| url.to_string());
        assert_eq!(
            at("/hosts/a b").unwrap(),
            "https://switch.test:8443/api/v1/hosts/a%20b"
        );
        assert_eq!(
            at("/projects/group%2Fname").unwrap(),
            "https://switch.test:8443/api/v1/projects/group%2Fname"
        );
        for path in [
            "hosts",
            "//evil.test/x",
            "/../../admin",
            "/a/%2e%2E/b",
            "/a/./b",
            "/a?x=1",
            "/a#b",
            "/a\\..\\b",
            "/a%2f..%2f..%2f..%2fadmin",
            "/a%5C..%5cadmin",
            "/a%252f%252e%252e%252fadmin",
        ] {
            assert!(at(path).is_err(), "{path}");
        }
    }
}
