//! Reads a file of journald, by systemd's "Journal File Format".
//!
//! The file is a sequence of objects. It has each field with its value once, and an entry lists the offsets of its
//! fields. No index is used, so a damaged file gives all that stands before the damage.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};

use super::{RECORD_BYTES_MAX, packed, read_at};
use crate::Refusal;
use crate::confined::code_of_io;

pub const MAGIC: &[u8] = b"LPKSHHRH";

/// Offsets in the file's header.
const INCOMPATIBLE_FLAGS_AT: usize = 12;
const HEADER_SIZE_AT: usize = 88;
const ARENA_SIZE_AT: usize = 96;
const LAST_OBJECT_AT: usize = 136;
const HEADER_BYTES: usize = 144;
const FIRST_ENTRY_TIME_AT: u64 = 184;
const LAST_ENTRY_TIME_AT: u64 = 192;
const FLAG_COMPACT: u8 = 16;
const KNOWN_FLAGS: u8 = 31;

const OBJECT_HEADER_BYTES: usize = 16;
const TYPE_DATA: u8 = 1;
const TYPE_ENTRY: u8 = 3;
const PLAIN: u8 = 0;
const LZ4: u8 = 2;
/// Offsets in an entry, after the object's header.
const REALTIME_AT: usize = 8;
const ITEMS_AT: usize = 48;

/// How much of each field is read to select entries. A longer message passes every test.
const START_BYTES_MAX: u64 = 4 << 10;
/// The most bytes of the wanted fields of one entry.
const ENTRY_BYTES_MAX: u64 = 1 << 20;
/// The most wanted fields of one file. A file of journald's usual size has room for less than half as many.
const FIELDS_MAX: usize = 4 << 20;

const DAMAGED: Refusal = "journal_damaged";
const COMPRESSED: Refusal = "journal_compressed";

/// Which entries are wanted, and which of their fields.
pub struct Selection<'a> {
    pub fields: &'a [&'a str],
    /// An entry must have one of these, such as `_UID=0`. Their names are among `fields`. Empty: any entry.
    pub any_of: &'a [&'a str],
    /// An entry's `MESSAGE` must pass this test. Each different message is tested once.
    pub message: Option<MessageTest<'a>>,
    pub since_ms: u64,
}

/// Takes the text of a message.
pub type MessageTest<'a> = &'a dyn Fn(&[u8]) -> bool;

/// A record of the journal.
pub struct Entry {
    pub at_ms: u64,
    /// Each is `NAME=value`.
    fields: Vec<Vec<u8>>,
}

enum Object {
    Field(Field),
    Entry { item_bytes: usize },
}

#[derive(Clone, Copy)]
struct Field {
    /// Of its object.
    offset: u64,
    /// From there to its name.
    header_bytes: u8,
    size_bytes: u32,
    compression: u8,
}

impl Entry {
    /// All values of a field, with spaces between them.
    pub fn get(&self, name: &str) -> Option<String> {
        let values = Vec::from_iter(self.fields.iter().filter_map(|field| value_of(field, name)));
        (!values.is_empty()).then(|| String::from_utf8_lossy(&values.join(&b' ')).into_owned())
    }
}

/// Visits each field. A field that cannot be decompressed is reported after the others were visited.
pub fn read(
    reader: &mut (dyn BufRead + Send),
    mut visit: impl FnMut(&mut dyn BufRead) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let mut outcome = Ok(());
    objects(reader, |object, body| {
        if let Object::Field(field) = object {
            match field.content(body) {
                Ok(mut content) => visit(&mut content)?,
                Err(_) => outcome = Err(COMPRESSED),
            }
        }
        Ok(())
    })?;
    outcome
}

