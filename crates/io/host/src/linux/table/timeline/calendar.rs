//! Gives classic lines of syslog their year, and tells the two runs of the hour apart in which summer time ends.
//!
//! The last line was written at the file's mtime, and each other line before the next. This takes a pass over the whole
//! file, which is saved if the previous file of the log ends where this one begins.

use std::io::Seek as _;

use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use rulesets::logs::Line;
use values::syslog::{self, Time};

use super::Selection;
use super::logs::Log;
use crate::confined::code_of_io;
use crate::table::system::disk::present;
use crate::table::system::text_log::{self, Prefilter};

const HOUR_MS: i64 = 3_600_000;
/// Two times that lie this close confirm each other's year.
const NEAR_MS: u64 = 48 * HOUR_MS as u64;
/// Lines of different programs can be out of order by this much.
const DISORDER_MS: i64 = 120_000;
/// The most days of one file, and the most steps back of its clock.
const MARKS_MAX: usize = 20_000;
/// A clock that was wrong for up to so many dates, as after a boot, does not move the earlier lines to another year.
const STRAY_DAYS_MAX: usize = 2;

pub(super) struct Calendar<'a> {
    log: &'a Log,
    written: ZonedDateTime,
    /// The number and the time of each day's first line.
    days: Vec<(u32, ZonedDateTime)>,
    /// The number and the time of each line at which the clock went back.
    steps_back: Vec<(u32, i64)>,
    /// The last line does not fit the mtime, as in a copy that has lost its times.
    is_unanchored: bool,
}

/// What the time of a line rests on, besides the line itself.
#[derive(Clone, Copy, Default)]
pub(super) struct Basis {
    is_local: bool,
    is_year_assumed: bool,
    is_hour_assumed: bool,
}

impl<'a> Calendar<'a> {
    pub fn read(selection: &mut Selection<'_>, log: &'a Log) -> Self {
        let mut calendar = Calendar {
            log,
            written: text_log::written(log.opened.stat.st_mtime.saturating_mul(1000), &selection.zone),
            days: Vec::new(),
            steps_back: Vec::new(),
            is_unanchored: false,
        };
        if !log.is_earlier {
            let days = calendar.scan(selection);
            calendar.assign_years(days);
        }
        calendar
    }

