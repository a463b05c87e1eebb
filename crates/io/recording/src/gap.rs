//! Periods in which events may be missing.

use serde::{Deserialize, Serialize};

use crate::ActionKind;

/// The limit on a list of gaps. So many fit into the status file.
pub(crate) const GAPS_MAX: usize = 150;

/// A period in which events may be missing. Both ends belong to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    pub from_ms: i64,
    pub to_ms: i64,
    pub cause: GapCause,
}

/// Why events may be missing. The order of the variants is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum GapCause {
    LostEvents,
    NotRunning,
    DiskFull,
    /// Logins and rare events of the period may still be there.
    Evicted,
    Damaged,
    /// The kernel did not deliver this kind of event.
    Refused(ActionKind),
}

impl GapCause {
    /// The name in outputs.
    pub fn code(self) -> &'static str {
        match self {
            Self::LostEvents => "lost_events",
            Self::NotRunning => "not_running",
            Self::DiskFull => "disk_full",
            Self::Evicted => "evicted",
            Self::Damaged => "damaged",
            Self::Refused(_) => "refused",
        }
    }

    /// A phrase for people.
    pub fn words(self) -> &'static str {
        match self {
            Self::LostEvents => {
                "events came too fast for the recorder, or the kernel skipped one of its probes"
            }
            Self::NotRunning => "the recorder was not running",
            Self::DiskFull => "the disk was too full to record",
            Self::Evicted => "events were deleted to keep the record within its budget",
            Self::Damaged => "a piece of the record is damaged or missing",
            Self::Refused(ActionKind::Execute) => "the kernel did not report executions",
            Self::Refused(ActionKind::Connect) => "the kernel did not report outgoing connections",
            Self::Refused(ActionKind::Accept) => "the kernel did not report incoming connections",
            Self::Refused(ActionKind::Write) => "the kernel did not report written files",
            Self::Refused(ActionKind::Rename) => "the kernel did not report renamed files",
            Self::Refused(ActionKind::Delete) => "the kernel did not report deleted files",
            Self::Refused(ActionKind::Read) => "the kernel did not report reads of files",
        }
    }

    /// The gap between two times. They may be in either order, because a clock can be set back.
    pub fn between(self, first_ms: i64, second_ms: i64) -> Gap {
        Gap {
            from_ms: first_ms.min(second_ms),
            to_ms: first_ms.max(second_ms),
            cause: self,
        }
    }
}

/// Joins gaps of one cause that are at most a second apart, and sorts them by time.
/// While there are too many, it joins more distant ones: a gap may grow, but never disappears.
pub(crate) fn merge(gaps: &mut Vec<Gap>) {
    gaps.sort_by_key(|gap| (gap.cause, gap.from_ms));
    let mut distance_ms: i64 = 1000;
    loop {
        gaps.dedup_by(|next, kept| {
            let is_joined =
                next.cause == kept.cause && next.from_ms.saturating_sub(kept.to_ms) <= distance_ms;
            if is_joined {
                kept.to_ms = kept.to_ms.max(next.to_ms);
            }
            is_joined
        });
        if gaps.len() <= GAPS_MAX {
            break;
        }
        distance_ms = distance_ms.saturating_mul(2);
    }
    gaps.sort_by_key(|gap| gap.from_ms);
}
