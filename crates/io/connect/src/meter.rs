//! Tells an observer how each call ended, and how long it took.

use std::time::{Duration, Instant};

use crate::CallError;

/// Receives a connection's name, and the outcome and the duration of a call.
pub type Meter = fn(&str, CallOutcome, Duration);

/// How a call ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallOutcome {
    /// It succeeded.
    Succeeded,
    /// It is known to have failed.
    Failed,
    /// It may have had its effect.
    Unknown,
    /// The caller stopped waiting, mostly because its time was over.
    Abandoned,
}

impl CallOutcome {
    /// Every outcome.
    pub const ALL: [CallOutcome; 4] = [Self::Succeeded, Self::Failed, Self::Unknown, Self::Abandoned];

    /// The name in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Unknown => "unknown",
            Self::Abandoned => "abandoned",
        }
    }
}

/// A call under way. It reports when it is dropped, so that an abandoned call counts too.
pub(crate) struct Reading<'a> {
    meter: Meter,
    connection: &'a str,
    began: Instant,
    outcome: CallOutcome,
}

impl<'a> Reading<'a> {
    pub(crate) fn begin(meter: Meter, connection: &'a str) -> Reading<'a> {
        Reading {
            meter,
            connection,
            began: Instant::now(),
            outcome: CallOutcome::Abandoned,
        }
    }

    pub(crate) fn end(mut self, error: Option<&CallError>) {
        self.outcome = match error {
            None => CallOutcome::Succeeded,
            Some(error) if error.effect_unknown => CallOutcome::Unknown,
            Some(_) => CallOutcome::Failed,
        };
    }
}

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        (self.meter)(self.connection, self.outcome, self.began.elapsed());
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use parking_lot::Mutex;

    use super::*;
    use crate::{Connections, codes};

    #[test]
    fn meter_hears_each_outcome_once() {
        static HEARD: Mutex<Vec<CallOutcome>> = Mutex::new(Vec::new());
        let connections = Connections::default().metered(|_, outcome, _| HEARD.lock().push(outcome));
        for result in [
            Ok(()),
            Err(CallError::failed(codes::REFUSED, "no")),
            Err(CallError::lost("gone", false)),
        ] {
            let measured = connections.measure("tool", std::future::ready(result));
            assert!(measured.now_or_never().is_some());
        }
        let silent = std::future::pending::<Result<(), CallError>>();
        assert!(connections.measure("tool", silent).now_or_never().is_none());
        assert_eq!(*HEARD.lock(), CallOutcome::ALL);
    }
}
