//! Gives the lines of a shell history to the sessions that typed them.
//!
//! bash appends a session's lines when it ends, without times. So the file is a row of blocks in the order of the
//! logouts. Lines that other records confirm, such as those of sudo, show where the blocks are. The best division of the
//! whole file is found by dynamic programming.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::EventKind;

use super::hops::may_reach;
use super::{Graph, Reason, how_written};
use crate::SECOND;
use crate::facts::files::{file_name, is_cron_table};
use crate::facts::shell::{is_same_command, words};
use crate::facts::{ALWAYS, Fact, Sign, WRITES};

/// The most sessions of one file, from its end. The lines of earlier ones get no author.
const SESSIONS_MAX: usize = 100;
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
/// By how much a session must fit a line better than one that was open at the same time.
const LEAD_MIN: i32 = 4;
const IMPOSSIBLE: i32 = i32::MIN / 4;

/// A login that may have written to a history.
struct Writer<'a> {
    login: &'a Fact,
    /// Its rows of sudo and su.
    switches: Vec<&'a Fact>,
}

/// How well a line fits a session.
#[derive(Clone, Copy, Default)]
struct Fit<'a> {
    weight: i32,
    /// The row of sudo that records the same command.
    logged: Option<&'a Fact>,
}

pub fn link(graph: &mut Graph<'_>) {
    let mut files = BTreeMap::<_, Vec<_>>::new();
    for line in graph
        .facts
        .everywhere(EventKind::History)
        .filter(|line| line.is_untimed())
    {
        files.entry((line.host, &line.source)).or_default().push(line);
    }
    for lines in files.values() {
        divide(graph, lines);
    }
}

fn divide<'a>(graph: &mut Graph<'a>, lines: &[&'a Fact]) {
    let sessions = writers(graph, lines[0]);
    let changes = graph.facts.timed(
        lines[0].host,
        &[WRITES[0], WRITES[1], EventKind::Account, EventKind::LogCleared],
        ALWAYS,
    );
    let effects = Vec::from_iter(lines.iter().map(|line| effects(graph, line, &changes)));
    // People type the same lines again and again.
    let mut known = BTreeMap::new();
    let mut fits = Vec::from_iter(lines.iter().zip(&effects).map(|(line, effects)| {
        // The first column stands for all sessions that are older than the known ones.
        let of_sessions = sessions.iter().map(|session| fit(line, session, effects));
        known
            .entry(&line.text)
            .or_insert_with(|| Vec::from_iter([Fit::default()].into_iter().chain(of_sessions)))
            .clone()
    }));
    let exits = Vec::from_iter(
        lines
            .iter()
            .map(|line| matches!(words(&line.text).last(), Some("exit" | "logout"))),
    );
    let mut totals = weigh(&fits, &exits);
    for _ in 0..DIVISIONS_MAX {
        if !share_out_commands(lines, &sessions, &totals, &mut fits) {
            break;
        }
        totals = weigh(&fits, &exits);
    }
    let hostile = BTreeSet::from_iter(
        lines
            .iter()
            .zip(&totals)
            .filter(|(line, _)| line.is_hostile() || line.signs.contains(&Sign::CallsOutside))
            .map(|(_, totals)| best_column(totals)),
    );
    let confirmed = BTreeSet::from_iter(lines.iter().zip(&totals).zip(&fits).filter_map(
        |((line, totals), fits)| {
            Some(best_column(totals)).filter(|column| !line.signs.is_empty() && fits[*column].weight > 0)
        },
    ));
    let mut clocks = Vec::from_iter(sessions.iter().map(|session| {
        let mut shells = session
            .switches
            .iter()
            .filter(|switch| session.login.user != lines[0].user && switch.opens_shell());
        shells.next().unwrap_or(&session.login).time_ms
    }));
    for (((line, fits), totals), effects) in lines.iter().zip(&fits).zip(totals).zip(&effects) {
        let column = best_column(&totals);
        let Some(session) = column.checked_sub(1) else {
            continue;
        };
        let (login, logged, earlier_ms) = (sessions[session].login, fits[column].logged, clocks[session]);
        let effect_ms = effects
            .iter()
            .copied()
            .filter(|time_ms| (earlier_ms + 1..=login.until_ms).contains(time_ms))
            .min();
        // One millisecond later keeps the lines in their order.
        clocks[session] = logged
            .map(|sudo| sudo.time_ms)
            .or(effect_ms)
            .unwrap_or(earlier_ms)
            .max(earlier_ms + 1);
        graph.typed_ms.insert(line, clocks[session]);
        let is_rival = |other: &usize| {
            let overlaps = other
                .checked_sub(1)
                .map(|other| sessions[other].login)
                .is_some_and(|other| other.time_ms < login.until_ms && login.time_ms < other.until_ms);
            // The shells of another account end at unknown times, so the order of their blocks says nothing.
            let lead = totals[column] - totals[*other];
            lead == 0 || (overlaps && (lead < LEAD_MIN || login.user != line.user))
        };
        let best = Vec::from_iter((0..totals.len()).filter(is_rival));
        // The line may be from a shell that no log knows. A colleague must not be blamed for such a block.
        let is_unfounded = hostile.contains(&column)
            && match login.user == line.user {
                true => !login.is_new() && login.login_method().is_none(),
                false => {
                    login.login_method().is_none()
                        || graph.has_odd_company(login)
                        || !confirmed.contains(&column) && !login.is_new()
                }
            };
        let links = match (best.len(), logged) {
            (1, Some(sudo)) => Reason::SameCommand.inferred(sudo),
            (1, None) if !is_unfounded => Reason::HistoryBlock.inferred(login),
            _ => Reason::HistoryBlock.links(
                best.iter()
                    .filter_map(|column| Some(sessions[column.checked_sub(1)?].login)),
                None,
            ),
        };
        graph.add(line, links);
    }
}

