//! Reads the header of a log line: RFC 3164, the same with an RFC 3339 time, RFC 5424, and `journalctl -o json`.

use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use regex::Regex;
use serde::{Deserialize, Serialize};

use crate::{MapError, Received};

/// How far a host's clock may be ahead before a time without a year is taken for last year's.
const AHEAD_MS_MAX: i64 = 2 * 86_400_000;

static HEADERS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    [
        r"(?x) ^ (?: <[0-9]{1,3}> )?
          (?<time> [0-9]{4}- (?: [0-9]{2}-[0-9]{2} \ [0-9]{2}: )? [!-~]+ | [A-Z][a-z]{2} \ +[0-9]{1,2} \ [0-9:.]{8,} ) \x20
          (?: (?<host> [^\ ]* [^\ :] ) \x20 )?
          # BusyBox writes the facility and the level.
          (?: [a-z0-9]+ \. (?: emerg | alert | crit | err | warn | notice | info | debug ) \x20 )?
          (?: (?<program> [^\ \[:]+ ) (?: \[ (?<pid> [0-9]+ ) \] )? : \ * )?
          # Solaris writes a message id.
          (?: \[ID \ [0-9]+ \ [a-z0-9]+ \. [a-z]+ \] \x20 )?",
        r#"(?x) ^ <[0-9]{1,3}>1 \ (?<time> [!-~]+ ) \ (?<host> [!-~]+ ) \ (?<program> [!-~]+ ) \ (?<pid> [!-~]+ ) \ [!-~]+ \x20
          (?: - | (?: \[ (?: [^\]"] | " (?: [^"\\] | \\. )* " )* \] )+ ) \ * \u{feff}?"#,
    ]
    .map(|pattern| Regex::new(pattern).expect("the pattern is valid"))
});

/// The colour codes of a terminal, also as rsyslog escapes them.
static COLOURS: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?:\x1b|#033)\[[0-9;]*[mK]").expect("the pattern is valid"));

/// The value of `record` in a mapping of the format `syslog`.
#[derive(Debug, Serialize)]
pub(crate) struct Entry {
    /// Milliseconds since 1970.
    time: i64,
    host: Option<String>,
    /// Empty if the line names none.
    program: String,
    pid: Option<u32>,
    /// The account that wrote the entry. Only the journal knows it.
    uid: Option<u32>,
    message: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "UPPERCASE")]
struct JournalEntry {
    #[serde(rename = "__REALTIME_TIMESTAMP")]
    time_us: Option<String>,
    #[serde(rename = "_HOSTNAME")]
    host: Option<String>,
    #[serde(rename = "_PID")]
    pid: Option<String>,
    #[serde(rename = "_UID")]
    uid: Option<String>,
    syslog_identifier: Option<String>,
    message: JournalText,
}

/// The journal writes a text with unprintable bytes as a list of numbers.
#[derive(Deserialize)]
#[serde(untagged, expecting = "MESSAGE is neither text nor a list of bytes")]
enum JournalText {
    Text(String),
    Bytes(Vec<u8>),
}

pub(crate) fn parse(line: &str, received: Received) -> Option<Entry> {
    let line = &*COLOURS.replace_all(line, "");
    if line.starts_with('{') {
        return from_journal(serde_json::from_str(line).ok()?, received);
    }
    let header = HEADERS.iter().find_map(|pattern| pattern.captures(line))?;
    let field = |name| {
        header
            .name(name)
            .map(|found| found.as_str())
            .filter(|text| *text != "-")
    };
    Some(Entry {
        time: field("time").map_or(Some(received.at_ms), |time| parse_time(time, received))?,
        host: field("host").map(str::to_owned),
        program: field("program").unwrap_or_default().to_owned(),
        pid: field("pid").and_then(|pid| pid.parse().ok()),
        uid: None,
        // rsyslog writes a carriage return as `#015`.
        message: line[header[0].len()..]
            .trim_end()
            .trim_end_matches("#015")
            .to_owned(),
    })
}

/// Why [`parse`] gives nothing for a line.
pub(crate) fn why_not(line: &str) -> MapError {
    if line.trim_start().starts_with(['{', '"']) || line.trim() == "[" || line.starts_with("[{") {
        let error = serde_json::from_str::<JournalEntry>(line).err();
        let cause = error.map_or(
            "it is indented, or its time is not a number".to_owned(),
            |error| error.to_string(),
        );
        return MapError::NotJournal(cause);
    }
    match line.contains(['\u{a0}', '\u{202f}']) {
        true => MapError::NoBreakSpace,
        false => MapError::NotSyslog,
    }
}

