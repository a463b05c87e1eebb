//! The `Date` header (RFC 5322, with its obsolete forms). `mail-parser` skips words that it does not know, such as `PM`.

use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::tz::Offset;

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
    let (day, month) = (words.next()?, words.next()?.get(..3)?);
    let year = match words.next()?.parse::<u16>().ok()? {
        year @ 0..50 => year + 2000,
        year @ 50..1000 => year + 1900,
        year => year,
    };
    let date = Date::strptime("%d %b %Y", format!("{day} {month} {year}")).ok()?;
    let mut time = words
        .next()?
        .splitn(3, ':')
        .map(|number| number.parse::<i8>().ok());
    let (hour, minute, second) = (time.next()??, time.next()??, time.next().unwrap_or(Some(0))?);
    let hour = match words.next_if(|word| matches!(*word, "am" | "pm") && (0..=12).contains(&hour)) {
        Some("am") => hour % 12,
        Some(_) => hour % 12 + 12,
        None => hour,
    };
    let offset = zone(&words.collect::<String>())?;
    let local = date.to_datetime(Time::new(hour, minute, second, 0).ok()?);
    rfc3339(offset.to_timestamp(local).ok()?, offset)
}

/// None for a year that no mail has. Outlook writes the years 1601 and 4501 for "no date".
pub(crate) fn rfc3339(time: Timestamp, offset: Offset) -> Option<String> {
    (1900..=3000)
        .contains(&offset.to_datetime(time).year())
        .then(|| match offset {
            Offset::UTC => time.to_string(),
            _ => time.display_with_offset(offset).to_string(),
        })
}

fn zone(text: &str) -> Option<Offset> {
    let Some(("" | "gmt" | "utc", offset)) = text.split_once(['+', '-']) else {
        let (_, hours) = ZONES.iter().find(|(name, _)| *name == text)?;
        return Offset::from_hours(*hours).ok();
    };
    let digits = offset.trim_end_matches(char::is_alphabetic).replace(':', "");
    let number = i32::from(digits.parse::<u16>().ok()?);
    let (hours, minutes) = if digits.len() > 2 {
        (number / 100, number % 100)
    } else {
        (number, 0)
    };
    let sign = if text.contains('-') { -1 } else { 1 };
    Offset::from_seconds(sign * (hours * 3600 + minutes * 60))
        .ok()
        .filter(|_| hours < 24 && minutes < 60)
}

fn without_comments(text: &str) -> String {
    let mut depth = 0_usize;
    let is_outside = |c: &char| {
        depth = (depth + usize::from(*c == '(')).saturating_sub(usize::from(*c == ')'));
        depth == 0 && *c != ')'
    };
    text.chars().filter(is_outside).collect()
}
