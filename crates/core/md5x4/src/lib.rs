//! The MD5 digests (RFC 1321) of four streams at once.
//!
//! Each step of MD5 needs the result of the step before, so one stream leaves most of a processor idle. [`Lanes`] gives
//! each of four streams one lane of a SIMD register. The caller adds the next stream when one ends.
//!
//! MD5 is broken. This crate exists because dpkg's database has no other digest. It is a crate of its own so that every
//! profile can optimise it for speed. It opens nothing: the caller passes the readers in.

mod compress;
#[cfg(test)]
mod tests;

use std::io::{self, ErrorKind, Read};

use compress::{BLOCK_BYTES, Block, INITIAL, State};

/// The most streams that are hashed at once.
const LANES: usize = 4;
/// The size of one read. The buffers of all lanes fit the processor's cache.
const CHUNK_BYTES: usize = 64 * 1024;

/// An MD5 digest.
pub type Digest = [u8; 16];

/// Up to four streams that are being hashed.
pub struct Lanes<R> {
    /// At most [`LANES`], in the order in which they were added.
    busy: Vec<Lane<R>>,
    /// The buffers of streams that have ended.
    spare: Vec<Vec<u8>>,
}

struct Lane<R> {
    reader: R,
    state: State,
    /// Has room for an incomplete block and one read.
    buffer: Vec<u8>,
    /// `buffer[start..end]` is not hashed yet.
    start: usize,
    end: usize,
    read_bytes: u64,
    /// Whether the stream has ended. The buffer then has only whole blocks.
    is_padded: bool,
}

impl<R> Default for Lanes<R> {
    fn default() -> Self {
        Lanes {
            busy: Vec::new(),
            spare: Vec::new(),
        }
    }
}

impl<R: Read> Lanes<R> {
    /// Whether every lane has a stream.
    pub fn is_full(&self) -> bool {
        self.busy.len() == LANES
    }

    /// The stream that was added first, of those that are being hashed.
    pub fn oldest(&self) -> Option<&R> {
        self.busy.first().map(|lane| &lane.reader)
    }

    /// Adds a stream.
    ///
    /// # Panics
    /// If [`Lanes::is_full`].
    pub fn push(&mut self, reader: R) {
        assert!(!self.is_full(), "no lane is free");
        let buffer = self.spare.pop();
        self.busy.push(Lane {
            reader,
            state: INITIAL,
            buffer: buffer.unwrap_or_else(|| vec![0; BLOCK_BYTES + CHUNK_BYTES]),
            start: 0,
            end: 0,
            read_bytes: 0,
            is_padded: false,
        });
    }

    /// Reads at most once from each stream and hashes at most 64 KiB of each, so the caller can stop between two calls.
    ///
    /// Returns a stream that has ended, with its digest or its read error. Streams end in any order, and an error does
    /// not affect the other streams. An interrupted read is repeated in the next call.
    pub fn advance(&mut self) -> Option<(R, io::Result<Digest>)> {
        for (at, lane) in self.busy.iter_mut().enumerate() {
            if !lane.blocks().is_empty() {
                continue;
            }
            let outcome = match lane.is_padded {
                true => Ok(compress::digest(lane.state)),
                false => match lane.fill() {
                    Err(error) if error.kind() != ErrorKind::Interrupted => Err(error),
                    _ => continue,
                },
            };
            let lane = self.busy.remove(at);
            self.spare.push(lane.buffer);
            return Some((lane.reader, outcome));
        }
        self.hash();
        None
    }

    /// Hashes as many blocks as every lane has.
    fn hash(&mut self) {
        let Some(count) = self.busy.iter().map(|lane| lane.blocks().len()).min() else {
            return;
        };
        let states = match &self.busy[..] {
            // One stream is faster in ordinary registers, which have an instruction to rotate.
            [lane] => [compress::one(lane.state, lane.blocks()); LANES],
            // A free lane repeats the work of another, and its result is ignored.
            busy => {
                let lanes: [_; LANES] = std::array::from_fn(|at| &busy[at % busy.len()]);
                let blocks = lanes.map(|lane| &lane.blocks()[..count]);
                compress::four(lanes.map(|lane| lane.state), blocks)
            }
        };
        for (lane, state) in self.busy.iter_mut().zip(states) {
            lane.state = state;
            lane.start += count * BLOCK_BYTES;
        }
    }
}

impl<R: Read> Lane<R> {
    /// The whole blocks that are not hashed yet.
    fn blocks(&self) -> &[Block] {
        self.buffer[self.start..self.end].as_chunks().0
    }

    /// Reads once. The buffer must have less than a block.
    fn fill(&mut self) -> io::Result<()> {
        self.buffer.copy_within(self.start..self.end, 0);
        (self.start, self.end) = (0, self.end - self.start);
        let count = self.reader.read(&mut self.buffer[self.end..][..CHUNK_BYTES])?;
        self.end += count;
        self.read_bytes += count as u64;
        if count == 0 {
            self.pad();
        }
        Ok(())
    }

    /// Appends a set bit, zeros, and the length in bits (RFC 1321, 3.1 and 3.2).
    fn pad(&mut self) {
        let length = self.read_bytes.wrapping_mul(8).to_le_bytes();
        let end = (self.end + 1 + length.len()).next_multiple_of(BLOCK_BYTES);
        self.buffer[self.end] = 0x80;
        self.buffer[self.end + 1..end].fill(0);
        self.buffer[end - length.len()..end].copy_from_slice(&length);
        (self.end, self.is_padded) = (end, true);
    }
}
