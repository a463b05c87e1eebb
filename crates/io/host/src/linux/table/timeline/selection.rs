//! Keeps the rows that a query wants. They arrive in any order, and there can be many millions.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, RandomState};

use catalogue::schema::LISTING_LENGTH_MAX;
use catalogue::table::timeline::{Event, EventKind, Failure, Record};
use catalogue::table::{Row, TEXT_BYTES_MAX};
use jiff::tz::TimeZone;
use rustix::fs::Stat;

use super::{configured, contents, files};
use crate::confined::Fence;
use crate::formats::records::mentions;
use crate::table::system::{disk, text_log};
use crate::table::{Gaps, Query, Rows, Stop};

/// Failed logins are folded within periods of this length, so that a count belongs to the time of its row.
const FAILURE_PERIOD_MS: i64 = 600_000;
/// The first and the last failure of a period stay. With more, a few days of guessing would fill the table.
const FAILURES_KEPT: usize = 2;
/// What a service has been doing for so long is its routine.
const ROUTINE_MS: i64 = 86_400_000;
/// The most scripts of jobs that are read, and the largest.
const SCRIPTS_MAX: usize = 200;
const SCRIPT_BYTES_MAX: u64 = 64 << 10;
/// How much older than the first records of its file a record may be. Apache logs a request when it ends, with the time
/// of its start, and clocks are set back.
const DISORDER_MS_MAX: i64 = 86_400_000;

/// A row's time, and then the order of its arrival.
type Place = (i64, u64);

pub(super) struct Selection<'a> {
    pub query: &'a Query<'a>,
    pub gaps: Gaps,
    pub zone: TimeZone,
    /// The system's files name no zone, and `zone` is UTC.
    is_zone_assumed: bool,
    /// Set if the files were unpacked from this collection, which keeps only their mtime.
    pub collection: Option<&'a Fence>,
    /// By kind, so that a flood of one kind pushes out only its own oldest rows.
    kept: BTreeMap<EventKind, BTreeMap<Place, Record>>,
    arrived: u64,
    /// The kept rows that can be folded, by a hash of what they have in common.
    repeats: HashMap<u64, BTreeSet<Place>>,
    hasher: RandomState,
    /// What each script of a job mentions.
    scripts: HashMap<String, Vec<String>>,
}

impl<'a> Selection<'a> {
    pub fn new(query: &'a Query<'a>, collection: Option<&'a Fence>) -> Self {
        let zone = text_log::time_zone(query, || {
            let line = files::listed(query, collection?, text_log::LOCALTIME)?;
            Some(line.split_once(" -> ")?.1.split('|').next()?.to_owned())
        });
        Selection {
            query,
            gaps: Gaps::default(),
            is_zone_assumed: zone.is_none(),
            zone: zone.unwrap_or(TimeZone::UTC),
            collection,
            kept: BTreeMap::new(),
            arrived: 0,
            repeats: HashMap::new(),
            hasher: RandomState::new(),
            scripts: HashMap::new(),
        }
    }

    pub fn wants(&self, kind: EventKind) -> bool {
        self.query.wants("kind", kind.as_str())
            && (self.query.equals.contains_key("kind") || !kind.is_state())
    }

    pub fn wants_any(&self, kinds: &[EventKind]) -> bool {
        kinds.iter().any(|kind| self.wants(*kind))
    }

    pub fn since_ms(&self) -> i64 {
        self.query.changed_since_ms.unwrap_or(i64::MIN)
    }

    /// A log that begins after this has nothing of the wanted time.
    pub fn horizon_ms(&self) -> i64 {
        (self.query.changed_before_ms).map_or(i64::MAX, |before_ms| before_ms.saturating_add(DISORDER_MS_MAX))
    }

