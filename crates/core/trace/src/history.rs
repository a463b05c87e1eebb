//! Gives the lines of a shell history to the sessions that typed them.
//!
//! bash appends a session's lines when it ends, without times. So the file is a row of blocks in the order of the
//! logouts. Lines that other records confirm, such as those of sudo, show where the blocks are. The best division of the
//! whole file is found by dynamic programming.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::{Columns, EventKind};

use crate::SECOND;
use crate::actors::Who;
use crate::classify::opens_shell;
use crate::fleet::{Fleet, HostId};
use crate::host::{RowId, file_name, mentions, names_file, words};

/// The most lines and sessions of one file, from its end.
const LINES_MAX: usize = 300;
const SESSIONS_MAX: usize = 60;
/// How often a file is divided again.
const DIVISIONS_MAX: usize = 4;
/// What speaks for a line in a session: sudo has logged it there, or its effect came while the session lasted.
const LOGGED: i32 = 8;
const HAD_EFFECT: i32 = 4;
/// What speaks against it: sudo has not logged it there.
const NOT_LOGGED: i32 = -3;
/// What speaks against a division: a block that ends without `exit`, one that goes on after it, and a session without a block.
const ENDS_SILENTLY: i32 = -1;
const GOES_ON: i32 = -3;
const NO_BLOCK: i32 = -2;
const IMPOSSIBLE: i32 = i32::MIN / 4;

/// What is known about a line.
#[derive(Clone, Copy)]
pub(crate) struct Typed {
    pub session: RowId,
    /// No other session fits as well.
    pub is_sure: bool,
    /// The time of its effect, or else of the last line before it that has one.
    pub time_ms: i64,
    /// The row of sudo that records the same command.
    pub logged: Option<RowId>,
}

/// How well a line fits a session.
#[derive(Clone, Copy, Default)]
struct Fit {
    weight: i32,
    logged: Option<RowId>,
}

impl Fleet {
    /// The lines without times for which a session was found.
    pub(crate) fn typed(&self, id: HostId) -> &BTreeMap<RowId, Typed> {
        let host = &self.hosts[id];
        host.typed.get_or_init(|| {
            let mut files = BTreeMap::<_, Vec<_>>::new();
            for (line, row) in host
                .all(EventKind::History)
                .filter(|(_, row)| row.untimed.is_some())
            {
                files.entry(&row.source).or_default().push(line);
            }
            let divided = files
                .values()
                .map(|lines| self.divide(id, &lines[lines.len().saturating_sub(LINES_MAX)..]));
            divided.flatten().collect()
        })
    }

    fn divide(&self, id: HostId, lines: &[RowId]) -> Vec<(RowId, Typed)> {
        let (host, last) = (&self.hosts[id], &self.hosts[id].rows[lines[lines.len() - 1]]);
        let sessions = self.writers(id, last);
        let effects = Vec::from_iter(lines.iter().map(|line| self.effects(id, &host.rows[*line])));
        let mut fits = Vec::from_iter(lines.iter().zip(&effects).map(|(line, effects)| {
            // The first column stands for all sessions that are older than the known ones.
            let of_sessions = sessions
                .iter()
                .map(|session| self.fit(id, &host.rows[*line], session, effects));
            Vec::from_iter([Fit::default()].into_iter().chain(of_sessions))
        }));
        let exits = Vec::from_iter(
            lines
                .iter()
                .map(|line| matches!(words(&host.rows[*line].text).last(), Some("exit" | "logout"))),
        );
        let mut totals = weigh(&fits, &exits);
        for _ in 0..DIVISIONS_MAX {
            if !self.share_out_commands(id, lines, &sessions, &totals, &mut fits) {
                break;
            }
            totals = weigh(&fits, &exits);
        }
        let (mut typed, mut clock) = (Vec::new(), None::<(usize, i64)>);
        for (((line, fits), totals), effects) in lines.iter().zip(&fits).zip(totals).zip(&effects) {
            let (best, column) = (totals.iter().max(), best_column(&totals));
            if column == 0 {
                continue;
            }
            let session = sessions[column - 1].login;
            let earlier_ms = clock
                .filter(|(of, _)| *of == column)
                .map_or(host.rows[session].time_ms, |(_, time_ms)| time_ms);
            let later = effects
                .iter()
                .filter(|time_ms| (earlier_ms + 1..=sessions[column - 1].ended_ms).contains(time_ms));
            let time_ms = (fits[column].logged.map(|sudo| host.rows[sudo].time_ms)).or(later.min().copied());
            // One millisecond later keeps the lines in their order.
            let time_ms = time_ms.unwrap_or(earlier_ms).max(earlier_ms + 1);
            clock = Some((column, time_ms));
            let found = Typed {
                session,
                is_sure: totals.iter().filter(|total| Some(*total) == best).count() == 1,
                time_ms,
                logged: fits[column].logged,
            };
            typed.push((*line, found));
        }
        typed
    }

