//! Turns the answer to `http.call` into its output, and keeps what does not fit as evidence.

use catalogue::http::{self, BodyField, DOWNLOAD_NAME, READABLE_BODY_NAME, WholeBody};
use reqwest::Response;
use reqwest::header::CONTENT_TYPE;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use values::Redactor;

use super::files::without_secrets;
use super::response::{header, media_type};
use crate::{CallError, Evidence, codes, error_chain};

/// How much of a body is in the output. With the other fields, it fits the limit on task output.
const KEPT_BYTES_MAX: usize = 48 << 10;
/// The largest body that expressions read. Without `download`, reading a response stops at this size.
pub(super) const BODY_BYTES_MAX: usize = 16 << 20;

/// A response with its body.
pub(super) struct Answer {
    status: u16,
    claims_json: bool,
    /// If it is longer than `bytes_max`, it is only the start.
    body: Vec<u8>,
    bytes_max: usize,
}

impl Answer {
    pub(super) async fn read(
        mut response: Response,
        bytes_max: usize,
        is_harmless: bool,
    ) -> Result<Answer, CallError> {
        let status = response.status().as_u16();
        let media = media_type(header(&response, CONTENT_TYPE).unwrap_or_default());
        let broken = |error: reqwest::Error| {
            CallError::lost(
                format!("{status}, then {}", error_chain(&error.without_url())),
                is_harmless,
            )
        };
        let mut body = Vec::new();
        while body.len() <= bytes_max
            && let Some(chunk) = response.chunk().await.map_err(broken)?
        {
            body.extend_from_slice(&chunk);
        }
        Ok(Answer {
            status,
            claims_json: media == "application/json" || media.ends_with("+json"),
            body,
            bytes_max,
        })
    }

    /// The output with the body, or with its start.
    pub(super) fn to_output(&self) -> http::Response {
        let mut output = http::Response {
            status: self.status,
            sha256: self.is_whole().then(|| hex::encode(Sha256::digest(&self.body))),
            ..http::Response::default()
        };
        if self.body.is_empty() {
            return output;
        }
        let kept = &self.body[..self.body.len().min(KEPT_BYTES_MAX)];
        let is_cut = kept.len() < self.body.len();
        if self.claims_json && is_cut {
            output.json_error = Some(format!(
                "the body is over the limit `HTTP answer` of {KEPT_BYTES_MAX} bytes"
            ));
        } else if self.claims_json {
            match parse_json(kept) {
                Ok(value) => {
                    output.json = Some(value);
                    return output;
                }
                Err(error) => output.json_error = Some(error),
            }
        }
        let decoded = values::text::decode(kept).unwrap_or_else(|_| String::from_utf8_lossy(kept));
        let text = truncate_for_output(&decoded);
        output.text = Some(text.into());
        if is_cut || text.len() < decoded.len() {
            output.truncated = Some(true);
        }
        output
    }

    /// Stores the body as evidence, and names that in the output.
    pub(super) async fn keep(
        self,
        evidence: &dyn Evidence,
        redactor: &Redactor,
        output: &mut http::Response,
    ) -> Result<(), CallError> {
        if !self.is_whole() {
            let advice = if self.bytes_max == BODY_BYTES_MAX {
                "set `download: true`, or ask for less"
            } else {
                "ask for less"
            };
            let message = format!("the body has more than {} bytes: {advice}", self.bytes_max);
            return Err(CallError::failed(codes::TOO_LARGE, message));
        }
        let body = super::off_the_runtime(|| without_secrets(self.body, redactor))?;
        let (mut read_as, mut json_error) = (None, output.json_error.clone());
        if output.truncated == Some(true) && body.len() <= BODY_BYTES_MAX {
            (read_as, json_error) = super::off_the_runtime(|| classify(&body, self.claims_json));
        }
        let name = if read_as.is_some() {
            READABLE_BODY_NAME
        } else {
            DOWNLOAD_NAME
        };
        output.whole_body = Some(WholeBody {
            size_bytes: body.len() as u64,
            sha256: evidence.store(name, body.into()).await?,
            read_as,
        });
        output.json_error = json_error;
        Ok(())
    }

    fn is_whole(&self) -> bool {
        self.body.len() <= self.bytes_max
    }
}

/// How expressions can read a body, and why it is not the JSON that it claims to be.
fn classify(body: &[u8], claims_json: bool) -> (Option<BodyField>, Option<String>) {
    let as_text = || values::text::decode(body).ok().map(|_| BodyField::Text);
    if !claims_json {
        return (as_text(), None);
    }
    match parse_json(body) {
        Ok(_) => (Some(BodyField::Json), None),
        Err(error) => (as_text(), Some(error)),
    }
}

fn parse_json(body: &[u8]) -> Result<Value, String> {
    let text = values::text::decode(body)
        .map_err(|error| format!("line {} is neither UTF-8 nor UTF-16", error.line))?;
    values::json::parse(&text).map_err(|error| values::first_bytes(&error.to_string(), 256).into())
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
