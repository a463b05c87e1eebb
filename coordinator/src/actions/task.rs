//! One attempt of an action, as the action sees it.

use std::time::Duration;

use connect::{Call, CallError, ReadDeadline, codes};
use engine::{Assignment, Timestamp};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

pub(crate) struct Task<'a> {
    pub assignment: &'a Assignment,
    /// An object, with the catalogue's defaults filled in.
    pub parameters: Value,
    /// `RUN/STEP/ITEM`: the same for all attempts.
    pub key: String,
    /// Changes after an answer, which the server would otherwise replay. A resend by the next leader keeps it.
    pub idempotency_key: String,
    pub read_deadline: ReadDeadline,
}

impl Task<'_> {
    pub(super) fn new(assignment: &Assignment, now: Timestamp) -> Result<Task<'_>, CallError> {
        let mut parameters: Map<String, Value> = serde_json::from_str(&assignment.parameters)
            .map_err(|error| CallError::failed(codes::PARAMETERS, error.to_string()))?;
        for (name, default) in assignment
            .declared_action()
            .into_iter()
            .flat_map(catalogue::Action::defaults)
        {
            parameters.entry(name).or_insert_with(|| default.clone());
        }
        let task = assignment.key.task;
        let key = format!("{}/{}/{}", task.run, assignment.step, task.item);
        let idempotency_key = match (assignment.is_probe, assignment.keys_used) {
            (true, _) => format!("{key}/probe-{}", assignment.probes),
            (false, 0) => key.clone(),
            (false, used) => format!("{key}/retry-{used}"),
        };
        // `timeout.total`, or a wait for a turn, can leave less than the time of an attempt.
        let left_ms = assignment
            .answer_by
            .map_or(u64::MAX, |by| by.0.saturating_sub(now.0));
        Ok(Task {
            assignment,
            parameters: parameters.into(),
            key,
            idempotency_key,
            read_deadline: ReadDeadline::within(Duration::from_millis(
                left_ms.min(assignment.attempt_timeout_ms),
            )),
        })
    }

    /// The parameters as a typed struct.
    pub(crate) fn parse<T: DeserializeOwned>(&self) -> Result<T, CallError> {
        self.as_call().parse()
    }

    /// The call that hands the task to a connection as it is.
    pub(super) fn as_call(&self) -> Call<'_> {
        Call {
            action: &self.assignment.action,
            parameters: &self.parameters,
            idempotency_key: &self.idempotency_key,
            read_deadline: self.read_deadline,
            evidence: None,
        }
    }
}
