//! Measures free disk space and defines the thresholds for refusing work.

use std::path::Path;

use super::error::{StorageError, io_error};
use super::spare::reserve_bytes;

/// With less than this free, the log gets no new spare segments, and lives on those that it has.
pub(super) const FULL_BYTES: u64 = 32 << 20;

/// The minimum free space for new work. Results, cancellations, revocations and runs that may do more than collect
/// are always accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskLimits {
    /// The minimum for new evidence, in percent. 0 disables the check.
    pub evidence_free_percent_min: u64,
    /// The minimum for new runs, in percent. 0 disables the check.
    pub runs_free_percent_min: u64,
}

impl Default for DiskLimits {
    fn default() -> Self {
        DiskLimits {
            evidence_free_percent_min: 10,
            runs_free_percent_min: 5,
        }
    }
}

impl DiskLimits {
    /// Whether new evidence is accepted with this percentage free.
    pub(crate) fn has_room_for_evidence(&self, free_percent: u64) -> bool {
        free_percent >= self.evidence_free_percent_min
    }

    /// Whether new runs are accepted with this percentage free.
    pub(crate) fn has_room_for_runs(&self, free_percent: u64) -> bool {
        free_percent >= self.runs_free_percent_min
    }

    /// The percentage below which the first work is refused.
    pub(crate) fn first_refusal_percent(&self) -> u64 {
        self.evidence_free_percent_min.max(self.runs_free_percent_min)
    }

    /// Whether it is time to warn: less than twice the minimum is free.
    pub(crate) fn is_filling(&self, free_percent: u64) -> bool {
        free_percent < 2 * self.first_refusal_percent()
    }
}

/// The space of a file system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskSpace {
    /// What an ordinary user can still write.
    pub free_bytes: u64,
    /// Its size. 0: it does not say.
    pub total_bytes: u64,
}

impl DiskSpace {
    /// Measures the file system of `folder`.
    pub fn of(folder: &Path) -> Result<DiskSpace, StorageError> {
        let stat = rustix::fs::statvfs(folder)
            .map_err(|e| io_error("measure the free space of", folder)(e.into()))?;
        Ok(DiskSpace {
            free_bytes: stat.f_bavail.saturating_mul(stat.f_frsize),
            total_bytes: stat.f_blocks.saturating_mul(stat.f_frsize),
        })
    }

    /// Whether this much can be written. A file system that does not say how large it is counts as empty.
    pub(super) fn has_free(self, bytes: u64) -> bool {
        self.total_bytes == 0 || self.free_bytes >= bytes
    }

    /// The free share, in whole percent, rounded down.
    pub fn free_percent(self) -> u64 {
        percent(self.free_bytes, self.total_bytes)
    }
}

/// The free share of the file system of `folder`.
pub(crate) fn free_percent(folder: &Path) -> Result<u64, StorageError> {
    DiskSpace::of(folder).map(DiskSpace::free_percent)
}

/// The bytes that are left of the reserve of the log in `folder`. None: the disk is not known to be full.
pub(crate) fn reserve_in_use(folder: &Path) -> Option<u64> {
    let is_full = DiskSpace::of(folder).is_ok_and(|space| !space.has_free(FULL_BYTES));
    is_full.then(|| reserve_bytes(folder))
}

fn percent(free: u64, total: u64) -> u64 {
    // A file system that does not say how large it is counts as empty.
    let share = (u128::from(free) * 100).checked_div(u128::from(total));
    share.map_or(100, |share| share.min(100) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_counts_for_itself() {
        let taken = |limits: DiskLimits, free_percent| {
            (
                limits.has_room_for_evidence(free_percent),
                limits.has_room_for_runs(free_percent),
            )
        };
        let limits = DiskLimits::default();
        assert_eq!(taken(limits, percent(100, 1000)), (true, true));
        assert_eq!(taken(limits, percent(99, 1000)), (false, true));
        assert_eq!(taken(limits, percent(49, 1000)), (false, false));
        assert_eq!(
            taken(limits, percent(0, 0)),
            (true, true),
            "a file system that does not say"
        );
        assert_eq!([20, 19].map(|free| limits.is_filling(free)), [false, true]);
        let never_evidence = DiskLimits {
            evidence_free_percent_min: 0,
            runs_free_percent_min: 60,
        };
        assert_eq!(taken(never_evidence, 0), (true, false));
        assert_eq!(taken(never_evidence, 60), (true, true));
    }
}
