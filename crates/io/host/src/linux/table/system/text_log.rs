//! Reads the lines of a text log, which may be compressed.

use std::io::{BufRead, BufReader, Read};
use std::path::Path;

use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

use super::disk;
use crate::Refusal;
use crate::confined::{RegularFile, code_of_io};
use crate::formats::packed::{Packing, unpack};
use crate::table::Query;
use crate::times::changed_ms;

/// The most of one log that is read, and of one line.
const LOG_BYTES_MAX: u64 = 4 << 30;
const LINE_BYTES_MAX: u64 = 16 << 10;

/// Visits each line with its number, until `visit` returns false. The rest of a line that is too long is left out,
/// because whoever wrote it could make it look like a line of its own.
pub fn lines(
    query: &Query<'_>,
    opened: &RegularFile,
    mut visit: impl FnMut(&[u8], u32) -> bool,
) -> Result<(), Refusal> {
    let failed = |error| code_of_io(&error);
    let mut file = BufReader::with_capacity(64 << 10, &opened.file);
    let content: Box<dyn BufRead> = match Packing::of(file.fill_buf().map_err(failed)?) {
        Some(_) => Box::new(BufReader::new(unpack(file).map_err(|_| "unsupported")?)),
        None => Box::new(file),
    };
    let (mut content, mut bytes) = (content.take(LOG_BYTES_MAX), Vec::new());
    for number in 1..=u32::MAX {
        bytes.clear();
        if (&mut content)
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut bytes)
            .map_err(failed)?
            == 0
        {
            break;
        }
        if bytes.last() != Some(&b'\n') {
            content.skip_until(b'\n').map_err(failed)?;
        }
        if query.cancel.is_cancelled() {
            return Err("cancelled");
        }
        // A log that was emptied while a program wrote to it begins with zeros.
        if bytes.contains(&0) {
            bytes.retain(|byte| *byte != 0);
        }
        if !visit(bytes.trim_ascii(), number) {
            return Ok(());
        }
    }
    if content.limit() == 0 {
        Err("too_large")
    } else {
        Ok(())
    }
}

/// The time zone of the system that `query` reads. Without its file, a system uses UTC.
pub fn time_zone(query: &Query<'_>) -> TimeZone {
    let rules = disk::read(query, Path::new("/etc/localtime"), disk::TEXT_BYTES_MAX);
    let zone = rules
        .ok()
        .and_then(|rules| TimeZone::tzif("localtime", &rules).ok());
    zone.unwrap_or(TimeZone::UTC)
}

/// When a log was last written. Old lines of syslog have neither a year nor a zone.
pub fn written(opened: &RegularFile, zone: &TimeZone) -> ZonedDateTime {
    let written = Timestamp::from_millisecond(changed_ms(&opened.stat)).unwrap_or_else(|_| Timestamp::now());
    written.to_zoned_datetime(zone.clone())
}
