//! Points in time: ISO 8601, RFC 2822 or the output of `date -u`, always with an offset.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::rfc2822::DateTimeParser;

use crate::{Cause, is_digits};

const UTC_NAMES: [&str; 3] = ["UTC", "GMT", "Z"];

pub(crate) fn parse(text: &str) -> Result<Timestamp, Cause> {
    let time = text
        .parse()
        .ok()
        .or_else(|| with_separate_zone(text))
        .or_else(|| of_date_command(text));
    time.ok_or_else(|| {
        format!(
            "{}; write it like `2026-01-31T03:00:00Z` or `2026-01-31 04:00 +01:00`",
            cause(text)
        )
        .into()
    })
}

/// Reads a time whose last word is an offset or UTC. Other zone names are ambiguous: `CST` is in America and in China.
fn with_separate_zone(text: &str) -> Option<Timestamp> {
    let (time, zone) = text.rsplit_once(' ')?;
    let is_utc = UTC_NAMES.iter().any(|name| name.eq_ignore_ascii_case(zone));
    // `UTC+01:00` is plain, but `UTC+1` lies west of Greenwich in POSIX.
    let zone = zone
        .strip_prefix("UTC")
        .filter(|rest| rest.contains(':'))
        .unwrap_or(zone);
    let offset = if is_utc { "+0000" } else { zone };
    if !offset.starts_with(['+', '-']) {
        return None;
    }
    let iso = format!("{}{offset}", time.trim_end()).parse().ok();
    iso.or_else(|| {
        DateTimeParser::new()
            .parse_timestamp(format!("{time} {offset}"))
            .ok()
    })
}

/// Reads `Sat Jan 31 03:00:00 UTC 2026`.
fn of_date_command(text: &str) -> Option<Timestamp> {
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        [weekday, month, day, time, zone, year] => {
            with_separate_zone(&format!("{weekday}, {day} {month} {year} {time} {zone}"))
        }
        _ => None,
    }
}

fn cause(text: &str) -> &'static str {
    let is_zone_name = |word: &str| {
        word.len() > 2 && word.bytes().all(|b| b.is_ascii_uppercase()) && !UTC_NAMES.contains(&word)
    };
    if is_digits(text) {
        "a bare number may be seconds, milliseconds or a date"
    } else if text.parse::<DateTime>().is_ok() {
        "it has no time zone"
    } else if text
        .split_once(['/', '.', '-'])
        .is_some_and(|(first, _)| is_digits(first) && first.len() <= 2)
    {
        "the order of day and month differs between countries"
    } else if text.rsplit_once(' ').is_some_and(|(_, last)| is_zone_name(last)) {
        "the short name of a time zone can mean several offsets"
    } else {
        "it is not a valid date and time with an offset"
    }
}
