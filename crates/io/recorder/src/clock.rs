//! The probes count time from the boot. The record has the host's clock.

use rustix::time::{ClockId, clock_gettime};

/// One reading of both clocks.
#[derive(Clone, Copy)]
pub(crate) struct Now {
    pub time_ms: i64,
    pub uptime_ns: i64,
    /// When the host booted. This changes when its clock is set.
    boot_ns: i64,
}

impl Now {
    pub fn read() -> Now {
        let read_ns = |clock| {
            let time = clock_gettime(clock);
            time.tv_sec * 1_000_000_000 + time.tv_nsec
        };
        // This thread can be preempted between the two clocks, which makes the boot seem later.
        let [first, second] = [(); 2].map(|()| {
            let (uptime_ns, time_ns) = (read_ns(ClockId::Boottime), read_ns(ClockId::Realtime));
            Now {
                time_ms: time_ns / 1_000_000,
                uptime_ns,
                boot_ns: time_ns - uptime_ns,
            }
        });
        std::cmp::min_by_key(first, second, |now| now.boot_ns)
    }

    /// The host's time at an uptime.
    pub fn time_ms_at(self, uptime_ns: i64) -> i64 {
        (self.boot_ns + uptime_ns) / 1_000_000
    }
}
