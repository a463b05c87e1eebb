//! The header of a line of syslog, in one of two forms:
//!
//! - RFC 3164, also with an ISO time: `[<PRIORITY>]TIME [HOST] [PROGRAM[PID]:] MESSAGE`
//! - RFC 5424: `<PRIORITY>1 TIME HOST PROGRAM PID ID DATA MESSAGE`
//!
//! Each field is taken by its place, so a message cannot pass for the header of another program.

use jiff::civil::{self, Date, DateTime};
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

use crate::is_digits;

/// How far a wrong zone or clock may put a time ahead before it is taken for last year's.
const AHEAD_MAX: SignedDuration = SignedDuration::from_hours(48);
const LEVELS: [&str; 8] = ["debug", "info", "notice", "warn", "err", "crit", "alert", "emerg"];

/// A line, split into the fields of its header and its message.
#[derive(Debug)]
pub struct Line<'a> {
    /// Only RFC 5424 may leave it out.
    pub time: Option<Time>,
    pub host: Option<&'a str>,
    /// It may be a path.
    pub program: Option<&'a str>,
    pub pid: Option<u32>,
    pub message: &'a str,
}

/// A time, as far as a header gives it.
#[derive(Clone, Copy, Debug)]
pub enum Time {
    /// `2030-01-02T03:04:05Z`
    Exact(Timestamp),
    /// `2030-01-02 03:04:05`
    WithoutZone(DateTime),
    /// `Jan  2 03:04:05`
    WithoutYear { month: i8, day: i8, time: civil::Time },
}

impl<'a> Line<'a> {
    /// None: the text does not begin with a header.
    pub fn parse(text: &'a str) -> Option<Line<'a>> {
        let Some(rest) = text.strip_prefix('<') else {
            return rfc3164(text);
        };
        let (_, rest) = rest
            .split_once('>')
            .filter(|(priority, _)| priority.len() <= 3 && is_digits(priority))?;
        rest.strip_prefix("1 ").map_or_else(|| rfc3164(rest), rfc5424)
    }
}

impl Time {
    /// None: the text has none of the three forms.
    pub fn parse(text: &str) -> Option<Time> {
        if !text.trim_start().starts_with(char::is_alphabetic) {
            return text
                .parse()
                .map(Time::Exact)
                .or_else(|_| text.parse().map(Time::WithoutZone))
                .ok();
        }
        let parts = jiff::fmt::strtime::parse("%b %e %H:%M:%S%.f", text.trim_start()).ok()?;
        Some(Time::WithoutYear {
            month: parts.month()?,
            day: parts.day()?,
            time: parts.to_time().ok()?,
        })
    }

    /// Takes a missing zone and year from `seen`: when the line was received, or when its file was last written.
    pub fn resolve(self, seen: &ZonedDateTime) -> Option<Timestamp> {
        let in_zone = |local| seen.time_zone().to_timestamp(local).ok();
        match self {
            Time::Exact(time) => Some(time),
            Time::WithoutZone(local) => in_zone(local),
            // The latest year that fits. For 29 February that can be four years ago.
            Time::WithoutYear { month, day, time } => (seen.year() - 4..=seen.year() + 1)
                .rev()
                .filter_map(|year| in_zone(DateTime::from_parts(Date::new(year, month, day).ok()?, time)))
                .find(|time| time.duration_since(seen.timestamp()) <= AHEAD_MAX),
        }
    }
}

/// Reads `message repeated 5 times: [ MESSAGE]`, which rsyslog writes in place of the repeats.
pub fn repeated(message: &str) -> Option<(usize, &str)> {
    let (times, message) = message
        .strip_prefix("message repeated ")?
        .split_once(" times: [")?;
    Some((times.parse().ok()?, message.strip_suffix(']')?.trim_start()))
}

fn rfc3164(text: &str) -> Option<Line<'_>> {
    let (time, mut rest) = split_time(text)?;
    let host = take_word(&mut rest, |word| !word.ends_with(':'));
    // BusyBox writes the facility and the level.
    take_word(&mut rest, is_level);
    let (program, pid, rest) = match split_tag(rest) {
        Some((program, pid, rest)) => (Some(program), pid, rest),
        None => (None, None, rest),
    };
    Some(Line {
        time: Some(time),
        host,
        program,
        pid,
        message: skip_solaris_id(rest).unwrap_or(rest),
    })
}

