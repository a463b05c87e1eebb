//! The answers of providers, and their sum: the output of `intel.lookup`.

use std::time::Duration;

use catalogue::intel::{self, Finding, Verdict};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{NOT_CONFIGURED, Question};
use crate::{CallError, codes};

/// With these limits, the answers of 32 providers fit into one output.
const TAGS_KEPT: usize = 12;
const TAG_BYTES: usize = 64;
const TEXT_BYTES: usize = 400;

/// What one provider said, as connectors pass it and the cache keeps it. It has either a verdict and a score, or an error.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Answer {
    #[serde(skip_deserializing)]
    pub provider: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verdict: Option<Verdict>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub score: Option<u8>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_seen_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
    /// The entry of a list that matched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matched: Option<String>,
    /// An older copy of a list answered.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stale: bool,
    /// The value may be among those that a list could not read. [`Answer::read`] turns this into `error`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) maybe_unread: bool,
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The error in words, why the list is stale, or a warning about the match.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    #[serde(skip)]
    pub(crate) cached: bool,
    #[serde(skip)]
    pub(crate) retry_after: Option<Duration>,
}

impl Answer {
    /// Reads a connector's output: one answer, or the catalogue's output with the details in its only answer.
    pub(crate) fn read(output: &Value) -> Result<Answer, CallError> {
        let inner = output["answers"]
            .as_array()
            .filter(|all| all.len() == 1 && all[0]["score"].is_number());
        let answer = Answer::deserialize(inner.map_or(output, |all| &all[0]));
        let Ok(
            mut answer @ Answer {
                verdict: Some(_),
                score: Some(..=100),
                ..
            },
        ) = answer
        else {
            return Err(CallError::failed(
                codes::BAD_ANSWER,
                "its output must have a `verdict` and a `score` from 0 to 100",
            ));
        };
        answer.error = std::mem::take(&mut answer.maybe_unread).then(|| super::INCOMPLETE.to_owned());
        answer.tags.truncate(TAGS_KEPT);
        answer
            .tags
            .iter_mut()
            .for_each(|tag| *tag = values::first_bytes(tag, TAG_BYTES).to_owned());
        answer
            .message
            .iter_mut()
            .chain(&mut answer.matched)
            .for_each(|text| *text = values::first_bytes(text, TEXT_BYTES).to_owned());
        answer.link.take_if(|link| link.len() > TEXT_BYTES);
        Ok(answer)
    }

    /// Adds what the provider says of an entry that covers the value. The worst entry decides.
    pub(crate) fn add_match(&mut self, entry: Answer, matched: &str) {
        if self.matched.is_none() || (entry.verdict, entry.score) > (self.verdict, self.score) {
            (self.verdict, self.score) = (entry.verdict, entry.score).max((self.verdict, self.score));
            self.matched = Some(values::first_bytes(matched, TEXT_BYTES).to_owned());
            self.message = super::warn_of_private(matched);
            self.link = entry.link;
        }
        self.last_seen_ms = self.last_seen_ms.max(entry.last_seen_ms);
        for tag in entry.tags {
            if self.tags.len() < TAGS_KEPT && !self.tags.contains(&tag) {
                self.tags.push(tag);
            }
        }
    }

    /// Says that the value may be among those that were not read.
    pub(crate) fn mark_incomplete(&mut self, why: &str) {
        self.error = Some(super::INCOMPLETE.to_owned());
        self.message = Some(values::first_bytes(why, TEXT_BYTES).to_owned());
    }

    fn into_output(self) -> intel::Answer {
        intel::Answer {
            provider: self.provider,
            verdict: self.verdict,
            score: self.score,
            tags: Some(self.tags).filter(|tags| !tags.is_empty()),
            last_seen_ms: self.last_seen_ms.and_then(|ms| ms.try_into().ok()),
            link: self.link,
            error: self.error,
            message: self.message,
            matched: self.matched,
            stale: self.stale.then_some(true),
        }
    }

    pub(super) fn failure(error: CallError) -> Answer {
        Answer {
            error: Some(error.code),
            message: Some(values::first_bytes(&error.message, TEXT_BYTES).to_owned()),
            retry_after: error.retry_after,
            ..Answer::default()
        }
    }
}

