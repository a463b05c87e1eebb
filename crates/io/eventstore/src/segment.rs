//! Segments: immutable files of many blocks, arranged for searching.
//!
//! ```text
//! "CORDONE1" | parts... | directory | the directory's offset, u64 little-endian
//! ```
//! Each part and the directory is compressed and has a checksum. The parts are, in this order: the blocks' numbers and
//! hosts, the events' classes and times, one column for each field, pages of the events themselves, and the index of
//! addresses. Older versions write no index, and ignore both it and its description at the end of the directory.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;

use os::FileExt as _;

use crate::column::Columns;
use crate::coverage::{Coverage, Span};
use crate::encoding::{Reader, put_bytes, put_number, put_packed, unpack};
use crate::{Error, Event, Record, addresses, encode_block};

const MAGIC: &[u8; 8] = b"CORDONE1";
/// Reading one event decompresses its page.
pub(crate) const PAGE_EVENTS: usize = 128;

const BLOCKS_PART: usize = 0;
const KEYS_PART: usize = 1;
const FIRST_COLUMN_PART: usize = 2;

/// What a store keeps in memory about a segment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Summary {
    /// When the newest block was accepted. No event is newer.
    pub newest_ms: u64,
    pub classes: BTreeSet<u64>,
    pub coverage: Coverage,
    pub size_bytes: u64,
    index: Option<AddressIndex>,
}

/// An open segment.
pub(crate) struct Segment {
    pub summary: Summary,
    /// Some fields have no column.
    pub is_partial: bool,
    content: Content,
    /// Where each part begins, and where the last one ends.
    offsets: Vec<u64>,
    column_paths: Vec<Vec<u8>>,
}

/// Where the index of addresses is, and what a search reports about a segment that it skips.
#[derive(Clone, Debug)]
struct AddressIndex {
    /// Where each bucket begins, and where the last one ends.
    offsets: Vec<u64>,
    /// The time of the oldest event.
    oldest_ms: u64,
    /// The number of events of each of [`Summary::classes`].
    counts: Vec<u64>,
}

enum Content {
    File(File),
    Memory(Vec<u8>),
}

/// A block within a segment.
pub(crate) struct BlockEntry {
    number: u64,
    at_ms: u64,
    previous_at_ms: u64,
    pub events: usize,
    pub host: String,
}

pub(crate) struct Key {
    pub class: u64,
    pub time_ms: u64,
}

/// Builds a segment from records in ascending order.
pub(crate) fn encode(records: &[Record]) -> Result<Vec<u8>, Error> {
    let unpacked = records
        .iter()
        .map(Record::unpack)
        .collect::<Result<Vec<_>, _>>()?;
    let mut summary = Summary {
        newest_ms: records.iter().map(|record| record.at_ms).max().unwrap_or(0),
        ..Summary::default()
    };
    let (mut blocks, mut keys, mut texts) = (Vec::new(), Vec::new(), Vec::new());
    let (mut counts, mut oldest_ms) = (BTreeMap::new(), summary.newest_ms);
    for (record, unpacked) in records.iter().zip(&unpacked) {
        let (host, events) = unpacked.read()?;
        summary.coverage.add(Span::of(record));
        blocks.extend(numbers([
            record.number,
            record.at_ms,
            record.previous_at_ms,
            events.len() as u64,
        ]));
        put_bytes(&mut blocks, host.as_bytes());
        for event in events {
            let time_ms = event.time_ms.min(record.at_ms);
            oldest_ms = oldest_ms.min(time_ms);
            *counts.entry(event.class).or_default() += 1;
            put_number(&mut keys, event.class);
            put_number(&mut keys, summary.newest_ms - time_ms);
            texts.push(event.json);
        }
    }
    let columns = Columns::of(texts.iter().copied());
    let pages = texts
        .chunks(PAGE_EVENTS)
        .map(|page| byte_strings(page.iter().map(|json| json.as_bytes())));
    let index = addresses::encode(&texts);
    let index_part = index
        .is_some()
        .then_some(FIRST_COLUMN_PART + columns.columns.len() + pages.len());
    let parts = [blocks, keys]
        .into_iter()
        .chain(columns.columns.iter().map(|column| column.encode()))
        .chain(pages)
        .chain(index.into_iter().flatten());

    let mut file = MAGIC.to_vec();
    let mut offsets = vec![file.len() as u64];
    for part in parts {
        put_packed(&mut file, &part);
        offsets.push(file.len() as u64);
    }
    let mut directory = numbers([summary.newest_ms, columns.is_partial.into()]);
    for list in [
        numbers(counts.keys().copied()),
        numbers(
            summary
                .coverage
                .spans()
                .flat_map(|span| [span.first, span.last, span.previous_at_ms]),
        ),
        numbers(offsets),
        byte_strings(columns.columns.iter().map(|column| column.path.as_slice())),
    ] {
        put_bytes(&mut directory, &list);
    }
    if let Some(part) = index_part {
        directory.extend(numbers([part as u64, oldest_ms]));
        put_bytes(&mut directory, &numbers(counts.into_values()));
    }
    let directory_at = file.len() as u64;
    put_packed(&mut file, &directory);
    file.extend_from_slice(&directory_at.to_le_bytes());
    Ok(file)
}

