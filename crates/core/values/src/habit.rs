//! Whether something is usual. Signals, traces and plans all ask [`Habit`], and differ only in their [`Standard`].
//!
//! An intruder's second visit repeats the first, so a habit must be old. A missing record is no fact, so something is only
//! new if the logs show a time without it.

use std::collections::BTreeSet;

const DAY_MS: i64 = 86_400_000;

/// What the past says about a login, a command or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Familiarity {
    /// It is a habit.
    Usual,
    /// The logs are too short to tell, or do not say enough.
    Unknown,
    /// The logs show a time without it, and it is no habit yet.
    New,
}

/// When equal things have happened.
#[derive(Clone, Copy, Debug)]
pub struct Habit {
    first_ms: i64,
    last_ms: i64,
    /// On how many days it has happened. None: only the first and the last time are known.
    days: Option<usize>,
}

/// What it takes to be usual.
#[derive(Clone, Copy, Debug)]
pub struct Standard {
    /// The least time since it first happened.
    age_ms: i64,
    /// The least time from the first to the last occurrence.
    span_ms: i64,
    days: usize,
}

impl Standard {
    /// For the judgement of a trace. A wrong "usual" clears an intruder, so this is the strictest standard.
    pub const TO_CLEAR: Standard = Standard {
        age_ms: 7 * DAY_MS,
        span_ms: 4 * DAY_MS,
        days: 3,
    };
    /// For the work of a service or a job that raises no further signal. Its first occurrence has raised one.
    pub const TO_STAY_QUIET: Standard = Standard {
        age_ms: DAY_MS,
        span_ms: 0,
        days: 1,
    };
    /// For the warning that a plan would block a regular client. A wrong "usual" only leaves the choice to a person.
    pub const TO_WARN: Standard = Standard {
        age_ms: 0,
        span_ms: 0,
        days: 3,
    };
    /// As [`Standard::TO_WARN`], for a client that has connected very often. The record keeps few of the times of such a client.
    pub const TO_WARN_IF_BUSY: Standard = Standard {
        days: 2,
        ..Standard::TO_WARN
    };
}

impl Habit {
    /// The logs must show so long a time without something before it is new. That is more than a long weekend.
    pub const ABSENCE_MS: i64 = 5 * DAY_MS;
    /// What has not happened for so long is new again.
    pub const LAPSE_MS: i64 = 30 * DAY_MS;

    /// The habit of these occurrences, in any order. None: there is none.
    pub fn of(times_ms: impl Iterator<Item = i64> + Clone) -> Option<Habit> {
        let days = BTreeSet::from_iter(times_ms.clone().map(|time_ms| time_ms / DAY_MS));
        Some(Habit {
            first_ms: times_ms.clone().min()?,
            last_ms: times_ms.max()?,
            days: Some(days.len()),
        })
    }

    /// The habit of something whose other occurrences were not kept.
    pub fn between(first_ms: i64, last_ms: i64) -> Habit {
        Habit {
            first_ms,
            last_ms,
            days: None,
        }
    }

    /// Whether it has lasted as long as the standard asks, whatever its age.
    pub fn has_lasted(&self, standard: Standard) -> bool {
        self.last_ms.saturating_sub(self.first_ms) >= standard.span_ms
            && self.days.is_none_or(|days| days >= standard.days)
    }

    /// Whether it meets the standard at this time.
    pub fn is_usual(&self, standard: Standard, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.first_ms) >= standard.age_ms && self.has_lasted(standard)
    }

    /// Whether it last happened so long ago that it is forgotten.
    pub fn has_lapsed(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.last_ms) > Habit::LAPSE_MS
    }

    /// Whether logs that reach back to `reach_ms` show a time of `absence_ms` before the first occurrence.
    pub fn was_absent(&self, reach_ms: Option<i64>, absence_ms: i64) -> bool {
        reach_ms.is_some_and(|reach_ms| self.first_ms.saturating_sub(reach_ms) >= absence_ms)
    }

    /// What a trace can say about it at `now_ms`, by logs that reach back to `reach_ms`.
    pub fn familiarity(&self, now_ms: i64, reach_ms: Option<i64>) -> Familiarity {
        if self.is_usual(Standard::TO_CLEAR, now_ms) {
            Familiarity::Usual
        } else if self.was_absent(reach_ms, Habit::ABSENCE_MS) {
            Familiarity::New
        } else {
            Familiarity::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn habit_is_usual_when_old_and_repeated_and_new_only_after_a_known_absence() {
        for (days, reach, expected) in [
            (&[20, 22, 25][..], None, Familiarity::Usual),
            (&[20, 25], Some(0), Familiarity::New),
            (&[20, 21, 22], Some(0), Familiarity::New),
            (&[24, 26, 29], Some(0), Familiarity::New),
            (&[29], Some(27), Familiarity::Unknown),
            (&[29], None, Familiarity::Unknown),
        ] {
            let habit = Habit::of(days.iter().map(|day| day * DAY_MS)).unwrap();
            let found = habit.familiarity(30 * DAY_MS, reach.map(|day| day * DAY_MS));
            assert_eq!(found, expected, "{days:?} {reach:?}");
        }
    }
}