fn split_time(text: &str) -> Option<(Time, &str)> {
    // Most lines of other logs fail this test, which is much cheaper than parsing.
    let ([b'0'..=b'9', _, _, _, b'-', ..] | [b'A'..=b'Z', b'a'..=b'z', b'a'..=b'z', b' ', ..]) =
        text.as_bytes()
    else {
        return None;
    };
    // The time ends with the word that has the hour. A date may also stand alone.
    let colon = text
        .bytes()
        .take("2030-01-02 03:".len())
        .enumerate()
        .find(|(at, byte)| *byte == b':' && text.as_bytes()[at - 1].is_ascii_digit());
    let last_word = colon.map_or(0, |(at, _)| at);
    let (time, rest) = text.split_at(last_word + text[last_word..].find(' ')?);
    Some((Time::parse(time)?, rest.trim_start_matches(' ')))
}

fn take_word<'a>(text: &mut &'a str, fits: fn(&str) -> bool) -> Option<&'a str> {
    let (word, rest) = text.split_once(' ').filter(|(word, _)| fits(word))?;
    *text = rest;
    Some(word)
}

/// Whether a word is like `auth.info`.
fn is_level(word: &str) -> bool {
    word.split_once('.').is_some_and(|(facility, level)| {
        LEVELS.contains(&level) && facility.bytes().all(|byte| byte.is_ascii_alphanumeric())
    })
}

/// Splits `PROGRAM[PID]: MESSAGE`.
fn split_tag(text: &str) -> Option<(&str, Option<u32>, &str)> {
    let (tag, message) = text.split_once(':').filter(|(tag, _)| !tag.contains(' '))?;
    let (program, pid) = match tag.split_once('[') {
        Some((program, rest)) => (program, rest.strip_suffix(']')?.parse().ok()),
        None => (tag, None),
    };
    (!program.is_empty()).then(|| (program, pid, message.trim_start_matches(' ')))
}

/// The text after `[ID 800047 auth.info] `.
fn skip_solaris_id(text: &str) -> Option<&str> {
    let (id, message) = text.strip_prefix("[ID ")?.split_once("] ")?;
    let (number, level) = id.split_once(' ')?;
    (is_digits(number) && level.contains('.') && !level.contains(' ')).then_some(message)
}

fn rfc5424(text: &str) -> Option<Line<'_>> {
    let mut parts = text.splitn(6, ' ');
    let mut field = || parts.next().map(|part| (part != "-").then_some(part));
    let (time, host, program, pid, _id) = (field()?, field()?, field()?, field()?, field()?);
    let message = skip_structured_data(parts.next()?)?.trim_start_matches(' ');
    Some(Line {
        time: match time {
            Some(time) => Some(Time::parse(time)?),
            None => None,
        },
        host,
        program,
        pid: pid.and_then(|pid| pid.parse().ok()),
        message: message.strip_prefix('\u{feff}').unwrap_or(message),
    })
}

/// The text after `-`, or after elements such as `[a b="c"][d]`.
fn skip_structured_data(text: &str) -> Option<&str> {
    let elements = std::iter::successors(skip_element(text), |rest| skip_element(rest));
    elements.last().or(text.strip_prefix('-'))
}

fn skip_element(text: &str) -> Option<&str> {
    let (mut letters, mut is_quoted) = (text.strip_prefix('[')?.chars(), false);
    loop {
        match letters.next()? {
            ']' if !is_quoted => return Some(letters.as_str()),
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => _ = letters.next(),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syslog_headers_of_all_loggers_give_the_same_fields() {
        let time: Timestamp = "2030-01-02T03:04:05Z".parse().unwrap();
        let seen = time.to_zoned_datetime(jiff::tz::TimeZone::UTC);
        for header in [
            "Jan  2 03:04:05 web app[7]:",
            "Jan 2 03:04:05.000 app[7]:",
            "<38>Jan 02 03:04:05 fd00::2 auth.info app[7]:",
            "2030-01-02T04:04:05+0100 web app[7]: [ID 800047 auth.info]",
            "2030-01-02 03:04:05 web app[7]:",
            "<38>1 2030-01-02T03:04:05Z web app 7 - - ",
            r#"<38>1 2030-01-02T03:04:05Z web app 7 - [a b="\"] x"][c]"#,
        ] {
            let text = format!("{header} sshd[1]: é");
            let line = Line::parse(&text).expect(header);
            assert_eq!(
                (
                    line.time.unwrap().resolve(&seen),
                    line.program,
                    line.pid,
                    line.message
                ),
                (Some(time), Some("app"), Some(7), "sshd[1]: é"),
                "{header}"
            );
        }
        for text in [
            "",
            "Jan ",
            "The é: a b",
            "<38>1 - web",
            "2030-13-02T03:04:05Z web app: a",
        ] {
            assert!(Line::parse(text).is_none(), "{text}");
        }
    }
}