    /// People type the same commands on many days, but a row of sudo stands for one line only. Gives each row to the
    /// last line of its session that fits it. Returns whether a line has lost its row.
    fn share_out_commands(
        &self,
        id: HostId,
        lines: &[RowId],
        sessions: &[Writer],
        totals: &[Vec<i32>],
        fits: &mut [Vec<Fit>],
    ) -> bool {
        let (rows, mut taken, mut has_lost) = (&self.hosts[id].rows, BTreeSet::new(), false);
        for (at, line) in lines.iter().enumerate().rev() {
            let column = best_column(&totals[at]);
            let fit = &mut fits[at][column];
            if fit.logged.is_none() {
                continue;
            }
            let mut own = sessions[column - 1].sudo.iter().copied();
            let free = own
                .rfind(|sudo| !taken.contains(sudo) && is_same_command(&rows[*line].text, &rows[*sudo].text));
            *fit = Fit {
                weight: if free.is_some() { LOGGED } else { NOT_LOGGED },
                logged: free,
            };
            taken.extend(free);
            has_lost |= free.is_none();
        }
        has_lost
    }

    /// The sessions that may have written to the file of this line, in the order of their ends.
    fn writers(&self, id: HostId, line: &Columns) -> Vec<Writer> {
        let host = &self.hosts[id];
        let mut writers = Vec::new();
        for (login, row) in host
            .between(EventKind::Login, i64::MIN, line.time_ms)
            .filter(|(_, row)| row.tty.is_some())
        {
            let ended_ms = row.ended_ms.unwrap_or(self.now_ms);
            let switches = host
                .timed(
                    &[EventKind::Su, EventKind::Sudo],
                    row.time_ms - SECOND,
                    ended_ms + SECOND,
                )
                .into_iter()
                .map(|(id, _)| id);
            let switches = switches.filter(|switch| {
                self.author(id, *switch)
                    .is_some_and(|tie| tie.who == Who::Session(login))
            });
            let sudo = Vec::from_iter(switches);
            let is_own = row.user == line.user && ended_ms <= line.time_ms + 5 * SECOND;
            // The shell of another account ends before its session does.
            let is_guest = row.user != line.user
                && sudo
                    .iter()
                    .map(|switch| &host.rows[*switch])
                    .any(|switch| switch.target == line.user && opens_shell(switch));
            if is_own || is_guest {
                writers.push(Writer {
                    login,
                    ended_ms,
                    sudo,
                });
            }
        }
        writers.sort_by_key(|writer| writer.ended_ms);
        writers.split_off(writers.len().saturating_sub(SESSIONS_MAX))
    }

    /// The times at which something happened that the line names.
    fn effects(&self, id: HostId, line: &Columns) -> Vec<i64> {
        let host = &self.hosts[id];
        let files = [EventKind::FileChanged, EventKind::FileCreated]
            .into_iter()
            .flat_map(|kind| host.all(kind));
        let may_fit =
            |file: &Columns| line.text.contains(file_name(&file.text)) || line.text.contains("crontab");
        let files = files.filter(|(_, file)| may_fit(file) && names_file(&line.text, &file.text));
        let accounts = (host.all(EventKind::Account))
            .filter(|(_, change)| words(&line.text).any(|word| change.target.as_deref() == Some(word)));
        let is_wipe = line.behaviour.iter().flatten().any(|one| one == "covers_tracks");
        let wipes = host.all(EventKind::LogCleared).filter(|_| is_wipe);
        let mut times = Vec::from_iter(files.chain(accounts).chain(wipes).map(|(_, row)| row.time_ms));
        for other in self
            .answering
            .iter()
            .filter(|other| mentions(line).any(|word| self.means(word, **other, id)))
        {
            let logins = self.hosts[*other].all(EventKind::Login);
            let from_here = logins.filter(|(_, login)| {
                login
                    .remote_address
                    .iter()
                    .any(|address| host.addresses.contains(address))
            });
            times.extend(from_here.map(|(_, login)| login.time_ms));
        }
        times
    }