    /// The values of which a row must have one in this column. None: any.
    pub fn sought(&self, column: &str) -> Option<Vec<&'a str>> {
        let values = self.query.equals.get(column)?;
        Some(values.iter().filter_map(|value| value.as_str()).collect())
    }

    /// When a file last changed on its host.
    pub fn changed_ms(&self, stat: &Stat) -> i64 {
        match self.collection.is_some() {
            true => stat.st_mtime.saturating_mul(1000).saturating_add(999),
            false => crate::times::changed_ms(stat),
        }
    }

    pub fn has_time(&self, time_ms: i64) -> bool {
        (self.since_ms()..self.query.changed_before_ms.unwrap_or(i64::MAX)).contains(&time_ms)
    }

    /// Notes that the answer uses a time that was written without a zone.
    pub fn note_local_time(&mut self) {
        if self.is_zone_assumed {
            self.gaps.add(text_log::LOCALTIME, "assumed_zone");
        }
    }

    /// Says how far back a log reaches.
    pub fn add_source(&mut self, name: &str, path: &str, oldest_ms: i64) {
        self.add(Record {
            text: name.to_owned(),
            source: path.to_owned(),
            ..Record::new(oldest_ms, Event::Source)
        });
    }

    pub fn add(&mut self, mut row: Record) {
        if !self.wants(row.kind()) || !self.is_in_time(&row) {
            return;
        }
        row.text
            .truncate(row.text.floor_char_boundary(TEXT_BYTES_MAX / 2));
        let mut named: BTreeSet<_> = row.mentions.drain(..).collect();
        named.extend(row.event.peer().map(|peer| peer.to_string()));
        named.extend(row.event.fingerprint().map(str::to_owned));
        if row.kind().has_command_line() {
            named.extend(mentions::of_command(&row.text));
        }
        if row.kind() == EventKind::Job {
            named.extend(self.mentions_of_scripts(&row.text));
        }
        row.mentions = named.into_iter().collect();
        // The last two are only final after `finish`, and `Rows` tests them then.
        let mut tests =
            (self.query.equals.iter()).filter(|(column, _)| !matches!(column.as_str(), "text" | "behaviour"));
        if !matches!(row.kind(), EventKind::Gap | EventKind::Source)
            && !tests.all(|(column, values)| values.iter().any(|value| row.has(column, value)))
        {
            return;
        }
        self.arrived += 1;
        let (kind, place) = (row.kind(), (row.time_ms, self.arrived));
        let superseded = self.note_repeat(&row, place);
        let of_kind = self.kept.entry(kind).or_default();
        of_kind.insert(place, row);
        if let Some((first, second)) = superseded
            && let Some(left_out) = of_kind.remove(&second)
            && let Some(first) = of_kind.get_mut(&first)
        {
            let earlier = first
                .count
                .unwrap_or(0)
                .saturating_add(left_out.count.unwrap_or(0));
            first.count = Some(earlier.saturating_add(1));
        }
        if self.kept.values().map(BTreeMap::len).sum::<usize>() > LISTING_LENGTH_MAX as usize
            && let Some((kind, most)) = self.kept.iter_mut().max_by_key(|(_, rows)| rows.len())
            && let Some((place, oldest)) = most.pop_first()
        {
            self.gaps.add(kind.older_rows(), "too_many");
            self.forget_repeat(&oldest, place);
        }
    }

    /// The rows so far, for another selection.
    pub fn into_rows(self) -> impl Iterator<Item = Record> + use<> {
        self.kept.into_values().flat_map(BTreeMap::into_values)
    }

    /// Passes the rows on, the oldest first.
    pub fn finish(mut self, rows: &mut Rows<'_, Record>) -> Result<(), Stop> {
        let of_host = self
            .kept
            .values_mut()
            .flat_map(BTreeMap::values_mut)
            .filter(|row| row.container.is_none() && row.recorded.is_none());
        contents::describe(
            self.query,
            of_host,
            self.scripts.into_keys().collect(),
            &mut self.gaps,
        );
        let commands = self.kept.get_mut(&EventKind::Command).into_iter();
        configured::mark(self.query, commands.flat_map(BTreeMap::values_mut));
        rows.gaps().all.append(&mut self.gaps.all);
        for mut row in BTreeMap::from_iter(self.kept.into_values().flatten()).into_values() {
            if row.kind().has_command_line() {
                // The arguments of a process have lost their quotes. Read as a line, the test of a port with
                // `bash -c '</dev/tcp/db/5432'` would be a shell that takes its commands from there.
                let seen = match row.recorded.is_some() || row.kind() == EventKind::Process {
                    true => behaviour::shell::behaviour_of_process(&row.text).into_keys(),
                    false => behaviour::shell::behaviour(&row.text).into_keys(),
                };
                row.behaviour = crate::table::provenance::behaviour_cell(seen).unwrap_or_default();
            }
            row.text = values::redact(&row.text).into_owned();
            match row.kind() {
                // Whatever is sought, the answer says how far back it was sought, and where it could not be.
                EventKind::Gap | EventKind::Source => rows.push_unfiltered(row)?,
                _ => rows.push(row)?,
            }
        }
        Ok(())
    }

    /// What the scripts of a job name today. Its own line often has nothing but a script's path.
    fn mentions_of_scripts(&mut self, command: &str) -> BTreeSet<String> {
        let mut named = BTreeSet::new();
        let programs = command.split([';', '&', '|']).filter_map(|part| {
            let mut words = part.split_whitespace();
            words.find(|word| !values::script::is_shell(word))
        });
        for path in programs.filter(|program| program.starts_with('/')) {
            if self.scripts.len() < SCRIPTS_MAX && !self.scripts.contains_key(path) {
                // Most jobs start a compiled program, and that of an old job may be gone.
                let text = disk::read_text(self.query, path.as_ref(), SCRIPT_BYTES_MAX);
                let text = text.ok().filter(|text| !text.contains('\0')).unwrap_or_default();
                let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
                let found = lines
                    .flat_map(mentions::of_command)
                    .take(mentions::MENTIONS_MAX)
                    .collect();
                self.scripts.insert(path.to_owned(), found);
            }
            named.extend(self.scripts.get(path).into_iter().flatten().cloned());
        }
        named
    }

    fn is_in_time(&self, row: &Record) -> bool {
        let is_begun = self
            .query
            .changed_before_ms
            .is_none_or(|before_ms| row.time_ms < before_ms);
        match &row.event {
            Event::Login(login) => {
                is_begun && login.ended_ms.is_none_or(|ended_ms| ended_ms >= self.since_ms())
            }
            Event::History { is_untimed: true } => row.time_ms >= self.since_ms(),
            _ => !row.kind().is_activity() || self.has_time(row.time_ms),
        }
    }

    /// The first of many equal rows stays, and so do the latest. Returns the first, and the row that it now stands for.
    fn note_repeat(&mut self, row: &Record, place: Place) -> Option<(Place, Place)> {
        let common = self.common(row)?;
        let kept_max = match row.kind() {
            EventKind::FailedLogin => FAILURES_KEPT,
            _ => self.query.repeats_max?,
        };
        let places = self.repeats.entry(common).or_default();
        places.insert(place);
        let second = *places.iter().nth(1).filter(|_| places.len() > kept_max)?;
        places.remove(&second);
        Some((*places.first()?, second))
    }

    fn forget_repeat(&mut self, row: &Record, place: Place) {
        if let Some(common) = self.common(row)
            && let Some(places) = self.repeats.get_mut(&common)
            && places.remove(&place)
            && places.is_empty()
        {
            self.repeats.remove(&common);
        }
    }

    /// A busy service writes thousands of files and starts thousands of helpers that differ only in their names. The time at
    /// which the recorder first saw such a pattern identifies it. A question about one process or file still gets each row.
    fn routine_of(&self, row: &Record) -> Option<u64> {
        let seen = row.recorded.as_ref().filter(|_| row.session.is_none())?;
        let is_sought = ["lineage", "mentions", "path"]
            .iter()
            .any(|column| self.query.equals.contains_key(*column));
        (!is_sought && row.time_ms.saturating_sub(seen.first_seen_ms) >= ROUTINE_MS).then(|| {
            self.hasher
                .hash_one((row.kind(), seen.first_seen_ms, &row.unit, &row.mentions))
        })
    }

    /// A hash of what equal rows have in common. None: the row is never folded.
    fn common(&self, row: &Record) -> Option<u64> {
        self.query.repeats_max?;
        if let Some(pattern) = self.routine_of(row) {
            return Some(pattern);
        }
        let of_kind = match &row.event {
            Event::Gap { .. } => return None,
            // Each interactive login has a history of its own, and its lines only make sense in their order.
            Event::History { .. } => return None,
            Event::Login(login) if login.tty.is_some() => return None,
            Event::FailedLogin { from, failure, .. } => {
                // A client can invent any number of names, so all accounts that do not exist count as one.
                let account = row
                    .user
                    .as_ref()
                    .filter(|_| *failure != Some(Failure::UnknownAccount));
                let period = row.time_ms.div_euclid(FAILURE_PERIOD_MS);
                return Some(
                    self.hasher
                        .hash_one((row.kind(), from, account, &row.text, period)),
                );
            }
            Event::Request { client, status } => self.hasher.hash_one((client, status)),
            Event::Sudo {
                target, is_refused, ..
            } => self.hasher.hash_one((target, is_refused)),
            _ => 0,
        };
        let place = (row.event.path(), row.event.tty(), &row.unit, &row.container);
        Some(
            self.hasher
                .hash_one((row.kind(), of_kind, &row.user, &row.mentions, &row.text, place)),
        )
    }
}
