//! Chooses the files of a text log that a query needs, and the lines of each.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use catalogue::table::timeline::{Event, EventKind, Record};

use super::{Selection, files};
use crate::Refusal;
use crate::confined::RegularFile;
use crate::table::system::disk::{present, shown};
use crate::table::system::text_log::{self, Prefilter};
use crate::table::{Query, logins};
use crate::times::changed_ms;

/// How long after a rotation an empty log is still explained by it, and how long after its creation.
const ROTATION_MS: i64 = 300_000;
/// `echo >FILE` leaves a line break, and an empty log that was compressed has a header with its name.
const EMPTY_BYTES_MAX: i64 = 1;
const EMPTY_PACKED_BYTES_MAX: i64 = 100;
/// So many records say when a file begins. A single one with a wrong time must not hide the file.
const FIRST_RECORDS: usize = 32;

/// One file of a log.
pub(super) struct Log {
    pub path: PathBuf,
    pub opened: RegularFile,
    /// It is older than the wanted time, and only says how far back its log reaches.
    pub is_earlier: bool,
    /// When the next older file was last written.
    pub previous_ms: Option<i64>,
    /// See [`Selection::horizon_ms`].
    horizon_ms: i64,
}

impl Log {
    /// The files of a log that are needed, the oldest first. Notes a file that was emptied.
    pub fn open(selection: &mut Selection<'_>, patterns: &[&str], since_ms: i64) -> Vec<Log> {
        let mut all = logins::histories(selection.query, patterns, &mut selection.gaps);
        all.sort_by_key(|(_, opened)| opened.stat.st_mtime);
        for (path, opened) in all
            .iter()
            .filter(|(_, opened)| opened.stat.st_size <= EMPTY_BYTES_MAX)
        {
            let time_ms = changed_ms(&opened.stat);
            let is_near = |other_ms: i64| (other_ms - time_ms).abs() < ROTATION_MS;
            let is_rotated = all.iter().any(|(other, opened)| {
                shown(other).starts_with(&shown(path)) && other != path && is_near(changed_ms(&opened.stat))
            });
            if !is_rotated
                && selection.collection.is_none()
                && !files::born_ms(&opened.file, "".as_ref()).is_none_or(is_near)
            {
                if !selection.wants(EventKind::LogCleared) && time_ms >= since_ms {
                    selection.gaps.add(path, "emptied");
                }
                selection.add(emptied(path, time_ms, None));
            }
        }
        all.retain(|(_, opened)| opened.stat.st_size > EMPTY_BYTES_MAX);
        let mut last_ms = None;
        let needed = all.into_iter().filter_map(|(path, opened)| {
            let previous_ms = last_ms.replace(opened.stat.st_mtime.saturating_mul(1000));
            let is_recent = opened.stat.st_mtime.saturating_add(1).saturating_mul(1000) >= since_ms;
            (is_recent || previous_ms.is_none()).then_some(Log {
                path,
                opened,
                is_earlier: !is_recent,
                previous_ms,
                horizon_ms: selection.horizon_ms(),
            })
        });
        needed.collect()
    }

    /// Passes the first records to `take`, which returns their times, and then the lines that pass `filter`. In a file
    /// that begins after the wanted time, they must pass `later`. Returns the time of the first record.
    pub fn read(
        &self,
        query: &Query<'_>,
        filter: &Prefilter,
        later: &Prefilter,
        mut take: impl FnMut(&[u8], u32) -> Option<i64>,
    ) -> (Option<i64>, Result<(), Refusal>) {
        let (mut first_ms, mut records, mut is_later, mut has_text) = (None, 0, true, false);
        let read = text_log::lines(query, &self.opened, |line, number| {
            has_text |= !line.is_empty();
            if let Some(time_ms) = take(line, number) {
                first_ms.get_or_insert(time_ms);
                records += 1;
                is_later &= begins_later(&self.opened, time_ms, self.horizon_ms);
            }
            match records {
                ..FIRST_RECORDS => &Prefilter::All,
                _ if self.is_earlier => &Prefilter::Nothing,
                _ if is_later => later,
                _ => filter,
            }
        });
        // It is damaged, was overwritten, or has a form of its own.
        let is_unreadable =
            first_ms.is_none() && (has_text || self.opened.stat.st_size > EMPTY_PACKED_BYTES_MAX);
        (
            first_ms,
            read.and(if is_unreadable { Err("unsupported") } else { Ok(()) }),
        )
    }
}

/// Whether a file with this first record has only later ones. If the record is newer than the last write, the clock was
/// set back, and the file may have any time.
pub(super) fn begins_later(opened: &RegularFile, first_ms: i64, horizon_ms: i64) -> bool {
    first_ms > horizon_ms && first_ms / 1000 <= opened.stat.st_mtime
}

/// Reads all files of a log. `take` adds the rows of a line, and returns its time. None: it does not know the line's format.
pub(super) fn read(
    selection: &mut Selection<'_>,
    name: &str,
    patterns: &[&str],
    filter: &Prefilter,
    mut take: impl FnMut(&mut Selection<'_>, &str, Source<'_>) -> Option<i64>,
) {
    if matches!(filter, Prefilter::Nothing)
        && !selection.wants_any(&[EventKind::LogCleared, EventKind::Source])
    {
        return;
    }
    let mut starts = Vec::new();
    for log in Log::open(selection, patterns, selection.since_ms()) {
        let (first_ms, read) = log.read(selection.query, filter, &Prefilter::Nothing, |bytes, number| {
            let line = str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::from);
            take(selection, &line, Source(&log.path, number))
        });
        present(read, &log.path, &mut selection.gaps);
        starts.extend(first_ms.map(|time_ms| (time_ms, log.path)));
    }
    if let Some((time_ms, path)) = starts.into_iter().min() {
        selection.add_source(name, &shown(path), time_ms);
    }
}

/// Where a line stands.
pub(super) struct Source<'a>(pub &'a Path, pub u32);

impl Source<'_> {
    pub fn of(&self, row: Record) -> Record {
        Record {
            source: shown(self.0),
            line: Some(self.1),
            ..row
        }
    }
}

pub(super) fn emptied(path: &Path, time_ms: i64, user: Option<String>) -> Record {
    let event = Event::LogCleared {
        path: Some(shown(path)),
    };
    Record {
        user,
        text: format!("{} was emptied", shown(path)),
        source: shown(path),
        ..Record::new(time_ms, event)
    }
}
