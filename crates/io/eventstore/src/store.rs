//! The store: recent blocks in memory, and segments in a folder.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::coverage::{Coverage, Span};
use crate::segment::{self, Segment, Summary};
use crate::{Error, Gap, Head, Record};

/// A segment is written when it has this many events, or bytes of events, or when its first block is this old.
const SEGMENT_EVENTS: u64 = 16_384;
const SEGMENT_PLAIN_BYTES: u64 = 16 << 20;
const SEGMENT_AGE_MS: u64 = 3_600_000;
/// Blocks that wait for a failing disk. Further blocks become a gap.
const UNWRITTEN_BYTES_MAX: usize = 256 << 20;

const EXTENSION: &str = "events";
const TEMPORARY_FILE: &str = "writing";
/// The last damaged segment is kept under this name, for inspection.
const DAMAGED_FILE: &str = "damaged";

/// One coordinator's events. All methods but [`Store::append`] and [`Store::gaps`] may wait for the disk.
#[derive(Debug)]
pub struct Store {
    folder: PathBuf,
    /// Never held during IO.
    pub(crate) index: Mutex<Index>,
    /// Held while files are created or removed.
    files: Mutex<()>,
}

#[derive(Debug, Default)]
pub(crate) struct Index {
    /// By the number of their last block, which also names the file.
    pub segments: BTreeMap<u64, Arc<Summary>>,
    pub unwritten: BTreeMap<u64, Record>,
    unwritten_bytes: usize,
    /// The blocks of `segments` and `unwritten`. No block is in two places.
    pub coverage: Coverage,
}

/// How much a store keeps.
#[derive(Clone, Copy, Debug)]
pub struct Retention {
    /// Blocks that were accepted before this time can go.
    pub since_ms: u64,
    /// The limit for all segments together.
    pub size_bytes_max: u64,
}

