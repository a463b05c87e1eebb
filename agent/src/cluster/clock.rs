//! Tracks the cluster's time, so that certificates can be validated when the local clock is wrong.
//!
//! A host that lost its date would reject every coordinator, yet must accept one to learn the time. A coordinator's
//! certificate that is not *yet* valid is therefore accepted: the CA has issued it, so the local clock must be behind.
//! A certificate that has expired by the local clock is accepted for another [`AHEAD_MAX`], because the clock may be
//! ahead. The *floor* protects against old stolen certificates. It is the latest time received from the cluster and
//! never decreases. A certificate that expired before the floor is always rejected.
//!
//! One coordinator with a wrong clock must not raise the floor past the expiry of the others' certificates, which would
//! lock the host out. A single coordinator can raise it to at most [`ALONE_MAX`] ahead of the local clock. Raising it
//! further takes a second coordinator.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use certs::tls::CertificateClock;
use host::boot::since_boot;

use crate::status::HostStatus;
use crate::stored;

/// In the state folder: the floor, in seconds since 1970.
const FILE: &str = "cluster-time";
/// How far the clock here may be ahead for a coordinator to be accepted.
const AHEAD_MAX: Duration = Duration::from_secs(30 * 86_400);
/// How far ahead of the clock here one coordinator alone lifts the floor.
const ALONE_MAX: Duration = Duration::from_secs(86_400);
/// The floor is written again when it has risen by this.
const KEEP_EVERY: Duration = Duration::from_secs(3_600);
/// Clock skew up to this value is not reported.
const TOLERANCE: Duration = Duration::from_secs(300);
/// The code of the problem.
const PROBLEM: &str = "clock";

/// The time as this host knows it.
#[derive(Debug)]
pub struct ClusterClock {
    /// The file that stores the floor, if it is persistent.
    file: Option<PathBuf>,
    known: Mutex<ClockSample>,
}

#[derive(Debug)]
struct ClockSample {
    floor: SystemTime,
    kept: SystemTime,
    /// The cluster time from the newest session, and the time since boot at which it was received.
    told: Option<(SystemTime, Duration)>,
    /// Each coordinator's last reported time, expressed as this host's boot time.
    booted_at: BTreeMap<String, SystemTime>,
}

impl ClusterClock {
    /// Creates a clock whose floor persists in `state_dir`.
    pub(crate) fn in_folder(state_dir: &Path) -> ClusterClock {
        let file = state_dir.join(FILE);
        // A missing file, as after an upgrade, means that no time has been received yet.
        let text = stored::read_or_empty(&file);
        let seconds = text.trim().parse::<u32>().unwrap_or_default();
        let floor = SystemTime::UNIX_EPOCH + Duration::from_secs(u64::from(seconds));
        ClusterClock {
            file: Some(file),
            known: Mutex::new(ClockSample::new(floor)),
        }
    }

    /// Creates a clock that persists nothing.
    pub fn in_memory() -> ClusterClock {
        ClusterClock {
            file: None,
            known: Mutex::new(ClockSample::new(SystemTime::UNIX_EPOCH)),
        }
    }

    /// The cluster's time, as far as it is known here.
    pub fn now(&self) -> SystemTime {
        let known = self.lock();
        known
            .cluster_time(since_boot())
            .unwrap_or_else(|| SystemTime::now().max(known.floor))
    }

    /// The latest time that this host knows of. A coordinator cannot set it back, so it judges expiry.
    pub(crate) fn latest(&self) -> SystemTime {
        let floor = self.lock().floor;
        self.now().max(floor).max(SystemTime::now())
    }

    /// Records the time that a coordinator reported.
    pub(crate) fn record_time(&self, coordinator: &str, at_ms: u64, status: &HostStatus) {
        if at_ms == 0 {
            return;
        }
        let at = SystemTime::UNIX_EPOCH + Duration::from_millis(at_ms);
        self.lock().record_sample(coordinator, at, since_boot());
        self.check(status);
    }

    /// Raises the floor and reports local clock skew. Cheap enough to call on every heartbeat.
    pub fn check(&self, status: &HostStatus) {
        let own = SystemTime::now();
        let mut known = self.lock();
        let Some(cluster) = known.cluster_time(since_boot()) else {
            return;
        };
        known.lift(own, since_boot());
        if let Some(file) = &self.file
            && known.floor > known.kept + KEEP_EVERY
        {
            let seconds = known
                .floor
                .duration_since(SystemTime::UNIX_EPOCH)
                .unwrap_or_default();
            match stored::write(file, seconds.as_secs().to_string().as_bytes()) {
                Ok(()) => known.kept = known.floor,
                Err(error) => tracing::warn!(%error, "cannot save the cluster's time"),
            }
        }
        drop(known);
        match difference(own, cluster) {
            Some(off) => status.raise(
                PROBLEM,
                format!(
                    "the clock of this host is {off} the cluster's: set it, for example with `timedatectl set-ntp true`; the agent's identity remains valid"
                ),
            ),
            None => status.clear(PROBLEM),
        }
    }

    fn lock(&self) -> MutexGuard<'_, ClockSample> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CertificateClock for ClusterClock {
    fn validation_time(&self, not_before: SystemTime, not_after: SystemTime) -> SystemTime {
        validation_time(SystemTime::now(), self.lock().floor, not_before, not_after)
    }
}

impl ClockSample {
    fn new(floor: SystemTime) -> ClockSample {
        ClockSample {
            floor,
            kept: floor,
            told: None,
            booted_at: BTreeMap::new(),
        }
    }

