//! Finds the newest matching events. The index and the columns rule most events out, and only the others are read.

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::segment::{self, PAGE_EVENTS, Segment, Summary};
use crate::store::split_into_segments;
use crate::{Error, Head, Record, Store, addresses, column, fields};

/// Threads of one search.
const THREADS_MAX: usize = 4;

/// Takes the JSON text of a field, or None if the event lacks it. False rules the event out.
pub type FieldTest<'a> = Box<dyn Fn(Option<&str>) -> bool + Sync + 'a>;

/// Rules events out by single fields. It must pass every event that matches.
pub enum Filter<'a> {
    /// All of these pass. An empty list passes everything.
    All(Vec<Filter<'a>>),
    /// At least one of these passes.
    Any(Vec<Filter<'a>>),
    /// The field with this path passes the test.
    Field(Vec<String>, FieldTest<'a>),
    /// A string of the event, at any depth, is one of these. It rules out whole segments and blocks.
    HasText(Vec<String>),
}

/// What to find.
pub struct Query<'a> {
    /// The OCSF `class_uid`.
    pub class: u64,
    /// The time of the oldest wanted event.
    pub since_ms: u64,
    /// A block up to this one that the store lacks is reported.
    pub head: Head,
    /// Only events that these hosts sent. None: all events.
    pub hosts: Option<&'a BTreeSet<String>>,
    /// Spares `matches` most events.
    pub filter: Filter<'a>,
    /// Decides about an event's JSON text.
    pub matches: &'a (dyn Fn(&str) -> bool + Sync),
    /// The highest number of results.
    pub limit: usize,
    /// The limit for the results together.
    pub bytes_max: usize,
    /// Ends the search with [`Error::Cancelled`].
    pub is_cancelled: &'a (dyn Fn() -> bool + Sync),
}

/// The result of a search.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// Each event's time and JSON text, the newest first.
    pub events: Vec<(u64, String)>,
    /// Events of the class and time in the segments that were read or ruled out.
    pub searched: u64,
    /// More events match.
    pub has_more: bool,
    /// The store lacks some wanted events up to this time.
    pub missing_until_ms: Option<u64>,
}

/// Time, segment, row: events of the same time are in the order of their arrival.
type Rank = (u64, u64, usize);

enum Job<'a> {
    Unwritten(&'a [Record]),
    Written(Arc<Summary>),
}

/// What the threads of a search have found so far.
#[derive(Default)]
struct Results {
    best: BTreeMap<Rank, String>,
    bytes: usize,
    /// The best match that did not fit. Nothing below it needs to be read.
    cut: Option<Rank>,
    searched: u64,
    missing_until_ms: Option<u64>,
}

impl Store {
    /// Searches on several threads.
    ///
    /// # Errors
    /// The disk failed, or the search was cancelled. Damage is no error: it shows in [`Found::missing_until_ms`].
    pub fn search(&self, query: &Query<'_>) -> Result<Found, Error> {
        let index = self.index.lock();
        let gaps = index.coverage.gaps(query.head, query.since_ms);
        let unwritten: Vec<Record> = index
            .unwritten
            .values()
            .filter(|record| record.at_ms >= query.since_ms)
            .cloned()
            .collect();
        let written = index
            .segments
            .values()
            .filter(|summary| summary.newest_ms >= query.since_ms && summary.classes.contains(&query.class));
        let mut jobs: Vec<_> = written.cloned().map(Job::Written).collect();
        drop(index);
        jobs.extend(split_into_segments(&unwritten).map(|(records, _)| Job::Unwritten(records)));
        jobs.reverse();

        let results = Mutex::new(Results {
            missing_until_ms: gaps.iter().map(|gap| gap.newest_ms).max(),
            ..Results::default()
        });
        let next = AtomicUsize::new(0);
        let work = || {
            while let Some(job) = jobs.get(next.fetch_add(1, Ordering::Relaxed)) {
                self.run(job, query, &results)?;
            }
            Ok::<(), Error>(())
        };
        let threads = std::thread::available_parallelism()
            .map_or(1, usize::from)
            .min(THREADS_MAX)
            .min(jobs.len());
        std::thread::scope(|scope| {
            let others: Vec<_> = (1..threads).map(|_| scope.spawn(work)).collect();
            work()?;
            others.into_iter().try_for_each(|thread| {
                thread
                    .join()
                    .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            })
        })?;
        let results = results.into_inner();
        Ok(Found {
            events: results
                .best
                .into_iter()
                .rev()
                .map(|((time_ms, ..), json)| (time_ms, json))
                .collect(),
            searched: results.searched,
            has_more: results.cut.is_some(),
            // Events that are older than the cut could not be among the results.
            missing_until_ms: results
                .missing_until_ms
                .filter(|until_ms| results.cut.is_none_or(|(cut_ms, ..)| *until_ms >= cut_ms)),
        })
    }