impl Store {
    /// Opens or creates a store. A damaged segment becomes a gap.
    ///
    /// # Errors
    /// The folder cannot be created or read.
    pub fn open(folder: &Path) -> Result<Store, Error> {
        os::create_private_folder(folder)?;
        os::sync_folder(&folder.join(".."))?;
        let store = Store {
            folder: folder.to_owned(),
            index: Mutex::default(),
            files: Mutex::default(),
        };
        let mut index = Index::default();
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.extension().is_none_or(|extension| extension != EXTENSION) {
                continue;
            }
            match Segment::open(&path).map(|segment| segment.summary) {
                Ok(summary)
                    if path == store.path_of(summary.coverage.last()) && !index.overlaps(&summary) =>
                {
                    summary.coverage.spans().for_each(|span| index.coverage.add(span));
                    index.segments.insert(summary.coverage.last(), Arc::new(summary));
                }
                Err(error) if !error.is_loss() => return Err(error),
                _ => store.set_aside(&path),
            }
        }
        *store.index.lock() = index;
        Ok(store)
    }

    /// Adds a block unless the store has it. Searches see it at once. It is durable after [`Store::write_all`].
    ///
    /// # Errors
    /// The block is not stored, and so is a gap.
    pub fn append(&self, record: Record) -> Result<(), Error> {
        record.header()?;
        let mut index = self.index.lock();
        if index
            .coverage
            .newest_within(record.number, record.number)
            .is_some()
        {
            return Ok(());
        }
        if index.unwritten_bytes >= UNWRITTEN_BYTES_MAX {
            return Err(Error::Backlog);
        }
        index.coverage.add(Span::of(&record));
        index.unwritten_bytes += record.block.len();
        index.unwritten.insert(record.number, record);
        Ok(())
    }

    /// Makes all appended blocks durable.
    ///
    /// # Errors
    /// A write failed. The blocks stay in memory.
    pub fn write_all(&self) -> Result<(), Error> {
        self.write_due(u64::MAX)
    }

    /// Writes the segments that are full or old enough.
    ///
    /// # Errors
    /// A write failed. The blocks stay in memory.
    pub fn write_due(&self, now_ms: u64) -> Result<(), Error> {
        let _files = self.files.lock();
        let unwritten: Vec<Record> = self.index.lock().unwritten.values().cloned().collect();
        for (records, is_full) in split_into_segments(&unwritten) {
            if is_full || now_ms.saturating_sub(records[0].at_ms) >= SEGMENT_AGE_MS {
                self.write(records)?;
            }
        }
        Ok(())
    }

    /// Removes expired segments, and then the oldest ones until the rest fits.
    ///
    /// # Errors
    /// A file cannot be removed.
    pub fn trim(&self, retention: Retention) -> Result<(), Error> {
        let _files = self.files.lock();
        let (mut size_bytes, mut removed) = (0, Vec::new());
        for (last, summary) in self.index.lock().segments.iter().rev() {
            size_bytes += summary.size_bytes;
            if summary.newest_ms < retention.since_ms || size_bytes > retention.size_bytes_max {
                removed.push(*last);
            }
        }
        for last in removed.into_iter().rev() {
            match fs::remove_file(self.path_of(last)) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error.into()),
                _ => self.index.lock().forget(last),
            }
        }
        Ok(())
    }

    /// The size of all segments.
    pub fn size_bytes(&self) -> u64 {
        self.index.lock().size_bytes()
    }

    /// The gaps that are worth filling, the newest first. It omits blocks that [`Store::trim`] would remove again.
    pub fn gaps(&self, head: Head, retention: Retention) -> Vec<Gap> {
        let index = self.index.lock();
        let mut gaps = index.coverage.gaps(head, retention.since_ms);
        let margin_bytes = (2 * SEGMENT_PLAIN_BYTES).min(retention.size_bytes_max / 2);
        if index.size_bytes() + margin_bytes > retention.size_bytes_max
            && let Some((oldest, _)) = index.segments.first_key_value()
        {
            gaps.retain(|gap| gap.last > *oldest);
        }
        gaps
    }

    /// Some of the newest blocks from `first` to `last`, for another store. The last one may exceed `bytes_max`.
    ///
    /// # Errors
    /// A segment cannot be read.
    pub fn fetch(&self, first: u64, last: u64, bytes_max: usize) -> Result<Vec<Record>, Error> {
        let index = self.index.lock();
        let Some(newest) = index.coverage.newest_within(first, last) else {
            return Ok(Vec::new());
        };
        let holder = index
            .segments
            .range(newest..)
            .map(|(_, summary)| summary)
            .find(|summary| summary.coverage.newest_within(newest, newest).is_some());
        let mut records = match holder.cloned() {
            None => index
                .unwritten
                .range(first..=last)
                .map(|(_, record)| record.clone())
                .collect(),
            Some(summary) => {
                drop(index);
                self.read(&summary, Segment::records)?
            }
        };
        records.retain(|record| (first..=last).contains(&record.number));
        let mut bytes = 0;
        let fitting = records.into_iter().rev().take_while(|record| {
            let fits = bytes < bytes_max;
            bytes += record.block.len() + size_of::<Record>();
            fits
        });
        Ok(fitting.collect())
    }

    /// Verifies the segment after `position` and advances it, so that damage is found while peers have a copy.
    ///
    /// # Errors
    /// The segment cannot be read. If it is damaged, it is now a gap.
    pub fn verify_next(&self, position: &mut u64) -> Result<(), Error> {
        let next = self
            .index
            .lock()
            .segments
            .range(*position + 1..)
            .next()
            .map(|(_, summary)| summary.clone());
        *position = next.as_ref().map_or(0, |summary| summary.coverage.last());
        next.map_or(Ok(()), |summary| self.read(&summary, Segment::verify))
    }

    /// The file of a segment. None: [`Store::read`] tells why not.
    pub(crate) fn file_of(&self, summary: &Arc<Summary>) -> Option<File> {
        File::open(self.path_of(summary.coverage.last()))
            .ok()
            .filter(|_| self.is_current(summary))
    }

    /// A repair may have written other blocks under the same name.
    fn is_current(&self, summary: &Arc<Summary>) -> bool {
        self.index
            .lock()
            .segments
            .get(&summary.coverage.last())
            .is_some_and(|current| Arc::ptr_eq(current, summary))
    }

    /// Reads a segment, and turns it into a gap if it is damaged or gone.
    pub(crate) fn read<T>(
        &self,
        summary: &Arc<Summary>,
        read: impl FnOnce(&Segment) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let last = summary.coverage.last();
        let path = self.path_of(last);
        let result = Segment::open(&path).and_then(|segment| {
            if self.is_current(summary) {
                read(&segment)
            } else {
                Err(Error::Damaged)
            }
        });
        if result.as_ref().is_err_and(Error::is_loss) {
            let _files = self.files.lock();
            if self.is_current(summary) {
                self.set_aside(&path);
                self.index.lock().forget(last);
            }
        }
        result
    }

    fn write(&self, records: &[Record]) -> Result<(), Error> {
        let bytes = segment::encode(records)?;
        let temporary = self.folder.join(TEMPORARY_FILE);
        let mut file = File::create(&temporary)?;
        if let Err(error) = file.write_all(&bytes).and_then(|()| file.sync_all()) {
            // Half a segment would hold the last free space, which the Raft log needs.
            fs::remove_file(temporary)?;
            return Err(error.into());
        }
        let summary = Segment::in_memory(bytes)?.summary;
        fs::rename(temporary, self.path_of(summary.coverage.last()))?;
        os::sync_folder(&self.folder)?;
        let mut index = self.index.lock();
        index.segments.insert(summary.coverage.last(), Arc::new(summary));
        for record in records {
            index.unwritten.remove(&record.number);
            index.unwritten_bytes -= record.block.len();
        }
        Ok(())
    }

    fn set_aside(&self, path: &Path) {
        let moved = fs::rename(path, self.folder.join(DAMAGED_FILE));
        tracing::warn!(path = %path.display(), ?moved, "a file of the event store is damaged or gone");
    }

    fn path_of(&self, last: u64) -> PathBuf {
        self.folder.join(format!("{last:020}.{EXTENSION}"))
    }
}

impl Index {
    fn size_bytes(&self) -> u64 {
        self.segments.values().map(|summary| summary.size_bytes).sum()
    }

    fn overlaps(&self, summary: &Summary) -> bool {
        summary
            .coverage
            .spans()
            .any(|span| self.coverage.newest_within(span.first, span.last).is_some())
    }

    fn forget(&mut self, last: u64) {
        self.segments.remove(&last);
        self.coverage = Coverage::default();
        let written = self
            .segments
            .values()
            .flat_map(|summary| summary.coverage.spans());
        for span in written.chain(self.unwritten.values().map(Span::of)) {
            self.coverage.add(span);
        }
    }
}

/// The records of each segment, and whether it is full.
pub(crate) fn split_into_segments(mut records: &[Record]) -> impl Iterator<Item = (&[Record], bool)> {
    std::iter::from_fn(move || {
        let first_ms = records.first()?.at_ms;
        let (mut events, mut bytes) = (0, 0);
        let end = records.iter().position(|record| {
            let is_full = events >= SEGMENT_EVENTS
                || bytes >= SEGMENT_PLAIN_BYTES
                || record.at_ms.abs_diff(first_ms) > SEGMENT_AGE_MS;
            let header = record.header().expect("`append` checked the header");
            events += header.events;
            bytes += header.plain_bytes;
            is_full
        });
        Some((records.split_off(..end.unwrap_or(records.len()))?, end.is_some()))
    })
}