fn numbers(numbers: impl IntoIterator<Item = u64>) -> Vec<u8> {
    let mut bytes = Vec::new();
    numbers
        .into_iter()
        .for_each(|number| put_number(&mut bytes, number));
    bytes
}

fn byte_strings<'a>(strings: impl Iterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut bytes = Vec::new();
    strings.for_each(|string| put_bytes(&mut bytes, string));
    bytes
}

impl Segment {
    pub fn open(path: &Path) -> Result<Segment, Error> {
        let file = File::open(path)?;
        Segment::read(file.metadata()?.len(), Content::File(file))
    }

    pub fn in_memory(bytes: Vec<u8>) -> Result<Segment, Error> {
        Segment::read(bytes.len() as u64, Content::Memory(bytes))
    }

    fn read(size_bytes: u64, content: Content) -> Result<Segment, Error> {
        let end = size_bytes.checked_sub(8).ok_or(Error::Damaged)?;
        if content.read(0, 8)? != MAGIC {
            return Err(Error::Damaged);
        }
        let directory_at = content
            .read(end, size_bytes)?
            .try_into()
            .map_err(|_| Error::Damaged)?;
        let directory = unpack(&content.read(u64::from_le_bytes(directory_at), end)?)?;
        let mut reader = Reader(&directory);
        let (newest_ms, is_partial) = (reader.number()?, reader.number()? != 0);
        let mut numbers = || Reader(reader.bytes()?).all(Reader::number);
        let (classes, spans, offsets) = (numbers()?.into_iter().collect(), numbers()?, numbers()?);
        let mut coverage = Coverage::default();
        for &[first, last, previous_at_ms] in spans.as_chunks().0 {
            coverage.add(Span {
                first,
                last,
                previous_at_ms,
            });
        }
        let column_paths = Reader(reader.bytes()?).all(|reader| Ok(reader.bytes()?.to_vec()))?;
        let index = match reader.0 {
            [] => None,
            _ => Some(AddressIndex {
                offsets: offsets.iter().copied().skip(reader.number()? as usize).collect(),
                oldest_ms: reader.number()?,
                counts: Reader(reader.bytes()?).all(Reader::number)?,
            }),
        };
        Ok(Segment {
            summary: Summary {
                newest_ms,
                classes,
                coverage,
                size_bytes,
                index,
            },
            is_partial,
            content,
            offsets,
            column_paths,
        })
    }

    pub fn blocks(&self) -> Result<Vec<BlockEntry>, Error> {
        Reader(&self.part(BLOCKS_PART)?).all(|reader| {
            Ok(BlockEntry {
                number: reader.number()?,
                at_ms: reader.number()?,
                previous_at_ms: reader.number()?,
                events: reader.number()? as usize,
                host: reader.text()?.to_owned(),
            })
        })
    }

