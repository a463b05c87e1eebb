//! The table `logins`. Failed logins come last, because there may be more of them than a table holds.

mod logged;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::ops::ControlFlow;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use catalogue::table::logins::Login;

use self::logged::Logged;
use super::system::disk::{self, DATABASE_BYTES_MAX, TEXT_BYTES_MAX, is_recent, present, required, shown};
use super::{Gaps, Query, Rows, Stop, text};
use crate::Refusal;
use crate::confined::{RegularFile, code_of_io};
use crate::formats::packed::{Packing, unpack};
use crate::formats::sqlite::{Database, Value};
use crate::formats::{MALFORMED, array};

/// Whether glibc's `struct utmp` has times of 64 bits. Architectures that also run 32-bit programs keep 32.
const HAS_WIDE_TIMES: bool = cfg!(any(
    target_arch = "aarch64",
    target_arch = "s390x",
    target_arch = "loongarch64"
));
const RECORD_BYTES: usize = if HAS_WIDE_TIMES { 400 } else { 384 };

const EMPTY: i16 = 0;
const RUN_LEVEL: i16 = 1;
const BOOT_TIME: i16 = 2;
const USER_PROCESS: i16 = 7;
const DEAD_PROCESS: i16 = 8;
const ACCOUNTING: i16 = 9;

/// How sessions ended, while a history is read backwards.
#[derive(Default)]
struct Endings {
    /// The time of the next logout on each terminal.
    logouts: BTreeMap<String, i64>,
    /// When and how this boot ended.
    boot: Option<(i64, &'static str)>,
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Login>) -> Result<(), Stop> {
    // A session that lasted into the time counts.
    let push = |rows: &mut Rows<'_, Login>, row: Login| {
        let is_open = row.kind == "current";
        let is_wanted = is_open || is_recent(query, row.ended_ms.unwrap_or(row.time.saturating_mul(1000)));
        if is_wanted { rows.push(row) } else { Ok(()) }
    };
    if query.wants("kind", "current") {
        for row in current(query, rows.gaps()) {
            push(rows, row)?;
        }
    }
    let (wants_logins, wants_failures) = (query.wants("kind", "login"), query.wants("kind", "failed"));
    let logged = (wants_logins || wants_failures)
        .then(|| Logged::read(query, rows.gaps()))
        .flatten();
    let has_logs = logged.is_some();
    let mut logged = logged.unwrap_or_default();
    if wants_logins && !has_logs && query.open_unshown(Path::new("/etc/ssh/sshd_config")).is_ok() {
        rows.gap("/var/log/auth.log", "not_found");
    }
    if wants_logins || query.wants("kind", "boot") {
        let has_files = read_histories(query, rows, |rows, row| {
            logged.mark_twin(&row);
            push(rows, row)
        })?;
        if !has_files && (has_logs || may_take_logins(query)) {
            rows.gap("/var/log/wtmp", "not_found");
        }
        logged
            .take("login")
            .into_iter()
            .try_for_each(|row| push(rows, row))?;
    }
    if wants_failures {
        let files = histories(query, &["var/log/btmp*"], rows.gaps());
        if files.is_empty() && !has_logs && query.equals.contains_key("kind") {
            rows.gap("/var/log/btmp", "not_found");
        }
        for (path, opened) in files {
            for (_, row) in records(&path, &opened, true, rows.gaps()).into_iter().rev() {
                let row = Login {
                    kind: "failed",
                    ..row
                };
                logged.mark_twin(&row);
                push(rows, row)?;
            }
        }
        logged
            .take("failed")
            .into_iter()
            .try_for_each(|row| push(rows, row))?;
    }
    Ok(())
}

