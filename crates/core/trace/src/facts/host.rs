//! Makes one list of rows from the answers of one host.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::recorder;
use catalogue::table::timeline::{Event, EventKind, Record};
use catalogue::trace::Question;
use strum::EnumString;

use super::WRITES;
use super::files::{is_beneath, is_modified_after};
use crate::{Answer, Removal, SECOND};

/// A host's place in [`Facts::hosts`](super::Facts::hosts).
pub type HostId = usize;

/// A difference between two clocks that is too small to be measured through a task.
const CLOCK_TOLERANCE_MS: i64 = 2 * SECOND;

/// The logs whose reach matters, by their names in rows of the kind `source`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, EnumString)]
pub enum Log {
    #[strum(serialize = "access log")]
    Access,
    #[strum(serialize = "audit log")]
    Audit,
    #[strum(serialize = "auth log")]
    Auth,
    #[strum(serialize = "cron log", serialize = "syslog")]
    Cron,
    #[strum(serialize = "journal")]
    Journal,
    #[strum(serialize = "record")]
    Record,
}

#[derive(Default)]
pub struct Host {
    pub name: String,
    pub addresses: BTreeSet<String>,
    /// The address of each name in its `/etc/hosts`.
    pub aliases: BTreeMap<String, String>,
    /// The questions to this host alone, also those that it has failed to answer.
    pub asked: Vec<Question>,
    /// The code of its first failure to answer.
    pub failure: Option<String>,
    /// The place and the code of each thing that it could not read.
    pub gaps: BTreeSet<(String, String)>,
    /// How far its clock is ahead, and by how much that may be wrong.
    pub clock_offset_ms: i64,
    pub clock_error_ms: i64,
    /// The files that its latest check has found, and whether the severity is high.
    pub findings: BTreeMap<String, bool>,
    pub removals: Vec<Removal>,
    /// See [`Fleet::closed_ms`](crate::Fleet::closed_ms).
    pub closed_ms: Option<i64>,
    pub(super) longest_login_ms: i64,
    /// The time of each log's oldest record.
    logs: Vec<(Log, i64)>,
}

impl Host {
    /// Returns the host with its rows, by the cluster's clock.
    pub(super) fn read(
        name: String,
        addresses: BTreeSet<String>,
        answers: Vec<Answer>,
        now_ms: i64,
        named_files: &BTreeSet<&str>,
    ) -> (Host, Vec<Record>) {
        let mut host = Host {
            name,
            addresses,
            ..Host::default()
        };
        let mut rows = Vec::new();
        for answer in answers {
            host.add_answer(answer, now_ms, &mut rows);
        }
        let mut rows = distinct(rows);
        forget_later_content(&mut rows);
        let logs = rows.iter().filter(|row| {
            row.event == Event::Source && matches!(row.text.parse(), Ok(Log::Auth | Log::Journal))
        });
        let logged_since_ms =
            (!host.asked.is_empty()).then(|| logs.map(|log| log.time_ms).min().unwrap_or(i64::MAX));
        let mut rows = super::record::join(rows, logged_since_ms, named_files);
        for row in &mut rows {
            row.time_ms -= host.clock_offset_ms;
            if let Some(seen) = &mut row.recorded {
                seen.first_seen_ms = (seen.first_seen_ms.max(0) - host.clock_offset_ms).min(row.time_ms);
            }
            match &mut row.event {
                Event::Login(login) => {
                    login.ended_ms = login.ended_ms.map(|ended_ms| ended_ms - host.clock_offset_ms);
                }
                Event::Gap { ended_ms, .. } => *ended_ms -= host.clock_offset_ms,
                Event::Address(address) => host.aliases.extend([(row.text.clone(), address.to_string())]),
                Event::Source => host
                    .logs
                    .extend(row.text.parse().ok().map(|log| (log, row.time_ms))),
                _ => {}
            }
        }
        (host, rows)
    }

    /// How far back the longest of these logs reaches. None: the host has none of them.
    pub fn reach_ms(&self, logs: &[Log]) -> Option<i64> {
        self.logs
            .iter()
            .filter(|(log, _)| logs.contains(log))
            .map(|(_, since_ms)| *since_ms)
            .min()
    }

    /// Whether a word is its name, with or without a domain, or one of its addresses.
    pub fn is_named(&self, word: &str) -> bool {
        let [word_start, own_start] = [word, &self.name].map(|name| name.split('.').next().unwrap_or(name));
        self.addresses.contains(word)
            || (!word.starts_with(char::is_numeric) && word_start.eq_ignore_ascii_case(own_start))
    }

