//! Keeps the rows that a query wants. They arrive in any order, and there can be many millions.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, RandomState};

use catalogue::schema::LISTING_LENGTH_MAX;
use catalogue::table::timeline::{Event, EventKind, Record};
use catalogue::table::{Row, TEXT_BYTES_MAX};
use jiff::tz::TimeZone;
use rustix::fs::Stat;

use crate::formats::records::mentions;
use crate::table::system::{disk, text_log};
use crate::table::{Gaps, Query, Rows, Stop};

/// The most different things whose repeats are counted.
const REPEATED_MAX: usize = 50_000;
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
    /// The files were unpacked from an archive, which keeps only their mtime.
    pub is_copy: bool,
    /// By kind, so that a flood of one kind pushes out only its own oldest rows.
    kept: BTreeMap<EventKind, BTreeMap<Place, Record>>,
    arrived: u64,
    /// By a hash of what the rows have in common.
    repeats: HashMap<u64, Repeats>,
    hasher: RandomState,
    /// What each script of a job mentions.
    scripts: HashMap<String, Vec<String>>,
}

#[derive(Default)]
struct Repeats {
    kind: EventKind,
    places: BTreeSet<Place>,
    left_out: u32,
}

impl<'a> Selection<'a> {
    pub fn new(query: &'a Query<'a>, is_copy: bool) -> Self {
        Selection {
            query,
            gaps: Gaps::default(),
            zone: text_log::time_zone(query),
            is_copy,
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
        match self.is_copy {
            true => stat.st_mtime.saturating_mul(1000).saturating_add(999),
            false => crate::times::changed_ms(stat),
        }
    }

    pub fn has_time(&self, time_ms: i64) -> bool {
        (self.since_ms()..self.query.changed_before_ms.unwrap_or(i64::MAX)).contains(&time_ms)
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
        if row.kind() != EventKind::Source
            && !tests.all(|(column, values)| values.iter().any(|value| row.has(column, value)))
        {
            return;
        }
        self.arrived += 1;
        let (kind, place) = (row.kind(), (row.time_ms, self.arrived));
        let superseded = self.note_repeat(&row, place);
        let of_kind = self.kept.entry(kind).or_default();
        of_kind.insert(place, row);
        if let Some(place) = superseded {
            of_kind.remove(&place);
        }
        if self.kept.values().map(BTreeMap::len).sum::<usize>() > LISTING_LENGTH_MAX as usize
            && let Some((kind, most)) = self.kept.iter_mut().max_by_key(|(_, rows)| rows.len())
        {
            most.pop_first();
            self.gaps
                .add(format!("older rows of the kind {kind}"), "too_many");
        }
    }

    /// The rows so far, for another selection.
    pub fn into_rows(self) -> impl Iterator<Item = Record> + use<> {
        self.kept.into_values().flat_map(BTreeMap::into_values)
    }

    /// Passes the rows on, the oldest first.
    pub fn finish(mut self, rows: &mut Rows<'_, Record>) -> Result<(), Stop> {
        for repeats in self.repeats.values().filter(|repeats| repeats.left_out > 0) {
            let first = self.kept.get_mut(&repeats.kind).zip(repeats.places.first());
            if let Some(row) = first.and_then(|(of_kind, place)| of_kind.get_mut(place)) {
                row.count = Some(repeats.left_out.saturating_add(row.count.unwrap_or(0)));
            }
        }
        rows.gaps().all.append(&mut self.gaps.all);
        for mut row in BTreeMap::from_iter(self.kept.into_values().flatten()).into_values() {
            if row.kind().has_command_line() {
                let seen = behaviour::shell::behaviour(&row.text).into_keys();
                row.behaviour = crate::table::provenance::behaviour_cell(seen).unwrap_or_default();
            }
            row.text = values::redact(&row.text).into_owned();
            match row.kind() {
                // Whatever is sought, the answer says how far back it was sought.
                EventKind::Source => rows.push_unfiltered(row)?,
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

    /// Returns the row that this one makes superfluous. The first of many equal rows stays, and so do the latest.
    fn note_repeat(&mut self, row: &Record, place: Place) -> Option<Place> {
        // Each interactive login has a history of its own, and its lines only make sense in their order.
        let is_foldable = row.kind() != EventKind::History
            && !(row.kind() == EventKind::Login && row.event.tty().is_some());
        let kept_max = self.query.repeats_max.filter(|_| is_foldable)?;
        let common = match &row.event {
            Event::FailedLogin { from, .. } => self.hasher.hash_one((row.kind(), from)),
            _ => self.hasher.hash_one((
                row.kind(),
                &row.user,
                &row.mentions,
                &row.text,
                row.event.path(),
                row.event.tty(),
                &row.container,
            )),
        };
        if self.repeats.len() >= REPEATED_MAX && !self.repeats.contains_key(&common) {
            return None;
        }
        let repeats = self.repeats.entry(common).or_default();
        repeats.kind = row.kind();
        repeats.places.insert(place);
        let second = *repeats
            .places
            .iter()
            .nth(1)
            .filter(|_| repeats.places.len() > kept_max)?;
        repeats.places.remove(&second);
        repeats.left_out = repeats.left_out.saturating_add(1);
        Some(second)
    }
}
