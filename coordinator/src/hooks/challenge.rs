//! The requests with which Okta, Microsoft Graph and Slack verify a URL before they send events to it.
//!
//! A challenge is answered only after its sender is authenticated, so a hook repeats no stranger's text.

use bytes::Bytes;
use http::header::{CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use http::request::Parts;
use http::{Method, Response};
use http_body_util::Full;
use serde::Deserialize;
use serde_json::json;

/// A larger body is not read as a challenge. Slack's has about 150 bytes.
const CHALLENGE_BODY_BYTES_MAX: usize = 4 << 10;

/// A value that the sender expects back.
pub(super) enum Challenge {
    Okta(String),
    Graph(String),
    Slack(String),
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum SlackRequest {
    UrlVerification { challenge: String },
}

impl Challenge {
    /// Okta sends a GET with a header, and Microsoft Graph a POST with a query.
    pub(super) fn in_head(head: &Parts) -> Option<Challenge> {
        match head.method {
            Method::GET => {
                let value = head.headers.get("x-okta-verification-challenge")?;
                Some(Challenge::Okta(value.to_str().ok()?.to_owned()))
            }
            Method::POST => {
                let mut query = url::form_urlencoded::parse(head.uri.query()?.as_bytes());
                let (_, token) = query.find(|(name, _)| name == "validationToken")?;
                Some(Challenge::Graph(token.into_owned()))
            }
            _ => None,
        }
    }

    /// Slack posts its challenge like an event.
    pub(super) fn in_body(body: &[u8]) -> Option<Challenge> {
        if body.len() > CHALLENGE_BODY_BYTES_MAX || !body.trim_ascii_start().starts_with(b"{") {
            return None;
        }
        let SlackRequest::UrlVerification { challenge } = serde_json::from_slice(body).ok()?;
        Some(Challenge::Slack(challenge))
    }

    pub(super) fn response(self) -> Response<Full<Bytes>> {
        let (content_type, body) = match self {
            Challenge::Okta(value) => (
                "application/json",
                format!("{}\n", json!({"verification": value})),
            ),
            Challenge::Graph(token) => ("text/plain; charset=utf-8", token),
            Challenge::Slack(value) => ("application/json", format!("{}\n", json!({"challenge": value}))),
        };
        Response::builder()
            .header(CONTENT_TYPE, content_type)
            // A browser must never take the sender's text for a page.
            .header(X_CONTENT_TYPE_OPTIONS, "nosniff")
            .body(body.into())
            .expect("the headers are valid")
    }
}
