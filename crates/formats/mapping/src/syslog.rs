//! Reads a line of syslog, or of `journalctl -o json`, as the record of a mapping.

use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};
use regex::Regex;
use serde::{Deserialize, Serialize};
use values::syslog::{self, Line, Time};

use crate::{MapError, Received};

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
    let line = Line::parse(line)?;
    Some(Entry {
        time: line
            .time
            .map_or(Some(received.at_ms), |time| resolve(time, received))?,
        host: line.host.filter(|host| *host != "-").map(str::to_owned),
        program: line.program.unwrap_or_default().to_owned(),
        pid: line.pid,
        uid: None,
        // rsyslog writes a carriage return as `#015`.
        message: line.message.trim_end().trim_end_matches("#015").to_owned(),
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
    resolve(Time::parse(text)?, received)
}

fn resolve(time: Time, received: Received) -> Option<i64> {
    let zone = TimeZone::fixed(Offset::from_seconds(received.utc_offset_seconds).ok()?);
    let seen = Timestamp::from_millisecond(received.at_ms)
        .ok()?
        .to_zoned_datetime(zone);
    Some(time.resolve(&seen)?.as_millisecond())
}

impl Entry {
    /// Replaces rsyslog's `message repeated N times: [ TEXT]` by TEXT, and returns how often the message occurred.
    pub(crate) fn unfold(&mut self) -> usize {
        let Some((count, text)) = syslog::repeated(&self.message) else {
            return 1;
        };
        self.message = text.to_owned();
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
