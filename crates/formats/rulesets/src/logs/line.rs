//! The start of a line as syslog daemons write it: `TIME HOST PROGRAM[PID]: MESSAGE`, or as in RFC 5424.

use jiff::civil::DateTime;
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

/// How far a line's time may lie after the last write of its file, by a wrong zone or clock.
const AHEAD_MAX: SignedDuration = SignedDuration::from_hours(48);

/// A line of any other form is all message.
pub struct Line<'a> {
    pub at_ms: Option<u64>,
    pub program: Option<&'a str>,
    pub pid: Option<i32>,
    pub message: &'a str,
}

impl<'a> Line<'a> {
    /// `written` is as for [`super::Reader::new`].
    pub fn parse(text: &'a str, written: &ZonedDateTime) -> Line<'a> {
        if let Some(line) = rfc5424(text) {
            return line;
        }
        let time = rfc3339_time(text).or_else(|| rfc3164_time(text, written));
        let tagged = time.and_then(|(_, rest)| {
            // sudo's own log file has neither host nor tag.
            if let Some(message) = rest.strip_prefix(" : ") {
                return Some(("sudo", None, message));
            }
            let (_host, rest) = rest.trim_start().split_once(' ')?;
            let (tag, message) = rest.split_once(": ")?;
            // BusyBox writes `auth.info` before the tag.
            let after_level = tag.split_once(' ').filter(|(level, _)| is_level(level));
            let tag = after_level.map_or(tag, |(_, tag)| tag);
            // A tag may be a path: `/usr/sbin/cron[42]`.
            let program = tag.split('[').next()?.rsplit('/').next()?;
            let pid = tag.split(['[', ']']).nth(1).and_then(|pid| pid.parse().ok());
            (!tag.contains(' ')).then_some((program, pid, message))
        });
        Line {
            at_ms: time.and_then(|(at, _)| u64::try_from(at.as_millisecond()).ok()),
            program: tagged.map(|(program, ..)| program),
            pid: tagged.and_then(|(_, pid, _)| pid),
            message: tagged.map_or(text, |(.., message)| message),
        }
    }
}

fn is_level(word: &str) -> bool {
    let levels = ["debug", "info", "notice", "warn", "err", "crit", "alert", "emerg"];
    word.split_once('.')
        .is_some_and(|(_, level)| levels.contains(&level))
}

/// `<PRIORITY>1 TIME HOST PROGRAM PID ID DATA MESSAGE`. Structured data stays in the message.
fn rfc5424(text: &str) -> Option<Line<'_>> {
    let (_priority, rest) = text.strip_prefix('<')?.split_once(">1 ")?;
    let (at, rest) = rfc3339_time(rest)?;
    let mut parts = rest.splitn(5, ' ');
    let (program, pid, message) = (parts.nth(1)?, parts.next()?, parts.nth(1)?);
    Some(Line {
        at_ms: u64::try_from(at.as_millisecond()).ok(),
        program: Some(program),
        pid: pid.parse().ok(),
        message: message.strip_prefix("- ").unwrap_or(message).trim_start(),
    })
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
