//! The `Date` header (RFC 5322, with its obsolete forms). `mail-parser` skips words that it does not know, such as `PM`.

use mail_parser::DateTime;

const MONTHS: [&str; 12] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
];
/// Hours east of UTC: the zones of the RFC, and others that have only one meaning.
#[rustfmt::skip]
const ZONES: &[(&str, i8)] = &[
    ("ut", 0), ("utc", 0), ("gmt", 0), ("z", 0), ("edt", -4), ("est", -5), ("cdt", -5), ("cst", -6), ("mdt", -6),
    ("mst", -7), ("pdt", -7), ("pst", -8), ("cet", 1), ("cest", 2), ("eet", 2), ("eest", 3), ("jst", 9),
];

/// The date in RFC 3339. None if it is invalid, or its zone is missing or unknown.
pub(crate) fn parse(header: &str) -> Option<String> {
    let text = without_comments(header).to_ascii_lowercase().replace(',', " ");
    let mut words = text.split_whitespace().peekable();
    // The day of the week adds nothing.
    words.next_if(|word| word.starts_with(char::is_alphabetic));
    let day = words.next()?.parse().ok()?;
    let month = words.next()?;
    let month = MONTHS.iter().position(|name| month.starts_with(name))? as u8 + 1;
    let year = match words.next()?.parse().ok()? {
        year @ 0..50 => year + 2000,
        year @ 50..1000 => year + 1900,
        year => year,
    };
    let mut time = words
        .next()?
        .splitn(3, ':')
        .map(|number| number.parse::<u8>().ok());
    let (hour, minute, second) = (time.next()??, time.next()??, time.next().unwrap_or(Some(0))?);
    let hour = match words.next_if(|word| matches!(*word, "am" | "pm") && hour <= 12) {
        Some("am") => hour % 12,
        Some(_) => hour % 12 + 12,
        None => hour,
    };
    let (tz_before_gmt, tz_hour, tz_minute) = zone(&words.collect::<String>())?;
    rfc3339(&DateTime {
        year,
        month,
        day,
        hour,
        minute,
        second,
        tz_before_gmt,
        tz_hour,
        tz_minute,
    })
}

/// None for a date that does not exist.
pub(crate) fn rfc3339(date: &DateTime) -> Option<String> {
    // `is_valid` allows 31 days in every month.
    let exists = date.is_valid() && DateTime::from_timestamp(date.to_timestamp_local()).day == date.day;
    exists.then(|| date.to_rfc3339())
}

/// Whether the zone is west of UTC, and its hours and minutes.
fn zone(text: &str) -> Option<(bool, u8, u8)> {
    let Some(("" | "gmt" | "utc", offset)) = text.split_once(['+', '-']) else {
        let (_, hours) = ZONES.iter().find(|(name, _)| *name == text)?;
        return Some((*hours < 0, hours.unsigned_abs(), 0));
    };
    let digits = offset.trim_end_matches(char::is_alphabetic).replace(':', "");
    let number: u16 = digits.parse().ok()?;
    let (hours, minutes) = if digits.len() > 2 {
        (number / 100, number % 100)
    } else {
        (number, 0)
    };
    Some((text.contains('-'), hours.try_into().ok()?, minutes as u8))
}

fn without_comments(text: &str) -> String {
    let mut depth = 0_usize;
    let is_outside = |c: &char| {
        depth = (depth + usize::from(*c == '(')).saturating_sub(usize::from(*c == ')'));
        depth == 0 && *c != ')'
    };
    text.chars().filter(is_outside).collect()
}