    fn fit(&self, id: HostId, line: &Columns, session: &Writer, effects: &[i64]) -> Fit {
        let host = &self.hosts[id];
        if let Some(logged) = session
            .sudo
            .iter()
            .find(|sudo| is_same_command(&line.text, &host.rows[**sudo].text))
        {
            return Fit {
                weight: LOGGED,
                logged: Some(*logged),
            };
        }
        let login = &host.rows[session.login];
        let had_effect = effects
            .iter()
            .any(|time_ms| (login.time_ms..=session.ended_ms).contains(time_ms));
        // A login that only wtmp has may have lost its records of sudo too.
        let is_missing = line.text.starts_with("sudo ") && login.status.is_some();
        Fit {
            weight: HAD_EFFECT * i32::from(had_effect) + NOT_LOGGED * i32::from(is_missing),
            logged: None,
        }
    }
}

struct Writer {
    login: RowId,
    ended_ms: i64,
    /// Its rows of sudo and su.
    sudo: Vec<RowId>,
}

/// Of equally good sessions, the latest.
fn best_column(totals: &[i32]) -> usize {
    (0..totals.len())
        .max_by_key(|column| totals[*column])
        .unwrap_or(0)
}

/// For each line and column, the weight of the best division that puts the line there.
fn weigh(fits: &[Vec<Fit>], exits: &[bool]) -> Vec<Vec<i32>> {
    let columns = fits[0].len();
    let step = |line: usize, from: usize, to: usize| match (from, to - from) {
        (0, 0) => 0,
        (_, 0) => GOES_ON * i32::from(exits[line]),
        // The file may begin after any session.
        (0, _) => ENDS_SILENTLY * i32::from(!exits[line]),
        (_, distance) => ENDS_SILENTLY * i32::from(!exits[line]) + NO_BLOCK * (distance as i32 - 1),
    };
    let mut before = vec![vec![0; columns]];
    for line in 1..fits.len() {
        let earlier = &before[line - 1];
        let best = |to: usize| {
            (0..=to)
                .map(|from| earlier[from] + fits[line - 1][from].weight + step(line - 1, from, to))
                .max()
        };
        before.push((0..columns).map(|to| best(to).unwrap_or(IMPOSSIBLE)).collect());
    }
    // The file was last written when its last session ended.
    let mut after =
        Vec::from_iter((0..columns).map(|column| NO_BLOCK * 2 * (columns - 1 - column).min(3) as i32));
    let mut totals = vec![Vec::new(); fits.len()];
    for line in (0..fits.len()).rev() {
        totals[line] = (0..columns)
            .map(|column| before[line][column] + fits[line][column].weight + after[column])
            .collect();
        if let Some(earlier) = line.checked_sub(1) {
            let best = |from: usize| {
                (from..columns)
                    .map(|to| step(earlier, from, to) + fits[line][to].weight + after[to])
                    .max()
            };
            after = (0..columns)
                .map(|from| best(from).unwrap_or(IMPOSSIBLE))
                .collect();
        }
    }
    totals
}

/// Whether a typed line has the command that sudo has logged. The shell has expanded patterns and variables in between.
pub(crate) fn is_same_command(typed: &str, logged: &str) -> bool {
    let mut logged = words(logged).map(|word| word.trim_matches('\\'));
    let program = logged.next().map_or("", file_name);
    let mut typed = words(typed)
        .skip_while(|word| *word != "sudo")
        .skip_while(|word| file_name(word) != program);
    if typed.next().is_none() {
        return false;
    }
    let typed = Vec::from_iter(typed);
    typed.iter().any(|word| word.contains(['*', '$', '~'])) || logged.all(|word| typed.contains(&word))
}
