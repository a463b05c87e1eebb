//! A message of a text log or of the journal, with its time and its program.

use jiff::ZonedDateTime;
use values::syslog::{self, Time};

/// A line without a header of syslog is all message.
pub struct Line<'a> {
    pub at_ms: Option<u64>,
    pub program: Option<&'a str>,
    pub pid: Option<i32>,
    pub message: &'a str,
}

impl<'a> Line<'a> {
    /// `written` is as for [`super::Reader::new`].
    pub fn parse(text: &'a str, written: &ZonedDateTime) -> Line<'a> {
        // The text may come from any log. Those of applications also begin with a time, often in an unknown zone.
        let line = syslog::Line::parse(text).filter(|line| !matches!(line.time, Some(Time::WithoutZone(_))));
        let time = line.as_ref().and_then(|line| line.time?.resolve(written));
        let tagged = line.and_then(|line| match (line.host, line.program) {
            // Without a host or a priority, the tag may be a word such as `ERROR:`.
            (host, Some(path)) if host.is_some() || text.starts_with('<') => {
                Some((path.rsplit('/').next()?, line.pid, line.message))
            }
            // sudo's own log file has neither host nor tag.
            (None, None) => Some(("sudo", None, line.message.strip_prefix(": ")?)),
            _ => None,
        });
        Line {
            at_ms: time.and_then(|time| u64::try_from(time.as_millisecond()).ok()),
            program: tagged.map(|(program, ..)| program),
            pid: tagged.and_then(|(_, pid, _)| pid?.try_into().ok()),
            message: tagged.map_or(text, |(.., message)| message),
        }
    }
}
