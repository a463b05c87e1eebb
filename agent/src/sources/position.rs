//! How far one file was read.
//!
//! A position names its file by content, because rotation renames, copies and compresses files, and inodes are reused.

use std::io;

use crc32c::crc32c;
use proto::limits::SOURCE_BATCH_BYTES_MAX;
use serde::{Deserialize, Serialize};

use super::batch::{Batch, READ_LINE_BYTES_MAX};
use super::log_file::{LogFile, START_BYTES};

/// The bytes before a position by which it is recognised.
const TAIL_BYTES: usize = 256;
/// Reads of one file for one batch.
const READS_MAX: usize = 1_024;
/// How much of a rewritten file is searched for a position.
const SEARCH_BYTES_MAX: u64 = 1 << 30;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "Packed", into = "Packed")]
pub(super) struct Position {
    /// The id of the file in which the position was last seen.
    pub file: u64,
    pub offset: u64,
    /// The length and checksum of the file's beginning. See [`head_of`].
    pub head: (usize, u32),
    /// The checksum of the bytes before `offset`.
    pub tail: u32,
    /// The checksum of the last line among those bytes. 0: it is not known.
    pub last_line: u32,
    /// `offset` is within a line that is too long.
    pub is_skipping: bool,
    pub state: State,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) enum State {
    /// The file may have or get more lines.
    #[default]
    #[serde(rename = "o")]
    Open,
    /// The file is gone, and the loss was reported. A new file may be a rewrite of it.
    #[serde(rename = "l")]
    Lost,
    /// The file was read to its end. Compression or a late write can make it look new.
    #[serde(rename = "f")]
    Finished,
}

/// Every batch puts all positions into the cluster's log, so they have no field names there.
type Packed = (u64, u64, usize, u32, u32, u32, bool, State);

/// Where a rewritten file continues.
pub(super) struct Sighting {
    pub offset: u64,
    /// All known bytes match, and only there.
    pub is_certain: bool,
}

impl Position {
    /// The position at `offset`, which follows a line end.
    pub fn at(file: &mut LogFile, offset: u64) -> io::Result<Position> {
        let mut position = Position {
            offset,
            ..Position::default()
        };
        position.set_head(&file.start()?);
        position.set_tail(&file.read(offset - position.known() as u64, position.known())?);
        Ok(position)
    }

    /// The position after the last whole line of a plain file.
    pub fn at_end(file: &mut LogFile) -> io::Result<Position> {
        let start = file.size_bytes()?.saturating_sub(SOURCE_BATCH_BYTES_MAX as u64);
        let bytes = file.read(start, SOURCE_BATCH_BYTES_MAX)?;
        let newline = bytes.iter().rposition(|byte| *byte == b'\n');
        Ok(Position {
            is_skipping: newline.is_none() && start > 0,
            ..Position::at(file, start + newline.map_or(0, |at| at as u64 + 1))?
        })
    }

    /// As [`Position::at_end`] for any file, by reading all of it.
    pub fn after_all_lines(file: &mut LogFile) -> io::Result<Position> {
        let mut position = Position::default();
        loop {
            let before = position.offset;
            if position.take_lines(file, &mut Batch::new(usize::MAX))? || position.offset == before {
                return Ok(position);
            }
        }
    }

    pub fn is_in(&self, file: &mut LogFile) -> io::Result<bool> {
        Ok(self.has_head_of(file)? && self.read_after(file, 0)?.is_some())
    }

    /// Whether the file looks like a copy that was made before the position was reached.
    pub fn is_beyond(&self, file: &mut LogFile) -> io::Result<bool> {
        Ok(self.has_head_of(file)? && file.read(self.offset.saturating_sub(1), 1)?.is_empty())
    }

    /// Whether the file has bytes after the position.
    pub fn has_rest(&self, file: &mut LogFile) -> io::Result<bool> {
        Ok(self
            .read_after(file, 1)?
            .is_some_and(|bytes| bytes.len() > self.known()))
    }

    /// Looks for the position at every line end of a file that was trimmed or rewritten.
    pub fn search(&self, file: &mut LogFile) -> io::Result<Option<Sighting>> {
        // The first offset and the count, for all known bytes and for the last line alone.
        let (mut exact, mut similar) = (None, None);
        let mut offset = 0;
        while offset < SEARCH_BYTES_MAX {
            let before = offset.min(TAIL_BYTES as u64) as usize;
            let start = offset - before as u64;
            let bytes = file.read(start, before + SOURCE_BATCH_BYTES_MAX)?;
            if bytes.len() <= before {
                break;
            }
            for end in (before + 1..=bytes.len()).filter(|end| bytes[end - 1] == b'\n') {
                let window = &bytes[end.saturating_sub(TAIL_BYTES)..end];
                let has_line = last_line_of(window) == self.last_line;
                let has_tail = (has_line || self.last_line == 0)
                    && crc32c(&window[window.len().saturating_sub(self.known())..]) == self.tail;
                for (matches, found) in [(has_tail, &mut exact), (has_line, &mut similar)] {
                    if matches {
                        found.get_or_insert((start + end as u64, 0_u64)).1 += 1;
                    }
                }
            }
            offset = start + bytes.len() as u64;
        }
        Ok(match (exact, similar) {
            (Some((offset, count)), _) => Some(Sighting {
                offset,
                is_certain: count == 1,
            }),
            (None, Some((offset, 1))) => Some(Sighting {
                offset,
                is_certain: false,
            }),
            (None, _) => None,
        })
    }

