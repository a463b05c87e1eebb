//! Reads the logs of web servers, auditd and package managers, and the histories of shells.

use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};

use catalogue::table::timeline::Record;
use rulesets::sigma::Event;

use super::{Selection, files};
use crate::confined::RegularFile;
use crate::formats::records::{history, packages, requests};
use crate::table::system::disk::{self, present, shown};
use crate::table::system::{text_log, users};
use crate::table::{Gaps, logins, text};
use crate::times::changed_ms;

#[rustfmt::skip]
const ACCESS_LOGS: [&str; 7] = [
    "var/log/nginx/*access*", "var/log/nginx/*/*access*", "var/log/apache2/*access*", "var/log/apache2/*/*access*",
    "var/log/httpd/*access*", "var/log/caddy/*access*", "var/www/*/log*/*access*",
];
const PACKAGE_LOGS: [&str; 2] = ["var/log/dpkg.log*", "var/log/dnf.rpm.log*"];
const HISTORIES: [&str; 4] = [".bash_history", ".zsh_history", ".ash_history", ".sh_history"];
/// The most lines of one history, from its end.
const HISTORY_LINES_MAX: usize = 1_000;
/// How long after a rotation an empty log is still explained by it, and how long after its creation.
const ROTATION_MS: i64 = 300_000;
/// What auditd writes for a process that belongs to no login.
const NO_SESSION: &str = "4294967295";

/// How much of a file is needed.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Log {
    Whole,
    /// It is older than the wanted time, and only says how far back its log reaches.
    FirstRecord,
}

impl Log {
    /// The files of a log that are needed, the oldest first. Notes a file that was emptied.
    pub fn open(
        selection: &mut Selection<'_>,
        patterns: &[&str],
        since_ms: i64,
    ) -> Vec<(Log, PathBuf, RegularFile)> {
        let mut all = logins::histories(selection.query, patterns, &mut selection.gaps);
        all.sort_by_key(|(_, opened)| opened.stat.st_mtime);
        for (path, opened) in all.iter().filter(|(_, opened)| opened.stat.st_size == 0) {
            let time_ms = changed_ms(&opened.stat);
            let is_near = |other_ms: i64| (other_ms - time_ms).abs() < ROTATION_MS;
            let is_rotated = all.iter().any(|(other, opened)| {
                shown(other).starts_with(&shown(path)) && other != path && is_near(changed_ms(&opened.stat))
            });
            if !is_rotated && !files::born_ms(&opened.file, "".as_ref()).is_none_or(is_near) {
                selection.add(emptied(path, time_ms, None));
            }
        }
        all.retain(|(_, opened)| opened.stat.st_size > 0);
        let needed = all.into_iter().enumerate().filter_map(|(at, (path, opened))| {
            let is_recent = opened.stat.st_mtime.saturating_add(1).saturating_mul(1000) >= since_ms;
            let log = if is_recent { Log::Whole } else { Log::FirstRecord };
            (is_recent || at == 0).then_some((log, path, opened))
        });
        needed.collect()
    }
}

pub(super) fn read(selection: &mut Selection<'_>) {
    let mut parser = requests::Parser::default();
    read_log(
        selection,
        "access log",
        &ACCESS_LOGS,
        &["request"],
        |selection, line, source| {
            let request = parser.parse(line)?;
            let time_ms = request.time_ms;
            // Most lines end here.
            if selection.has_time(time_ms) && selection.query.wants("mentions", &*request.client.to_string())
            {
                selection.add(source.of(request.into_row()));
            }
            Some(time_ms)
        },
    );
    read_log(
        selection,
        "package log",
        &PACKAGE_LOGS,
        &["package"],
        |selection, line, source| {
            let (time_ms, change) = packages::parse(line, &selection.zone)?;
            if let Some(change) = change {
                selection.add(source.of(Record {
                    kind: "package",
                    time_ms,
                    text: change.to_owned(),
                    ..Record::default()
                }));
            }
            Some(time_ms)
        },
    );
    read_audit_log(selection);
    if selection.wants_any(&["history", "log_cleared"]) {
        read_histories(selection);
    }
}

/// Where a line stands.
struct Source<'a>(&'a Path, u32);

impl Source<'_> {
    fn of(&self, row: Record) -> Record {
        Record {
            source: shown(self.0),
            line: Some(self.1),
            ..row
        }
    }
}

/// `take` adds the rows of a line, and returns its time. None: it does not know the line's format.
fn read_log(
    selection: &mut Selection<'_>,
    name: &str,
    patterns: &[&str],
    kinds: &[&str],
    mut take: impl FnMut(&mut Selection<'_>, &str, Source<'_>) -> Option<i64>,
) {
    let (query, is_wanted) = (selection.query, selection.wants_any(kinds));
    if !is_wanted && !selection.wants_any(&["log_cleared", "source"]) {
        return;
    }
    let mut oldest: Option<(i64, PathBuf)> = None;
    for (log, path, opened) in Log::open(selection, patterns, selection.since_ms()) {
        let (mut first_ms, mut lines) = (None, 0);
        let read = text_log::lines(query, &opened, |bytes, number| {
            let time_ms = take(selection, &String::from_utf8_lossy(bytes), Source(&path, number));
            (first_ms, lines) = (first_ms.or(time_ms), number);
            first_ms.is_none() || (is_wanted && log == Log::Whole)
        });
        let is_understood = first_ms.is_some() || lines == 0;
        present(
            read.and(if is_understood { Ok(()) } else { Err("unsupported") }),
            &path,
            &mut selection.gaps,
        );
        oldest = oldest
            .into_iter()
            .chain(first_ms.map(|time_ms| (time_ms, path)))
            .min();
    }
    if let Some((time_ms, path)) = oldest {
        selection.add_source(name, &shown(path), time_ms);
    }
}

