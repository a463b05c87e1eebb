//! Hand-written conversions between internal types and the agent protocol.

use std::net::SocketAddr;

use catalogue::container::Summary;
use engine::Assignment;
use engine::Timestamp;
use engine::command::{HostStatus, Measure, Measures, Problem, ReportedIsolation, ShownMachine};
use engine::id::{AttemptKey, Digest};
use proto::v1;
use proto::v1::coordinator_message::Body;
use sha2::{Digest as _, Sha256};

use super::core::updates::{Answer, Close};
use crate::attempt::NamedAttempt;

/// Converts an agent's host status. The state machine limits its size.
pub(crate) fn host_status(status: v1::HostStatus) -> HostStatus {
    HostStatus {
        signatures: status.signatures,
        accepts_passkeys: status.accepts_passkeys,
        containers: Vec::from_iter(status.containers.into_iter().map(|one| Summary {
            id: one.id,
            name: one.name,
            pod: one.pod,
            owner: one.owner,
            is_critical: one.critical,
            has_host_network: one.host_network,
            is_privileged: one.privileged,
        })),
        measures: status.measures.map(|reported| Measures {
            measures: Vec::from_iter(reported.measures.into_iter().map(|measure| Measure {
                kind: measure.kind,
                subject: measure.subject,
                runs: measure.run_ids,
                until: measure.left_ms,
                is_in_force: measure.in_force,
                inverse: measure.inverse_json,
            })),
            left_out: reported.left_out,
        }),
        isolation: status.isolation.map(|isolation| ReportedIsolation {
            left_ms: isolation.left_ms,
            allowed: isolation.allowed,
            runs: isolation.run_ids,
        }),
        problems: status
            .problems
            .into_iter()
            .map(|problem| Problem {
                code: problem.code,
                message: problem.message,
            })
            .collect(),
    }
}

/// Converts the data that distinguishes a machine from its clones. `next_mark` is empty if no mark is issued.
pub fn machine(machine: v1::Machine, boot_id: &str, addr: SocketAddr, next_mark: &str) -> ShownMachine {
    let bounded = |text: &str| values::first_chars(text, MACHINE_CHARS_MAX).to_owned();
    ShownMachine {
        life: bounded(&crate::compat::machine_life(machine.life, boot_id)),
        // After a downgrade, an agent sends the mark with the blank line that is its checksum.
        mark: hashed(machine.mark.trim_end()),
        next_mark: hashed(next_mark),
        hardware: bounded(&machine.hardware),
        system_id: bounded(&machine.system_id),
        hostname: bounded(&machine.hostname),
        address: addr.ip().to_canonical().to_string(),
    }
}

/// The state stores only hashes of marks, so its readers cannot impersonate a machine.
fn hashed(mark: &str) -> Option<Digest> {
    (!mark.is_empty()).then(|| Digest(Sha256::digest(mark.as_bytes()).into()))
}

/// The version of the protocol that this node speaks.
pub const PROTOCOL: u32 = 1;

/// The length limit for each self-reported machine field.
const MACHINE_CHARS_MAX: usize = 128;

/// The size limit for a step name: 63 bytes, plus an undo step's prefix and counter (`undo-NAME-2`). Only undo steps
/// have a dash in their name.
const STEP_BYTES_MAX: usize = 63 + 16;

/// An attempt's name, parsed.
pub fn attempt(key: &v1::AttemptKey) -> Result<NamedAttempt, String> {
    let run = key
        .run_id
        .parse()
        .map_err(|error: engine::id::InvalidId| error.to_string())?;
    let step_is_name = (1..=STEP_BYTES_MAX).contains(&key.step.len())
        && key
            .step
            .bytes()
            .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b'_' | b'-'));
    if !step_is_name {
        return Err("the step's name is not valid".into());
    }
    if key.attempt == 0 || key.token == 0 {
        return Err("attempts and tokens count from 1".into());
    }
    Ok(NamedAttempt {
        run,
        step: key.step.clone(),
        item: key.item,
        attempt: key.attempt,
        token: key.token,
    })
}

/// An attempt's name for the wire.
pub(crate) fn attempt_key(attempt: &NamedAttempt) -> v1::AttemptKey {
    v1::AttemptKey {
        run_id: attempt.run.to_string(),
        step: attempt.step.clone(),
        item: attempt.item,
        attempt: attempt.attempt,
        token: attempt.token,
    }
}

fn named(key: &AttemptKey, step: &str) -> v1::AttemptKey {
    v1::AttemptKey {
        run_id: key.task.run.to_string(),
        step: step.to_owned(),
        item: key.task.item,
        attempt: key.attempt,
        token: key.token,
    }
}

