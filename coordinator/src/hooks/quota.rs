//! The share of a coordinator that one sender may use.

use std::time::{Duration, Instant};

use engine::time::Timestamp;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::unverified::Unverified;

/// A sender may be ahead of its rate by this long.
const HOOK_BURST: Duration = Duration::from_secs(10);
/// The size of all requests of one hook that are under way.
const HOOK_IN_FLIGHT_BYTES_MAX: usize = 16 << 20;

pub(super) struct Allowance {
    /// When the events so far will have been paid for at the hook's rate.
    paid_at: Mutex<Instant>,
    /// One permit for each byte.
    pub(super) memory: Semaphore,
    pub(super) unverified: Unverified,
    pub(super) last_problem: Mutex<Option<(Timestamp, String)>>,
}

impl Default for Allowance {
    fn default() -> Allowance {
        Allowance {
            paid_at: Mutex::new(Instant::now()),
            memory: Semaphore::new(HOOK_IN_FLIGHT_BYTES_MAX),
            unverified: Unverified::default(),
            last_problem: Mutex::default(),
        }
    }
}

impl Allowance {
    /// Charges for events, or says how long to wait. A request may overdraw, or a large one would never pass.
    pub(super) fn charge(&self, events: usize, per_second: u32, now: Instant) -> Result<(), Duration> {
        let mut paid_at = self.paid_at.lock();
        if let Some(wait) = paid_at.checked_duration_since(now + HOOK_BURST) {
            return Err(wait);
        }
        *paid_at = now.max(*paid_at) + Duration::from_secs(events as u64) / per_second.max(1);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_request_passes_and_is_paid_for_afterwards() {
        let (allowance, now) = (Allowance::default(), Instant::now());
        assert_eq!(allowance.charge(150, 10, now), Ok(()));
        assert_eq!(allowance.charge(1, 10, now), Err(Duration::from_secs(5)));
        assert_eq!(allowance.charge(1, 10, now + Duration::from_secs(6)), Ok(()));
    }
}