fn read_audit_log(selection: &mut Selection<'_>) {
    const PATH: &str = "/var/log/audit/audit.log";
    let kinds = ["command", "connection"];
    let all = selection
        .wants_any(&kinds)
        .then(|| users::users(selection.query, &mut Gaps::default()));
    let names = BTreeMap::from_iter(all.into_iter().flatten().map(|user| (user.uid, user.name)));
    let now = jiff::Timestamp::now().to_zoned_datetime(selection.zone.clone());
    let mut reader = rulesets::logs::Reader::new(PATH, now, &names);
    read_log(
        selection,
        "audit log",
        &["var/log/audit/audit.log*"],
        &kinds,
        |selection, line, source| {
            let (seconds, rest) = line.split_once("audit(")?.1.split_once('.')?;
            let time_ms = seconds
                .parse::<i64>()
                .ok()?
                .checked_mul(1000)?
                .checked_add(rest.get(..3)?.parse().ok()?)?;
            // Parsing a record costs far more than finding its time.
            if selection.has_time(time_ms) {
                for row in reader.read_line(line).iter().filter_map(of_audit) {
                    selection.add(source.of(row));
                }
            }
            Some(time_ms)
        },
    );
    for row in reader.finish().iter().filter_map(of_audit) {
        selection.add(Record {
            source: PATH.to_owned(),
            ..row
        });
    }
}

fn of_audit(event: &Event) -> Option<Record> {
    let cell = |name: &str| event.get(name).map(str::to_owned);
    let (kind, text) = match cell("DestinationIp") {
        Some(_) => ("connection", cell("Image")?),
        None => ("command", cell("CommandLine")?),
    };
    Some(Record {
        kind,
        time_ms: event.at_ms?.cast_signed(),
        text,
        user: cell("User"),
        session: cell("TerminalSessionId").filter(|number| number != NO_SESSION),
        path: cell("Image"),
        pid: cell("ProcessId").and_then(|pid| pid.parse().ok()),
        parent: cell("ParentProcessId").and_then(|pid| pid.parse().ok()),
        remote_address: cell("DestinationIp"),
        remote_port: cell("DestinationPort").and_then(|port| port.parse().ok()),
        ..Record::default()
    })
}

fn read_histories(selection: &mut Selection<'_>) {
    let query = selection.query;
    let mut homes = users::homes(query, &mut selection.gaps);
    // Of accounts that share a home, its owner is named.
    homes.sort_by_key(|home| (home.folder.clone(), !home.is_owner));
    homes.dedup_by_key(|home| home.folder.clone());
    for (home, folder) in homes
        .iter()
        .filter_map(|home| Some((home, home.folder.as_ref()?)))
    {
        let nodes = HISTORIES.map(|name| disk::find(query, folder, name, &mut selection.gaps));
        for node in nodes.into_iter().flatten() {
            let (written_ms, user) = (node.changed_ms(None), Some(home.user.clone()));
            if node.stat.st_size == 0
                || query.fence.resolve(&node.path).as_deref() == Ok(Path::new("/dev/null"))
            {
                selection.add(emptied(&node.path, written_ms, user));
                continue;
            }
            // A copy of a disk has new ctimes, and a history is matched with the logouts by this time.
            let written_ms = node
                .stat
                .st_mtime
                .saturating_mul(1000)
                .saturating_add(999)
                .min(written_ms);
            let is_wanted = selection.wants("history") && written_ms >= selection.since_ms();
            let opened = is_wanted.then(|| node.open(query, Some(home.uid)));
            let Some((path, opened)) =
                opened.and_then(|opened| present(opened, &node.path, &mut selection.gaps))
            else {
                continue;
            };
            let (mut parser, mut last) = (history::Parser::default(), VecDeque::new());
            let read = text_log::lines(query, &opened, |bytes, number| {
                if let Some((time_ms, command)) = parser.parse(&text(bytes)) {
                    last.push_back((time_ms, command.to_owned(), number));
                    last.drain(..last.len().saturating_sub(HISTORY_LINES_MAX));
                }
                true
            });
            present(read, &path, &mut selection.gaps);
            for (time_ms, text, number) in last {
                selection.add(Source(&path, number).of(Record {
                    kind: "history",
                    time_ms: time_ms.unwrap_or(written_ms),
                    untimed: time_ms.is_none().then_some(true),
                    user: user.clone(),
                    text,
                    ..Record::default()
                }));
            }
        }
    }
}

fn emptied(path: &Path, time_ms: i64, user: Option<String>) -> Record {
    Record {
        kind: "log_cleared",
        time_ms,
        user,
        text: format!("{} was emptied", shown(path)),
        path: Some(shown(path)),
        source: shown(path),
        ..Record::default()
    }
}
