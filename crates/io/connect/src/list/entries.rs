//! The `entries` that a provider gives for a question. Each is read and compared exactly as a list is.

use std::time::Duration;

use indicators::{List, Set};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::content::{find, garbled};
use crate::CallError;
use crate::intel::{Answer, Question};
use crate::parser::{self, Files, Job};

/// The provider's own answer, made worse by each of its entries that covers the value.
pub(crate) async fn judge(output: &Value, question: &Question) -> Result<Answer, CallError> {
    let mut answer = Answer::read(output)?;
    let Some(entries) = output["entries"].as_array().filter(|entries| !entries.is_empty()) else {
        return Ok(answer);
    };
    let indicators = entries.iter().map(|entry| match &entry["indicator"] {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    });
    let job = Compare {
        kind: question.kind.name().to_owned(),
        value: question.value.clone(),
        indicators: indicators.collect(),
        now: Timestamp::now(),
    };
    let outcomes = parser::run(&job, &[]).await?.0.map_err(garbled)?;
    let mut unread = None;
    for (entry, outcome) in entries.iter().zip(outcomes) {
        match outcome {
            Ok(Some(matched)) => answer.add_match(Answer::read(entry)?, &matched),
            Ok(None) => {}
            Err(why) => unread = unread.or(Some(why)),
        }
    }
    if let Some(why) = unread.filter(|_| answer.matched.is_none()) {
        answer.mark_incomplete(&format!("an entry that may cover the value was not read: {why}"));
    }
    Ok(answer)
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Compare {
    kind: String,
    value: String,
    indicators: Vec<String>,
    now: Timestamp,
}

impl Job for Compare {
    const NAME: &'static str = "entries";
    /// For each indicator the value that matched, or why it is unread.
    type Output = Result<Vec<Result<Option<String>, String>>, String>;

    fn run(self, _: &[Vec<u8>], _: &mut Files) -> Self::Output {
        let question = Question::new(&self.kind, &self.value, Duration::ZERO, Duration::ZERO);
        let question = question.map_err(|error| error.message)?;
        let host = question.host();
        let compare = |indicator: &String| {
            let mut list = List::valid_at(self.now);
            let report = list
                .read(indicator.as_bytes(), &[])
                .map_err(|error| error.to_string())?;
            // Only an empty list gives no set.
            let set = Set::decode(list.encode().map_err(|error| error.to_string())?).ok();
            match (
                set.and_then(|set| find(&set, &question, host.as_deref())),
                report.unread.first(),
            ) {
                (None, Some(entry)) => Err(format!("`{}`: {}", entry.text, entry.reason)),
                (found, _) => Ok(found.map(|found| found.value)),
            }
        };
        Ok(self.indicators.iter().map(compare).collect())
    }
}

#[cfg(test)]
mod tests;
