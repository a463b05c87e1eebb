//! The clocks of a node, which may be wrong.

use std::time::Duration;

use coordinator::raft::ClockReading;
use engine::Timestamp;

use super::super::world::EPOCH_MS;

/// Members forget each other's clock readings within this time.
const KNOWN_AFTER_US: u64 = 3_000_000;

/// A wall clock that was set wrongly, over an oscillator that may run fast or slowly.
#[derive(Debug)]
pub(in crate::sim) struct SimClock {
    /// The monotonic clock at `since_us` of the world's time.
    monotonic_us: u64,
    since_us: u64,
    /// The clock's rate. 100 is the rate of the world's time.
    percent: u64,
    /// The wall clock less the monotonic one.
    wall_ms: i64,
}

impl SimClock {
    pub fn new() -> SimClock {
        SimClock {
            monotonic_us: 0,
            since_us: 0,
            percent: 100,
            wall_ms: EPOCH_MS as i64,
        }
    }

    pub fn read(&self, now_us: u64) -> ClockReading {
        let monotonic = Duration::from_micros(self.monotonic_us(now_us));
        let wall_ms = self.wall_ms + monotonic.as_millis() as i64;
        ClockReading {
            monotonic,
            wall: Timestamp(wall_ms as u64),
        }
    }

    /// Sets the wall clock `ahead_ms` ahead of the world's time, and sets its rate.
    pub fn set(&mut self, now_us: u64, ahead_ms: i64, percent: u64) {
        (self.monotonic_us, self.since_us) = (self.monotonic_us(now_us), now_us);
        self.percent = percent;
        self.wall_ms = (EPOCH_MS + now_us / 1_000) as i64 + ahead_ms - (self.monotonic_us / 1_000) as i64;
    }

    /// Whether the clock has been right long enough for the other members to know.
    pub(crate) fn is_known_as_right(&self, now_us: u64) -> bool {
        self.is_right(now_us) && now_us - self.since_us >= KNOWN_AFTER_US
    }

    pub fn is_right(&self, now_us: u64) -> bool {
        self.percent == 100 && self.read(now_us).wall.0.abs_diff(EPOCH_MS + now_us / 1_000) <= 1
    }

    fn monotonic_us(&self, now_us: u64) -> u64 {
        self.monotonic_us + (now_us - self.since_us) * self.percent / 100
    }
}
