//! Durations and sizes in parameters.

use serde_json::Value;
use values::ValueError;
pub use values::{format_duration, parse_duration};

/// How far a clock is ahead, for people: `3m ahead`, `2s behind`, or `right` if it is less than a second off.
pub fn format_clock_offset(ahead_ms: i64) -> String {
    let off_ms = ahead_ms.unsigned_abs();
    let unit_ms = match off_ms {
        0..1_000 => return "right".to_owned(),
        1_000..60_000 => 1_000,
        60_000.. => 60_000,
    };
    let side = if ahead_ms > 0 { "ahead" } else { "behind" };
    format!("{} {side}", format_duration(off_ms / unit_ms * unit_ms))
}

/// Bytes of a JSON integer or of text such as `200MiB`.
pub fn parse_size(value: &Value) -> Result<u64, ValueError> {
    match value {
        Value::String(text) => values::parse_size(text),
        other => values::parse_size(&other.to_string()),
    }
}

/// Whether a duration has only the digits and units of [`crate::schema::DURATION_PATTERN`].
pub(crate) fn is_plain_duration(text: &str) -> bool {
    text.split(|c: char| c.is_ascii_digit())
        .all(|unit| ["", "d", "h", "m", "s", "ms"].contains(&unit))
}

/// Whether a size has only the digits and units of [`crate::schema::SIZE_PATTERN`].
pub(crate) fn is_plain_size(text: &str) -> bool {
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
    ["", "B", "KiB", "MiB", "GiB", "TiB", "kB", "KB", "MB", "GB", "TB"].contains(&unit)
}
