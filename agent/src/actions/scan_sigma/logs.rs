//! Reads the lines of text logs and of the journal.

use std::io::{BufRead, BufReader, ErrorKind, Read};
use std::ops::ControlFlow;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use host::confined::{Fence, RegularFile, code_of_io};
use host::journal::Journal;
use host::patterns::Patterns;
use host::walk::{Selection, Step, walk};
use host::{ActionError, Refusal};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use rulesets::logs::Reader;
use rulesets::sigma::Event;

use super::Search;
use super::verdicts::Place;
use crate::actions::logs;
use crate::guard::Secrets;

/// A longer line is tested in pieces, and its log is a gap.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The most of one log that is read, after decompression.
const LOG_BYTES_MAX: u64 = 4 << 30;

/// The tables of logins, which are not text.
const BINARY_LOGS: [&str; 6] = ["btmp*", "faillog*", "lastlog*", "tallylog*", "utmp*", "wtmp*"];

/// Searches each root, which is a log or a folder of logs.
pub(super) fn search_files(
    search: &mut Search,
    fence: &Fence,
    secrets: &Secrets,
    roots: &[PathBuf],
) -> Result<(), ActionError> {
    let mut folders = Vec::new();
    for root in roots {
        match fence.open_file(root) {
            Ok(opened) => search_file(search, secrets, root.as_os_str().as_bytes(), Ok(opened)),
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
    let is_root = |path: &[u8]| folders.iter().any(|root| root.as_os_str().as_bytes() == path);
    let exclude = Patterns::new("logs", &BINARY_LOGS.map(str::to_owned))?;
    let selection = Selection {
        exclude: &exclude,
        wants_linked: &logs::may_be_log,
    };
    walk(fence, &folders, selection, &search.cancel.clone(), |step| {
        match step {
            Step::File(entry) if is_journal(entry.absolute) => search.has_journal = true,
            Step::File(entry) => search_file(search, secrets, entry.absolute, entry.open()),
            Step::Problem(path, "other_mount") if is_root(path) => {}
            Step::Problem(path, code) => search.skip(path, code),
        }
        ControlFlow::Continue(())
    })?;
    Ok(())
}

/// Searches the journal. Returns why records are missing, if they are.
pub(super) fn search_journal(search: &mut Search) -> Result<Option<Refusal>, ActionError> {
    let since = format!("--since=@{}", search.since_ms / 1000);
    let mut journal = match Journal::open(&[&since], &search.cancel) {
        Ok(journal) => BufReader::new(journal),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return Ok(search.has_journal.then_some("unsupported"));
        }
        Err(error) => return Err(ActionError::io("starting journalctl", &error)),
    };
    let mut is_damaged = false;
    let read = |reader: &mut Reader<'_>, line: &str| {
        let events = reader.read_journal_record(line);
        is_damaged |= events.is_none();
        events.unwrap_or_default()
    };
    let searched = search_lines(search, Place::Journal, ZonedDateTime::now(), &mut journal, read);
    // To other users journalctl shows only a part, and does not fail.
    let denial = (!rustix::process::geteuid().is_root()).then_some("denied");
    Ok(searched
        .err()
        .or(is_damaged.then_some("journal_damaged"))
        .or(denial))
}

fn is_journal(path: &[u8]) -> bool {
    path.ends_with(b".journal") || path.ends_with(b".journal~")
}

fn search_file(search: &mut Search, secrets: &Secrets, path: &[u8], opened: Result<RegularFile, Refusal>) {
    let searched = opened.and_then(|opened| {
        // An old date can be forged, but not the time of the forging.
        let changed_s = opened.stat.st_mtime.max(opened.stat.st_ctime);
        if i128::from(changed_s) < i128::from(search.since_ms / 1000) {
            return Ok(());
        } else if is_journal(path) {
            return Err("unsupported");
        }
        let written = Timestamp::from_second(changed_s).unwrap_or_else(|_| Timestamp::now());
        let mut content = logs::content(secrets.check(path, opened)?)?;
        let written = written.to_zoned_datetime(TimeZone::system());
        search_lines(
            search,
            Place::File(path),
            written,
            &mut content,
            |reader, line| reader.read_line(line),
        )
    });
    if let Err(code) = searched {
        search.skip(path, code);
    }
}

/// Matches before an error count too.
fn search_lines(
    search: &mut Search,
    place: Place<'_>,
    written: ZonedDateTime,
    content: &mut dyn BufRead,
    mut read: impl FnMut(&mut Reader<'_>, &str) -> Vec<Event>,
) -> Result<(), Refusal> {
    let name = match place {
        Place::File(path) => String::from_utf8_lossy(path),
        _ => "".into(),
    };
    let users = search.owners.names();
    let mut reader = Reader::new(&name, written, &users);
    let test = |search: &mut Search, mut events: Vec<Event>| {
        events.retain(|event| event.at_ms.is_none_or(|at_ms| at_ms >= search.since_ms));
        search.verdicts.test(&events, place);
    };
    let (mut bytes, mut total_bytes, mut has_long_line) = (Vec::new(), 0, false);
    let outcome = loop {
        search.rest()?;
        bytes.clear();
        let count = match (&mut *content).take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes) {
            Ok(0) => break if has_long_line { Err("long_line") } else { Ok(()) },
            Ok(count) => count as u64,
            Err(error) => break Err(code_of_io(&error)),
        };
        // A log that was truncated while it was open begins with zeros.
        let line = String::from_utf8_lossy(&bytes);
        let line = line.trim_matches(['\0', '\n', '\r']);
        if !line.is_empty() {
            has_long_line |= count == LINE_BYTES_MAX && !bytes.ends_with(b"\n");
            test(search, read(&mut reader, line));
        }
        total_bytes += count;
        if total_bytes > LOG_BYTES_MAX {
            break Err("too_large");
        }
    };
    test(search, reader.finish());
    outcome
}
