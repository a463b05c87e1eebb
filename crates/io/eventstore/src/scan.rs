//! Reads events in the order of their arrival.

use std::ops::RangeInclusive;

use crate::{Error, Event, Gap, Head, Record, Store};

impl Store {
    /// The stored ranges of blocks `within` that may have events of these classes from `since_ms` on, in ascending order.
    /// None is larger than a segment.
    pub fn ranges(
        &self,
        within: &RangeInclusive<u64>,
        classes: &[u64],
        since_ms: u64,
    ) -> Vec<RangeInclusive<u64>> {
        if within.is_empty() {
            return Vec::new();
        }
        let index = self.index.lock();
        let segments = index
            .segments
            .range(*within.start()..)
            .map(|(_, summary)| summary);
        let wanted = segments.filter(|one| {
            one.newest_ms >= since_ms && classes.iter().any(|class| one.classes.contains(class))
        });
        let written = wanted
            .flat_map(|summary| summary.coverage.spans())
            .map(|span| (span.first, span.last));
        let mut all = Vec::from_iter(written);
        // Neighbours in memory share a range, because they may be in one segment by the time that they are read.
        let unwritten = Vec::from_iter(
            index
                .unwritten
                .range(within.clone())
                .map(|(_, record)| record.clone()),
        );
        drop(index);
        for (records, _) in crate::store::split_into_segments(&unwritten) {
            let runs = records.chunk_by(|one, next| one.number + 1 == next.number);
            all.extend(runs.map(|run| (run[0].number, run[run.len() - 1].number)));
        }
        all.sort_unstable();
        let clipped = all
            .into_iter()
            .map(|(first, last)| first.max(*within.start())..=last.min(*within.end()));
        clipped.filter(|range| !range.is_empty()).collect()
    }

    /// The blocks of one of the [ranges](Store::ranges), in ascending order.
    ///
    /// # Errors
    /// A segment cannot be read, or is gone.
    pub fn records(&self, range: &RangeInclusive<u64>) -> Result<Vec<Record>, Error> {
        let (mut records, mut last) = (Vec::new(), *range.end());
        while last >= *range.start() {
            let before = last;
            for record in self.fetch(*range.start(), last, usize::MAX)? {
                if record.number == last {
                    records.push(record);
                    last -= 1;
                }
            }
            if last == before {
                return Err(Error::Damaged);
            }
        }
        records.reverse();
        Ok(records)
    }

    /// All gaps up to `head` that may hold events from `since_ms` on, the newest first.
    pub fn missing(&self, head: Head, since_ms: u64) -> Vec<Gap> {
        self.index.lock().coverage.gaps(head, since_ms)
    }
}

impl Record {
    /// Calls `read` with the block's sender and events.
    ///
    /// # Errors
    /// The block is damaged.
    pub fn with_events<T>(&self, read: impl FnOnce(&str, &[Event<'_>]) -> T) -> Result<T, Error> {
        self.unpack()?
            .read()
            .map(|(sender, events)| read(sender, &events))
    }
}
