//! Makes one row of what a server, PAM, logind, wtmp and auditd record about a login, and notices logins that a log should have.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::table::logins::Login;
use catalogue::table::timeline::{self, Event, EventKind, Record};

use super::{Selection, files, wtmp};
use crate::formats::records::sessions;
use crate::table::system::disk::shown;
use crate::table::{Gaps, Query, Rows, Stop, each, logins};

/// The most logins that are read from the logs.
pub(super) const LOGINS_MAX: usize = 200_000;
/// A login that began this long before the wanted time, and still lasted then, has its details.
pub(super) const LOGIN_MS_MAX: i64 = 86_400_000;
/// How far two records of one login may lie apart.
const APART_MS_MAX: i64 = 30_000;
/// The same, if they share neither a process nor an address.
const MOMENT_MS: u64 = 2_000;

/// A session's number, and its first process if that is recorded.
type Session = (String, Option<i32>);

/// What the journal and the logs of syslog say about logins.
#[derive(Default)]
pub(super) struct Logged {
    logins: Vec<Record>,
    /// PAM's records. Most repeat one of `logins`.
    of_pam: Vec<Record>,
    /// By the id of a session that is logged in stages: its row until access is granted, and then its place in `logins`.
    requested: BTreeMap<String, Record>,
    granted: BTreeMap<String, usize>,
    /// The process and the time of each.
    logouts: BTreeSet<(i32, i64)>,
    /// By account and time.
    sessions: BTreeMap<(String, i64), Vec<Session>>,
    /// The time and the file of each source's oldest record.
    oldest: BTreeMap<&'static str, (i64, String)>,
    /// When journald first said that it stops.
    pub journal_stopped_ms: Option<i64>,
    /// When journald first began a file after a start, a deletion or a request.
    pub journal_renewed_ms: Option<i64>,
}

impl Logged {
    pub fn add(&mut self, login: Record, gaps: &mut Gaps) {
        match self.logins.len() < LOGINS_MAX {
            true => self.logins.push(login),
            false => gaps.add(&login.source, "too_many"),
        }
    }

    pub fn add_of_pam(&mut self, login: Record, gaps: &mut Gaps) {
        // The usual case takes no memory: the server's own message stands directly before PAM's.
        let is_same = |last: &Record| {
            last.pid == login.pid
                && last.user == login.user
                && last.time_ms.abs_diff(login.time_ms) <= MOMENT_MS
        };
        match self.of_pam.len() < LOGINS_MAX {
            _ if self.logins.last().is_some_and(is_same) => {}
            true => self.of_pam.push(login),
            false => gaps.add(&login.source, "too_many"),
        }
    }

    pub fn note_request(&mut self, id: String, login: Record) {
        if self.requested.len() == LOGINS_MAX {
            self.requested.pop_first();
        }
        // The server's process is not the session's.
        self.requested.insert(id, Record { pid: None, ..login });
    }

    pub fn grant(&mut self, id: String, gaps: &mut Gaps) {
        if let Some(login) = self.requested.remove(&id) {
            let place = self.logins.len();
            self.granted.extend((place < LOGINS_MAX).then_some((id, place)));
            self.add(login, gaps);
        }
    }

    pub fn end(&mut self, id: &str, time_ms: i64) {
        if let Some(place) = self.granted.remove(id) {
            end_no_later_than(Some(time_ms), &mut self.logins[place]);
        }
    }

    pub fn note_logout(&mut self, pid: Option<i32>, time_ms: i64) {
        self.logouts.extend(
            pid.filter(|_| self.logouts.len() < LOGINS_MAX)
                .map(|pid| (pid, time_ms)),
        );
    }

    pub fn note_session(&mut self, number: String, user: String, leader: Option<i32>, time_ms: i64) {
        if self.sessions.len() < LOGINS_MAX {
            self.sessions
                .entry((user, time_ms))
                .or_default()
                .push((number, leader));
        }
    }

    pub fn note_oldest(&mut self, source: &'static str, path: &Path, time_ms: i64) {
        if self
            .oldest
            .get(source)
            .is_none_or(|(known_ms, _)| time_ms < *known_ms)
        {
            self.oldest.insert(source, (time_ms, shown(path)));
        }
    }

    /// Whether a login that began before this time has no logout yet.
    pub fn has_open_login(&self, before_ms: i64) -> bool {
        (self.logins.iter().chain(&self.of_pam)).any(|login| {
            login.time_ms < before_ms
                && login.event.ended_ms().is_none()
                && end_of(login, &self.logouts).is_none()
        })
    }

