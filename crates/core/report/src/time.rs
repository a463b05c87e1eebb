//! Times and durations for people. All times are in UTC.

use engine::Timestamp;

const UNITS: [(u64, &str, &str); 4] = [
    (86_400_000, "d", "day"),
    (3_600_000, "h", "hour"),
    (60_000, "m", "minute"),
    (1_000, "s", "second"),
];

/// A duration for a table, in its two largest units: `0.4s`, `12s`, `3m20s`, `2d4h`.
pub fn short_duration(ms: u64) -> String {
    match ms {
        ..100 => "<0.1s".to_owned(),
        100..10_000 => format!("{}.{}s", ms / 1_000, ms % 1_000 / 100),
        _ => largest_units(ms)
            .map(|(count, short, _)| format!("{count}{short}"))
            .collect(),
    }
}

/// A duration for a sentence: `3 minutes 20 seconds`.
pub(crate) fn duration(ms: u64) -> String {
    if ms < 1_000 {
        return "less than a second".to_owned();
    }
    let parts = largest_units(ms)
        .map(|(count, _, unit)| format!("{count} {unit}{}", if count == 1 { "" } else { "s" }));
    Vec::from_iter(parts).join(" ")
}

/// The time that these spans cover. Where they overlap, it counts once.
pub(crate) fn covered_ms(spans: &[(Timestamp, Timestamp)]) -> u64 {
    let mut spans = spans.to_vec();
    spans.sort_unstable();
    let (mut total_ms, mut reached_ms) = (0, 0);
    for (from, until) in spans {
        total_ms += until.0.saturating_sub(from.0.max(reached_ms));
        reached_ms = until.0.max(reached_ms);
    }
    total_ms
}

/// `2026-03-01 14:30:05`.
pub(crate) fn moment(ms: u64) -> String {
    formatted(ms, "%Y-%m-%d %H:%M:%S")
}

/// `1 March 2026`.
pub(crate) fn date(ms: u64) -> String {
    formatted(ms, "%-d %B %Y")
}

/// `1 March 2026 at 14:30 UTC`.
pub(crate) fn date_and_minute(ms: u64) -> String {
    formatted(ms, "%-d %B %Y at %H:%M UTC")
}

/// `1 Mar 14:30`.
pub(crate) fn day_and_minute(ms: u64) -> String {
    formatted(ms, "%-d %b %H:%M")
}

/// In RFC 3339, as a story has its times.
pub(crate) fn exact(ms: u64) -> String {
    formatted(ms, "%Y-%m-%dT%H:%M:%S%.3fZ")
}

/// The inverse of [`exact`]. The schema of a story has checked its times.
pub(crate) fn parse_ms(text: &str) -> u64 {
    text.parse()
        .map_or(0, |at: jiff::Timestamp| at.as_millisecond().unsigned_abs())
}

/// `14:30:05`.
pub(crate) fn clock(ms: u64) -> String {
    formatted(ms, "%H:%M:%S")
}

fn formatted(ms: u64, format: &str) -> String {
    let at = i64::try_from(ms).ok();
    let at = at.and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    at.map_or_else(|| ms.to_string(), |at| at.strftime(format).to_string())
}

fn largest_units(mut ms: u64) -> impl Iterator<Item = (u64, &'static str, &'static str)> {
    let counts = UNITS.map(|(unit_ms, short, long)| {
        let count = ms / unit_ms;
        ms %= unit_ms;
        (count, short, long)
    });
    let from_largest = counts.into_iter().skip_while(|(count, ..)| *count == 0);
    from_largest.take(2).filter(|(count, ..)| *count > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn covered_time_counts_overlaps_once() {
        let spans =
            [(20, 25), (0, 10), (2, 4), (8, 12)].map(|(from, until)| (Timestamp(from), Timestamp(until)));
        assert_eq!(covered_ms(&spans), 17);
    }

    #[test]
    fn times_have_no_milliseconds() {
        for (ms, short, long) in [
            (7, "<0.1s", "less than a second"),
            (1_480, "1.4s", "1 second"),
            (200_123, "3m20s", "3 minutes 20 seconds"),
            (3_605_000, "1h", "1 hour"),
            (190_000_000, "2d4h", "2 days 4 hours"),
        ] {
            assert_eq!((&*short_duration(ms), &*duration(ms)), (short, long));
        }
        assert_eq!(moment(1_699_000_000_123), "2023-11-03 08:26:40");
        assert_eq!(date(1_699_000_000_123), "3 November 2023");
    }
}