/// People type the same commands on many days, but a row of sudo stands for one line only. Gives each row to the last
/// line of its session that fits it. Returns whether a line has lost its row.
fn share_out_commands<'a>(
    lines: &[&Fact],
    sessions: &[Writer<'a>],
    totals: &[Vec<i32>],
    fits: &mut [Vec<Fit<'a>>],
) -> bool {
    let (mut taken, mut has_lost) = (BTreeSet::new(), false);
    for (at, line) in lines.iter().enumerate().rev() {
        let column = best_column(&totals[at]);
        let fit = &mut fits[at][column];
        if fit.logged.is_some() {
            let mut own = sessions[column - 1].switches.iter().copied();
            let free = own.rfind(|sudo| !taken.contains(sudo) && is_same_command(&line.text, &sudo.text));
            *fit = Fit {
                weight: if free.is_some() { LOGGED } else { NOT_LOGGED },
                logged: free,
            };
            taken.extend(free);
            has_lost |= free.is_none();
        }
    }
    has_lost
}

/// The sessions that may have written to the file of this line, in the order of their ends.
fn writers<'a>(graph: &Graph<'a>, line: &Fact) -> Vec<Writer<'a>> {
    let mut writers = Vec::new();
    for login in graph
        .facts
        .on(line.host, EventKind::Login, i64::MIN..=line.time_ms)
    {
        let switches = Vec::from_iter(
            graph
                .acts(login.into())
                .filter(|act| matches!(act.kind, EventKind::Su | EventKind::Sudo)),
        );
        // Without wtmp, nothing may say that a login had a terminal. But the file was last written at a logout.
        let is_interactive = login.has_terminal()
            || switches.iter().any(|switch| switch.has_terminal())
            || line.around(SECOND, SECOND).contains(&login.until_ms);
        let is_writer = match login.user == line.user {
            true => login.until_ms <= line.time_ms + 2 * SECOND,
            // The shell of another account ends before its session does.
            false => switches.iter().any(|switch| {
                switch.time_ms <= line.time_ms
                    && switch.acts_as() == line.user.as_deref()
                    && switch.opens_shell()
            }),
        };
        if is_interactive && is_writer {
            writers.push(Writer { login, switches });
        }
    }
    writers.sort_by_key(|writer| writer.login.until_ms);
    writers.split_off(writers.len().saturating_sub(SESSIONS_MAX))
}

