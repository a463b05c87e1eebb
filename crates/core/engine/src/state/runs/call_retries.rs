//! How another system's response shapes the next attempt of a call: its idempotency key, and its earliest time.

use serde::{Deserialize, Serialize};

use super::Run;
use crate::command::{CallEnded, OutcomeStatus};
use crate::limits::RETRY_AFTER_MS_MAX;
use crate::time::Timestamp;

/// The constraints on the next attempt of a call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallRetry {
    /// How many idempotency keys the task has used up. A server would replay its response to those.
    pub keys_used: u32,
    /// The earliest time of an automatic retry.
    pub not_before: Option<Timestamp>,
    /// The last link that a `person.ask` has delivered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sent_link: Option<crate::command::links::Link>,
    /// Set while the call waits for its connection, and during the attempt that follows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<super::call_waits::CallWait>,
}

impl Run {
    pub(super) fn call_retry(&self, step: u16, item: u32) -> CallRetry {
        let retries = &self.steps[usize::from(step)].call_retries;
        retries.get(&item).copied().unwrap_or_default()
    }

    /// Records the response to the current attempt, before the attempt is concluded.
    pub(super) fn note_response(&mut self, call: &CallEnded, now: Timestamp) {
        let (step, item) = (call.key.task.step, call.key.task.item);
        let Some(response) = call.response else { return };
        let succeeded = call.outcome.status == OutcomeStatus::Succeeded;
        let is_final = succeeded && self.declared(step).expect.is_none();
        if is_final || self.probing(step, item).is_some() {
            return;
        }
        let state = &mut self.steps[usize::from(step)];
        // A refusal says nothing about an earlier attempt in doubt. Only the same key prevents a second effect.
        let is_in_doubt = !succeeded && state.probes.get(&item).is_some_and(|probes| probes.done_before);
        let retry = state.call_retries.entry(item).or_default();
        retry.keys_used += u32::from(response.is_conclusive && !is_in_doubt);
        retry.not_before = response
            .retry_after_ms
            .map(|ms| now.plus_ms(ms.min(RETRY_AFTER_MS_MAX)));
    }
}
