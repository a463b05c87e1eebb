//! The rows of one host, by kind and time.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Question;
use sha2::{Digest as _, Sha256};

use crate::actors::Tie;
use crate::history::Typed;
use crate::{HOUR, SECOND};

/// A row's place in [`Host::rows`].
pub(crate) type RowId = usize;

/// A difference between two clocks that is too small to be measured through a task.
const CLOCK_TOLERANCE_MS: i64 = 2 * SECOND;

#[derive(Default)]
pub(crate) struct Host {
    pub id: String,
    pub addresses: BTreeSet<String>,
    /// The oldest first, by the cluster's clock once the host is [prepared](Host::prepare).
    pub rows: Vec<Columns>,
    /// Also those that it has failed to answer.
    pub asked: Vec<Question>,
    /// The code of its first failure to answer.
    pub failure: Option<String>,
    /// The place and the code of each thing that it could not read.
    pub gaps: BTreeSet<(String, String)>,
    /// How far its clock is ahead, and by how much that may be wrong.
    pub clock_offset_ms: i64,
    pub clock_error_ms: i64,
    /// The rows that people have marked as innocent, with their effects.
    pub innocent: BTreeSet<RowId>,
    by_kind: BTreeMap<EventKind, Vec<RowId>>,
    pub authors: Vec<OnceCell<Option<Tie>>>,
    pub typed: OnceCell<BTreeMap<RowId, Typed>>,
}

impl Host {
    /// Compares a row of the kind `clock` with the time in which the cluster waited for it.
    pub fn set_clock(&mut self, clock: &Columns, (asked_ms, answered_ms): (i64, i64)) {
        let least = clock.ended_ms.unwrap_or(clock.time_ms) - answered_ms;
        let most = clock.time_ms - asked_ms;
        if least > CLOCK_TOLERANCE_MS || most < -CLOCK_TOLERANCE_MS {
            (self.clock_offset_ms, self.clock_error_ms) = (least.midpoint(most), (most - least).abs() / 2);
        }
    }

