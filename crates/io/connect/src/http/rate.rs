//! Keeps a connection within its requests a minute. The window slides, so no minute ever has more.

use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{CallError, codes};

const WINDOW: Duration = Duration::from_secs(60);
/// How long a call waits for its first request. A call that timed out in the queue would end unknown for no reason.
const RATE_WAIT_MAX: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct RateLimiter {
    /// The times of recent and reserved requests, in order.
    slots: Mutex<VecDeque<Instant>>,
}

impl RateLimiter {
    /// Waits until a request may go. A call that has begun waits longer, because a retry would start from its first page.
    pub(super) async fn wait(&self, limit: NonZeroU32, has_begun: bool) -> Result<(), CallError> {
        let patience = if has_begun { WINDOW } else { RATE_WAIT_MAX };
        let pause = self.reserve(limit, Instant::now(), patience).map_err(|pause| {
            let message = format!("the connection has used its {limit} calls a minute; give the step a `retry`, or raise calls_per_minute");
            CallError::failed(codes::RATE_LIMITED, message).with_retry_after(pause).inconclusive()
        })?;
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    /// The time until the next free slot. It is an error, and reserves nothing, if that exceeds `patience`.
    fn reserve(&self, limit: NonZeroU32, now: Instant, patience: Duration) -> Result<Duration, Duration> {
        let mut slots = self.slots.lock();
        while slots.front().is_some_and(|at| *at + WINDOW <= now) {
            slots.pop_front();
        }
        let oldest_in_window = slots.iter().nth_back(limit.get() as usize - 1);
        let pause = oldest_in_window.map_or(Duration::ZERO, |at| *at + WINDOW - now);
        if pause > patience {
            return Err(pause);
        }
        slots.push_back(now + pause);
        Ok(pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_minute_has_more_requests_than_the_limit() {
        let (limiter, start, seconds) = (RateLimiter::default(), Instant::now(), Duration::from_secs);
        let at = |second| {
            limiter.reserve(
                NonZeroU32::new(2).unwrap(),
                start + seconds(second),
                RATE_WAIT_MAX,
            )
        };
        assert_eq!(at(0), Ok(seconds(0)));
        assert_eq!(at(30), Ok(seconds(0)));
        assert_eq!(at(31), Err(seconds(29)));
        assert_eq!(at(57), Ok(seconds(3)));
        assert_eq!(at(61), Err(seconds(29)));
        assert_eq!(at(90), Ok(seconds(0)));
    }
}