fn from_journal(entry: JournalEntry, received: Received) -> Option<Entry> {
    let message = match entry.message {
        JournalText::Text(text) => text,
        JournalText::Bytes(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
    };
    Some(Entry {
        time: match entry.time_us {
            Some(time_us) => time_us.parse::<i64>().ok()? / 1_000,
            None => received.at_ms,
        },
        host: entry.host,
        program: entry.syslog_identifier.unwrap_or_default(),
        pid: entry.pid.and_then(|pid| pid.parse().ok()),
        uid: entry.uid.and_then(|uid| uid.parse().ok()),
        message: COLOURS.replace_all(&message, "").into_owned(),
    })
}

pub(crate) fn parse_time(text: &str, received: Received) -> Option<i64> {
    if let Ok(time) = text.parse::<Timestamp>() {
        return Some(time.as_millisecond());
    }
    let offset = Offset::from_seconds(received.utc_offset_seconds).ok()?;
    let in_ms = |local| Some(offset.to_timestamp(local).ok()?.as_millisecond());
    if let Ok(local) = text.parse() {
        return in_ms(local);
    }
    // The latest year that fits. For 29 February that can be four years ago.
    let year = offset
        .to_datetime(Timestamp::from_millisecond(received.at_ms).ok()?)
        .year();
    (year - 4..=year + 1)
        .rev()
        .filter_map(|year| in_ms(DateTime::strptime("%Y %b %e %H:%M:%S%.f", format!("{year} {text}")).ok()?))
        .find(|time| *time <= received.at_ms + AHEAD_MS_MAX)
}

impl Entry {
    /// Replaces rsyslog's `message repeated N times: [ TEXT]` by TEXT, and returns how often the message occurred.
    pub(crate) fn unfold(&mut self) -> usize {
        let folded = || {
            let (count, text) = self
                .message
                .strip_prefix("message repeated ")?
                .split_once(" times: [")?;
            Some((
                count.parse().ok()?,
                text.strip_suffix(']')?.trim_start().to_owned(),
            ))
        };
        let Some((count, text)) = folded() else { return 1 };
        self.message = text;
        count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_line_has_its_cause() {
        for (line, cause) in [
            (r#"{"MESSAGE": "a",}"#, "trailing comma"),
            (r#"{"_PID": "1"}"#, "missing field `MESSAGE`"),
            ("Jan\u{a0}1 00:00:00 a b: c", "no-break space"),
        ] {
            assert!(why_not(line).to_string().contains(cause), "{line}");
        }
    }

    #[test]
    fn a_time_without_year_or_zone_is_near_the_time_of_receipt() {
        let ms = |text: &str| text.parse::<Timestamp>().unwrap().as_millisecond();
        for (text, now, utc_offset_seconds, expected) in [
            (
                "Dec 31 23:59:59",
                "2027-01-01T00:00:01Z",
                0,
                "2026-12-31T23:59:59Z",
            ),
            (
                "Jan  1 00:00:01",
                "2026-12-31T23:59:59Z",
                0,
                "2027-01-01T00:00:01Z",
            ),
            (
                "Jun 05 12:00:00.25",
                "2026-06-05T10:00:01Z",
                7_200,
                "2026-06-05T10:00:00.25Z",
            ),
            (
                "Feb 29 01:00:00",
                "2026-06-05T10:00:00Z",
                0,
                "2024-02-29T01:00:00Z",
            ),
            (
                "2026-06-05T12:00:00+0100",
                "2026-06-05T10:00:00Z",
                7_200,
                "2026-06-05T11:00:00Z",
            ),
        ] {
            let entry = parse(
                &format!("{text} web cron: x"),
                Received {
                    at_ms: ms(now),
                    utc_offset_seconds,
                },
            );
            assert_eq!(entry.expect(text).time, ms(expected), "{text}");
        }
    }

    #[test]
    fn lines_that_end_in_cr_alone_are_refused() {
        let sshd = crate::Mapping::compile(crate::library::text("sshd").unwrap()).unwrap();
        let mapped = sshd.apply(&"Jan  1 00:00:01 web cron: x\r".repeat(2), Received::default());
        assert!(
            matches!(mapped, Err(crate::MapError::CarriageReturns)),
            "{mapped:?}"
        );
    }

    #[test]
    fn structured_data_and_journal_bytes_leave_the_message_whole() {
        for line in [
            r#"<38>1 - - app 7 - [a b="\"] x"][c] [hi"#,
            "Jan  1 00:00:01 web app[7]: [ID 800047 auth.info] [hi",
            r#"{"MESSAGE": [91, 104, 105], "SYSLOG_IDENTIFIER": "app", "_PID": "7"}"#,
        ] {
            let entry = parse(line, Received::default()).expect(line);
            assert_eq!(
                (&*entry.program, entry.pid, &*entry.message),
                ("app", Some(7), "[hi")
            );
        }
    }
}