    /// Parses the line with this number.
    pub fn parse<'b>(&self, text: &'b str, number: u32) -> (Line<'b>, Basis) {
        let day = self.days[..self.days.partition_point(|(first, _)| *first <= number)].last();
        let mut line = Line::parse(text, day.map_or(&self.written, |(_, time)| time));
        let after_priority = text.strip_prefix('<').and_then(|rest| rest.split_once('>'));
        let is_classic = after_priority
            .map_or(text, |(_, rest)| rest)
            .starts_with(char::is_alphabetic);
        let Some(time_ms) = line.at_ms.filter(|_| is_classic).map(u64::cast_signed) else {
            return (line, Basis::default());
        };
        let age_ms = self.written.timestamp().as_millisecond() - time_ms;
        let mut basis = Basis {
            is_local: true,
            is_year_assumed: self.is_unanchored || age_ms > 363 * 24 * HOUR_MS,
            is_hour_assumed: false,
        };
        if let Some(later_ms) = second_run_ms(self.written.time_zone(), time_ms) {
            match self
                .steps_back
                .iter()
                .find(|(_, step_ms)| (step_ms - time_ms).abs() < HOUR_MS)
            {
                Some((first, _)) if *first <= number => line.at_ms = Some(later_ms.cast_unsigned()),
                Some(_) => {}
                None => basis.is_hour_assumed = true,
            }
        }
        (line, basis)
    }

    /// Names the assumptions behind a line that the answer uses.
    pub fn note_use(&self, selection: &mut Selection<'_>, basis: Basis) {
        if !basis.is_local || self.log.is_earlier {
            return;
        }
        selection.note_local_time();
        if basis.is_year_assumed {
            selection.gaps.add(&self.log.path, "assumed_year");
        }
        if basis.is_hour_assumed {
            selection.gaps.add(&self.log.path, "assumed_zone");
        }
    }

    /// Returns the first line of each day, or nothing if the mtime is enough for all lines.
    fn scan(&mut self, selection: &mut Selection<'_>) -> Vec<(u32, Time)> {
        let (log, mut days, mut minute, mut last) = (self.log, Vec::new(), Vec::new(), None);
        let read = text_log::lines(selection.query, &log.opened, |bytes, number| {
            // One line of each minute is parsed.
            let start = memchr::memchr(b':', bytes).and_then(|colon| bytes.get(..colon + 3));
            let Some(start) = start.filter(|start| **start != *minute) else {
                return &Prefilter::All;
            };
            start.clone_into(&mut minute);
            let time = syslog::Line::parse(&String::from_utf8_lossy(bytes)).and_then(|line| line.time);
            let Some((time, at)) = time.and_then(|time| Some((time, time.resolve(&self.written)?))) else {
                return &Prefilter::All;
            };
            let is_classic = matches!(time, Time::WithoutYear { .. });
            if last.is_none() && (!is_classic || self.is_plain_since(at)) {
                return &Prefilter::Nothing;
            }
            let (date, time_ms) = (
                self.written.time_zone().to_datetime(at).date(),
                at.as_millisecond(),
            );
            match last
                .replace((date, time_ms))
                .filter(|(last_date, _)| *last_date == date)
            {
                None => days.push((number, time)),
                Some((_, last_ms)) if time_ms < last_ms - DISORDER_MS => {
                    self.steps_back.push((number, time_ms));
                }
                Some(_) => {}
            }
            self.is_unanchored = !is_near(at, self.written.timestamp());
            if days.len().max(self.steps_back.len()) > MARKS_MAX {
                days.clear();
                self.is_unanchored = true;
                return &Prefilter::Nothing;
            }
            &Prefilter::All
        });
        let rewound = (&log.opened.file).rewind().map_err(|error| code_of_io(&error));
        present(read.and(rewound), &log.path, &mut selection.gaps);
        days
    }

    /// Whether the previous file confirms the year of the first line, and the zone's offset has not changed since.
    fn is_plain_since(&self, first: Timestamp) -> bool {
        let next_change = self.written.time_zone().following(first).next();
        self.log
            .previous_ms
            .is_some_and(|previous_ms| previous_ms.abs_diff(first.as_millisecond()) <= NEAR_MS)
            && next_change.is_none_or(|change| change.timestamp() > self.written.timestamp())
    }

    fn assign_years(&mut self, days: Vec<(u32, Time)>) {
        for (number, time) in days.into_iter().rev() {
            let mut following = self.days.iter().rev().take(STRAY_DAYS_MAX + 1);
            let continued = following
                .find_map(|(_, later)| time.resolve(later).filter(|at| is_near(*at, later.timestamp())));
            let next = self.days.last().map_or(&self.written, |(_, next)| next);
            if let Some(at) = continued.or_else(|| time.resolve(next)) {
                self.days
                    .push((number, at.to_zoned_datetime(self.written.time_zone().clone())));
            }
        }
        self.days.reverse();
    }
}

fn is_near(one: Timestamp, other: Timestamp) -> bool {
    one.as_millisecond().abs_diff(other.as_millisecond()) <= NEAR_MS
}

/// The later moment at which the zone's clocks show the same time again, if there is one.
fn second_run_ms(zone: &TimeZone, time_ms: i64) -> Option<i64> {
    let local = zone.to_datetime(Timestamp::from_millisecond(time_ms).ok()?);
    Some(zone.to_ambiguous_timestamp(local).later().ok()?.as_millisecond())
        .filter(|later_ms| *later_ms > time_ms)
}
