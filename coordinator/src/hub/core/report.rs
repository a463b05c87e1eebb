//! Validates an agent's reports that an attempt started or ended.

use engine::command::{Outcome, OutcomeStatus, ReportBody, TaskError};
use engine::id::{AgentId, AttemptKey};
use proto::v1;
use proto::v1::report::Body;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::Node;
use crate::attempt::NamedAttempt;
use crate::hub::wire;

/// The largest output that goes into the log.
const OUTPUT_BYTES_MAX: usize = 64 << 10;
/// An agent's error message is truncated to this size.
const ERROR_MESSAGE_BYTES_MAX: usize = 2 << 10;

/// A report that parsed, with the state's key of its attempt.
#[derive(Clone, Debug)]
pub struct CheckedReport {
    /// The attempt's wire identifier.
    pub attempt: NamedAttempt,
    /// The attempt's key in the state.
    pub key: AttemptKey,
    /// The report's content.
    pub body: ReportBody,
    /// The approximate size in the log, in bytes.
    pub weight: usize,
}

/// The attempt that a report names, and the action that it carries out.
pub(super) struct ReportedAttempt {
    attempt: NamedAttempt,
    key: AttemptKey,
    action: Option<&'static catalogue::Action>,
}

/// Looks up a report's attempt. Returns `None` if the local state lacks it. An error is a permanent rejection.
pub(super) fn find(node: &impl Node, report: &v1::Report) -> Result<Option<ReportedAttempt>, String> {
    let attempt = wire::attempt(report.key.as_ref().ok_or("it names no attempt")?)?;
    Ok(node.local(|state| {
        let key = attempt.resolve(state)?;
        let run = state.run(&key.task.run)?;
        let step = run.declared(key.task.step);
        // A probe has the output of its own action.
        let probe = step.probe.as_ref().filter(|_| {
            let agent = run.agent_of(key.task.step, key.task.item);
            let assignment = agent.and_then(|agent| state.assignment(agent, &key));
            assignment.is_some_and(|assignment| assignment.is_probe)
        });
        let action = match (probe, &step.kind) {
            (Some(probe), _) => step.action_named(&probe.action),
            (None, playbook::manifest::Kind::Do { action, .. }) => step.action_named(action),
            _ => None,
        };
        Some(ReportedAttempt {
            attempt: attempt.clone(),
            key,
            action,
        })
    }))
}

/// Checks a report's output against the schema and the size limit. Invalid output fails the attempt with `bad_output`,
/// because the task did end. An error is a permanent rejection.
pub(super) fn check(
    found: ReportedAttempt,
    agent: &AgentId,
    report: v1::Report,
) -> Result<CheckedReport, String> {
    let ReportedAttempt { attempt, key, action } = found;
    let (body, weight) = match report.body.ok_or("it has no body")? {
        Body::Started(_) => (ReportBody::Started, 0),
        Body::Ended(ended) => {
            let weight = ended.output_json.len() + ended.error_message.len();
            let outcome = outcome(ended, action)?;
            if outcome
                .error
                .as_ref()
                .is_some_and(|error| error.code == BAD_OUTPUT)
            {
                tracing::warn!(%agent, step = attempt.step, run = %attempt.run, "an agent gave an output that its action does not allow");
            }
            (ReportBody::Ended(outcome), weight.min(OUTPUT_BYTES_MAX))
        }
    };
    Ok(CheckedReport {
        attempt,
        key,
        body,
        weight,
    })
}

const BAD_OUTPUT: &str = "bad_output";

fn outcome(ended: v1::Ended, action: Option<&'static catalogue::Action>) -> Result<Outcome, String> {
    let status = match ended.status.as_str() {
        "succeeded" => OutcomeStatus::Succeeded,
        "failed" => OutcomeStatus::Failed,
        "cancelled" => OutcomeStatus::Cancelled,
        "unknown" => OutcomeStatus::Unknown,
        _ => return Err("its status must be succeeded, failed, cancelled or unknown".into()),
    };
    let output = match output(&ended.output_json, status, action) {
        Ok(output) => output,
        Err(problem) => return Ok(bad_output(&problem, &ended.output_json, status)),
    };
    let error = (status != OutcomeStatus::Succeeded).then(|| TaskError {
        code: code(&ended.error_code),
        message: values::first_bytes(&ended.error_message, ERROR_MESSAGE_BYTES_MAX).to_owned(),
    });
    Ok(Outcome {
        status,
        output,
        error,
    })
}