    /// Gives each login its session and its end.
    fn complete(&mut self) {
        let of_pam = std::mem::take(&mut self.of_pam);
        self.join(of_pam);
        for login in &mut self.logins {
            let (user, time_ms) = (login.user.clone().unwrap_or_default(), login.time_ms);
            let later = (self
                .sessions
                .range_mut((user.clone(), time_ms)..=(user, time_ms + APART_MS_MAX)))
            .map(|(_, sessions)| sessions);
            for sessions in later {
                if let Some(at) = sessions
                    .iter()
                    .position(|(_, leader)| leader.is_none() || *leader == login.pid)
                {
                    login.session = Some(sessions.remove(at).0);
                    break;
                }
            }
            end_no_later_than(end_of(login, &self.logouts), login);
        }
    }

    /// Adds what PAM or auditd know to the same logins. The others become logins of their own.
    fn join(&mut self, mut others: Vec<Record>) {
        self.logins.sort_by_key(|login| login.time_ms);
        others.retain(|other| {
            let is_same = |login: &&mut Record| {
                // A server that logs a port does so from the process that opens the session.
                let has_port = matches!(&login.event, Event::Login(login) if login.port.is_some());
                let is_free = login.session.is_none() || login.session == other.session;
                login.pid == other.pid
                    || ((!has_port || login.pid.is_none()) && is_free && may_share_origin(login, other))
            };
            let Some(twin) = self
                .near(other)
                .filter(is_same)
                .min_by_key(|login| distance(login, other))
            else {
                return true;
            };
            twin.pid = twin.pid.or(other.pid);
            twin.session = twin.session.take().or_else(|| other.session.clone());
            fill(twin, other);
            false
        });
        self.logins.append(&mut others);
        self.logins.sort_by_key(|login| login.time_ms);
    }

    /// The logins of the same account at about the same time.
    fn near<'a>(&'a mut self, other: &'a Record) -> impl Iterator<Item = &'a mut Record> {
        let start = self
            .logins
            .partition_point(|login| login.time_ms < other.time_ms.saturating_sub(APART_MS_MAX));
        (self.logins[start..].iter_mut())
            .take_while(|login| login.time_ms <= other.time_ms.saturating_add(APART_MS_MAX))
            .filter(|login| login.user == other.user)
    }

    /// Adds what wtmp knows to the same login in the logs. False: they do not have it.
    fn merge(&mut self, recorded: &Record) -> bool {
        // wtmp has a name in place of the address if sshd looks names up.
        let is_same = |login: &&mut Record| {
            let is_local = recorded.event.peer().is_none() && login.event.peer().is_some();
            (login.pid == recorded.pid || (!is_local && may_share_origin(login, recorded)))
                && (login.event.tty().is_none() || login.event.tty() == recorded.event.tty())
        };
        let twin = self
            .near(recorded)
            .filter(is_same)
            .min_by_key(|login| distance(login, recorded));
        twin.map(|twin| fill(twin, recorded)).is_some()
    }
}

fn may_share_origin(one: &Record, other: &Record) -> bool {
    match (one.event.peer(), other.event.peer()) {
        (Some(_), None) | (None, Some(_)) => one.time_ms.abs_diff(other.time_ms) <= MOMENT_MS,
        (one, other) => one == other,
    }
}

fn distance(one: &Record, other: &Record) -> (bool, u64) {
    (one.pid != other.pid, one.time_ms.abs_diff(other.time_ms))
}

/// Takes the missing fields from another record of the same login.
fn fill(row: &mut Record, other: &Record) {
    if let (Event::Login(login), Event::Login(other)) = (&mut row.event, &other.event) {
        login.from = login.from.take().or_else(|| other.from.clone());
        login.tty = login.tty.take().or_else(|| other.tty.clone());
        login.ended_ms = login.ended_ms.or(other.ended_ms);
    }
}

/// A login ends with the next logout of its process.
fn end_of(login: &Record, logouts: &BTreeSet<(i32, i64)>) -> Option<i64> {
    let (_, ended_ms) = logouts
        .range((login.pid?, login.time_ms)..=(login.pid?, i64::MAX))
        .next()?;
    Some(*ended_ms)
}

pub(super) fn end_no_later_than(time_ms: Option<i64>, row: &mut Record) {
    if let Event::Login(login) = &mut row.event {
        login.ended_ms = login.ended_ms.into_iter().chain(time_ms).min();
    }
}

