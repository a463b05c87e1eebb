//! What is usual here. It counts hours and not alerts, so a flood teaches no more than one alert does.

use std::cmp::Reverse;

use imbl::OrdMap;

use crate::{HOUR_MS, extend_distinct};

/// How far back triage looks.
pub const MEMORY_MS: u64 = DAYS * 24 * HOUR_MS;
/// The alert's own day is one of them.
const DAYS: u64 = 7;
/// Twice the memory, so that alerts with a wrong date displace no day that counts.
const DAYS_KEPT: usize = 2 * DAYS as usize;
/// A rule that fired in more hours than this is frequent.
pub(crate) const FREQUENT_HOURS: u32 = 3;
pub(crate) const SUBJECTS_MAX: usize = 16;
const HABITS_MAX: usize = if cfg!(test) { 1_000 } else { 200_000 };

/// Habits by key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Habits(OrdMap<u64, Habit>);

#[derive(Clone, Debug, Default)]
struct Habit {
    /// Days since 1970 in ascending order, each with a bit for each hour.
    days: Vec<(u32, u32)>,
    subjects: Vec<u32>,
}

/// How usual something is at one time. It includes that time's own sighting.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    pub hours: u32,
    /// The hours since the first of them.
    pub age_hours: u32,
    /// With how many subjects it was seen, up to [`SUBJECTS_MAX`].
    pub subjects: usize,
}

impl Habits {
    /// Records a sighting.
    pub fn see(&mut self, key: u64, time_ms: u64, subject: u64) -> Usage {
        if self.0.len() >= HABITS_MAX {
            self.forget_half();
        }
        let (day, hour) = day_and_hour(time_ms);
        let habit = self.0.entry(key).or_default();
        match habit.days.binary_search_by_key(&day, |(day, _)| *day) {
            Ok(at) => habit.days[at].1 |= 1 << hour,
            Err(at) => habit.days.insert(at, (day, 1 << hour)),
        }
        extend_distinct(&mut habit.subjects, &[subject as u32], SUBJECTS_MAX);
        let usage = habit.usage(time_ms);
        if habit.days.len() > DAYS_KEPT {
            habit.days.remove(0);
        }
        usage
    }

    /// In how many hours something was seen, without recording a sighting.
    pub fn hours(&self, key: u64, time_ms: u64) -> u32 {
        self.0.get(&key).map_or(0, |habit| habit.usage(time_ms).hours)
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// What was seen only once goes first, so a flood of new names leaves the habits alone.
    fn forget_half(&mut self) {
        let mut ranked = Vec::from_iter(self.0.iter().map(|(key, habit)| {
            let hours: u32 = habit.days.iter().map(|(_, hours)| hours.count_ones()).sum();
            (
                Reverse((hours > 1 || habit.subjects.len() > 1, habit.days.last().copied())),
                *key,
            )
        }));
        ranked.sort_unstable();
        for (_, key) in &ranked[HABITS_MAX / 2..] {
            self.0.remove(key);
        }
    }
}

impl Habit {
    fn usage(&self, time_ms: u64) -> Usage {
        let (day, hour) = day_and_hour(time_ms);
        let mut usage = Usage {
            hours: 0,
            age_hours: 0,
            subjects: self.subjects.len(),
        };
        for &(then, hours) in &self.days {
            let Some(age) = day.checked_sub(then).filter(|age| u64::from(*age) < DAYS) else {
                continue;
            };
            let past = if age == 0 {
                hours & ((2 << hour) - 1)
            } else {
                hours
            };
            if past != 0 {
                usage.hours += past.count_ones();
                usage.age_hours = usage.age_hours.max(age * 24 + hour - past.trailing_zeros());
            }
        }
        usage
    }
}

fn day_and_hour(time_ms: u64) -> (u32, u32) {
    ((time_ms / HOUR_MS / 24) as u32, (time_ms / HOUR_MS % 24) as u32)
}
