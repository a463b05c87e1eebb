//! `intel.*`: asks providers of threat intelligence. A question also tells them what you investigate.

use std::cmp::Ordering;
use std::time::Duration;

use serde_json::{Value, json};

use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::{Span, choice, parameters};
use crate::schema::{
    TEXT_LENGTH_MAX, between, code, duration, filled_text, list, name, one_of, sha256, text,
};

/// Providers of one question.
pub(crate) const PROVIDERS_MAX: u64 = 32;
/// What can be asked about.
const TYPES: &[&str] = &["ip", "domain", "url", "email", "sha256"];

pub static INTEL_LOOKUP: Action = Action {
    name: "intel.lookup",
    summary: "Asks providers of threat intelligence about one address, link, domain or hash.",
    success: "Every provider was asked. The output names those that did not answer.",
    example: r#"{"type": "ip", "value": "203.0.113.9", "providers": ["blocklist"]}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Named(&["providers"]),
    parameters: Lookup::schema,
    check: None,
    output: returns::<Finding>(),
    schemas: OnceLock::new(),
};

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

outputs! {
    /// The output of `intel.lookup`. One answer is enough; without any, the task fails.
    pub struct Finding {
        r#type: String => one_of(TYPES),
        /// As in the question.
        value: String => text(4 * TEXT_LENGTH_MAX),
        /// The SHA-256 of the value, which is safe in paths. For a hash, the hash itself.
        sha256: String => sha256(),
        /// The worst of the answers.
        verdict: Verdict,
        /// The greatest of the answers.
        score: u8 => score(),
        answers: Option<Vec<Answer>> => list(Answer::schema(), PROVIDERS_MAX),
        /// Whether some answer is a stored one.
        cached: Option<bool>,
        /// False if a provider failed, is not configured, or is stale.
        complete: Option<bool>,
        /// The value is on the allow list. It is benign, and no provider was asked.
        allowed: Option<bool>,
    }

    /// What one provider said.
    pub struct Answer {
        provider: String => name(),
        verdict: Option<Verdict>,
        /// From 0 (nothing is known against it) to 100 (certainly malicious).
        score: Option<u8> => score(),
        tags: Option<Vec<String>> => list(text(256), 64),
        last_seen_ms: Option<u64>,
        link: Option<String> => text(4 * TEXT_LENGTH_MAX),
        /// Why it did not answer.
        error: Option<String> => code(),
        /// The error in words, or why the list is stale.
        message: Option<String> => text(TEXT_LENGTH_MAX),
        /// The entry of a list that matched, such as a network.
        matched: Option<String> => text(4 * TEXT_LENGTH_MAX),
        /// The list could not be refreshed, so an older copy answered.
        stale: Option<bool>,
    }
}

impl Answer {
    /// Whether the provider failed or is stale. One that does not know this type of value owes no answer.
    pub fn is_missing(&self) -> bool {
        self.stale == Some(true) || self.error.as_ref().is_some_and(|code| code != "unsupported")
    }
}

impl Covered for Finding {
    fn coverage(&self, _: Ending) -> Coverage {
        let answers = self.answers.as_deref().unwrap_or_default();
        let silent = answers.iter().filter(|answer| answer.is_missing());
        Coverage::listed(answers)
            .with(silent.map(|answer| coverage::Gap::at(&answer.provider, coverage::UNANSWERED)))
            .claimed(self.complete != Some(false))
    }
}

choice! {
    /// A reputation, the worst first.
    pub enum Verdict { Malicious = "malicious", Suspicious = "suspicious", Benign = "benign", Unknown = "unknown" }
}

/// The worse verdict is the greater one.
impl Ord for Verdict {
    fn cmp(&self, other: &Verdict) -> Ordering {
        (*other as u8).cmp(&(*self as u8))
    }
}

impl PartialOrd for Verdict {
    fn partial_cmp(&self, other: &Verdict) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

fn score() -> Value {
    between(0, 100)
}