    fn run(&self, job: &Job<'_>, query: &Query<'_>, results: &Mutex<Results>) -> Result<(), Error> {
        if (query.is_cancelled)() {
            return Err(Error::Cancelled);
        }
        let summary = match job {
            Job::Unwritten(records) => {
                return search_unwritten(records, query, results);
            }
            Job::Written(summary) => summary,
        };
        if results.lock().cut > Some((summary.newest_ms, summary.coverage.last(), usize::MAX)) {
            return Ok(());
        }
        let is_ruled_out = !query.filter.may_pass(&summary.may_have(|| self.file_of(summary)));
        if is_ruled_out
            && query.hosts.is_none()
            && let Some(count) = summary.count(query.class, query.since_ms)
        {
            results.lock().searched += count;
            return Ok(());
        }
        match self.read(summary, |segment| search(segment, is_ruled_out, query, results)) {
            Err(error) if error.is_loss() => {
                let mut results = results.lock();
                results.missing_until_ms = results.missing_until_ms.max(Some(summary.newest_ms));
                Ok(())
            }
            result => result,
        }
    }
}

/// Building columns is costly, so only the blocks that may match get them.
fn search_unwritten(records: &[Record], query: &Query<'_>, results: &Mutex<Results>) -> Result<(), Error> {
    let mut candidates = Vec::new();
    for record in records {
        let block = record.unpack()?;
        if query
            .filter
            .may_pass(&|text| addresses::may_occur(&block.0, text))
        {
            candidates.push(record.clone());
            continue;
        }
        let (host, mut events) = block.read()?;
        if query.hosts.is_none_or(|hosts| hosts.contains(host)) {
            events.retain(|event| event.class == query.class && event.time_ms >= query.since_ms);
            results.lock().searched += events.len() as u64;
        }
    }
    if candidates.is_empty() {
        return Ok(());
    }
    search(
        &Segment::in_memory(segment::encode(&candidates)?)?,
        false,
        query,
        results,
    )
}

/// The events of a segment that is ruled out are only counted.
fn search(
    segment: &Segment,
    is_ruled_out: bool,
    query: &Query<'_>,
    results: &Mutex<Results>,
) -> Result<(), Error> {
    let keys = segment.keys()?;
    let mut rows: Vec<usize> = (0..keys.len()).collect();
    if let Some(hosts) = query.hosts {
        let mut is_visible = segment
            .blocks()?
            .into_iter()
            .flat_map(|block| std::iter::repeat_n(hosts.contains(&block.host), block.events));
        rows.retain(|_| is_visible.next() == Some(true));
    }
    rows.retain(|row| keys[*row].class == query.class && keys[*row].time_ms >= query.since_ms);
    results.lock().searched += rows.len() as u64;
    if is_ruled_out {
        return Ok(());
    }
    query.filter.retain(segment, &mut rows)?;

    let last = segment.summary.coverage.last();
    let rank = |row: usize| (keys[row].time_ms, last, row);
    rows.sort_unstable_by_key(|row| Reverse(rank(*row)));
    let mut pages = BTreeMap::new();
    for row in rows {
        if (query.is_cancelled)() {
            return Err(Error::Cancelled);
        }
        if results.lock().cut > Some(rank(row)) {
            break;
        }
        let page = match pages.entry(row / PAGE_EVENTS) {
            Entry::Occupied(page) => page.into_mut(),
            Entry::Vacant(page) => page.insert(segment.page(row / PAGE_EVENTS)?),
        };
        let json = std::mem::take(page.get_mut(row % PAGE_EVENTS).ok_or(Error::Damaged)?);
        if (query.matches)(&json) {
            results.lock().add(rank(row), json, query);
        }
    }
    Ok(())
}

impl Filter<'_> {
    /// Whether any of some events may pass, given which texts they may have.
    fn may_pass(&self, may_have: &dyn Fn(&str) -> bool) -> bool {
        match self {
            Filter::All(parts) => parts.iter().all(|part| part.may_pass(may_have)),
            Filter::Any(parts) => parts.iter().any(|part| part.may_pass(may_have)),
            Filter::Field(..) => true,
            Filter::HasText(texts) => texts.iter().any(|text| may_have(text)),
        }
    }

    /// Keeps the rows that may pass. `rows` is and stays in ascending order.
    fn retain(&self, segment: &Segment, rows: &mut Vec<usize>) -> Result<(), Error> {
        match self {
            _ if rows.is_empty() => {}
            Filter::HasText(_) => {}
            Filter::All(parts) => parts.iter().try_for_each(|part| part.retain(segment, rows))?,
            Filter::Any(parts) => {
                let all = std::mem::take(rows);
                for part in parts {
                    let mut passed = all.clone();
                    part.retain(segment, &mut passed)?;
                    rows.append(&mut passed);
                }
                rows.sort();
                rows.dedup();
            }
            Filter::Field(path, test) => match segment.column(&fields::path_of(path))? {
                Some(column) => column::retain(&column, test, rows)?,
                None if segment.is_partial || test(None) => {}
                None => rows.clear(),
            },
        }
        Ok(())
    }
}

impl Results {
    fn add(&mut self, rank: Rank, json: String, query: &Query<'_>) {
        if self.cut > Some(rank) {
            return;
        }
        self.bytes += json.len();
        self.best.insert(rank, json);
        while (self.best.len() > query.limit || self.bytes > query.bytes_max)
            && let Some((rank, json)) = self.best.pop_first()
        {
            self.bytes -= json.len();
            self.cut = Some(rank);
        }
    }
}