fn output(
    json: &str,
    status: OutcomeStatus,
    action: Option<&'static catalogue::Action>,
) -> Result<Value, String> {
    if json.len() > OUTPUT_BYTES_MAX {
        return Err(format!(
            "it has {} bytes; the limit is {OUTPUT_BYTES_MAX}",
            json.len()
        ));
    }
    if json.is_empty() {
        return match status {
            OutcomeStatus::Succeeded => checked(Value::Object(serde_json::Map::new()), action),
            _ => Ok(Value::Object(serde_json::Map::new())),
        };
    }
    let value: Value =
        serde_json::from_str(json).map_err(|error| format!("it is not valid JSON: {error}"))?;
    if !value.is_object() {
        return Err("it is not a JSON object".into());
    }
    // An unsuccessful task's output is only diagnostic, so no step relies on its schema.
    match status {
        OutcomeStatus::Succeeded => checked(value, action),
        _ => Ok(value),
    }
}

fn checked(value: Value, action: Option<&'static catalogue::Action>) -> Result<Value, String> {
    let problems = action.map_or_else(Vec::new, |action| action.check_output(&value));
    match problems.is_empty() {
        true => Ok(value),
        false => Err(problems.join("; ")),
    }
}

/// The outcome of an attempt with unusable output. `unknown` is preserved, because the action may have taken effect.
fn bad_output(problem: &str, json: &str, status: OutcomeStatus) -> Outcome {
    let sha256 = hex::encode(Sha256::digest(json.as_bytes()));
    Outcome {
        status: match status {
            OutcomeStatus::Unknown => OutcomeStatus::Unknown,
            _ => OutcomeStatus::Failed,
        },
        output: Value::Object(serde_json::Map::new()),
        error: Some(TaskError {
            code: BAD_OUTPUT.into(),
            message: format!(
                "the agent's output was refused: {} (its SHA-256: {sha256})",
                values::first_bytes(problem, 1_024)
            ),
        }),
    }
}

/// Replaces a malformed error code with `unnamed`, because playbooks match on codes.
fn code(code: &str) -> String {
    let is_code = (1..=63).contains(&code.len()) && code.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
    if is_code {
        code.to_owned()
    } else {
        "unnamed".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ended(status: &str, output_json: &str) -> v1::Ended {
        v1::Ended {
            status: status.into(),
            output_json: output_json.into(),
            ..Default::default()
        }
    }

    #[test]
    fn an_oversized_output_fails_the_attempt_and_leaves_its_hash() {
        let json = format!("{{\"x\":\"{}\"}}", "a".repeat(OUTPUT_BYTES_MAX));
        let outcome = outcome(ended("succeeded", &json), None).unwrap();
        assert_eq!(outcome.status, OutcomeStatus::Failed);
        let error = outcome.error.unwrap();
        assert_eq!(error.code, "bad_output");
        assert!(
            error
                .message
                .contains(&hex::encode(Sha256::digest(json.as_bytes())))
        );
        assert!(error.message.len() < 2_000);
    }

    #[test]
    fn what_is_no_object_is_a_bad_output() {
        for json in ["[1]", "{", "\u{0}", "7"] {
            let outcome = outcome(ended("succeeded", json), None).unwrap();
            assert_eq!(outcome.error.unwrap().code, "bad_output", "{json}");
        }
    }

    #[test]
    fn an_unknown_outcome_stays_unknown() {
        assert_eq!(
            outcome(ended("unknown", "{"), None).unwrap().status,
            OutcomeStatus::Unknown
        );
    }

    #[test]
    fn a_status_of_its_own_is_refused() {
        assert!(outcome(ended("done", "{}"), None).is_err());
    }

    #[test]
    fn codes_and_messages_are_tamed() {
        let outcome = outcome(
            v1::Ended {
                error_code: "Rm -rf".into(),
                error_message: "ä".repeat(3_000),
                ..ended("failed", "")
            },
            None,
        )
        .unwrap();
        let error = outcome.error.unwrap();
        assert_eq!(error.code, "unnamed");
        assert_eq!(error.message.len(), ERROR_MESSAGE_BYTES_MAX);
    }
}
