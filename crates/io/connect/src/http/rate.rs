//! Keeps a connection within its requests a minute and a day. The minute's window slides, so no minute ever has more.
//!
//! Repeated polls get only a share of the limit, and never queue. So devices that are switched off cannot use up the
//! requests that a new isolation needs.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU32;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::turn::{CallTurn, DailyUse, Limit};
use crate::{CallError, codes};

const WINDOW: Duration = Duration::from_secs(60);
const DAY_MS: u64 = 86_400_000;
const MINUTES_PER_DAY: u64 = 1_440;
/// One request in this many is kept free for containment and pages.
const LIMIT_PER_RESERVE: u32 = 10;
/// How long a caller without a queue waits for its first request. A call that timed out here would end unknown for no reason.
const RATE_WAIT_MAX: Duration = Duration::from_secs(5);
/// A job that was polled this often is unlikely to end soon, and gives way to younger ones.
const OLD_JOB_POLLS: u32 = 4;

/// How a request counts against the limit.
#[derive(Default)]
pub(super) struct Pace {
    /// The part of the API with a limit of its own. None: the common limit.
    pub api: Option<String>,
    /// How often the server has already answered this request with "not yet".
    pub polls: u32,
}

#[derive(Default)]
pub(super) struct RateLimiter {
    /// For each part of the API, the times of recent and reserved requests, in order.
    slots: Mutex<BTreeMap<Option<String>, VecDeque<Instant>>>,
    calls_per_day: Option<NonZeroU32>,
    used: Mutex<DailyUse>,
}

impl RateLimiter {
    pub(super) fn new(calls_per_day: Option<NonZeroU32>) -> RateLimiter {
        RateLimiter {
            calls_per_day,
            ..RateLimiter::default()
        }
    }

    /// The requests that fit into a day under both limits.
    pub(super) fn requests_per_day(&self, calls_per_minute: Option<NonZeroU32>) -> Option<u64> {
        let by_minute = calls_per_minute.map(|limit| u64::from(limit.get()) * MINUTES_PER_DAY);
        let by_day = self.calls_per_day.map(|limit| u64::from(limit.get()));
        by_minute.into_iter().chain(by_day).min()
    }

    /// Waits until a request may go, or turns it back. A call that has begun waits longer and may exceed the daily quota,
    /// because its repeat would start from the first page.
    pub(super) async fn admit(
        &self,
        calls_per_minute: Option<NonZeroU32>,
        pace: &Pace,
        has_begun: bool,
    ) -> Result<(), CallError> {
        let call = CallTurn::current();
        let goes_first = has_begun || call.turn.is_urgent;
        let refuse = |limit, pause, message: String| {
            call.note_refusal(limit);
            CallError::failed(codes::RATE_LIMITED, message)
                .with_retry_after(pause)
                .inconclusive()
        };
        let now_ms = u64::try_from(jiff::Timestamp::now().as_millisecond()).unwrap_or(0);
        let today = DailyUse {
            day: now_ms / DAY_MS,
            requests: 0,
        };
        let mut pause = Duration::ZERO;
        {
            let mut used = self.used.lock();
            // A count from a clock that ran ahead must not block the days until then.
            let counts = [*used, call.known_use()].into_iter();
            *used = counts
                .filter(|count| count.day == today.day)
                .max()
                .unwrap_or(today);
            if let Some(limit) = self.calls_per_day
                && used.requests >= limit.get()
                && !goes_first
            {
                let message =
                    format!("the connection has used its {limit} calls of this day (calls_per_day)");
                return Err(refuse(
                    Limit::DailyQuota,
                    Duration::from_millis(DAY_MS - now_ms % DAY_MS),
                    message,
                ));
            }
            if let Some(limit) = calls_per_minute {
                let share = if goes_first { limit } else { without_reserve(limit) };
                let patience = match (has_begun, call.turn.has_queue) {
                    (true, _) => WINDOW,
                    (false, true) => Duration::ZERO,
                    (false, false) => RATE_WAIT_MAX,
                };
                pause = self
                    .reserve(share, pace, Instant::now(), patience)
                    .map_err(|pause| {
                        let message =
                            format!("the connection has used its {limit} calls a minute (calls_per_minute)");
                        refuse(
                            Limit::Rate {
                                spacing: WINDOW / share.get(),
                            },
                            pause,
                            message,
                        )
                    })?;
            }
            used.requests = used.requests.saturating_add(1);
            call.note_request(self.calls_per_day.map(|_| *used));
        }
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    /// The time until the next free slot. It is an error, and reserves nothing, if that exceeds `patience`.
    fn reserve(
        &self,
        limit: NonZeroU32,
        pace: &Pace,
        now: Instant,
        patience: Duration,
    ) -> Result<Duration, Duration> {
        let limit = limit.get() as usize;
        let (share, patience) = match pace.polls {
            0 => (limit, patience),
            1..OLD_JOB_POLLS => ((limit * 3).div_ceil(4), Duration::ZERO),
            _ => (limit.div_ceil(2), Duration::ZERO),
        };
        let mut all = self.slots.lock();
        let slots = all.entry(pace.api.clone()).or_default();
        while slots.front().is_some_and(|at| *at + WINDOW <= now) {
            slots.pop_front();
        }
        let oldest_in_window = slots.iter().nth_back(share - 1);
        let pause = oldest_in_window.map_or(Duration::ZERO, |at| *at + WINDOW - now);
        if pause > patience {
            return Err(pause);
        }
        slots.push_back(now + pause);
        Ok(pause)
    }
}

/// The part of a limit that ordinary calls may use.
fn without_reserve(limit: NonZeroU32) -> NonZeroU32 {
    NonZeroU32::new(limit.get() - limit.get() / LIMIT_PER_RESERVE).unwrap_or(limit)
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
                &Pace::default(),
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

    #[test]
    fn polls_leave_room_for_younger_jobs_and_new_calls() {
        let (limiter, now) = (RateLimiter::default(), Instant::now());
        let sent_at_once = |api: Option<&str>, polls| {
            let pace = Pace {
                api: api.map(str::to_owned),
                polls,
            };
            let reserve = || {
                limiter
                    .reserve(NonZeroU32::new(100).unwrap(), &pace, now, RATE_WAIT_MAX)
                    .ok()
            };
            std::iter::from_fn(reserve).count()
        };
        assert_eq!([9, 1, 0].map(|polls| sent_at_once(None, polls)), [50, 25, 25]);
        assert_eq!(sent_at_once(Some("isolate"), 0), 100);
    }
}