/// Visits the selected entries of a file that was just opened, the oldest first.
///
/// # Errors
/// That of `visit`, or `journal_damaged`. A field that is missing or cut is reported after all entries were visited.
pub fn entries(
    file: &File,
    wanted: &Selection<'_>,
    mut visit: impl FnMut(Entry) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    // All are sorted by offset. A field stands before the entries that have it.
    let (mut fields, mut marks, mut messages) = (Vec::<Field>::new(), Vec::new(), Vec::new());
    let (mut outcome, mut bytes) = (Ok(()), Vec::new());
    objects(&mut BufReader::with_capacity(64 << 10, file), |object, body| {
        bytes.clear();
        let item_bytes = match object {
            Object::Entry { item_bytes } => item_bytes,
            Object::Field(_) if fields.len() == FIELDS_MAX => return Err("too_large"),
            Object::Field(field) => {
                outcome = outcome.and(field.read_start(body, START_BYTES_MAX, &mut bytes));
                if let Some((passes, message)) = wanted.message.zip(value_of(&bytes, "MESSAGE")) {
                    if (bytes.len() as u64) < START_BYTES_MAX && !passes(message) {
                        return Ok(());
                    }
                    messages.push(field.offset);
                }
                if wanted.fields.iter().any(|name| value_of(&bytes, name).is_some()) {
                    fields.push(field);
                    marks.extend(
                        wanted
                            .any_of
                            .iter()
                            .any(|mark| mark.as_bytes() == bytes)
                            .then_some(field.offset),
                    );
                }
                return Ok(());
            }
        };
        body.take(ENTRY_BYTES_MAX)
            .read_to_end(&mut bytes)
            .map_err(|error| code_of_io(&error))?;
        let (start, items) = bytes.split_at_checked(ITEMS_AT).ok_or(DAMAGED)?;
        let offsets = || items.chunks_exact(item_bytes).map(|item| number(item, 0));
        let at_ms = number(start, REALTIME_AT) / 1000;
        let has_any = |sorted: &[u64]| offsets().any(|offset| sorted.binary_search(&offset).is_ok());
        if at_ms < wanted.since_ms
            || !(wanted.any_of.is_empty() || has_any(&marks))
            || !(wanted.message.is_none() || has_any(&messages))
        {
            return Ok(());
        }
        let (mut entry, mut room) = (
            Entry {
                at_ms,
                fields: Vec::new(),
            },
            ENTRY_BYTES_MAX,
        );
        for place in
            offsets().filter_map(|offset| fields.binary_search_by_key(&offset, |field| field.offset).ok())
        {
            let (field, mut content) = (fields[place], Vec::new());
            let stored = read_at(
                file,
                field.offset + u64::from(field.header_bytes),
                field.size_bytes as usize,
            );
            outcome =
                outcome.and(stored.and_then(|stored| field.read_start(&mut &*stored, room, &mut content)));
            room = room.saturating_sub(u64::from(field.size_bytes).max(content.len() as u64));
            entry.fields.push(content);
            if room == 0 {
                outcome = outcome.and(Err("long_line"));
                break;
            }
        }
        visit(entry)
    })?;
    outcome
}

/// The time of the file's oldest entry, as its header has it. None: it has no entry.
pub fn first_entry_ms(file: &File) -> Option<i64> {
    time_at(file, FIRST_ENTRY_TIME_AT)
}

/// As [`first_entry_ms`], of the newest entry.
pub fn last_entry_ms(file: &File) -> Option<i64> {
    time_at(file, LAST_ENTRY_TIME_AT)
}

fn time_at(file: &File, at: u64) -> Option<i64> {
    let time_us = number(&read_at(file, at, 8).ok()?, 0);
    (time_us > 0).then(|| (time_us / 1000).cast_signed())
}

/// Checks that the file is as long as its header says. `journalctl` passes over any other file, and succeeds.
pub fn check_length(file: &File) -> Result<(), Refusal> {
    let header = read_at(file, 0, HEADER_BYTES).map_err(|_| DAMAGED)?;
    let promised = number(&header, HEADER_SIZE_AT).saturating_add(number(&header, ARENA_SIZE_AT));
    let length = file.metadata().map_err(|error| code_of_io(&error))?.len();
    if header.starts_with(MAGIC) && promised <= length {
        Ok(())
    } else {
        Err(DAMAGED)
    }
}

