//! Event logs of Windows. After a header, a file consists of chunks, each of which can be read by itself.

use std::io::Read;
use std::sync::Arc;

use evtx::{EvtxChunkData, ParserSettings};

use crate::Refusal;
use crate::confined::code_of_io;

/// The first bytes of a file.
pub const MAGIC: &[u8] = b"ElfFile\0";
const HEADER_BYTES: u64 = 4096;
const CHUNK_BYTES: u64 = 64 << 10;
/// Where the header has the number of chunks in use.
const COUNT_AT: usize = 42;

/// The chunks of a log that are not blank. Windows enlarges a log ahead of its use.
pub struct Chunks<R> {
    log: R,
    /// How many more the header promises. If any are left at the end, the log was cut or wiped.
    pub missing: u16,
}

impl<R: Read> Chunks<R> {
    /// Reads the header.
    pub fn open(log: R) -> Result<Self, Refusal> {
        let mut chunks = Chunks { log, missing: 0 };
        let header: [u8; HEADER_BYTES as usize] =
            chunks.read(HEADER_BYTES)?.try_into().map_err(|_| "malformed")?;
        chunks.missing = u16::from_le_bytes([header[COUNT_AT], header[COUNT_AT + 1]]);
        Ok(chunks)
    }

    fn read(&mut self, count: u64) -> Result<Vec<u8>, Refusal> {
        let mut bytes = Vec::new();
        let read = self.log.by_ref().take(count).read_to_end(&mut bytes);
        read.map(|_| bytes).map_err(|error| code_of_io(&error))
    }
}

impl<R: Read> Iterator for Chunks<R> {
    type Item = Result<Vec<u8>, Refusal>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.read(CHUNK_BYTES) {
                Ok(chunk) if chunk.is_empty() => return None,
                Ok(chunk) if chunk.iter().all(|byte| *byte == 0) => {}
                chunk => {
                    self.missing = self.missing.saturating_sub(1);
                    return Some(chunk);
                }
            }
        }
    }
}

/// Passes each record of a chunk to `take`: its time in milliseconds since 1970 or else 0, and its XML as JSON. Returns
/// false if a part is damaged. The parser has unsafe code, so a file that any user may have made needs a sealed child.
pub fn read_chunk(bytes: Vec<u8>, since_ms: u64, mut take: impl FnMut(u64, Vec<u8>)) -> bool {
    let mut is_whole = bytes.len() as u64 == CHUNK_BYTES;
    // The records of a chunk with a wrong checksum are still worth a search.
    let Ok(mut data) = EvtxChunkData::new(bytes, false) else {
        return false;
    };
    is_whole &= data.validate_checksum();
    // The parser ends in silence at zeros. In a chunk without records, the last number is -1.
    let mut missing = data
        .header
        .last_event_record_number
        .wrapping_add(1)
        .saturating_sub(data.header.first_event_record_number);
    let Ok(mut chunk) = data.parse(Arc::new(ParserSettings::new().indent(false))) else {
        return false;
    };
    for record in chunk.iter() {
        let taken = record.and_then(|record| {
            let at_ms = u64::try_from(record.timestamp.as_millisecond()).unwrap_or(0);
            if at_ms == 0 || at_ms >= since_ms {
                take(at_ms, record.into_json_bytes()?.data);
            }
            Ok(())
        });
        is_whole &= taken.is_ok();
        missing = missing.saturating_sub(1);
    }
    is_whole && missing == 0
}
