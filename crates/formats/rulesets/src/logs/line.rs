//! The start of a line as syslog daemons write it: `TIME HOST PROGRAM[PID]: MESSAGE`.

use jiff::civil::DateTime;
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

/// How far a line's time may lie after the last write of its file, by a wrong zone or clock.
const AHEAD_MAX: SignedDuration = SignedDuration::from_hours(48);

/// A line of any other form is all message.
pub(super) struct Line<'a> {
    pub at_ms: Option<u64>,
    pub program: Option<&'a str>,
    pub message: &'a str,
}

impl<'a> Line<'a> {
    pub fn parse(text: &'a str, written: &ZonedDateTime) -> Line<'a> {
        let time = rfc3339_time(text).or_else(|| rfc3164_time(text, written));
        let tagged = time.and_then(|(_, rest)| {
            let (_host, rest) = rest.trim_start().split_once(' ')?;
            let (tag, message) = rest.split_once(": ")?;
            // A tag may be a path: `/usr/sbin/cron[42]`.
            let program = tag.split('[').next()?.rsplit('/').next()?;
            (!tag.contains(' ')).then_some((program, message))
        });
        Line {
            at_ms: time.and_then(|(at, _)| u64::try_from(at.as_millisecond()).ok()),
            program: tagged.map(|(program, _)| program),
            message: tagged.map_or(text, |(_, message)| message),
        }
    }
}

fn rfc3339_time(text: &str) -> Option<(Timestamp, &str)> {
    let (time, rest) = text.split_once(' ').filter(|(time, _)| time.starts_with('2'))?;
    Some((time.parse().ok()?, rest))
}

/// `Jan  2 03:04:05` lies in the latest year in which it is not after the last write.
fn rfc3164_time<'a>(text: &'a str, written: &ZonedDateTime) -> Option<(Timestamp, &'a str)> {
    let (time, rest) = text.split_at_checked(15)?;
    let (month, _) = (1..).zip(MONTHS).find(|(_, name)| time.starts_with(name))?;
    let number = |at: usize| time.get(at..at + 2)?.trim().parse::<i8>().ok();
    let (day, hour, minute, second) = (number(4)?, number(7)?, number(10)?, number(13)?);
    let at = [1, 0, -1].into_iter().find_map(|years| {
        let civil = DateTime::new(written.year() + years, month, day, hour, minute, second, 0).ok()?;
        let at = written.time_zone().to_timestamp(civil).ok()?;
        (at.duration_since(written.timestamp()) <= AHEAD_MAX).then_some(at)
    })?;
    Some((at, rest))
}
