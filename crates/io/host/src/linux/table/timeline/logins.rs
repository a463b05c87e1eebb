//! Makes one row of what sshd, logind and wtmp record about a login, and notices logins that a log should have.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::table::logins::Login;
use catalogue::table::timeline::{self, Event, EventKind, Record};

use super::{Selection, wtmp};
use crate::table::system::disk::shown;
use crate::table::{Gaps, Query, Rows, Stop, each, logins};

/// The most logins that are read from the logs.
const LOGINS_MAX: usize = 200_000;
/// How far two records of one login may lie apart.
const APART_MS_MAX: i64 = 30_000;

/// A session's number, and its first process if that is recorded.
type Session = (String, Option<i32>);

/// What the journal and the logs of syslog say about logins.
#[derive(Default)]
pub(super) struct Logged {
    logins: Vec<Record>,
    /// The process and the time of each.
    logouts: BTreeSet<(i32, i64)>,
    /// By account and time.
    sessions: BTreeMap<(String, i64), Vec<Session>>,
    /// The time and the file of each source's oldest record.
    oldest: BTreeMap<&'static str, (i64, String)>,
    /// When journald first said that it stops.
    pub journal_stopped_ms: Option<i64>,
}

impl Logged {
    pub fn add(&mut self, login: Record, gaps: &mut Gaps) {
        match self.logins.len() < LOGINS_MAX {
            true => self.logins.push(login),
            false => gaps.add(&login.source, "too_many"),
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
        (self.logins.iter()).any(|login| login.time_ms < before_ms && end_of(login, &self.logouts).is_none())
    }

    /// Gives each login its session and its end.
    fn complete(&mut self) {
        self.logins.sort_by_key(|login| login.time_ms);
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

    /// Adds what wtmp knows to the same login in the logs. False: they do not have it.
    fn merge(&mut self, recorded: &Record) -> bool {
        let start = self
            .logins
            .partition_point(|login| login.time_ms < recorded.time_ms - APART_MS_MAX);
        let near = (self.logins[start..].iter_mut())
            .take_while(|login| login.time_ms <= recorded.time_ms + APART_MS_MAX);
        // wtmp has a name in place of the address if sshd looks names up.
        let is_same = |login: &&mut Record| {
            login.user == recorded.user
                && (login.pid == recorded.pid || login.event.peer() == recorded.event.peer())
                && (login.event.tty().is_none() || login.event.tty() == recorded.event.tty())
        };
        let twin = near.filter(is_same);
        let Some(twin) = twin.min_by_key(|login| {
            (
                login.pid != recorded.pid,
                login.time_ms.abs_diff(recorded.time_ms),
            )
        }) else {
            return false;
        };
        if let (Event::Login(twin), Event::Login(recorded)) = (&mut twin.event, &recorded.event) {
            twin.tty.clone_from(&recorded.tty);
            twin.ended_ms = twin.ended_ms.or(recorded.ended_ms);
        }
        true
    }
}

/// A login ends with the next logout of its process.
fn end_of(login: &Record, logouts: &BTreeSet<(i32, i64)>) -> Option<i64> {
    let (_, ended_ms) = logouts
        .range((login.pid?, login.time_ms)..=(login.pid?, i64::MAX))
        .next()?;
    Some(*ended_ms)
}

fn end_no_later_than(time_ms: Option<i64>, row: &mut Record) {
    if let Event::Login(login) = &mut row.event {
        login.ended_ms = login.ended_ms.into_iter().chain(time_ms).min();
    }
}

pub(super) fn read(selection: &mut Selection<'_>, mut logged: Logged) -> Result<(), Stop> {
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
        let row = row_of(login);
        logged.note_oldest("wtmp", row.source.as_ref(), row.time_ms);
        if row.event == Event::Boot {
            boots.insert(row.time_ms);
            selection.add(row);
        } else if !logged.merge(&row) {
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
    for row in cleared_logs(&logged, &only_recorded, &boots) {
        selection.add(row);
    }
    if selection.wants(EventKind::LogCleared) {
        recorded.check(selection, &logged.logins);
    }
    for mut login in logged.logins.into_iter().chain(only_recorded) {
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

/// A log that begins in the middle of a login that it does not have was emptied or deleted then. So was a journal whose
/// oldest message says that journald stops.
fn cleared_logs(logged: &Logged, only_recorded: &[Record], boots: &BTreeSet<i64>) -> Vec<Record> {
    let mut rows = Vec::new();
    for (name, (oldest_ms, path)) in ["journal", "auth log"]
        .iter()
        .filter_map(|name| logged.oldest.get_key_value(name))
    {
        let is_cut = |login: &Record| {
            let lasted = login.time_ms + 1_000
                ..login
                    .event
                    .ended_ms()
                    .map_or(i64::MAX, |ended_ms| ended_ms + APART_MS_MAX);
            login.event.peer().is_some() && lasted.contains(oldest_ms)
        };
        let began_with_stop =
            *name == "journal" && logged.journal_stopped_ms.is_some_and(|at| at - oldest_ms < 1_000);
        let is_boot = boots
            .range(oldest_ms - 4 * APART_MS_MAX..oldest_ms + 4 * APART_MS_MAX)
            .next()
            .is_some();
        if began_with_stop || (only_recorded.iter().any(is_cut) && !is_boot) {
            rows.push(Record {
                text: format!("the {name} begins here, and its earlier records are missing"),
                source: path.clone(),
                ..Record::new(*oldest_ms, Event::LogCleared { path: None })
            });
        }
    }
    rows
}
