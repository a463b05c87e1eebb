//! Reads the rows of a table from an SQLite file, as <https://www.sqlite.org/fileformat2.html> describes it.
//!
//! SQLite itself opens files by path, takes locks, and writes beside a database even to read it. This reader needs only
//! the open files, so it stays within the host's policy and changes no evidence.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::ops::ControlFlow;

use super::{MALFORMED, RECORD_BYTES_MAX, be_u16, be_u32, read_at};
use crate::error::Refusal;

const HEADER_BYTES: usize = 100;
const LOG_HEADER_BYTES: usize = 32;
const FRAME_HEADER_BYTES: usize = 24;
const INTERIOR_PAGE: u8 = 5;
const LEAF_PAGE: u8 = 13;

/// The value of one column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value<'a> {
    /// Null, or a floating-point number, which no caller needs.
    Other,
    Integer(i64),
    /// A text or a blob.
    Bytes(&'a [u8]),
}

/// An open database.
pub struct Database<'a> {
    file: &'a File,
    page_bytes: usize,
    /// The part of a page that is not reserved for extensions.
    usable_bytes: usize,
    /// Pages whose committed version is in the write-ahead log, and where.
    logged: BTreeMap<u32, (&'a File, u64)>,
}

impl<'a> Database<'a> {
    /// Reads the header, and the write-ahead log if there is one.
    pub fn open(file: &'a File, log: Option<&'a File>) -> Result<Self, Refusal> {
        let header = read_at(file, 0, HEADER_BYTES)?;
        let page_bytes = match be_u16(&header, 16)? {
            1 => 65_536,
            bytes => usize::from(bytes),
        };
        if !header.starts_with(b"SQLite format 3\0") || page_bytes < 512 || !page_bytes.is_power_of_two() {
            return Err(MALFORMED);
        }
        Ok(Database {
            file,
            page_bytes,
            usable_bytes: page_bytes - usize::from(header[20]),
            logged: log.map_or(Ok(BTreeMap::new()), |log| committed_pages(log, page_bytes))?,
        })
    }

