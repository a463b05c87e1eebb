//! The bytes of an item, and of a batch on its way to a peer or into a backup. Numbers are big-endian.
//!
//! ```text
//! item:  CRC32C of the rest, u32 | LZ4 block of the engine's encoding, with its size in front
//! batch: number, u64 | time, u64 | count of items, u64 | for each item: its length, u64 | item
//! ```

use engine::Timestamp;
use engine::state::history::archive::{Batch, Item};

use crate::Error;

pub(crate) fn encode_item(item: &Item) -> Vec<u8> {
    let packed = lz4_flex::compress_prepend_size(&item.encode());
    [&crc32c::crc32c(&packed).to_be_bytes()[..], &packed].concat()
}

/// The compressed part of an item whose checksum is right.
pub(crate) fn verified(bytes: &[u8]) -> Result<&[u8], Error> {
    match bytes.split_first_chunk() {
        Some((checksum, packed)) if crc32c::crc32c(packed) == u32::from_be_bytes(*checksum) => Ok(packed),
        _ => Err(damaged("an item does not match its checksum")),
    }
}

pub(crate) fn decode_item(bytes: &[u8]) -> Result<Item, Error> {
    let plain = lz4_flex::decompress_size_prepended(verified(bytes)?).map_err(damaged)?;
    Item::decode(&plain).map_err(damaged)
}

/// Frames items that are encoded already.
pub(crate) fn encode_batch(number: u64, at: Timestamp, items: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = [number, at.0, items.len() as u64].map(u64::to_be_bytes).concat();
    for item in items {
        bytes.extend((item.len() as u64).to_be_bytes());
        bytes.extend(item);
    }
    bytes
}

pub(crate) fn decode_batch(mut bytes: &[u8]) -> Result<Batch, Error> {
    let (number, at) = (take_number(&mut bytes)?, Timestamp(take_number(&mut bytes)?));
    let mut items = Vec::new();
    for _ in 0..take_number(&mut bytes)? {
        let length = usize::try_from(take_number(&mut bytes)?).map_err(damaged)?;
        items.push(decode_item(bytes.split_off(..length).ok_or_else(cut_short)?)?);
    }
    match bytes {
        [] => Ok(Batch { number, at, items }),
        _ => Err(damaged("bytes follow the last item of a batch")),
    }
}

fn take_number(bytes: &mut &[u8]) -> Result<u64, Error> {
    let (number, rest) = bytes.split_first_chunk().ok_or_else(cut_short)?;
    *bytes = rest;
    Ok(u64::from_be_bytes(*number))
}

fn cut_short() -> Error {
    damaged("a batch ends early")
}

pub(crate) fn damaged(why: impl ToString) -> Error {
    Error::Damaged(why.to_string())
}