/// Converts an assignment. The agent's clock may be wrong, so `start_by` is sent as the time remaining from `now`.
pub fn assign(assignment: &Assignment, now: Timestamp) -> v1::CoordinatorMessage {
    let start_within_ms = match assignment.start_by {
        None => 0,
        // 0 means no deadline, so an overdue assignment gets 1 ms and effectively expires.
        Some(by) => by.0.saturating_sub(now.0).max(1),
    };
    message(Body::Assign(v1::Assign {
        key: Some(named(&assignment.key, &assignment.step)),
        action: assignment.action.clone(),
        parameters_json: assignment.parameters.to_string(),
        impact: assignment.impact.as_str().into(),
        attempt_timeout_ms: assignment.attempt_timeout_ms,
        start_within_ms,
        heartbeat_timeout_ms: assignment.heartbeat_timeout_ms,
        undo: assignment.is_undo,
        first_attempt: assignment.first_attempt,
        signatures: assignment.signatures.iter().map(signature).collect(),
    }))
}

fn signature(proof: &approval::Proof) -> v1::SignedApproval {
    v1::SignedApproval {
        payload_type: approval::PAYLOAD_TYPE.to_owned(),
        payload: proof.envelope.payload.clone(),
        signature: proof.envelope.signature.clone().into(),
        certificate_der: proof.envelope.certificate.clone().into(),
        path: proof.path.iter().map(|hash| hash.to_vec().into()).collect(),
    }
}

/// The message that cancels an attempt.
pub fn cancel(key: &AttemptKey, step: &str, reason: String) -> v1::CoordinatorMessage {
    message(Body::Cancel(v1::Cancel {
        key: Some(named(key, step)),
        reason,
    }))
}

/// Converts replies to messages, merging all report acknowledgements into one.
pub fn answers(answers: Vec<Answer>) -> Vec<v1::CoordinatorMessage> {
    let mut committed = v1::ReportsCommitted::default();
    let mut others = Vec::new();
    for answer in answers {
        match answer {
            Answer::Report {
                attempt,
                is_started,
                refused,
            } => {
                let key = attempt_key(&attempt);
                match refused {
                    Some(reason) => committed.refused.push(v1::RefusedReport {
                        key: Some(key),
                        reason,
                    }),
                    None if is_started => committed.started.push(key),
                    None => committed.ended.push(key),
                }
            }
            Answer::Renewed { chain_der, .. } => others.push(message(Body::Renewed(v1::RenewReply {
                chain_der: chain_der.into_iter().map(Into::into).collect(),
                refused: String::new(),
            }))),
            Answer::Recorded { mark } if mark.is_empty() => {}
            Answer::Recorded { mark } => others.push(message(Body::Mark(v1::Mark { mark }))),
            Answer::NotRenewed(refused) => others.push(message(Body::Renewed(v1::RenewReply {
                chain_der: Vec::new(),
                refused,
            }))),
        }
    }
    if committed != v1::ReportsCommitted::default() {
        others.push(message(Body::Committed(committed)));
    }
    others
}

/// A report that was refused before it could be batched; its key is given back as it came.
pub fn refused(key: Option<v1::AttemptKey>, reason: String) -> v1::CoordinatorMessage {
    message(Body::Committed(v1::ReportsCommitted {
        refused: vec![v1::RefusedReport { key, reason }],
        ..Default::default()
    }))
}

/// The reply to a heartbeat.
pub(crate) fn heartbeat_reply() -> v1::CoordinatorMessage {
    message(Body::Committed(v1::ReportsCommitted::default()))
}

/// The final message of a session.
pub fn goodbye(close: Close) -> v1::CoordinatorMessage {
    message(Body::Goodbye(v1::Goodbye {
        reason: close.reason,
        retry_elsewhere: close.retry_elsewhere,
    }))
}

/// Wraps a body.
pub fn message(body: Body) -> v1::CoordinatorMessage {
    v1::CoordinatorMessage { body: Some(body) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key() -> v1::AttemptKey {
        v1::AttemptKey {
            run_id: "01926b7e-3c1a-7c3e-8f21-0a1b2c3d4e5f".into(),
            step: "find_notes".into(),
            item: 3,
            attempt: 1,
            token: 9,
        }
    }

    #[test]
    fn an_attempt_comes_back_as_it_went() {
        let undo = v1::AttemptKey {
            step: format!("undo-{}-2", "n".repeat(63)),
            ..key()
        };
        for key in [key(), undo] {
            assert_eq!(attempt_key(&attempt(&key).unwrap()), key);
        }
    }

    #[test]
    fn names_outside_the_grammar_are_refused() {
        let bad = [
            v1::AttemptKey {
                run_id: "1".into(),
                ..key()
            },
            v1::AttemptKey {
                step: "../x".into(),
                ..key()
            },
            v1::AttemptKey {
                step: "n".repeat(80),
                ..key()
            },
            v1::AttemptKey {
                step: String::new(),
                ..key()
            },
            v1::AttemptKey { attempt: 0, ..key() },
            v1::AttemptKey { token: 0, ..key() },
        ];
        for key in bad {
            assert!(attempt(&key).is_err(), "{key:?}");
        }
    }
}
