//! Reads the lines of a text log, which may be compressed.

use std::io::{BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use memchr::{memchr, memchr_iter, memrchr};
use regex::bytes::Regex;

use super::disk;
use crate::Refusal;
use crate::confined::{RegularFile, code_of_io};
use crate::formats::packed::{Packing, unpack};
use crate::table::Query;

pub const LOCALTIME: &str = "/etc/localtime";
/// The most of one log that is read, and of one line.
const LOG_BYTES_MAX: u64 = 4 << 30;
const LINE_BYTES_MAX: usize = 16 << 10;
/// Small enough for the processor's cache.
const BUFFER_BYTES: usize = 128 << 10;

/// Which lines are worth parsing. Searching a whole buffer for a few words is many times faster than parsing its lines.
pub enum Prefilter {
    All,
    Nothing,
    Words(Regex),
}

impl Prefilter {
    /// Passes at least the lines that contain one of these words.
    pub fn any_of(words: impl IntoIterator<Item = impl AsRef<str>>) -> Prefilter {
        let words = Vec::from_iter(words.into_iter().map(|word| regex::escape(word.as_ref())));
        match words.is_empty() {
            true => Prefilter::Nothing,
            // Only too many words are an error, and parsing every line gives the same rows.
            false => Regex::new(&words.join("|")).map_or(Prefilter::All, Prefilter::Words),
        }
    }

    pub fn passes(&self, text: &[u8]) -> bool {
        self.find(text).is_some()
    }

    fn find(&self, text: &[u8]) -> Option<usize> {
        match self {
            Prefilter::All => Some(0),
            Prefilter::Nothing => None,
            Prefilter::Words(words) => words.find(text).map(|found| found.start()),
        }
    }
}

/// Visits the first line with its number. Each visit returns the filter that the next visited line must pass. The rest
/// of a line that is too long is left out, because whoever wrote it could make it look like a line of its own.
pub fn lines<'a>(
    query: &Query<'_>,
    opened: &RegularFile,
    mut visit: impl FnMut(&[u8], u32) -> &'a Prefilter,
) -> Result<(), Refusal> {
    let mut file = BufReader::with_capacity(64 << 10, &opened.file);
    let content: Box<dyn Read> = match Packing::of(file.fill_buf().map_err(|error| code_of_io(&error))?) {
        Some(_) => unpack(file).map_err(|_| "unsupported")?,
        None => Box::new(file),
    };
    let (mut content, mut buffer) = (content.take(LOG_BYTES_MAX), vec![0; BUFFER_BYTES]);
    // The buffer begins with `kept` bytes of a line whose end is still to come.
    let (mut filter, mut kept, mut number) = (&Prefilter::All, 0, 0);
    while !query.cancel.is_cancelled() {
        let count = match content.read(&mut buffer[kept..]) {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            read => read.map_err(|error| code_of_io(&error))?,
        };
        let filled = kept + remove_zeros(&mut buffer[kept..kept + count]);
        let whole = if count == 0 {
            filled
        } else {
            start_of_last_line(&buffer[..filled])
        };
        let mut rest = &buffer[..whole];
        while let Some(found) = filter.find(rest).filter(|_| !rest.is_empty()) {
            let (skipped, line) = rest.split_at(start_of_last_line(&rest[..found]));
            let length = memchr(b'\n', line).map_or(line.len(), |end| end + 1);
            number += memchr_iter(b'\n', skipped).count() + 1;
            filter = visit(
                line[..length.min(LINE_BYTES_MAX)].trim_ascii(),
                number.try_into().unwrap_or(u32::MAX),
            );
            rest = &line[length..];
        }
        if count == 0 || matches!(filter, Prefilter::Nothing) {
            return if content.limit() == 0 {
                Err("too_large")
            } else {
                Ok(())
            };
        }
        number += memchr_iter(b'\n', rest).count();
        kept = (filled - whole).min(LINE_BYTES_MAX);
        buffer.copy_within(whole..whole + kept, 0);
    }
    Err("cancelled")
}

fn start_of_last_line(text: &[u8]) -> usize {
    memrchr(b'\n', text).map_or(0, |end| end + 1)
}

/// A log that was emptied while a program wrote to it begins with zeros. Returns how many bytes remain.
fn remove_zeros(bytes: &mut [u8]) -> usize {
    if memchr(0, bytes).is_none() {
        return bytes.len();
    }
    let others = Vec::from_iter(bytes.iter().copied().filter(|byte| *byte != 0));
    bytes[..others.len()].copy_from_slice(&others);
    others.len()
}

/// The time zone of the system that `query` reads, if its files tell it. `listed_link` gives the target of
/// `/etc/localtime` for a copy that lacks links.
pub fn time_zone(query: &Query<'_>, listed_link: impl FnOnce() -> Option<String>) -> Option<TimeZone> {
    let rules = disk::read(query, Path::new(LOCALTIME), disk::TEXT_BYTES_MAX);
    // A running system without the file uses UTC. A copy may only have lost the file.
    if rules == Err("not_found") && (query.fence.is_of_host() || query.fence.examined().is_some()) {
        return Some(TimeZone::UTC);
    }
    let zone = rules
        .ok()
        .and_then(|rules| TimeZone::tzif("localtime", &rules).ok());
    // A copy of `/etc` has the link, and lacks the file that it leads to.
    let link = || {
        let etc = query.fence.open_folder(Path::new("/etc")).ok()?;
        let target = rustix::fs::readlinkat(etc, "localtime", Vec::new()).ok()?;
        target.into_string().ok()
    };
    let linked = || TimeZone::get(link().or_else(listed_link)?.split_once("zoneinfo/")?.1).ok();
    let named = || {
        let name = disk::read_text(query, Path::new("/etc/timezone"), disk::TEXT_BYTES_MAX).ok()?;
        TimeZone::get(name.trim()).ok()
    };
    zone.or_else(linked).or_else(named)
}

/// When a log was last written. Old lines of syslog have neither a year nor a zone.
pub fn written(written_ms: i64, zone: &TimeZone) -> ZonedDateTime {
    let written = Timestamp::from_millisecond(written_ms).unwrap_or_else(|_| Timestamp::now());
    written.to_zoned_datetime(zone.clone())
}
