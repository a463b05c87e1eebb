//! How a call fails.

use std::error::Error;
use std::fmt::Display;
use std::time::Duration;

use serde_json::Value;

/// The error codes that all connectors share. Playbooks match on them.
pub mod codes {
    /// The parameters cannot be used.
    pub const PARAMETERS: &str = "parameters";
    /// The connection is not configured, or its kind is not known.
    pub const NO_CONNECTION: &str = "no_connection";
    /// The cluster's policy does not let this person use the connection.
    pub const NOT_ALLOWED: &str = "not_allowed";
    /// A secret's file cannot be read.
    pub(crate) const NO_SECRET: &str = "no_secret";
    /// The connection cannot do this.
    pub const UNSUPPORTED: &str = "unsupported";
    /// There was no answer, and a repeat is safe.
    pub const UNREACHABLE: &str = "unreachable";
    /// There was no answer in time, and a repeat is safe.
    pub const TIMEOUT: &str = "timeout";
    /// The system says that it cannot serve now.
    pub const UNAVAILABLE: &str = "unavailable";
    /// There were too many calls.
    pub const RATE_LIMITED: &str = "rate_limited";
    /// The credentials were not accepted.
    pub const UNAUTHORIZED: &str = "unauthorized";
    /// The credentials do not allow this.
    pub const DENIED: &str = "denied";
    /// The object does not exist.
    pub const NOT_FOUND: &str = "not_found";
    /// The system refused for another reason.
    pub const REFUSED: &str = "refused";
    /// The answer is not what the protocol promises.
    pub const BAD_ANSWER: &str = "bad_answer";
    /// The answer exceeds a limit.
    pub const TOO_LARGE: &str = "too_large";
    /// There was no answer, and the call may have had its effect.
    pub const ANSWER_LOST: &str = "answer_lost";
    /// A defect in Cordon.
    pub const INTERNAL: &str = "internal";
}

/// A call that did not succeed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct CallError {
    /// One of [`codes`], or an action's own.
    pub code: String,
    /// For people. It contains no secret.
    pub message: String,
    /// The least pause before a retry.
    pub retry_after: Option<Duration>,
    /// The call may have had its effect, so it is not retried automatically.
    pub effect_unknown: bool,
    /// The system has finished with the request, and would replay its answer for the same idempotency key.
    pub is_conclusive: bool,
    /// What was done or received in spite of the error.
    pub output: Option<Box<Value>>,
}

impl CallError {
    /// The call is known to have failed.
    pub fn failed(code: &str, message: impl Into<String>) -> CallError {
        CallError {
            code: code.to_owned(),
            message: message.into(),
            retry_after: None,
            effect_unknown: false,
            is_conclusive: ![codes::UNREACHABLE, codes::NO_SECRET, codes::NO_CONNECTION].contains(&code),
            output: None,
        }
    }

    /// The call may have had its effect.
    pub fn unknown(code: &str, message: impl Into<String>) -> CallError {
        CallError {
            effect_unknown: true,
            ..CallError::failed(code, message).inconclusive()
        }
    }

    /// The answer is missing or incomplete. `is_harmless`: nothing was sent, or the request changes nothing.
    pub fn lost(why: impl Display, is_harmless: bool) -> CallError {
        let mut why = why.to_string();
        // Each protocol's library wraps these errors of rustls in its own way, but all print their names.
        if why.contains("CaUsedAsEndEntity") {
            why.push_str(
                "; the server's certificate is marked as an authority, as self-signed ones often are: \
                 issue it with basicConstraints=CA:FALSE",
            );
        } else if why.contains("UnknownIssuer") {
            why.push_str("; give the certificate of the server's CA in `ca_file`");
        }
        match is_harmless {
            true => CallError::failed(codes::UNREACHABLE, why),
            false => CallError::unknown(
                codes::ANSWER_LOST,
                format!("{why}; the other side may have done what was asked"),
            ),
        }
    }

    /// Sets the least pause before a retry.
    pub(crate) fn with_retry_after(mut self, pause: Duration) -> CallError {
        self.retry_after = Some(pause);
        self
    }

    /// Attaches a partial output.
    pub fn with_output(mut self, output: Value) -> CallError {
        self.output = Some(Box::new(output));
        self
    }

    /// Makes a retry keep the idempotency key.
    pub fn inconclusive(mut self) -> CallError {
        self.is_conclusive = false;
        self
    }
}

/// Formats an error with its causes, which hold the useful detail.
pub(crate) fn error_chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    for cause in std::iter::successors(error.source(), |&cause| cause.source()) {
        let cause = cause.to_string();
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}