    /// Any user can write a line to syslog. The journal records the sender, and a message that both have comes from the
    /// journal, which has no line numbers. Only root can write the audit log, and wtmp, which gives a login its terminal.
    pub(super) fn is_unconfirmed(&self, row: &Record) -> bool {
        let is_message = match &row.event {
            Event::Login(login) => login.tty.is_none() && !row.source.starts_with("/var/log/audit/"),
            Event::Account { .. }
            | Event::FailedLogin { .. }
            | Event::Job
            | Event::Su { .. }
            | Event::Sudo { .. } => true,
            _ => false,
        };
        is_message
            && row.line.is_some()
            && self
                .reach_ms(&[Log::Journal])
                .is_some_and(|since_ms| since_ms < row.time_ms)
    }

    /// Whether a row shows a change that Cordon itself has made.
    pub(super) fn is_own_measure(&self, row: &Record) -> bool {
        self.removals.iter().any(
            |Removal {
                 path,
                 period_ms: (from_ms, to_ms),
                 ..
             }| {
                WRITES.contains(&row.kind())
                    && row.event.path() == Some(path)
                    && (from_ms - CLOCK_TOLERANCE_MS..=to_ms + CLOCK_TOLERANCE_MS).contains(&row.time_ms)
            },
        )
    }

    fn add_answer(&mut self, answer: Answer, now_ms: i64, all: &mut Vec<Record>) {
        let is_search = answer.question.host.is_none();
        self.asked.extend((!is_search).then_some(answer.question));
        // Rows of the kind `gap` say the same with times, and most gaps lie far from the story.
        self.gaps.extend(
            answer
                .gaps
                .into_iter()
                .filter(|(place, _)| !is_beneath(place, recorder::PLACE)),
        );
        let mut rows = answer.rows.unwrap_or_else(|code| {
            self.failure.get_or_insert(code);
            Vec::new()
        });
        // A host chooses these numbers, and no sum of them may overflow.
        let is_sane = |time_ms: i64| (0..100 * now_ms).contains(&time_ms);
        rows.retain(|row| {
            row.recorded
                .iter()
                .flat_map(|seen| &seen.lineage)
                .all(|process| is_sane(process.key.start_ms))
                && is_sane(row.time_ms)
                && row.event.ended_ms().is_none_or(is_sane)
        });
        if let Some((clock, period_ms)) = rows
            .iter()
            .find(|row| row.kind() == EventKind::Clock)
            .zip(answer.period_ms)
        {
            self.set_clock(clock, period_ms);
        }
        // The lines of a history only make sense together, so those of one answer count.
        if !is_search && rows.iter().any(|row| row.kind() == EventKind::History) {
            all.retain(|row| row.kind() != EventKind::History);
        } else if !self.asked.is_empty() {
            rows.retain(|row| row.kind() != EventKind::History);
        }
        all.extend(rows);
    }

    /// Compares a row of the kind `clock` with the time in which the cluster waited for it.
    fn set_clock(&mut self, clock: &Record, (asked_ms, answered_ms): (i64, i64)) {
        let least = clock.event.ended_ms().unwrap_or(clock.time_ms) - answered_ms;
        let most = clock.time_ms - asked_ms;
        if least > CLOCK_TOLERANCE_MS || most < -CLOCK_TOLERANCE_MS {
            (self.clock_offset_ms, self.clock_error_ms) = (least.midpoint(most), (most - least).abs() / 2);
        }
    }
}

/// A host describes the content that a file has today. If it has changed since its birth, that is not its creator's work.
fn forget_later_content(rows: &mut [Record]) {
    let changes = rows
        .iter()
        .filter(|row| row.kind() == EventKind::FileChanged && row.recorded.is_none());
    let changed = BTreeSet::from_iter(changes.map(|row| row.text.clone()));
    for row in rows {
        if let Event::FileCreated(file) = &row.event
            && (changed.contains(&row.text) || is_modified_after(file, row.time_ms))
        {
            (row.mentions, row.behaviour) = Default::default();
        }
    }
}

/// Keeps one of the rows that several answers have. The latest answer knows whether a login has ended.
fn distinct(mut rows: Vec<Record>) -> Vec<Record> {
    fn identity(row: &Record) -> impl Ord + use<'_> {
        // A secret file gets a new time whenever it is read, and the start of a process varies by a second.
        let time_ms = (!row.kind().is_state() || row.kind() == EventKind::Gap).then_some(row.time_ms);
        (
            time_ms,
            row.kind(),
            row.line,
            row.pid,
            &row.source,
            &row.user,
            row.event.fingerprint(),
            &row.text,
        )
    }
    rows.reverse();
    rows.sort_by(|one, other| identity(one).cmp(&identity(other)));
    rows.dedup_by(|earlier, kept| {
        let is_same = identity(earlier) == identity(kept) && earlier.event.peer() == kept.event.peer();
        if is_same {
            kept.count = kept.count.max(earlier.count);
            // A host reads the content of only so many files for one answer.
            if kept.mentions.is_empty() && kept.behaviour.is_empty() {
                std::mem::swap(&mut kept.mentions, &mut earlier.mentions);
                std::mem::swap(&mut kept.behaviour, &mut earlier.behaviour);
            }
        }
        is_same
    });
    rows
}
