//! Asks hosts how far back their logs reach, and where the last week's logins came from.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use client::{Client, Result, view::Run};
use proto::v1;
use serde_json::{Map, Value, json};
use values::AddressKind;

use crate::results::{Outcome, Results};
use crate::{Row, columns::AGENT, job::Job, view::View};

/// The logs in which a trace finds logins with their keys, as rows of the kind `source` name them.
const LOGIN_LOGS: [&str; 2] = ["journal", "auth log"];

/// What hosts have answered.
#[derive(Debug, Default)]
pub struct Logs {
    /// The hosts that have read all the logs that they have.
    read: BTreeSet<String>,
    /// How far back each host's logins are logged.
    since_ms: BTreeMap<String, i64>,
    internal_origins: BTreeSet<IpAddr>,
}

/// The query. It still needs its hosts.
///
/// # Errors
/// The table `timeline` does not take this query.
pub fn job() -> Result<Job> {
    let parameters = [("changed_since", json!("7d")), ("repeats_max", json!(2))];
    let view = View {
        conditions: vec![r#"kind in ["source", "login"]"#.to_owned()],
        ..View::default()
    };
    Job::query(
        "survey-logs",
        "timeline",
        Map::from_iter(parameters.map(|(name, value)| (name.to_owned(), value))),
        &view,
    )
}

impl Logs {
    /// Reads a run of [`job`].
    ///
    /// # Errors
    /// A call failed.
    pub async fn load(client: &mut Client, run: Run) -> Result<Logs> {
        let results = Results::load(client, run, None, &View::default()).await?;
        let mut logs = Logs::default();
        for answer in results.answers().filter(|_| results.gaps.is_empty()) {
            // A log that does not exist is known to be too short.
            let only_lacks_logs =
                !answer.gaps.is_empty() && answer.gaps.iter().all(|gap| gap.code == "not_found");
            if answer.outcome == Outcome::Done || (answer.outcome == Outcome::Partial && only_lacks_logs) {
                logs.read.insert(answer.agent_id.clone());
            }
        }
        for row in results.steps.iter().flat_map(|step| &step.rows) {
            logs.add(row);
        }
        Ok(logs)
    }

    /// How many hosts have read all their logs.
    pub fn hosts_read(&self) -> usize {
        self.read.len()
    }

    pub(super) fn to_survey(&self) -> v1::LogSurvey {
        let host = |id: &String| v1::SurveyedHost {
            agent_id: id.clone(),
            logins_since_ms: self.since_ms.get(id).copied(),
        };
        v1::LogSurvey {
            hosts: self.read.iter().map(host).collect(),
            internal_origins: self.internal_origins.iter().map(IpAddr::to_string).collect(),
        }
    }

    fn add(&mut self, row: &Row) {
        let text = |column: &str| row.get(column).and_then(Value::as_str).unwrap_or_default();
        if text("kind") == "source"
            && LOGIN_LOGS.contains(&text("text"))
            && let Some(time_ms) = row.get("time_ms").and_then(Value::as_i64)
        {
            let since_ms = self.since_ms.entry(text(AGENT).to_owned()).or_insert(time_ms);
            *since_ms = time_ms.min(*since_ms);
        }
        if let Ok(address) = text("remote_address").parse::<IpAddr>()
            && matches!(
                AddressKind::of(address),
                AddressKind::Private | AddressKind::Shared
            )
        {
            self.internal_origins.insert(address.to_canonical());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn survey_has_the_oldest_log_of_logins_and_the_private_origins() {
        let mut logs = Logs::default();
        logs.read.insert("web-1".into());
        for (log, time_ms) in [("package log", 1), ("journal", 7), ("auth log", 5)] {
            let row = json!({"agent": "web-1", "kind": "source", "text": log, "time_ms": time_ms});
            logs.add(row.as_object().unwrap());
        }
        for from in ["10.0.0.9", "127.0.0.1", "203.0.113.5"] {
            logs.add(
                json!({"kind": "login", "remote_address": from})
                    .as_object()
                    .unwrap(),
            );
        }
        let survey = logs.to_survey();
        assert_eq!(survey.hosts[0].logins_since_ms, Some(5));
        assert_eq!(survey.internal_origins, ["10.0.0.9"]);
    }
}