    fn cluster_time(&self, since_boot: Duration) -> Option<SystemTime> {
        let (at, then) = self.told?;
        Some(at + since_boot.saturating_sub(then))
    }

    fn record_sample(&mut self, coordinator: &str, at: SystemTime, since_boot: Duration) {
        self.told = Some((at, since_boot));
        if let Some(booted_at) = at.checked_sub(since_boot) {
            self.booted_at.insert(coordinator.to_owned(), booted_at);
        }
    }

    /// Raises the floor to the time that two coordinators confirm, or to the newest session's time within its bound.
    fn lift(&mut self, own: SystemTime, since_boot: Duration) {
        let mut all: Vec<SystemTime> = self.booted_at.values().map(|at| *at + since_boot).collect();
        all.sort_unstable();
        let agreed = all.iter().rev().nth(1).copied();
        let alone = self.cluster_time(since_boot).map(|at| at.min(own + ALONE_MAX));
        self.floor = [agreed, alone]
            .into_iter()
            .flatten()
            .fold(self.floor, SystemTime::max);
    }
}

/// The time at which to validate a coordinator's certificate. A time outside its validity period rejects it.
fn validation_time(
    own: SystemTime,
    floor: SystemTime,
    not_before: SystemTime,
    not_after: SystemTime,
) -> SystemTime {
    if not_after < floor {
        return floor;
    }
    match own.duration_since(not_after) {
        Ok(over) if over > AHEAD_MAX => own,
        _ => own.clamp(not_before, not_after),
    }
}

/// Describes the local clock's skew. Returns `None` if it is within the tolerance.
fn difference(own: SystemTime, cluster: SystemTime) -> Option<String> {
    let (off, side) = match own.duration_since(cluster) {
        Ok(ahead) => (ahead, "ahead of"),
        Err(behind) => (behind.duration(), "behind"),
    };
    let minutes = off.as_secs() / 60;
    let amount = match (minutes / 1_440, minutes / 60) {
        _ if off <= TOLERANCE => return None,
        (2.., _) => format!("{} days", minutes / 1_440),
        (_, 2..) => format!("{} hours", minutes / 60),
        _ => format!("{minutes} minutes"),
    };
    Some(format!("{amount} {side}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    /// The time `n` days after the test's fixed start date.
    fn day(n: i32) -> SystemTime {
        let today = SystemTime::UNIX_EPOCH + 20_000 * DAY;
        match n {
            0.. => today + DAY * n.unsigned_abs(),
            _ => today - DAY * n.unsigned_abs(),
        }
    }

    #[test]
    fn certificates_are_judged_by_the_clusters_time_within_bounds() {
        let is_good = |own: i32, floor: i32, from: i32, until: i32| {
            let at = validation_time(day(own), day(floor), day(from), day(until));
            (day(from)..=day(until)).contains(&at)
        };
        assert!(is_good(0, 0, -1, 6), "the clock is right");
        assert!(is_good(-400, -400, -1, 6), "the clock lost its date");
        assert!(
            is_good(-400, 0, -1, 6),
            "and the host remembers when it was attached"
        );
        assert!(is_good(20, 0, -1, 6), "the clock is ahead by days");
        assert!(!is_good(400, 0, -1, 6), "by more than is borne");
        assert!(
            !is_good(0, 0, -9, -2),
            "a stolen certificate that ended before the last session"
        );
        assert!(
            !is_good(-400, 0, -9, -2),
            "and a clock that is set back does not help it"
        );
    }

    #[test]
    fn the_floor_rises_with_the_cluster_and_no_single_coordinator_lifts_it_far() {
        let boot = Duration::from_secs(60);
        let mut known = ClockSample::new(day(-3));
        known.record_sample("c1", day(0), boot);
        known.lift(day(0), boot);
        assert_eq!(known.floor, day(0));
        known.lift(day(1), boot + DAY);
        assert_eq!(known.floor, day(1), "it goes on within a session");
        // A coordinator from the far future, and a host that lost its date.
        known.record_sample("c2", day(9_000), boot + DAY);
        known.lift(day(1), boot + DAY);
        assert_eq!(known.floor, day(2));
        let mut known = ClockSample::new(day(-500));
        known.record_sample("c1", day(0), boot);
        known.lift(day(-400), boot);
        assert_eq!(known.floor, day(-399));
        known.record_sample("c2", day(0), boot);
        known.lift(day(-400), boot);
        assert_eq!(known.floor, day(0), "two agree");
    }

    #[test]
    fn a_clock_that_is_off_is_reported_in_words() {
        assert_eq!(difference(day(-400), day(0)).as_deref(), Some("400 days behind"));
        assert_eq!(difference(day(3), day(0)).as_deref(), Some("3 days ahead of"));
        assert_eq!(difference(day(0) + Duration::from_secs(60), day(0)), None);
    }

    #[test]
    fn the_floor_outlives_the_agent() {
        let folder = tempfile::tempdir().unwrap();
        let status = HostStatus::default();
        let clock = ClusterClock::in_folder(folder.path());
        let now = SystemTime::now();
        let ms = now.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_millis() as u64;
        clock.record_time("c1", ms, &status);
        assert!(status.to_wire().problems.is_empty());
        let again = ClusterClock::in_folder(folder.path());
        let floor = again.lock().floor;
        assert!(floor <= now && floor + Duration::from_secs(1) > now);
        clock.record_time("c1", ms + 400 * 86_400_000 + 3_600_000, &status);
        let problems = status.to_wire().problems;
        assert!(problems[0].message.contains("400 days behind"), "{problems:?}");
        clock.record_time("c1", ms, &status);
        assert!(status.to_wire().problems.is_empty(), "the clock was set");
    }
}