    /// The class and time of each event.
    pub fn keys(&self) -> Result<Vec<Key>, Error> {
        Reader(&self.part(KEYS_PART)?).all(|reader| {
            Ok(Key {
                class: reader.number()?,
                time_ms: self.summary.newest_ms.saturating_sub(reader.number()?),
            })
        })
    }

    pub fn column(&self, path: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let at = self.column_paths.iter().position(|known| known == path);
        at.map(|at| self.part(FIRST_COLUMN_PART + at)).transpose()
    }

    pub fn page(&self, page: usize) -> Result<Vec<String>, Error> {
        let part = self.part(FIRST_COLUMN_PART + self.column_paths.len() + page)?;
        Reader(&part).all(|reader| Ok(reader.text()?.to_owned()))
    }

    /// Turns the segment back into blocks.
    pub fn records(&self) -> Result<Vec<Record>, Error> {
        let keys = self.keys()?;
        let pages = (0..keys.len().div_ceil(PAGE_EVENTS))
            .map(|page| self.page(page))
            .collect::<Result<Vec<_>, _>>()?;
        let mut events = keys.iter().zip(pages.iter().flatten()).map(|(key, json)| Event {
            class: key.class,
            time_ms: key.time_ms,
            json,
        });
        let records = self.blocks()?.into_iter().map(|entry| Record {
            number: entry.number,
            at_ms: entry.at_ms,
            previous_at_ms: entry.previous_at_ms,
            block: encode_block(
                &entry.host,
                &events.by_ref().take(entry.events).collect::<Vec<_>>(),
            ),
        });
        Ok(records.collect())
    }

    /// Checks all checksums.
    pub fn verify(&self) -> Result<(), Error> {
        (1..self.offsets.len()).try_for_each(|end| self.part(end - 1).map(drop))
    }

    fn part(&self, part: usize) -> Result<Vec<u8>, Error> {
        self.content.part(&self.offsets, part, self.summary.size_bytes)
    }
}

impl Summary {
    /// Tests texts against the index in the segment's file, without reading its directory. The test is false only if no
    /// string of any event is the text. An absent or unreadable index rules nothing out.
    pub fn may_have(&self, open: impl FnOnce() -> Option<File>) -> impl Fn(&str) -> bool {
        let content = LazyCell::new(|| open().map(Content::File));
        let look_up = move |text: &str| {
            let (index, (bucket, entry)) = (self.index.as_ref()?, addresses::key_of(text)?);
            let bucket = content
                .as_ref()?
                .part(&index.offsets, bucket, self.size_bytes)
                .ok()?;
            Some(addresses::contains(&bucket, entry))
        };
        move |text| look_up(text).unwrap_or(true)
    }

    /// The number of events of a class from a time on. None: only [`Segment::keys`] can tell.
    pub fn count(&self, class: u64, since_ms: u64) -> Option<u64> {
        let index = self.index.as_ref().filter(|index| index.oldest_ms >= since_ms)?;
        let at = self.classes.iter().position(|known| *known == class)?;
        index.counts.get(at).copied()
    }
}

impl Content {
    fn part(&self, offsets: &[u64], part: usize, size_bytes: u64) -> Result<Vec<u8>, Error> {
        match offsets.get(part..part + 2) {
            Some(&[start, end]) if end <= size_bytes => unpack(&self.read(start, end)?),
            _ => Err(Error::Damaged),
        }
    }

    fn read(&self, start: u64, end: u64) -> Result<Vec<u8>, Error> {
        match self {
            Content::Memory(bytes) => Ok(bytes
                .get(start as usize..end as usize)
                .ok_or(Error::Damaged)?
                .to_vec()),
            Content::File(file) => {
                let mut bytes = vec![0; end.checked_sub(start).ok_or(Error::Damaged)? as usize];
                file.read_exact_at(&mut bytes, start)?;
                Ok(bytes)
            }
        }
    }
}
