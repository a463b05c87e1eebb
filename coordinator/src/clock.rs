//! Time: this machine's date, read in one place, and the cluster's, as replication last told it (docs/adr/0014).

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use engine::Timestamp;

/// The date by this machine, which may be wrong. Everything that the cluster shares goes by [`ClusterClock::now`].
pub fn wall() -> Timestamp {
    Timestamp(unix_ms(SystemTime::now()))
}

/// A date in Unix milliseconds; 0 for one before 1970.
pub(crate) fn unix_ms(date: SystemTime) -> u64 {
    date.duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_millis() as u64)
}

/// The cluster's time between two readings of it: it goes on by itself.
#[derive(Debug)]
pub struct ClusterClock {
    started: Instant,
    /// Both less the time since `started`, in milliseconds.
    now_ms: AtomicI64,
    wall_ms: AtomicI64,
}

impl ClusterClock {
    /// Until it is set, the machine's date.
    pub fn new(date: Timestamp) -> ClusterClock {
        ClusterClock {
            started: Instant::now(),
            now_ms: AtomicI64::new(date.0 as i64),
            wall_ms: AtomicI64::new(date.0 as i64),
        }
    }

    /// Sets both to what they are now.
    pub fn set(&self, now: Timestamp, wall: Timestamp) {
        let passed_ms = self.passed_ms();
        self.now_ms.store(now.0 as i64 - passed_ms, Ordering::Relaxed);
        self.wall_ms.store(wall.0 as i64 - passed_ms, Ordering::Relaxed);
    }

    /// The time by which deadlines are counted.
    pub fn now(&self) -> Timestamp {
        Timestamp((self.now_ms.load(Ordering::Relaxed) + self.passed_ms()).max(0) as u64)
    }

    /// The date, as a majority of the members says.
    pub fn wall(&self) -> Timestamp {
        Timestamp((self.wall_ms.load(Ordering::Relaxed) + self.passed_ms()).max(0) as u64)
    }

    fn passed_ms(&self) -> i64 {
        self.started.elapsed().as_millis() as i64
    }
}
