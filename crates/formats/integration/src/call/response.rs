//! Makes a response readable for expressions, and judges it.

use std::collections::BTreeMap;

use expr::Expression;
use expr::eval::{Scope, Shared};
use serde_json::{Value, json};

use super::{Failure, as_text};
use crate::definition::{Answer, Exchange, Integration, Rule};

/// The body of one response. The driver reads no more.
pub const RESPONSE_BYTES_MAX: usize = 16 << 20;

/// A complete response, whatever its status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The HTTP status.
    pub status: u16,
    /// Names in any case; a name may be repeated.
    pub headers: Vec<(String, String)>,
    /// At most [`RESPONSE_BYTES_MAX`].
    pub body: Vec<u8>,
}

impl Response {
    /// What stands for the body of a download, once that is evidence.
    pub fn file_body(sha256: &str, size_bytes: usize) -> Vec<u8> {
        json!({"sha256": sha256, "size_bytes": size_bytes})
            .to_string()
            .into_bytes()
    }
}

/// What a response means for its step.
pub(super) enum Verdict {
    Success,
    /// It has an error status that the step accepts, so it changed nothing.
    Accepted,
    /// A rule of the step describes the outcome of the whole action.
    ActionFailed(Failure),
    /// This request failed. Earlier ones may have had an effect.
    RequestFailed(Failure),
}

/// A response with its body decoded.
pub(super) struct Decoded<'a> {
    response: &'a Response,
    text: String,
    /// The body as JSON. XML is converted if the step expects it.
    json: Option<Value>,
    now_ms: u64,
}

