//! Ends reads that hang, shortly before the caller gives up.
//!
//! A caller that drops a call cannot know whether it had changed something, so its task ends `unknown`. A connector
//! that is still logging in or reading knows that it has not.

use std::time::Duration;

use tokio::time::Instant;

use crate::{CallError, codes};

/// The most time by which reads end before their call does.
const MARGIN_MAX: Duration = Duration::from_millis(250);

/// When the logins and reads of a call give up. By default they never do.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadDeadline(Option<Instant>);

impl ReadDeadline {
    /// The deadline of a call that its caller drops after `timeout`.
    pub fn within(timeout: Duration) -> ReadDeadline {
        ReadDeadline(Instant::now().checked_add(timeout - MARGIN_MAX.min(timeout / 10)))
    }

    /// Does work that changes nothing. It fails with `timeout` at the deadline.
    pub(crate) async fn limit<T>(
        self,
        read: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
        let Some(deadline) = self.0 else {
            return read.await;
        };
        match tokio::time::timeout_at(deadline, read).await {
            Ok(result) => result,
            Err(_) => {
                Err(CallError::failed(codes::TIMEOUT, "no answer within the step's timeout").inconclusive())
            }
        }
    }

    /// This deadline for a request that changes nothing, and none for others.
    pub(crate) fn only_if(self, is_harmless: bool) -> ReadDeadline {
        ReadDeadline(self.0.filter(|_| is_harmless))
    }
}
