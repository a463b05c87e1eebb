//! Reads the lines of text logs and of the journal, and the records of event logs.

use std::collections::BTreeMap;
use std::io::{BufRead, Read};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use host::confined::{Fence, RegularFile, code_of_io};
use host::files::Stat;
use host::formats::evtx;
use host::formats::journal::{self, entries};
use host::journal::{is_file as is_journal, is_remote};
use host::path::{bytes_of, path_of};
use host::patterns::Patterns;
use host::table::{Gaps, Query, journal_files};
use host::times::changed_ms;
use host::walk::{Selection, Step, walk};
use host::{ActionError, Refusal};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use rulesets::logs::{JOURNAL_FIELDS, Reader, log_name, windows};
use rulesets::sigma::Event;

use super::Search;
use super::live::Live;
use super::verdicts::Place;
use crate::actions::logs;
use crate::child::event_log;
use crate::guard::Secrets;

/// A longer line is tested in pieces, and its log is a gap.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The most of one log that is read, after decompression.
const LOG_BYTES_MAX: u64 = 4 << 30;

/// The tables of logins, which are not text.
const BINARY_LOGS: [&str; 6] = ["btmp*", "faillog*", "lastlog*", "tallylog*", "utmp*", "wtmp*"];

/// The most files of one search.
const FILES_MAX: usize = 100_000;
/// Text logs elsewhere may be copies from other hosts, about which this host's processes say nothing.
const OWN_FOLDERS: [&str; 2] = ["/var/log", "/var/log/audit"];

/// A file of a log. Files sort in the order of their search: text before the journal, and each log from its oldest file on.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LogFile {
    is_in_journal: bool,
    /// The path that it shares with its rotated copies.
    log: PathBuf,
    modified_s: i64,
    /// Within one second, `audit.log.1` is older than `audit.log`.
    path: std::cmp::Reverse<PathBuf>,
}

impl LogFile {
    fn new(path: &Path, modified_s: i64, is_in_journal: bool) -> LogFile {
        LogFile {
            is_in_journal,
            log: path.with_file_name(log_name(&path.file_name().unwrap_or_default().to_string_lossy())),
            modified_s,
            path: std::cmp::Reverse(path.to_owned()),
        }
    }
}

/// Searches each root, which is a log or a folder of logs, and then the host's journal if that is wanted.
pub(super) fn search(
    search: &mut Search,
    fence: &Fence,
    secrets: &Secrets,
    roots: &[PathBuf],
    with_journal: bool,
) -> Result<(), ActionError> {
    let mut files = find_files(search, fence, roots)?;
    // The policy allows the journal as a whole, in whichever folder journald keeps it.
    let anywhere = Query::new(Fence::new(&[]));
    if with_journal {
        let mut gaps = Gaps::default();
        for (path, changed_ms) in journal_files(&anywhere, &mut gaps) {
            if changed_ms >= search.since_ms as i64 {
                files.insert(path.clone(), LogFile::new(&path, changed_ms / 1000, true));
            }
        }
        search.skip_all(&gaps);
    }
    let mut files = Vec::from_iter(files.into_values());
    files.sort();
    let (users, live) = (search.owners.names(), Live::new(fence));
    for rotations in files.chunk_by(|one, next| one.log == next.log) {
        let first = &rotations[0].path.0;
        let is_own_journal = rotations[0].is_in_journal && !is_remote(first);
        let name = if is_journal(first) {
            "".into()
        } else {
            first.to_string_lossy()
        };
        let mut reader = Reader::new(&name, ZonedDateTime::now(), &users);
        if is_own_journal
            || OWN_FOLDERS
                .iter()
                .any(|folder| first.parent() == Some(Path::new(folder)))
        {
            reader.set_host(&live);
        }
        let names = Vec::from_iter(rotations.iter().map(|file| bytes_of(&file.path.0)));
        let mut place = Place::Journal;
        for (file, bytes) in rotations.iter().zip(&names) {
            search.rest().map_err(|_| ActionError::cancelled())?;
            let path = &file.path.0;
            place = if is_own_journal {
                Place::Journal
            } else {
                Place::File(bytes)
            };
            let opened = match file.is_in_journal {
                true => anywhere.open(path),
                false => fence.open_file(path),
            };
            let opened = opened.and_then(|opened| secrets.check(bytes, opened));
            let read = if is_journal(path) {
                search_journal
            } else {
                search_lines
            };
            // Matches before an error count too.
            if let Err(code) = opened.and_then(|opened| read(search, &mut reader, place, opened)) {
                search.skip(bytes, code);
            }
            test(search, reader.end_file(), place);
        }
        test(search, reader.finish(), place);
    }
    Ok(())
}