fn objects(
    reader: &mut (dyn BufRead + Send),
    mut visit: impl FnMut(Object, &mut (dyn BufRead + Send)) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let header: [u8; HEADER_BYTES] = array(reader)?;
    let (header_bytes, item_bytes) = match header[INCOMPATIBLE_FLAGS_AT] {
        _ if !header.starts_with(MAGIC) => return Err(DAMAGED),
        flags if flags & !KNOWN_FLAGS != 0 => return Err("unsupported"),
        flags if flags & FLAG_COMPACT == 0 => (64, 16),
        _ => (72, 4),
    };
    let (mut position, mut offset) = (header.len() as u64, number(&header, HEADER_SIZE_AT));
    while offset <= number(&header, LAST_OBJECT_AT) {
        skip(reader, offset.checked_sub(position).ok_or(DAMAGED)?)?;
        let object: [u8; OBJECT_HEADER_BYTES] = array(reader)?;
        let (kind, compression, size) = (object[0], object[1], number(&object, 8));
        let mut body = (&mut *reader).take(size.checked_sub(OBJECT_HEADER_BYTES as u64).ok_or(DAMAGED)?);
        if kind == TYPE_DATA {
            skip(&mut body, u64::from(header_bytes) - OBJECT_HEADER_BYTES as u64)?;
            let size_bytes = u32::try_from(body.limit()).map_err(|_| DAMAGED)?;
            visit(
                Object::Field(Field {
                    offset,
                    header_bytes,
                    size_bytes,
                    compression,
                }),
                &mut body,
            )?;
        } else if kind == TYPE_ENTRY {
            visit(Object::Entry { item_bytes }, &mut body)?;
        }
        let rest = body.limit();
        skip(&mut body, rest)?;
        position = offset + size;
        offset = position.next_multiple_of(8);
    }
    Ok(())
}

impl Field {
    fn content<'a>(self, stored: &'a mut (dyn BufRead + Send)) -> io::Result<Box<dyn BufRead + 'a>> {
        Ok(match self.compression {
            PLAIN => Box::new(stored),
            // One block, after the size of its content.
            LZ4 => {
                let (mut size, mut block) = ([0; 8], Vec::new());
                stored.read_exact(&mut size)?;
                stored.take(RECORD_BYTES_MAX as u64).read_to_end(&mut block)?;
                let size = u64::from_le_bytes(size).min(RECORD_BYTES_MAX as u64) as usize;
                Box::new(io::Cursor::new(
                    lz4_flex::decompress(&block, size).map_err(io::Error::other)?,
                ))
            }
            _ => Box::new(BufReader::new(packed::unpack(stored)?)),
        })
    }

    fn read_start(
        self,
        stored: &mut (dyn BufRead + Send),
        bytes_max: u64,
        start: &mut Vec<u8>,
    ) -> Result<(), Refusal> {
        let read = self
            .content(stored)
            .and_then(|content| content.take(bytes_max).read_to_end(start));
        read.map(drop).map_err(|_| COMPRESSED)
    }
}

fn value_of<'a>(field: &'a [u8], name: &str) -> Option<&'a [u8]> {
    field.strip_prefix(name.as_bytes())?.strip_prefix(b"=")
}

fn array<const N: usize>(reader: &mut dyn BufRead) -> Result<[u8; N], Refusal> {
    let mut bytes = [0; N];
    reader.read_exact(&mut bytes).map_err(|_| DAMAGED)?;
    Ok(bytes)
}

fn skip(reader: &mut dyn BufRead, mut bytes: u64) -> Result<(), Refusal> {
    while bytes > 0 {
        let count = bytes.min(reader.fill_buf().map_err(|error| code_of_io(&error))?.len() as u64);
        if count == 0 {
            return Err(DAMAGED);
        }
        reader.consume(count as usize);
        bytes -= count;
    }
    Ok(())
}

/// A little-endian number of up to 8 bytes.
fn number(bytes: &[u8], at: usize) -> u64 {
    bytes[at..]
        .iter()
        .take(8)
        .rfold(0, |high, byte| high << 8 | u64::from(*byte))
}
