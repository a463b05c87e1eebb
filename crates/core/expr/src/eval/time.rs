//! Timestamps and durations in expressions: parsing, their range, and the accessors of CEL.
//!
//! Errors leave out the text, because it may come from a host.

use chrono::{Datelike as _, NaiveDateTime, Offset as _, TimeZone as _};
use jiff::Timestamp;
use jiff::tz::Offset;
use values::Kind;

/// 0001-01-01T00:00:00Z, the first timestamp of CEL.
const SECONDS_MIN: i64 = -62_135_596_800;

pub(super) const OUT_OF_RANGE: &str = "timestamps range from 0001-01-01 to 9999-12-30";

/// Refuses a timestamp before the year 1.
pub(super) fn in_range(at: Timestamp) -> Result<Timestamp, &'static str> {
    match at.as_nanosecond() >= i128::from(SECONDS_MIN) * 1_000_000_000 {
        true => Ok(at),
        false => Err(OUT_OF_RANGE),
    }
}

/// Parses a timestamp in any spelling that inputs accept.
pub(super) fn timestamp(text: &str) -> Result<Timestamp, &'static str> {
    let respelled = || values::parse(Kind::Timestamp, text).ok()?.text.parse().ok();
    match text.parse().ok().or_else(respelled) {
        Some(at) => in_range(at),
        None if text.starts_with("9999-12-3") => Err(OUT_OF_RANGE),
        None => Err("the text is not an RFC 3339 timestamp such as `2026-01-31T12:00:00Z`"),
    }
}

/// Parses a duration in any spelling that inputs accept, with an optional sign, to milliseconds.
pub(super) fn duration(text: &str) -> Result<i64, &'static str> {
    let text = text.trim();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    let has_unit = |unit: &str| {
        unsigned
            .split(|c: char| !c.is_alphabetic())
            .any(|word| word == unit)
    };
    match values::parse_duration(unsigned) {
        Ok(ms) => Ok(sign * ms as i64),
        Err(_) if unsigned == "0" => Ok(0),
        Err(_) if ["ns", "us", "µs"].into_iter().any(has_unit) => {
            Err("the units `us` and `ns` are not supported: durations count milliseconds")
        }
        Err(error) if error.cause() == values::NOT_WHOLE_MILLISECONDS => Err(values::NOT_WHOLE_MILLISECONDS),
        Err(_) => Err("the text is not a duration such as `5m` or `1h30m`, of at most 100 years"),
    }
}

/// `string(duration)` as CEL defines it: `90s`, `1.5s`.
pub(super) fn in_seconds(ms: i64) -> String {
    format!("{}s", ms as f64 / 1000.0)
}

/// The offset of a time zone at a moment. The zone database is compiled in, so all coordinators agree.
pub(super) fn offset(zone: &str, at: Timestamp) -> Result<Offset, &'static str> {
    let named = || {
        let zone: chrono_tz::Tz = zone.parse().ok()?;
        let utc = chrono::DateTime::from_timestamp(at.as_second(), 0)?.naive_utc();
        Some(
            zone.offset_from_utc_datetime(&within_zone_table(utc)?)
                .fix()
                .local_minus_utc(),
        )
    };
    fixed_offset_seconds(zone)
        .or_else(named)
        .and_then(|seconds| Offset::from_seconds(seconds).ok())
        .ok_or("the text is not a time zone such as `Europe/Zurich`, `UTC` or `+01:00`")
}

/// The zone database ends with 2099. A later year has the offsets of the last year with the same calendar.
fn within_zone_table(utc: NaiveDateTime) -> Option<NaiveDateTime> {
    const YEAR_MAX: i32 = 2099;
    if utc.year() <= YEAR_MAX {
        return Some(utc);
    }
    let calendar = |at: &NaiveDateTime| (at.weekday(), at.date().leap_year());
    let mut earlier = (2000..=YEAR_MAX).rev().filter_map(|year| utc.with_year(year));
    earlier.find(|at| calendar(at) == calendar(&utc))
}

fn fixed_offset_seconds(zone: &str) -> Option<i32> {
    let sign = if zone.starts_with('-') { -1 } else { 1 };
    let (hours, minutes) = zone.strip_prefix(['-', '+']).unwrap_or(zone).split_once(':')?;
    let below = |text: &str, limit: i32| {
        let is_digits = text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_digit());
        text.parse::<i32>()
            .ok()
            .filter(|number| is_digits && *number < limit)
    };
    Some(sign * (below(hours, 24)? * 3_600 + below(minutes, 60)? * 60))
}

/// Whether a function of the language is one of `getHours`, `getDate` and the like.
pub(super) fn is_accessor(function: &str) -> bool {
    function.starts_with("get")
}

/// A part of a timestamp. None: timestamps have no such accessor.
pub(super) fn timestamp_part(accessor: &str, at: Timestamp, offset: Offset) -> Option<i64> {
    let local = offset.to_datetime(at);
    Some(match accessor {
        "getFullYear" => local.year().into(),
        "getMonth" => i64::from(local.month()) - 1,
        "getDate" => local.day().into(),
        "getDayOfMonth" => i64::from(local.day()) - 1,
        "getDayOfWeek" => local.weekday().to_sunday_zero_offset().into(),
        "getDayOfYear" => i64::from(local.day_of_year()) - 1,
        "getHours" => local.hour().into(),
        "getMinutes" => local.minute().into(),
        "getSeconds" => local.second().into(),
        "getMilliseconds" => local.millisecond().into(),
        _ => return None,
    })
}

/// A duration in whole units. None: durations have no such accessor.
pub(super) fn duration_part(accessor: &str, ms: i64) -> Option<i64> {
    Some(match accessor {
        "getHours" => ms / 3_600_000,
        "getMinutes" => ms / 60_000,
        "getSeconds" => ms / 1_000,
        // CEL defines this one as the fraction of a second.
        "getMilliseconds" => ms % 1_000,
        _ => return None,
    })
}