/// The times at which something happened that the line names.
fn effects(graph: &Graph<'_>, line: &Fact, changes: &[&Fact]) -> Vec<i64> {
    let facts = graph.facts;
    let mut effects = Vec::from_iter(changes.iter().copied().filter(|change| {
        match (change.written_file(), change.changed_account()) {
            (Some(file), _) => {
                (line.text.contains(file_name(&file.path)) || is_cron_table(&file.path))
                    && how_written(&line.text, &file.path).is_some()
            }
            (_, Some(account)) => line.signs.contains(&Sign::AddsAccess) && line.text.contains(account),
            _ => line.signs.contains(&Sign::ClearsLogs),
        }
    }));
    if !line.mentions.is_empty() {
        let from_here = facts
            .everywhere(EventKind::Login)
            .filter(|login| facts.source_of(login) == Some(line.host));
        effects.extend(from_here.filter(|login| {
            may_reach(graph, line, login) && (login.has_terminal() || graph.is_unusual(login))
        }));
    }
    effects.into_iter().map(|effect| effect.time_ms).collect()
}

fn fit<'a>(line: &Fact, session: &Writer<'a>, effects: &[i64]) -> Fit<'a> {
    let mut switches = session
        .switches
        .iter()
        .copied()
        .filter(|_| line.text.contains("sudo"));
    if let Some(logged) = switches.find(|sudo| is_same_command(&line.text, &sudo.text)) {
        return Fit {
            weight: LOGGED,
            logged: Some(logged),
        };
    }
    let login = session.login;
    let had_effect = effects
        .iter()
        .any(|time_ms| (login.time_ms..=login.until_ms).contains(time_ms));
    // A login that only wtmp has may have lost its records of sudo too.
    let is_missing = line.text.starts_with("sudo ") && login.login_method().is_some();
    Fit {
        weight: HAD_EFFECT * i32::from(had_effect) + NOT_LOGGED * i32::from(is_missing),
        logged: None,
    }
}

/// Of equally good sessions, the latest.
fn best_column(totals: &[i32]) -> usize {
    (0..totals.len())
        .max_by_key(|column| totals[*column])
        .unwrap_or(0)
}

/// For each line and column, the weight of the best division that puts the line there.
fn weigh(fits: &[Vec<Fit<'_>>], exits: &[bool]) -> Vec<Vec<i32>> {
    let columns = fits[0].len();
    let stay = |line: usize, column: usize| GOES_ON * i32::from(exits[line] && column > 0);
    let leave = |line: usize| ENDS_SILENTLY * i32::from(!exits[line]);
    let mut totals = vec![vec![0; columns]; fits.len()];
    for line in 0..fits.len() - 1 {
        // The file may begin after any session, so leaving the first column skips sessions for free.
        let (from_start, mut from_earlier) = (totals[line][0], IMPOSSIBLE);
        totals[line + 1][0] = from_start;
        for column in 1..columns {
            let here = totals[line][column] + fits[line][column].weight;
            totals[line + 1][column] =
                (here + stay(line, column)).max(from_start.max(from_earlier) + leave(line));
            from_earlier = here.max(from_earlier + NO_BLOCK);
        }
    }
    // The file was last written when its last session ended.
    let mut after =
        Vec::from_iter((0..columns).map(|column| NO_BLOCK * 2 * (columns - 1 - column).min(3) as i32));
    for line in (0..fits.len()).rev() {
        let (mut to_later, mut to_any) = (IMPOSSIBLE, IMPOSSIBLE);
        for column in (0..columns).rev() {
            let here = fits[line][column].weight + after[column];
            totals[line][column] += here;
            if let Some(earlier) = line.checked_sub(1) {
                after[column] = (here + stay(earlier, column))
                    .max(leave(earlier) + if column == 0 { to_any } else { to_later });
            }
            (to_later, to_any) = (here.max(to_later + NO_BLOCK), here.max(to_any));
        }
    }
    totals
}