    /// Adds the whole lines after the position to the batch. Returns whether it reached the last one.
    pub fn take_lines(&mut self, file: &mut LogFile, batch: &mut Batch) -> io::Result<bool> {
        let mut length = SOURCE_BATCH_BYTES_MAX;
        for _ in 0..READS_MAX {
            if batch.is_full() {
                break;
            }
            // This comes first, so that the check of the next read also covers it.
            let start = (self.offset < START_BYTES as u64)
                .then(|| file.start())
                .transpose()?;
            let Some(bytes) = self.read_after(file, length)? else {
                break;
            };
            let known = self.known();
            let used = split_lines(&bytes[known..], &mut self.is_skipping, batch);
            if used > 0 {
                self.offset += used as u64;
                self.set_tail(&bytes[known + used - self.known()..known + used]);
                if let Some(start) = start {
                    self.set_head(&start);
                }
            }
            if bytes.len() < known + length {
                return Ok(!bytes[known + used..].contains(&b'\n'));
            }
            if used > 0 || batch.is_full() {
                length = SOURCE_BATCH_BYTES_MAX;
            } else if length < READ_LINE_BYTES_MAX {
                length = READ_LINE_BYTES_MAX.min(length * 8);
            } else {
                self.is_skipping = true;
                batch.note_loss(&format!("a line over {READ_LINE_BYTES_MAX} bytes was skipped"));
            }
        }
        Ok(false)
    }

    /// The number of bytes that `tail` covers.
    fn known(&self) -> usize {
        self.offset.min(TAIL_BYTES as u64) as usize
    }

    /// The known bytes and up to `length` more, or None if the file has other content there. One read does both, so a
    /// truncation cannot come between the check and the lines.
    fn read_after(&self, file: &mut LogFile, length: usize) -> io::Result<Option<Vec<u8>>> {
        let bytes = file.read(self.offset - self.known() as u64, self.known() + length)?;
        Ok((bytes.get(..self.known()).map(crc32c) == Some(self.tail)).then_some(bytes))
    }

    fn has_head_of(&self, file: &mut LogFile) -> io::Result<bool> {
        Ok(file.start()?.get(..self.head.0).map(crc32c) == Some(self.head.1))
    }

    fn set_head(&mut self, start: &[u8]) {
        self.head = head_of(&start[..self.offset.min(start.len() as u64) as usize]);
    }

    fn set_tail(&mut self, known: &[u8]) {
        (self.tail, self.last_line) = (crc32c(known), last_line_of(known));
    }
}

/// Covers the comments at a file's beginning and two more lines. The comments and the first line may be a header that
/// all files have.
pub(super) fn head_of(start: &[u8]) -> (usize, u32) {
    let lines = || start.split_inclusive(|byte| *byte == b'\n');
    let comments = lines().take_while(|line| line.starts_with(b"#")).count();
    let length = lines().take(comments + 2).map(<[u8]>::len).sum();
    (length, crc32c(&start[..length]))
}

fn last_line_of(bytes: &[u8]) -> u32 {
    crc32c(
        bytes
            .split_inclusive(|byte| *byte == b'\n')
            .next_back()
            .unwrap_or_default(),
    )
}

/// Returns the number of bytes that were used.
fn split_lines(bytes: &[u8], is_skipping: &mut bool, batch: &mut Batch) -> usize {
    // A writer that does not append leaves a hole of zeros after a truncation.
    let mut used = bytes.iter().take_while(|byte| **byte == 0).count();
    for line in bytes[used..].split_inclusive(|byte| *byte == b'\n') {
        match line.strip_suffix(b"\n") {
            Some(_) if *is_skipping => *is_skipping = false,
            Some(line) => {
                let line = String::from_utf8_lossy(line);
                let line = line.trim_start_matches(['\0', '\u{feff}']).trim_end_matches('\r');
                if !line.is_empty() && !batch.push(line) {
                    break;
                }
            }
            None if *is_skipping => {}
            None => break,
        }
        used += line.len();
    }
    used
}

impl From<Packed> for Position {
    fn from((file, offset, head_bytes, head, tail, last_line, is_skipping, state): Packed) -> Position {
        Position {
            file,
            offset,
            head: (head_bytes, head),
            tail,
            last_line,
            is_skipping,
            state,
        }
    }
}

impl From<Position> for Packed {
    fn from(position: Position) -> Packed {
        let Position {
            file,
            offset,
            head,
            tail,
            last_line,
            is_skipping,
            state,
        } = position;
        (file, offset, head.0, head.1, tail, last_line, is_skipping, state)
    }
}