fn find_files(
    search: &mut Search,
    fence: &Fence,
    roots: &[PathBuf],
) -> Result<BTreeMap<PathBuf, LogFile>, ActionError> {
    let mut files = BTreeMap::new();
    let mut add = |search: &mut Search, path: &Path, stat: &Stat| match files.len() {
        // An old date can be forged, but not the time of the forging.
        // Windows writes to an open event log without changing its dates.
        _ if changed_ms(stat) < search.since_ms as i64
            && path.extension().is_none_or(|end| end != "evtx") => {}
        FILES_MAX => search.skip(&bytes_of(path), "too_many"),
        _ => files.extend([(path.to_owned(), LogFile::new(path, stat.st_mtime, false))]),
    };
    let mut folders = Vec::new();
    for root in roots {
        match fence.open_file(root) {
            Ok(opened) => add(search, root, &opened.stat),
            // The walk says what is wrong with a root that is no folder either.
            Err(_) => folders.push(root.clone()),
        }
    }
    // A walk stays on one mount, and `/var/log/audit` often has its own.
    let local = fence.mounts().all().iter();
    let mut mounts: Vec<_> = local
        .filter(|mount| !mount.is_view() && !mount.is_remote())
        .map(|mount| mount.point.clone())
        .filter(|point| folders.iter().any(|folder| point.starts_with(folder)))
        .collect();
    folders.append(&mut mounts);
    folders.sort();
    folders.dedup();
    let is_root = |path: &[u8]| folders.iter().any(|root| bytes_of(root) == path);
    let exclude = Patterns::new("logs", &BINARY_LOGS.map(str::to_owned))?;
    let selection = Selection {
        globs: None,
        exclude: &exclude,
        wants_linked: &logs::may_be_log,
        opens_linked: false,
    };
    walk(fence, &folders, selection, &search.cancel.clone(), |step| {
        match step {
            Step::File(entry) => add(search, &path_of(entry.absolute), entry.stat),
            Step::Problem(path, "other_mount") if is_root(path) => {}
            Step::Problem(path, code) => search.skip(path, code),
        }
        ControlFlow::Continue(())
    })?;
    Ok(files)
}

fn test(search: &mut Search, mut events: Vec<Event>, place: Place<'_>) {
    events.retain(|event| event.at_ms.is_none_or(|at_ms| at_ms >= search.since_ms));
    search.verdicts.test(&events, place);
}

fn search_journal(
    search: &mut Search,
    reader: &mut Reader<'_>,
    place: Place<'_>,
    opened: RegularFile,
) -> Result<(), Refusal> {
    let wanted = journal::Selection {
        fields: JOURNAL_FIELDS,
        any_of: &[],
        message: None,
        since_ms: search.since_ms,
    };
    entries(&opened.file, &wanted, |entry| {
        test(
            search,
            reader.read_journal_entry(entry.at_ms, &|name| entry.get(name)),
            place,
        );
        search.rest()
    })
}

fn search_lines(
    search: &mut Search,
    reader: &mut Reader<'_>,
    place: Place<'_>,
    opened: RegularFile,
) -> Result<(), Refusal> {
    let written = Timestamp::from_millisecond(changed_ms(&opened.stat)).unwrap_or_else(|_| Timestamp::now());
    reader.begin_file(written.to_zoned_datetime(TimeZone::system()));
    let mut content = logs::content(opened)?;
    if logs::start_of(&mut content)?.starts_with(evtx::MAGIC) {
        let mut log = content.take(LOG_BYTES_MAX);
        event_log::read(&mut log, search.since_ms, |record, written_ms| {
            test(search, windows::events(record, written_ms), place);
            search.rest()
        })?;
        return if log.limit() == 0 {
            Err("too_large")
        } else {
            Ok(())
        };
    } else if matches!(place, Place::File(path) if path.to_ascii_lowercase().ends_with(b".evtx")) {
        return Err("malformed");
    }
    let (mut bytes, mut total_bytes, mut has_long_line) = (Vec::new(), 0, false);
    loop {
        search.rest()?;
        bytes.clear();
        let count = match (&mut content).take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes) {
            Ok(0) => break if has_long_line { Err("long_line") } else { Ok(()) },
            Ok(count) => count as u64,
            Err(error) => break Err(code_of_io(&error)),
        };
        // A log that was truncated while it was open begins with zeros.
        let line = String::from_utf8_lossy(&bytes);
        let line = line.trim_matches(['\0', '\n', '\r']);
        if !line.is_empty() {
            has_long_line |= count == LINE_BYTES_MAX && !bytes.ends_with(b"\n");
            test(search, reader.read_line(line), place);
        }
        total_bytes += count;
        if total_bytes > LOG_BYTES_MAX {
            break Err("too_large");
        }
    }
}
