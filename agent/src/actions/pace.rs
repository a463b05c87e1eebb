//! Limits a scan's share of one processor by pauses between files.

use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

/// How long the scan works between pauses, and how often a pause checks for a cancel.
const SLICE: Duration = Duration::from_millis(100);

pub(super) struct Pace {
    percent: u32,
    working_since: Instant,
}

impl Pace {
    pub fn new(percent: u32) -> Pace {
        Pace {
            percent: percent.clamp(1, 100),
            working_since: Instant::now(),
        }
    }

    pub(crate) fn is_pause_due(&self) -> bool {
        self.working_since.elapsed() >= SLICE
    }

    /// Sleeps in proportion to the work since the last pause. The scanner must be idle.
    pub fn pause(&mut self, cancel: &CancellationToken) {
        let until = self.working_since + self.working_since.elapsed() * 100 / self.percent;
        while let Some(left) = until.checked_duration_since(Instant::now())
            && !cancel.is_cancelled()
        {
            std::thread::sleep(left.min(SLICE));
        }
        self.working_since = Instant::now();
    }
}
