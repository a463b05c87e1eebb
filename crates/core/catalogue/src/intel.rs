//! `intel.*`: asks providers of threat intelligence. A question also tells them what you investigate.

use std::sync::OnceLock;
use std::time::Duration;

use serde_json::{Value, json};

use crate::parameters::{Span, parameters};
use crate::schema::{
    TEXT_LENGTH_MAX, about, between, boolean, code, count, duration, filled_text, list, name, object, one_of,
    sha256, text, verdict,
};
use crate::{Action, Impact, RunsOn};

/// Providers of one question.
pub(crate) const PROVIDERS_MAX: u64 = 32;
/// What can be asked about.
const TYPES: &[&str] = &["ip", "domain", "url", "email", "sha256"];

pub(crate) const fn lookup() -> Action {
    Action {
        name: "intel.lookup",
        summary: "Asks providers of threat intelligence about one address, link, domain or hash.",
        success: "Every provider was asked. The output names those that did not answer.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 30_000,
        parameters: Lookup::schema,
        output,
        schemas: OnceLock::new(),
    }
}

parameters! {
    /// The parameters of `intel.lookup`.
    pub struct Lookup {
        /// What `value` is.
        r#type: String => one_of(TYPES),
        /// What is asked about.
        value: String => filled_text(4 * TEXT_LENGTH_MAX),
        /// The connections to ask.
        providers: Vec<String> => json!({"type": "array", "items": name(), "minItems": 1, "maxItems": PROVIDERS_MAX}),
        /// How old a stored answer may be, to be used instead of a new question. Default: `0s`.
        cache: Span = Span(Duration::ZERO) => duration(),
    }
}

/// One answer is enough. Without any, the error is `unreachable`, or `rate_limited` if all providers say so.
fn output() -> Value {
    let answer = object(
        json!({
            "provider": name(),
            "verdict": verdict(),
            "score": score(),
            "tags": list(text(256), 64),
            "last_seen_ms": count(),
            "link": text(4 * TEXT_LENGTH_MAX),
            "error": about(code(), "Why it did not answer."),
            "message": about(text(TEXT_LENGTH_MAX), "The error in words, or why the list is stale."),
            "matched": about(text(4 * TEXT_LENGTH_MAX), "The entry of a list that matched, such as a network."),
            "stale": about(boolean(), "The list could not be refreshed, so an older copy answered."),
        }),
        &["provider"],
    );
    object(
        json!({
            "type": one_of(TYPES),
            "value": about(text(4 * TEXT_LENGTH_MAX), "As in the question."),
            "sha256": about(sha256(), "The SHA-256 of the value, which is safe in paths. For a hash, the hash itself."),
            "verdict": about(verdict(), "The worst of the answers."),
            "score": about(score(), "The greatest of the answers."),
            "answers": list(answer, PROVIDERS_MAX),
            "cached": boolean(),
            "complete": about(boolean(), "False if a provider failed, is not configured, or is stale."),
            "allowed": about(boolean(), "The value is on the allow list. It is benign, and no provider was asked."),
        }),
        &["type", "value", "sha256", "verdict", "score"],
    )
}

/// From 0 (nothing is known against it) to 100 (certainly malicious).
fn score() -> Value {
    between(0, 100)
}
