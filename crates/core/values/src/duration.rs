//! Durations: `1h30m`, `90 min`, `1.5 hours`, `PT1H30M`.

use crate::decimal::{AMBIGUOUS_COMMA, Decimal};
use crate::{Cause, Kind, ValueError, strip_prefix_ignore_case, trim};

const HOUR_MS: u64 = 3_600_000;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;
/// A hundred years. A longer duration is a mistake.
const DURATION_MS_MAX: u64 = 36_500 * DAY_MS;

/// Milliseconds and names of the units, greatest first. The first name is canonical.
const UNITS: [(u64, &[&str]); 6] = [
    (7 * DAY_MS, &["w", "wk", "week", "weeks"]),
    (DAY_MS, &["d", "day", "days"]),
    (HOUR_MS, &["h", "hr", "hrs", "hour", "hours"]),
    (60_000, &["m", "min", "mins", "minute", "minutes"]),
    (1_000, &["s", "sec", "secs", "second", "seconds"]),
    (1, &["ms", "msec", "millisecond", "milliseconds"]),
];
const CALENDAR_UNITS: [&str; 8] = ["mo", "mon", "month", "months", "y", "yr", "year", "years"];

pub(crate) const FORM: &str =
    "write numbers with units, greatest first, e.g. `30s`, `5m`, `1h30m`, `7d` (units: d, h, m, s, ms)";
/// Why a duration such as `0.5ms` is refused.
pub const NOT_WHOLE_MILLISECONDS: &str = "it must be a whole number of milliseconds";
const NO_FIXED_LENGTH: &str = "months and years differ in length; write days, such as `30d`";

/// The milliseconds of a duration. A day has 24 hours.
///
/// # Errors
/// The text is no duration, is ambiguous, or means more than a hundred years.
pub fn parse_duration(text: &str) -> Result<u64, ValueError> {
    milliseconds(trim(text)).map_err(|cause| ValueError::new(Kind::Duration, text, cause))
}

/// A duration in days and smaller units, for people.
pub fn format_duration(ms: u64) -> String {
    format_up_to(DAY_MS, ms)
}

/// The canonical spelling has days only from a week on. Playbooks pass `24h` and `72h` to systems that know no days.
pub(crate) fn canonical(ms: u64) -> String {
    format_up_to(if ms < 7 * DAY_MS { HOUR_MS } else { DAY_MS }, ms)
}

fn format_up_to(unit_ms_max: u64, mut ms: u64) -> String {
    if ms == 0 {
        return "0s".to_owned();
    }
    let mut text = String::new();
    for (unit_ms, names) in UNITS.iter().filter(|(unit_ms, _)| *unit_ms <= unit_ms_max) {
        if ms >= *unit_ms {
            text.push_str(&format!("{}{}", ms / unit_ms, names[0]));
            ms %= unit_ms;
        }
    }
    text
}

pub(crate) fn milliseconds(text: &str) -> Result<u64, Cause> {
    let Some(iso) = strip_prefix_ignore_case(text, "p") else {
        return sum(text);
    };
    // In ISO 8601, `M` means months before the `T` and minutes after it.
    let iso = iso.to_ascii_lowercase();
    let (date, time) = iso.split_once('t').unwrap_or((&iso, ""));
    if date.starts_with(|c: char| c.is_ascii_digit()) && date.contains('m') {
        return Err(NO_FIXED_LENGTH.into());
    }
    sum(format!("{date} {time}").trim())
}

fn sum(mut rest: &str) -> Result<u64, Cause> {
    let mut total: u64 = 0;
    let mut smaller_units = UNITS.iter();
    loop {
        let (number, after) = Decimal::read(rest).ok_or(FORM)?;
        let after = after.trim_start();
        let (unit, after) = after.split_at(after.bytes().take_while(u8::is_ascii_alphabetic).count());
        let is_among = |names: &[&str]| names.iter().any(|name| name.eq_ignore_ascii_case(unit));
        if unit == "M" && after.is_empty() && smaller_units.len() == UNITS.len() {
            return Err(
                "`M` may mean minutes or months; write `m` for minutes, or days such as `30d`".into(),
            );
        }
        let Some((unit_ms, _)) = smaller_units.find(|(_, names)| is_among(names)) else {
            return Err(Cause::from(match (unit, after.chars().next()) {
                ("", Some(',')) => AMBIGUOUS_COMMA,
                ("", Some(':')) => {
                    "the number before a colon may be hours or minutes; write `1h30m` or `1m30s`"
                }
                ("", None) => "a number needs a unit, such as `90s` or `90m` (units: d, h, m, s, ms)",
                _ if is_among(&CALENDAR_UNITS) => NO_FIXED_LENGTH,
                _ => FORM,
            }));
        };
        let (ms, is_exact) = number.times(*unit_ms);
        total = total.saturating_add(ms);
        if total > DURATION_MS_MAX {
            return Err("it is too long; the longest duration is 36500d".into());
        }
        if !is_exact {
            return Err(NOT_WHOLE_MILLISECONDS.into());
        }
        if after.is_empty() {
            return Ok(total);
        }
        rest = after.trim_start();
    }
}
