//! Why a call failed, and the removal of secrets from what it reports.

use expr::eval::{EvalError, Scope};
use serde_json::Value;
use url::{Position, Url};

use crate::definition::DeclaredFailure;

/// The characters of a message, which may quote a server.
const MESSAGE_CHARS_MAX: usize = 600;
/// A shorter secret could be an ordinary word in an output.
const OUTPUT_SECRET_BYTES_MIN: usize = 12;
/// A shorter part of a URL is an ordinary name.
const URL_SECRET_BYTES_MIN: usize = 20;

/// The end of a call that did not succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Stable, for `retry.when`.
    pub code: String,
    /// For people. It contains none of the call's secrets.
    pub message: String,
    /// The least pause before another attempt.
    pub retry_after_ms: Option<u64>,
    /// Whether the other system may have been changed.
    pub is_effect_unknown: bool,
}

impl Failure {
    pub(super) fn new(code: &str, message: impl Into<String>) -> Failure {
        Failure {
            code: code.to_owned(),
            message: message.into(),
            retry_after_ms: None,
            is_effect_unknown: false,
        }
    }

    pub(super) fn bad_answer(message: impl Into<String>) -> Failure {
        Failure::new("bad_answer", message)
    }

    /// Applies what the file says about this failure. A part that cannot be evaluated stays as it is, so that an
    /// unexpected body does not hide the error.
    pub(super) fn described_by(self, raise: &DeclaredFailure, scope: &Scope<'_>) -> Failure {
        let render = |template: &Option<_>| scope.render_text(template.as_ref()?).ok();
        let retry_after_ms = render(&raise.retry_after).and_then(|text| values::parse_duration(&text).ok());
        Failure {
            code: raise.code.clone(),
            message: render(&raise.message).unwrap_or(self.message),
            retry_after_ms: retry_after_ms.max(self.retry_after_ms),
            is_effect_unknown: raise.is_effect_unknown || self.is_effect_unknown,
        }
    }

    pub(super) fn is_transient(&self) -> bool {
        !self.is_effect_unknown
            && matches!(
                self.code.as_str(),
                "rate_limited" | "unavailable" | "unreachable" | "timeout"
            )
    }
}

/// Names and parameters were checked by the compiler, so the likely cause is a response of another shape.
impl From<EvalError> for Failure {
    fn from(error: EvalError) -> Failure {
        let code = if error.is_too_large() {
            "too_large"
        } else {
            "bad_answer"
        };
        Failure::new(code, format!("{}, in `{}`", error.reason, error.expression))
    }
}

/// The secrets of a call, which a server may repeat.
#[derive(Default)]
pub(super) struct Redactor {
    in_messages: values::Redactor,
    in_outputs: values::Redactor,
}

impl Redactor {
    pub fn add(&mut self, secret: &str) {
        self.in_messages.add_any_length(secret);
        if secret.len() >= OUTPUT_SECRET_BYTES_MIN {
            self.in_outputs.add(secret);
        }
    }

    /// The secret of a webhook is a long segment or parameter of its URL.
    pub(crate) fn add_url(&mut self, url: &Url) {
        let parts = url[Position::BeforePath..].split(['/', '?', '&', '=']);
        parts
            .filter(|part| part.len() >= URL_SECRET_BYTES_MIN)
            .for_each(|part| self.add(part));
    }

    /// One bounded line without secrets.
    pub fn message(&self, message: &str) -> String {
        values::first_chars(&self.in_messages.hide(message), MESSAGE_CHARS_MAX).replace(char::is_control, " ")
    }

    pub fn output(&self, value: &mut Value) {
        *value = self.in_outputs.hide_in_json(value.take());
    }
}