impl<'a> Decoded<'a> {
    pub fn new(response: &'a Response, expected: Answer, now_ms: u64) -> Decoded<'a> {
        let text = values::text::decode_lossy(&response.body).into_owned();
        Decoded {
            response,
            json: match expected {
                Answer::Xml => crate::xml::read(&text).filter(|xml| xml.get("html").is_none()),
                Answer::Json | Answer::Text | Answer::File => {
                    serde_json::from_str(&values::json::quote_long_integers(&text)).ok()
                }
            },
            text,
            now_ms,
        }
    }

    /// The value of `response` in expressions.
    pub fn variable(&self) -> Shared {
        let mut headers = BTreeMap::<String, String>::new();
        for (name, value) in &self.response.headers {
            let joined = headers.entry(name.to_ascii_lowercase());
            joined
                .and_modify(|all| all.extend([", ", value]))
                .or_insert_with(|| value.clone());
        }
        let cookies = self
            .header("set-cookie")
            .filter_map(|cookie| cookie.split(';').next()?.trim().split_once('='));
        let links = self
            .header("link")
            .flat_map(|links| links.split('<'))
            .filter_map(parse_link);
        Shared::new(&json!({"status": self.response.status, "headers": headers}))
            .with(
                "cookies",
                Shared::map(cookies.map(|(name, value)| (name, Shared::text(value)))),
            )
            .with(
                "links",
                Shared::map(links.map(|(relation, url)| (relation, Shared::text(url)))),
            )
            .with("text", Shared::text(&self.text))
            .with("json", Shared::new(self.json.as_ref().unwrap_or(&Value::Null)))
    }

    /// `scope` has `response`.
    ///
    /// # Errors
    /// The status says success, but the body cannot be understood.
    pub fn judge(
        &self,
        integration: &Integration,
        exchange: &Exchange,
        scope: &Scope<'_>,
    ) -> Result<Verdict, Failure> {
        let status = self.response.status;
        let is_empty = self.text.trim().is_empty();
        // An empty or foreign page must never read as "nothing found".
        if self.is_success()
            && exchange.answer != Answer::Text
            && self.json.is_none()
            && (exchange.only_reads || !is_empty)
        {
            let found = match self.text.trim_start().chars().next() {
                None => "empty",
                Some('<') => "HTML or XML; check the connection's `url` and proxy",
                Some(_) => "other text, or cut off",
            };
            let expected = if exchange.answer == Answer::Xml {
                "complete XML"
            } else {
                "JSON"
            };
            return Err(Failure::bad_answer(format!(
                "the answer {status} should be {expected}, and is {found}"
            )));
        }
        let failure = || self.failure(integration, exchange, scope);
        if let Some(rule) = self.first_match(&exchange.errors, scope)? {
            return Ok(Verdict::ActionFailed(failure().described_by(&rule.raise, scope)));
        }
        if let Some(accept) = &exchange.accept
            && self.holds(accept, scope)?
        {
            return Ok(if self.is_success() {
                Verdict::Success
            } else {
                Verdict::Accepted
            });
        }
        Ok(match self.first_match(&integration.errors, scope)? {
            Some(rule) => Verdict::RequestFailed(failure().described_by(&rule.raise, scope)),
            None if self.is_success() => Verdict::Success,
            None => Verdict::RequestFailed(failure()),
        })
    }

    /// What the step keeps of the response. `scope` has `response`.
    pub(crate) fn into_result(self, exchange: &Exchange, scope: &Scope<'_>) -> Result<Value, Failure> {
        Ok(match &exchange.result {
            Some(template) => scope.render(template)?,
            None if exchange.answer != Answer::Text => self.json.unwrap_or_default(),
            None => self.text.into(),
        })
    }

    /// `Retry-After`, which is seconds or a date.
    pub fn retry_after_ms(&self) -> Option<u64> {
        let value = self.header("retry-after").next()?.trim();
        if let Ok(seconds) = value.parse::<f64>() {
            return Some((seconds * 1000.0) as u64);
        }
        let time = jiff::fmt::rfc2822::DateTimeParser::new()
            .parse_timestamp(value)
            .ok()?;
        Some(
            u64::try_from(time.as_millisecond())
                .ok()?
                .saturating_sub(self.now_ms),
        )
    }

    fn failure(&self, integration: &Integration, exchange: &Exchange, scope: &Scope<'_>) -> Failure {
        let status = self.response.status;
        let (code, advice) = match status {
            300..=399 => (
                "refused",
                "; redirects are not followed, check the connection's `url`",
            ),
            401 => ("unauthorized", "; check the connection's credentials"),
            403 => ("denied", "; check the permissions of the connection's account"),
            404 | 410 => ("not_found", ""),
            429 => ("rate_limited", ""),
            408 | 500 | 502..=504 | 520..=530 => ("unavailable", ""),
            _ => ("refused", ""),
        };
        let detail = integration
            .error_message
            .as_ref()
            .and_then(|template| scope.render(template).ok());
        let detail = detail.filter(|detail| !detail.is_null() && detail != "");
        let detail = detail.map_or(String::new(), |detail| format!(" ({})", as_text(detail).trim()));
        Failure {
            retry_after_ms: self.retry_after_ms(),
            // A gateway lost the answer of the server behind it.
            is_effect_unknown: !exchange.only_reads && matches!(status, 502 | 504 | 520 | 524),
            ..Failure::new(code, format!("the answer was {status}{detail}{advice}"))
        }
    }

    fn first_match<'r>(&self, rules: &'r [Rule], scope: &Scope<'_>) -> Result<Option<&'r Rule>, Failure> {
        for rule in rules {
            if self.holds(&rule.when, scope)? {
                return Ok(Some(rule));
            }
        }
        Ok(None)
    }

    /// An error page of a proxy lacks the fields that rules read. Its status then decides.
    fn holds(&self, condition: &Expression, scope: &Scope<'_>) -> Result<bool, Failure> {
        match scope.test(condition) {
            Err(_) if !self.is_success() => Ok(false),
            result => Ok(result?),
        }
    }

    fn is_success(&self) -> bool {
        (200..300).contains(&self.response.status)
    }

    fn header(&self, wanted: &'static str) -> impl Iterator<Item = &'a str> {
        let headers = self.response.headers.iter();
        headers
            .filter(move |(name, _)| name.eq_ignore_ascii_case(wanted))
            .map(|(_, value)| value.as_str())
    }
}

/// The relation and the URL of one link of RFC 8288, given the text after its `<`.
fn parse_link(link: &str) -> Option<(&str, &str)> {
    let (url, parameters) = link.split_once('>')?;
    let relation = parameters
        .split([';', ','])
        .find_map(|parameter| parameter.trim().strip_prefix("rel="))?;
    Some((relation.trim_matches('"'), url))
}
