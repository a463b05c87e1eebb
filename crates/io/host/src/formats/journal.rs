//! Reads the fields in a file of journald, by systemd's "Journal File Format". The file has each value once.

use std::io::{self, BufRead, BufReader, Read};

use ruzstd::decoding::{FrameDecoder, StreamingDecoder};

use crate::Refusal;
use crate::confined::code_of_io;

pub const MAGIC: &[u8] = b"LPKSHHRH";

/// Offsets in the file's header.
const INCOMPATIBLE_FLAGS_AT: usize = 12;
const HEADER_SIZE_AT: usize = 88;
const LAST_OBJECT_AT: usize = 136;
const FLAG_COMPACT: u8 = 16;

const OBJECT_HEADER_BYTES: usize = 16;
const TYPE_DATA: u8 = 1;
const ZSTD: u8 = 4;
const EMPTY_ZSTD_FRAME: &[u8] = b"\x28\xb5\x2f\xfd\x20\0\x01\0\0";
const DAMAGED: Refusal = "journal_damaged";
const COMPRESSED: Refusal = "journal_compressed";

/// Visits each field. A field that cannot be decompressed is reported after the others were visited.
pub fn read(
    reader: &mut dyn BufRead,
    mut visit: impl FnMut(&mut dyn BufRead) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let header: [u8; LAST_OBJECT_AT + 8] = array(reader)?;
    let payload_at = if header[INCOMPATIBLE_FLAGS_AT] & FLAG_COMPACT == 0 {
        64
    } else {
        72
    };
    let (mut position, mut next) = (header.len() as u64, number(&header, HEADER_SIZE_AT));
    // The decoder limits its memory only from its second frame on.
    let mut decoder = FrameDecoder::new();
    decoder.init(EMPTY_ZSTD_FRAME).expect("a valid frame");
    let mut outcome = Ok(());
    while next <= number(&header, LAST_OBJECT_AT) {
        skip(reader, next.checked_sub(position).ok_or(DAMAGED)?)?;
        let object: [u8; OBJECT_HEADER_BYTES] = array(reader)?;
        let (kind, compression, size) = (object[0], object[1], number(&object, 8));
        let mut body = (&mut *reader).take(size.checked_sub(OBJECT_HEADER_BYTES as u64).ok_or(DAMAGED)?);
        if kind == TYPE_DATA {
            skip(&mut body, payload_at - OBJECT_HEADER_BYTES as u64)?;
            match compression {
                0 => visit(&mut body)?,
                ZSTD => match StreamingDecoder::new_with_decoder(&mut body, &mut decoder) {
                    Ok(field) => visit(&mut BufReader::new(field))?,
                    Err(_) => outcome = Err(COMPRESSED),
                },
                _ => outcome = Err(COMPRESSED),
            }
        }
        let rest = body.limit();
        skip(&mut body, rest)?;
        position = next + size;
        next = position.next_multiple_of(8);
    }
    outcome
}

fn array<const N: usize>(reader: &mut dyn BufRead) -> Result<[u8; N], Refusal> {
    let mut bytes = [0; N];
    reader.read_exact(&mut bytes).map_err(|_| DAMAGED)?;
    Ok(bytes)
}

fn skip(reader: &mut dyn BufRead, bytes: u64) -> Result<(), Refusal> {
    let skipped = io::copy(&mut reader.take(bytes), &mut io::sink()).map_err(|error| code_of_io(&error))?;
    if skipped == bytes { Ok(()) } else { Err(DAMAGED) }
}

fn number(header: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(
        *header[at..]
            .first_chunk()
            .expect("the field is within its header"),
    )
}