/// Passes the logins and boots of wtmp and wtmpdb to `push`. Returns whether the system has such a file.
pub(super) fn read_histories(
    query: &Query<'_>,
    rows: &mut Rows<'_, Login>,
    mut push: impl FnMut(&mut Rows<'_, Login>, Login) -> Result<(), Stop>,
) -> Result<bool, Stop> {
    let mut endings = Endings::default();
    let files = histories(query, &["var/log/wtmp*", "var/lib/wtmpdb/wtmp*"], rows.gaps());
    for (path, opened) in &files {
        if shown(path).contains(".db") {
            wtmpdb(query, rows, path, opened, &mut push)?;
            continue;
        }
        for (kind, row) in records(path, opened, true, rows.gaps()).into_iter().rev() {
            if let Some(row) = endings.apply(kind, row) {
                push(rows, row)?;
            }
        }
    }
    Ok(!files.is_empty())
}

/// The time of a wtmp's first record in seconds, and whether that record is the logout from a pseudo-terminal.
pub(super) fn first_record(wtmp: &RegularFile) -> Option<(i64, bool)> {
    let mut record = [0; RECORD_BYTES];
    wtmp.file.read_exact_at(&mut record, 0).ok()?;
    let (kind, row) = parse(&record, Path::new("")).ok()?;
    Some((row.time, kind == DEAD_PROCESS && row.tty.starts_with("pts/")))
}

/// The time in seconds of an account's last login, if that had a pseudo-terminal. lastlog has a record for each id: the
/// time, 32 bytes for the terminal, and 256 for the host.
pub(super) fn last_login(lastlog: &RegularFile, uid: u32) -> Option<i64> {
    const TIME_BYTES: usize = if HAS_WIDE_TIMES { 8 } else { 4 };
    let mut record = [0; TIME_BYTES + 32 + 256];
    let at = u64::from(uid) * record.len() as u64;
    lastlog.file.read_exact_at(&mut record, at).ok()?;
    let time = match HAS_WIDE_TIMES {
        true => i64::from_ne_bytes(array(&record, 0).ok()?),
        false => u32::from_ne_bytes(array(&record, 0).ok()?).into(),
    };
    record[TIME_BYTES..].starts_with(b"pts/").then_some(time)
}

/// A bare system has nothing that lets people in, and so no history of logins that could be missing.
fn may_take_logins(query: &Query<'_>) -> bool {
    [
        "pam.d",
        "pam.conf",
        "shadow",
        "login.defs",
        "inittab",
        "ssh",
        "dropbear",
    ]
    .iter()
    .any(|name| query.fence.resolve(&Path::new("/etc").join(name)) != Err("not_found"))
}

/// The sessions of utmp, and those that only logind knows.
fn current(query: &Query<'_>, gaps: &mut Gaps) -> Vec<Login> {
    let mut sessions = Vec::new();
    for (path, opened) in histories(query, &["run/utmp", "var/run/utmp"], gaps) {
        let records = records(&path, &opened, false, gaps).into_iter();
        let open = records.filter(|(kind, row)| *kind == USER_PROCESS && !row.user.is_empty());
        sessions.extend(open.map(|(_, row)| Login {
            kind: "current",
            ..row
        }));
    }
    let terminals: BTreeSet<String> = sessions.iter().map(|session| session.tty.clone()).collect();
    let leaders: BTreeSet<i32> = sessions.iter().filter_map(|session| session.pid).collect();
    for node in disk::find(query, Path::new("/"), "run/systemd/sessions/*", gaps) {
        // The others are FIFOs, and files that are being written.
        if node.name().contains('.') {
            continue;
        }
        let read = disk::read_text(query, &node.path, TEXT_BYTES_MAX);
        if let Some(Some(session)) = present(
            read.and_then(|content| logind(&content, &node.path)),
            &node.path,
            gaps,
        ) && !terminals.contains(&session.tty)
            && !session.pid.is_some_and(|pid| leaders.contains(&pid))
        {
            sessions.push(session);
        }
    }
    sessions
}

/// `None` for the session of a user's service manager, which is no login.
fn logind(content: &str, path: &Path) -> Result<Option<Login>, Refusal> {
    let value = |key: &str| {
        content
            .lines()
            .find_map(|line| line.strip_prefix(key)?.strip_prefix('='))
    };
    let began_us: i64 = value("REALTIME")
        .and_then(|time| time.parse().ok())
        .ok_or(MALFORMED)?;
    let session = Login {
        kind: "current",
        user: value("USER").ok_or(MALFORMED)?.to_owned(),
        tty: value("TTY").unwrap_or_default().to_owned(),
        remote_host: value("REMOTE_HOST").unwrap_or_default().to_owned(),
        pid: value("LEADER").and_then(|pid| pid.parse().ok()),
        service: value("SERVICE").map(str::to_owned),
        time: began_us / 1_000_000,
        path: shown(path),
        ..Login::default()
    };
    Ok((!value("CLASS").is_some_and(|class| class.starts_with("manager"))).then_some(session))
}

/// The files that fit, each once, with rotated copies after the file that is written to.
pub(super) fn histories(
    query: &Query<'_>,
    patterns: &[&str],
    gaps: &mut Gaps,
) -> Vec<(PathBuf, RegularFile)> {
    let mut files: Vec<(PathBuf, RegularFile)> = Vec::new();
    for pattern in patterns {
        for node in disk::find(query, Path::new("/"), pattern, gaps) {
            let is_of_sqlite = ["-wal", "-shm", "-journal"]
                .iter()
                .any(|end| node.name().ends_with(end));
            if !is_of_sqlite
                && let Some((real, opened)) = present(node.open(query, None), &node.path, gaps)
                && files.iter().all(|(known, _)| *known != real)
            {
                files.push((real, opened));
            }
        }
    }
    // Rotating changes the ctime of all copies, so only the mtime tells their order.
    files.sort_by_key(|(path, opened)| {
        (
            path.extension().is_some(),
            std::cmp::Reverse(opened.stat.st_mtime),
        )
    });
    files
}

/// The records of a file, each with its type. Programs that hide a login overwrite its record in a history with zeros.
fn records(path: &Path, opened: &RegularFile, is_history: bool, gaps: &mut Gaps) -> Vec<(i16, Login)> {
    let mut bytes = Vec::new();
    required(load(path, opened, &mut bytes), path, gaps);
    let mut records = Vec::new();
    let mut rest = &bytes[..];
    while !rest.is_empty() {
        // A full disk cuts a record short, and the next one follows at once.
        let mut starts = std::iter::once(RECORD_BYTES).chain(1..rest.len());
        let next = starts.find(|at| rest.get(*at..).is_some_and(is_sound));
        let stretch;
        (stretch, rest) = rest.split_at(next.unwrap_or(rest.len()));
        let is_aligned = stretch.len().is_multiple_of(RECORD_BYTES);
        for record in stretch.chunks(RECORD_BYTES) {
            match required(parse(record, path), path, gaps) {
                Some((EMPTY, row)) if row.time == 0 && is_history => gaps.add(path, "erased_records"),
                parsed => records.extend(parsed.filter(|_| is_aligned || is_sound(record))),
            }
        }
    }
    records
}

/// Whether the bytes begin with a record as programs usually write it. Shifted bytes do not pass for one.
fn is_sound(bytes: &[u8]) -> bool {
    const PID_MAX: u32 = 1 << 22;
    let Some(record) = bytes.get(..RECORD_BYTES) else {
        return false;
    };
    let is_zero = |field: &[u8]| field.iter().all(|byte| *byte == 0);
    let is_text = |field: &[u8]| field.iter().skip_while(|byte| **byte != 0).all(|byte| *byte == 0);
    array(record, 0).is_ok_and(|kind| (RUN_LEVEL..=ACCOUNTING).contains(&i16::from_ne_bytes(kind)))
        && is_zero(&record[2..4])
        && array(record, 4).is_ok_and(|pid| u32::from_ne_bytes(pid) <= PID_MAX)
        && [8..40, 44..76, 76..332]
            .into_iter()
            .all(|field| is_text(&record[field]))
        && record[8].is_ascii_graphic()
        && !is_zero(&record[340..352])
        && is_zero(&record[RECORD_BYTES - 20..])
}

/// Reads the newest records of a file, or the oldest of a packed one. After an error, `bytes` has what was read.
fn load(path: &Path, opened: &RegularFile, bytes: &mut Vec<u8>) -> Result<(), Refusal> {
    let limit = DATABASE_BYTES_MAX / RECORD_BYTES as u64 * RECORD_BYTES as u64;
    let mut file = BufReader::new(&opened.file);
    let is_named_packed = path.extension().is_some_and(|end| {
        ["gz", "xz", "zst", "bz2", "lz4"]
            .iter()
            .any(|known| end == *known)
    });
    let is_packed = Packing::of(file.fill_buf().map_err(|error| code_of_io(&error))?).is_some();
    let is_whole = match is_packed || is_named_packed {
        true => {
            let unpacked = unpack(file)
                .map_err(|_| "unsupported")?
                .take(limit)
                .read_to_end(bytes);
            (unpacked.map_err(|_| MALFORMED)? as u64) < limit
        }
        false => {
            let skipped = opened.stat.st_size.unsigned_abs().saturating_sub(limit);
            let start = SeekFrom::Start(skipped.next_multiple_of(RECORD_BYTES as u64));
            let read = file.seek(start).and_then(|_| file.take(limit).read_to_end(bytes));
            read.map_err(|error| code_of_io(&error))?;
            skipped == 0
        }
    };
    if is_whole { Ok(()) } else { Err("too_large") }
}

/// Parses a `struct utmp`, see utmp(5).
fn parse(record: &[u8], path: &Path) -> Result<(i16, Login), Refusal> {
    let kind = i16::from_ne_bytes(array(record, 0)?);
    if record.len() < RECORD_BYTES || !(EMPTY..=ACCOUNTING).contains(&kind) {
        return Err(MALFORMED);
    }
    let field = |at: usize, size: usize| {
        text(
            record[at..at + size]
                .split(|byte| *byte == 0)
                .next()
                .unwrap_or_default(),
        )
    };
    let time = match HAS_WIDE_TIMES {
        true => i64::from_ne_bytes(array(record, 344)?),
        false => u32::from_ne_bytes(array(record, 340)?).into(),
    };
    let row = Login {
        pid: Some(i32::from_ne_bytes(array(record, 4)?)).filter(|pid| *pid > 0),
        tty: field(8, 32),
        user: field(44, 32),
        remote_host: field(76, 256),
        time,
        path: shown(path),
        ..Login::default()
    };
    Ok((kind, row))
}

impl Endings {
    /// Takes the record before the last one, and returns it if it begins a session or a boot.
    fn apply(&mut self, kind: i16, row: Login) -> Option<Login> {
        let at_ms = row.time.saturating_mul(1000);
        let (kind, ending) = match kind {
            RUN_LEVEL if row.user == "shutdown" => {
                *self = Endings {
                    logouts: BTreeMap::new(),
                    boot: Some((at_ms, "shutdown")),
                };
                return None;
            }
            BOOT_TIME => {
                self.logouts.clear();
                ("boot", self.boot.replace((at_ms, "crash")))
            }
            USER_PROCESS if !row.user.is_empty() => {
                // A session has ended at the latest when its terminal is used again.
                let logout = self.logouts.insert(row.tty.clone(), at_ms);
                ("login", logout.map(|at_ms| (at_ms, "logout")).or(self.boot))
            }
            USER_PROCESS | DEAD_PROCESS => {
                self.logouts.insert(row.tty, at_ms);
                return None;
            }
            _ => return None,
        };
        let (ended_ms, ended_by) = ending.unzip();
        Some(Login {
            kind,
            ended_ms,
            ended_by,
            ..row
        })
    }
}

/// wtmpdb's table has the columns ID, Type, User, Login, Logout, TTY, RemoteHost and Service. Times are microseconds.
fn wtmpdb(
    query: &Query<'_>,
    rows: &mut Rows<'_, Login>,
    path: &Path,
    opened: &RegularFile,
    mut push: impl FnMut(&mut Rows<'_, Login>, Login) -> Result<(), Stop>,
) -> Result<(), Stop> {
    const BOOT: i64 = 1;
    const LOGIN: i64 = 3;
    let log_path = PathBuf::from(format!("{}-wal", path.display()));
    let log = present(query.open(&log_path), &log_path, rows.gaps());
    let mut pushed = Ok(());
    let take = |row: &[Value<'_>]| {
        let cell = |at: usize| match row.get(at) {
            Some(Value::Bytes(bytes)) => Some(text(bytes)),
            _ => None,
        };
        let [_, Value::Integer(kind), _, Value::Integer(began_us), ended, ..] = *row else {
            rows.gap(path, MALFORMED);
            return ControlFlow::Continue(());
        };
        let (kind, ended_by) = match kind {
            BOOT => ("boot", "shutdown"),
            LOGIN => ("login", "logout"),
            _ => return ControlFlow::Continue(()),
        };
        let ended_ms = match ended {
            Value::Integer(ended_us) => Some(ended_us / 1000),
            _ => None,
        };
        let login = Login {
            kind,
            user: cell(2).unwrap_or_default(),
            tty: cell(5).unwrap_or_default(),
            remote_host: cell(6).unwrap_or_default(),
            pid: None,
            service: cell(7),
            time: began_us / 1_000_000,
            ended_ms,
            ended_by: ended_ms.map(|_| ended_by),
            path: shown(path),
        };
        pushed = push(rows, login);
        if pushed.is_ok() {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    };
    let database = Database::open(&opened.file, log.as_ref().map(|log| &log.file));
    let read = database.and_then(|database| database.rows("wtmp", take));
    required(read, path, rows.gaps());
    pushed
}