pub(super) fn read(
    selection: &mut Selection<'_>,
    mut logged: Logged,
    audited: Vec<Record>,
) -> Result<(), Stop> {
    if !selection.wants_any(&[
        EventKind::Boot,
        EventKind::LogCleared,
        EventKind::Login,
        EventKind::Source,
    ]) {
        return Ok(());
    }
    logged.complete();
    let (mut boots, mut only_recorded) = (BTreeSet::new(), Vec::new());
    let all = Query {
        equals: BTreeMap::new(),
        ..selection.query.clone()
    };
    let read = |query: &Query<'_>, rows: &mut Rows<'_, Login>| {
        logins::read_histories(query, rows, |rows, row| rows.push(row)).map(drop)
    };
    let mut recorded = wtmp::Recorded::default();
    let mut gaps = each(read, &all, |login: Login| {
        recorded.add(&login);
        let is_login = login.service.as_deref().is_none_or(sessions::is_login);
        let row = row_of(login);
        logged.note_oldest("wtmp", row.source.as_ref(), row.time_ms);
        if row.event == Event::Boot {
            boots.insert(row.time_ms);
            selection.add(row);
        } else if is_login && !logged.merge(&row) {
            only_recorded.push(row);
        }
        true
    })?;
    selection.gaps.all.append(&mut gaps.all);
    for (name, (oldest_ms, path)) in &logged.oldest {
        selection.add_source(name, path, *oldest_ms);
    }
    let has_sshd = selection
        .query
        .open_unshown(Path::new("/etc/ssh/sshd_config"))
        .is_ok();
    let has_no_log = logged.oldest.is_empty() && selection.wants(EventKind::Login);
    if (has_sshd || has_no_log)
        && !["journal", "auth log"]
            .iter()
            .any(|name| logged.oldest.contains_key(name))
    {
        selection.gaps.add("/var/log/auth.log", "not_found");
    }
    for row in cleared_logs(selection.query, &logged, &only_recorded, &boots) {
        selection.add(row);
    }
    if selection.wants(EventKind::LogCleared) {
        recorded.check(selection, &logged.logins);
    }
    logged.logins.append(&mut only_recorded);
    logged.join(audited);
    for mut login in logged.logins {
        // No session outlasts its boot.
        let next_boot = boots.range(login.time_ms + 1..).next().copied();
        end_no_later_than(next_boot, &mut login);
        selection.add(login);
    }
    Ok(())
}

fn row_of(login: Login) -> Record {
    let filled = |text: String| Some(text).filter(|text| !text.is_empty());
    let (user, event) = if login.kind == "boot" {
        (None, Event::Boot)
    } else {
        let session = timeline::Login {
            from: filled(login.remote_host).as_deref().map(Into::into),
            tty: filled(login.tty),
            // wtmp cuts off the fraction of a second.
            ended_ms: login.ended_ms.map(|ended_ms| ended_ms.saturating_add(999)),
            ..timeline::Login::default()
        };
        (filled(login.user), Event::Login(session))
    };
    Record {
        user,
        pid: login.pid,
        source: login.path,
        ..Record::new(login.time.saturating_mul(1000), event)
    }
}

/// A journal whose oldest message says that journald stops was deleted then. A log that begins in the middle of a login
/// may only have been rotated, so it needs a second sign: the text file is older than the login that it lacks, or
/// journald was made to begin anew.
fn cleared_logs(
    query: &Query<'_>,
    logged: &Logged,
    only_recorded: &[Record],
    boots: &BTreeSet<i64>,
) -> Vec<Record> {
    let mut rows = Vec::new();
    for (name, (oldest_ms, path)) in ["journal", "auth log"]
        .iter()
        .filter_map(|name| logged.oldest.get_key_value(name))
    {
        let is_journal = *name == "journal";
        let is_first = |time_ms: Option<i64>| is_journal && time_ms.is_some_and(|at| at - oldest_ms < 1_000);
        let text_file = query.open_unshown(path.as_ref()).ok().filter(|_| !is_journal);
        let born_ms = text_file.and_then(|opened| files::born_ms(&opened.file, "".as_ref()));
        let is_cut = |login: &Record| {
            let lasted = login.time_ms + 1_000
                ..login
                    .event
                    .ended_ms()
                    .map_or(i64::MAX, |ended_ms| ended_ms + APART_MS_MAX);
            login.event.peer().is_some()
                && lasted.contains(oldest_ms)
                && (is_first(logged.journal_renewed_ms)
                    || born_ms.is_some_and(|born_ms| born_ms < login.time_ms))
        };
        let is_boot = boots
            .range(oldest_ms - 4 * APART_MS_MAX..oldest_ms + 4 * APART_MS_MAX)
            .next()
            .is_some();
        if is_first(logged.journal_stopped_ms) || (only_recorded.iter().any(is_cut) && !is_boot) {
            rows.push(Record {
                text: format!("the {name} begins here, and its earlier records are missing"),
                source: path.clone(),
                ..Record::new(*oldest_ms, Event::LogCleared { path: None })
            });
        }
    }
    rows
}