    /// Drops the rows that several answers have, and corrects the times.
    pub fn prepare(&mut self) {
        fn identity(row: &Columns) -> impl Ord + use<'_> {
            // A secret file and an authorised key get a new time whenever their file is read or changed.
            let time_ms = (!matches!(row.kind, EventKind::SecretFile | EventKind::AuthorizedKey))
                .then_some(row.time_ms);
            let about = (
                row.pid,
                &row.user,
                &row.fingerprint,
                &row.remote_address,
                &row.text,
            );
            (row.kind, time_ms, &row.source, row.line, about)
        }
        // The sort is stable, so the latest answer comes first. It knows whether a login has ended.
        self.rows.reverse();
        self.rows
            .sort_by(|one, other| identity(one).cmp(&identity(other)));
        self.rows.dedup_by(|later, kept| {
            let is_same = identity(later) == identity(kept);
            if is_same {
                kept.count = kept.count.max(later.count);
            }
            is_same
        });
        for row in &mut self.rows {
            row.time_ms -= self.clock_offset_ms;
            row.ended_ms = row.ended_ms.map(|ended_ms| ended_ms - self.clock_offset_ms);
        }
        self.index();
    }

    /// Puts the rows in order. They get new ids.
    pub fn index(&mut self) {
        self.rows.sort_by_key(|row| (row.time_ms, row.line));
        self.by_kind.clear();
        for (id, row) in self.rows.iter().enumerate() {
            self.by_kind.entry(row.kind).or_default().push(id);
        }
        self.authors.resize_with(self.rows.len(), OnceCell::new);
    }

    /// The rows of one kind, the oldest first.
    pub fn all(
        &self,
        kind: EventKind,
    ) -> impl DoubleEndedIterator<Item = (RowId, &Columns)> + Clone + use<'_> {
        self.between(kind, i64::MIN, i64::MAX)
    }

    pub fn between(
        &self,
        kind: EventKind,
        from_ms: i64,
        to_ms: i64,
    ) -> impl DoubleEndedIterator<Item = (RowId, &Columns)> + Clone + use<'_> {
        let ids = self.by_kind.get(&kind).map_or(&[][..], Vec::as_slice);
        let ids = &ids[..ids.partition_point(|id| self.rows[*id].time_ms <= to_ms)];
        let ids = &ids[ids.partition_point(|id| self.rows[*id].time_ms < from_ms)..];
        ids.iter().map(|id| (*id, &self.rows[*id]))
    }

    /// The rows of several kinds, the oldest first. Lines of a history that have no time are left out.
    pub fn timed(&self, kinds: &[EventKind], from_ms: i64, to_ms: i64) -> Vec<(RowId, &Columns)> {
        let rows = kinds.iter().flat_map(|kind| self.between(*kind, from_ms, to_ms));
        let mut rows = Vec::from_iter(rows.filter(|(_, row)| row.untimed.is_none()));
        rows.sort_by_key(|(id, _)| *id);
        rows
    }

    /// The logins that lasted at this time, the latest first.
    pub fn sessions_at(&self, time_ms: i64) -> impl Iterator<Item = (RowId, &Columns)> + Clone {
        let begun = self.between(EventKind::Login, i64::MIN, time_ms + SECOND).rev();
        begun.filter(move |(_, login)| login.ended_ms.is_none_or(|ended_ms| time_ms <= ended_ms + SECOND))
    }

    /// Whether an account only runs services: nobody has logged in to it, or could.
    pub fn is_service_account(&self, account: &str) -> bool {
        let mut rows = [EventKind::AuthorizedKey, EventKind::Login]
            .into_iter()
            .flat_map(|kind| self.all(kind));
        account != "root" && rows.all(|(_, row)| row.user.as_deref() != Some(account))
    }

    /// All runs of the same job or service.
    pub fn runs_like<'a>(&'a self, run: &'a Columns) -> impl Iterator<Item = (RowId, &'a Columns)> {
        self.all(run.kind)
            .filter(|(_, other)| (&other.user, &other.text) == (&run.user, &run.text))
    }

    /// The first of the failures from the same address in the hour before a login, and their number.
    pub fn failures_before(&self, login: &Columns) -> Option<(RowId, u64)> {
        let failures = self.between(EventKind::FailedLogin, login.time_ms - HOUR, login.time_ms);
        // sshd notes the end of a failed connection besides each wrong password.
        let mut failures = failures.filter(|(_, failure)| {
            failure.remote_address == login.remote_address && failure.status.as_deref() != Some("gave up")
        });
        let count = failures
            .clone()
            .map(|(_, failure)| 1 + u64::from(failure.count.unwrap_or(0)))
            .sum();
        Some((failures.next()?.0, count))
    }

    /// The id of a row's step. Rotation changes a row's file and line, so these do not count.
    pub fn step_id(&self, id: RowId) -> String {
        let row = &self.rows[id];
        let second = (row.untimed.is_none()).then(|| (row.time_ms + self.clock_offset_ms) / SECOND);
        let second = second.unwrap_or(0).to_string();
        let [user, address] =
            [&row.user, &row.remote_address].map(|cell| cell.as_deref().unwrap_or_default());
        step_id(&[&self.id, row.kind.as_str(), &second, user, address, &row.text])
    }

    /// Whether a word is its name, with or without a domain, or one of its addresses.
    pub fn is_named(&self, word: &str) -> bool {
        let short = |name: &str| name.split('.').next().unwrap_or(name).to_ascii_lowercase();
        self.addresses.contains(word)
            || (!word.starts_with(char::is_numeric) && short(word) == short(&self.id))
    }
}

/// A hash, so that an intruder cannot give their own step the id of another.
pub(crate) fn step_id(parts: &[&str]) -> String {
    let digest = Sha256::digest(parts.join("\0"));
    format!(
        "{:016x}",
        u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
    )
}

/// What a row names.
pub(crate) fn mentions(row: &Columns) -> impl Iterator<Item = &str> + Clone {
    row.mentions.iter().flatten().map(String::as_str)
}

/// The last part of a path.
pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The words of a command line, without the shell's operators and quotes.
pub(crate) fn words(command: &str) -> impl Iterator<Item = &str> + Clone {
    let words = command.split(|letter: char| letter.is_whitespace() || "'\"`;|&()<>=".contains(letter));
    words.filter(|word| !word.is_empty())
}

/// The name of the program that a command line starts.
pub(crate) fn program(command: &str) -> &str {
    words(command).next().map_or("", file_name)
}

/// Whether a command line has a file's path, or its end as a relative path.
pub(crate) fn names_file(command: &str, path: &str) -> bool {
    if path.starts_with("/var/spool/cron/") && words(command).any(|word| file_name(word) == "crontab") {
        return true;
    }
    words(command)
        .map(|word| word.trim_start_matches("~/").trim_start_matches("./"))
        .any(|word| {
            let is_end = || {
                word.contains(['.', '/', '_'])
                    && path.strip_suffix(word).is_some_and(|start| start.ends_with('/'))
            };
            word == path || is_end()
        })
}