    /// Passes each row of a table to `visit`, the last row first.
    pub fn rows(
        &self,
        table: &str,
        visit: impl FnMut(&[Value<'_>]) -> ControlFlow<()>,
    ) -> Result<(), Refusal> {
        let mut root = None;
        self.scan(1, |row| {
            if let [
                Value::Bytes(b"table"),
                Value::Bytes(name),
                _,
                Value::Integer(page),
                ..,
            ] = row
                && name.eq_ignore_ascii_case(table.as_bytes())
            {
                root = u32::try_from(*page).ok();
            }
            ControlFlow::Continue(())
        })?;
        self.scan(root.ok_or(MALFORMED)?, visit)
    }

    fn scan(&self, root: u32, mut visit: impl FnMut(&[Value<'_>]) -> ControlFlow<()>) -> Result<(), Refusal> {
        let mut seen = BTreeSet::new();
        let mut left = vec![root];
        while let Some(number) = left.pop() {
            let page = self.page(number, &mut seen)?;
            let start = if number == 1 { HEADER_BYTES } else { 0 };
            let cells = usize::from(be_u16(&page, start + 3)?);
            let cell = |pointers: usize, index: usize| {
                let at = be_u16(&page, start + pointers + 2 * index)?;
                page.get(usize::from(at)..).ok_or(MALFORMED)
            };
            match page[start] {
                INTERIOR_PAGE => {
                    for index in 0..cells {
                        left.push(be_u32(cell(12, index)?, 0)?);
                    }
                    left.push(be_u32(&page, start + 8)?);
                }
                LEAF_PAGE => {
                    for index in (0..cells).rev() {
                        let record = self.record(cell(8, index)?, &mut seen)?;
                        if visit(&values(&record)?).is_break() {
                            return Ok(());
                        }
                    }
                }
                _ => return Err(MALFORMED),
            }
        }
        Ok(())
    }

    /// Joins the part of a record that is in its cell with the rest on overflow pages.
    fn record(&self, mut cell: &[u8], seen: &mut BTreeSet<u32>) -> Result<Vec<u8>, Refusal> {
        let total = usize::try_from(varint(&mut cell)?).map_err(|_| MALFORMED)?;
        let _row_id = varint(&mut cell)?;
        if total > RECORD_BYTES_MAX {
            return Err("too_large");
        }
        let local_max = self.usable_bytes - 35;
        if total <= local_max {
            return Ok(cell.get(..total).ok_or(MALFORMED)?.to_vec());
        }
        let local_min = (self.usable_bytes - 12) * 32 / 255 - 23;
        let local = local_min + (total - local_min) % (self.usable_bytes - 4);
        let local = if local <= local_max { local } else { local_min };
        let mut next = be_u32(cell, local)?;
        let mut record = cell[..local].to_vec();
        while record.len() < total {
            let page = self.page(next, seen)?;
            next = be_u32(&page, 0)?;
            let count = (total - record.len()).min(self.usable_bytes - 4);
            record.extend_from_slice(&page[4..4 + count]);
        }
        Ok(record)
    }

    /// A table uses each page once. This also ends the loops of a damaged file.
    fn page(&self, number: u32, seen: &mut BTreeSet<u32>) -> Result<Vec<u8>, Refusal> {
        if number == 0 || !seen.insert(number) {
            return Err(MALFORMED);
        }
        let in_file = (self.file, u64::from(number - 1) * self.page_bytes as u64);
        let (file, at) = self.logged.get(&number).copied().unwrap_or(in_file);
        read_at(file, at, self.page_bytes)
    }
}

/// The log ends at its first frame that is short, or has another salt or a wrong checksum.
fn committed_pages(log: &File, page_bytes: usize) -> Result<BTreeMap<u32, (&File, u64)>, Refusal> {
    let mut committed = BTreeMap::new();
    let header = match read_at(log, 0, LOG_HEADER_BYTES) {
        Err(MALFORMED) => return Ok(committed),
        header => header?,
    };
    let is_big_endian = header[3] & 1 == 1;
    let mut sum = checksum((0, 0), &header[..24], is_big_endian);
    let mut pending = BTreeMap::new();
    let mut at = LOG_HEADER_BYTES as u64;
    loop {
        let frame = match read_at(log, at, FRAME_HEADER_BYTES + page_bytes) {
            Err(MALFORMED) => return Ok(committed),
            frame => frame?,
        };
        sum = checksum(sum, &frame[..8], is_big_endian);
        sum = checksum(sum, &frame[FRAME_HEADER_BYTES..], is_big_endian);
        if frame[8..16] != header[16..24] || sum != (be_u32(&frame, 16)?, be_u32(&frame, 20)?) {
            return Ok(committed);
        }
        pending.insert(be_u32(&frame, 0)?, (log, at + FRAME_HEADER_BYTES as u64));
        let is_commit = be_u32(&frame, 4)? != 0;
        if is_commit {
            committed.extend(std::mem::take(&mut pending));
        }
        at += frame.len() as u64;
    }
}

fn checksum(mut sum: (u32, u32), bytes: &[u8], is_big_endian: bool) -> (u32, u32) {
    let word = if is_big_endian {
        u32::from_be_bytes
    } else {
        u32::from_le_bytes
    };
    for [first, second] in bytes.as_chunks::<4>().0.as_chunks::<2>().0 {
        sum.0 = sum.0.wrapping_add(word(*first)).wrapping_add(sum.1);
        sum.1 = sum.1.wrapping_add(word(*second)).wrapping_add(sum.0);
    }
    sum
}

fn values(record: &[u8]) -> Result<Vec<Value<'_>>, Refusal> {
    let mut rest = record;
    let header_bytes = usize::try_from(varint(&mut rest)?).map_err(|_| MALFORMED)?;
    let mut types = record
        .get(record.len() - rest.len()..header_bytes)
        .ok_or(MALFORMED)?;
    let mut body = &record[header_bytes..];
    let mut values = Vec::new();
    while !types.is_empty() {
        let kind = usize::try_from(varint(&mut types)?).map_err(|_| MALFORMED)?;
        let size = match kind {
            0..=4 => kind,
            5 => 6,
            6 | 7 => 8,
            8..=11 => 0,
            _ => (kind - 12) / 2,
        };
        let bytes = body.split_off(..size).ok_or(MALFORMED)?;
        values.push(match kind {
            1..=6 => {
                let sign = -i64::from(bytes[0] >> 7);
                Value::Integer(
                    bytes
                        .iter()
                        .fold(sign, |number, byte| (number << 8) | i64::from(*byte)),
                )
            }
            8 | 9 => Value::Integer(i64::from(kind == 9)),
            12.. => Value::Bytes(bytes),
            _ => Value::Other,
        });
    }
    Ok(values)
}

fn varint(bytes: &mut &[u8]) -> Result<u64, Refusal> {
    let mut number = 0;
    for _ in 0..8 {
        let byte = *bytes.split_off_first().ok_or(MALFORMED)?;
        number = (number << 7) | u64::from(byte & 0x7f);
        if byte < 0x80 {
            return Ok(number);
        }
    }
    Ok((number << 8) | u64::from(*bytes.split_off_first().ok_or(MALFORMED)?))
}
