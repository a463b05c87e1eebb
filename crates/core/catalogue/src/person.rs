//! `person.ask`: a question to somebody who has no role in Cordon.

use std::time::Duration;

use serde_json::{Value, json};

use crate::Span;
use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::parameters;
use crate::schema::{TEXT_LENGTH_MAX, duration, filled_text, text};

/// The longest that a link works.
const LINK_MS_MAX: u64 = 86_400_000;

pub static PERSON_ASK: Action = Action {
    name: "person.ask",
    summary: "Sends a person a link to a question, and waits for the answer. The answer is data, and never an approval.",
    success: "Somebody who has the link has chosen an answer, or the link has expired. `answered` says which.",
    example: r#"{"to": "email:user@corp.example", "question": "Did you just sign in from Lisbon?"}"#,
    levels: Levels::since(4),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: LINK_MS_MAX + 600_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Ask::schema,
    check: Some(check),
    output: returns_without_gaps::<Answer>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `person.ask`.
    pub struct Ask {
        /// Who gets the link, written like a recipient of `notify`.
        to: String => filled_text(TEXT_LENGTH_MAX),
        /// The question, as plain text.
        question: String => filled_text(4 * TEXT_LENGTH_MAX),
        /// The answers to choose from. Default: `yes` and `no`.
        choices: Vec<String> = vec!["yes".to_owned(), "no".to_owned()]
            => json!({"type": "array", "items": filled_text(100), "minItems": 1, "maxItems": 10}),
        /// How long the link works, at most 24h. Default: 1h.
        expires: Span = Span(Duration::from_secs(3_600)) => duration(),
    }
}

outputs! {
    /// The output of `person.ask`.
    #[derive(Default)]
    pub struct Answer {
        /// False if the link has expired.
        answered: bool,
        /// One of `choices`. Empty if the link has expired.
        answer: String => text(100),
    }
}

fn check(parameters: &Value) -> Vec<String> {
    let expires_ms = parameters["expires"]
        .as_str()
        .and_then(|text| crate::parse_duration(text).ok());
    let is_logged = parameters["to"]
        .as_str()
        .is_some_and(|to| to.split(':').next() == Some("log"));
    let problems = [
        (expires_ms > Some(LINK_MS_MAX)).then_some("`expires`: a link works for at most 24h"),
        is_logged.then_some("`to`: whoever reads the log could answer; name a mailbox or a chat"),
    ];
    problems.into_iter().flatten().map(str::to_owned).collect()
}