/// The finding for a value on the allow list.
pub fn allowed(question: &Question) -> Finding {
    Finding {
        r#type: question.kind.name().to_owned(),
        value: question.given.clone(),
        sha256: question.sha256(),
        verdict: Verdict::Benign,
        score: 0,
        answers: Some(Vec::new()),
        cached: Some(false),
        complete: Some(true),
        allowed: Some(true),
    }
}

/// The worst verdict counts. It is benign only if every provider that knows this type answered, and none is stale.
pub(super) fn sum_up(question: &Question, answers: Vec<Answer>) -> Result<Finding, CallError> {
    let worst = answers
        .iter()
        .filter_map(|answer| answer.verdict)
        .max()
        .ok_or_else(|| unanswered(&answers))?;
    let complete = answers
        .iter()
        .all(|answer| !answer.stale && matches!(answer.error.as_deref(), None | Some(codes::UNSUPPORTED)));
    Ok(Finding {
        verdict: if worst == Verdict::Benign && !complete {
            Verdict::Unknown
        } else {
            worst
        },
        score: answers
            .iter()
            .filter_map(|answer| answer.score)
            .max()
            .unwrap_or(0),
        cached: Some(answers.iter().any(|answer| answer.cached)),
        complete: Some(complete),
        allowed: Some(false),
        answers: Some(answers.into_iter().map(Answer::into_output).collect()),
        ..allowed(question)
    })
}

/// The error when no provider answered. Its code is the one on which those agree that could have.
fn unanswered(answers: &[Answer]) -> CallError {
    let errors = || answers.iter().filter_map(|answer| answer.error.as_deref());
    let mut tried = errors().filter(|code| ![NOT_CONFIGURED, codes::UNSUPPORTED].contains(code));
    let code = match tried.next() {
        Some(first) if tried.all(|code| code == first) => first,
        Some(_) => codes::UNREACHABLE,
        None if errors().any(|code| code == NOT_CONFIGURED) => codes::NO_CONNECTION,
        None => codes::UNSUPPORTED,
    };
    let reason = |answer: &Answer| {
        format!(
            "{}: {}",
            answer.provider,
            answer.message.as_deref().unwrap_or_default()
        )
    };
    let reasons: Vec<String> = answers.iter().map(reason).collect();
    CallError {
        // The next attempt asks all of them again.
        retry_after: answers.iter().filter_map(|answer| answer.retry_after).max(),
        ..CallError::failed(code, format!("no provider answered; {}", reasons.join("; ")))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each word is a provider's verdict, or else its error.
    fn check(said: &str) -> Result<(Verdict, bool), String> {
        let answer = |word| {
            Answer::read(&json!({"verdict": word, "score": 0}))
                .unwrap_or_else(|_| Answer::failure(CallError::failed(word, "")))
        };
        let question = Question::new("ip", "192.0.2.1", Duration::ZERO, Duration::ZERO).unwrap();
        let finding = sum_up(&question, said.split(' ').map(answer).collect());
        finding
            .map(|finding| (finding.verdict, finding.complete.unwrap()))
            .map_err(|error| error.code)
    }

    #[test]
    fn a_partial_answer_is_never_benign() {
        assert_eq!(check("benign unknown unsupported"), Ok((Verdict::Benign, true)));
        assert_eq!(check("benign timeout"), Ok((Verdict::Unknown, false)));
        assert_eq!(check("benign not_configured"), Ok((Verdict::Unknown, false)));
        assert_eq!(check("benign malicious timeout"), Ok((Verdict::Malicious, false)));
    }

    #[test]
    fn no_answer_is_an_error() {
        assert_eq!(check("rate_limited not_configured"), Err("rate_limited".into()));
        assert_eq!(check("rate_limited timeout"), Err("unreachable".into()));
        assert_eq!(check("not_configured unsupported"), Err("no_connection".into()));
        for output in [json!({}), json!("ok"), json!({"verdict": "benign", "score": 101})] {
            assert_eq!(Answer::read(&output).unwrap_err().code, codes::BAD_ANSWER);
        }
    }
}
