//! Follows a file across rotation.
//!
//! A cursor names its file by content, because rotation renames, copies and compresses files, and inodes are reused.

use std::io;
use std::path::PathBuf;

use crc32c::crc32c;
use host::confined::Fence;
use proto::limits::SOURCE_BATCH_BYTES_MAX;
use serde::{Deserialize, Serialize};

use super::rotation::{LogFile, rotated_files};
use super::{Batch, Log, long_line_loss};

/// The bytes at a file's beginning, and before the cursor, by which the file is recognised.
const FINGERPRINT_BYTES: u64 = 256;
/// A rotated file is left only after this long without a write: its writer may not have reopened the log yet.
const QUIET_NS: i128 = 500_000_000;
/// Reads of one batch while they yield no line.
const READS_MAX: usize = 1_024;
/// Earlier files that a cursor remembers. More would not fit its size limit.
const EARLIER_FILES: usize = 2;

pub(super) struct FileLog {
    roots: Vec<PathBuf>,
    fence: Fence,
    path: PathBuf,
    from_beginning: bool,
    /// The file of the last cursor. While it is open, its rest can be read even if it is moved away or deleted.
    held: Option<LogFile>,
    /// The last position whose file was looked for in vain. Looking again would decompress every rotated file.
    vanished: Option<Position>,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Cursor {
    /// The checksum of the log's path.
    log: u32,
    /// None: no file has been read yet.
    position: Option<Position>,
    /// Rotated files that were modified after this time are still to be read.
    modified_ns: i64,
    /// The file was rotated and read to its end, or its loss was reported.
    is_finished: bool,
    /// Where earlier files were left, the newest first. Compression or a late write can make them look new.
    #[serde(default)]
    earlier: Vec<Position>,
}

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct Position {
    inode: u64,
    offset: u64,
    /// The length and checksum of the file's first two lines. The first alone may be a header that all files have.
    head: (usize, u32),
    /// The checksum of the bytes before `offset`.
    tail: u32,
    /// `offset` is within a line that is too long.
    is_skipping: bool,
}

impl Log for FileLog {
    fn read(&mut self, cursor: &str, lines_max: usize) -> Result<Batch, String> {
        self.read_batch(cursor, lines_max).map_err(|error| {
            // A fence remembers that a network share did not answer.
            self.fence = Fence::new(&self.roots);
            format!("cannot read {}: {error}", self.path.display())
        })
    }
}

impl FileLog {
    pub fn new(roots: &[PathBuf], path: PathBuf, from_beginning: bool) -> FileLog {
        FileLog {
            roots: roots.to_vec(),
            fence: Fence::new(roots),
            path,
            from_beginning,
            held: None,
            vanished: None,
        }
    }

    fn read_batch(&mut self, cursor: &str, lines_max: usize) -> io::Result<Batch> {
        let log = crc32c(self.path.as_os_str().as_encoded_bytes());
        let mut batch = Batch::default();
        let cursor = match serde_json::from_str::<Cursor>(cursor) {
            Ok(mut cursor) if cursor.log == log => {
                let before = cursor.clone();
                self.advance(&mut cursor, lines_max, &mut batch)?;
                if cursor == before && !self.path.try_exists()? {
                    return Err(io::Error::other("it does not exist"));
                }
                cursor
            }
            _ => self.first_cursor(log)?,
        };
        batch.cursor = serde_json::to_string(&cursor)?;
        Ok(batch)
    }

    fn open_live(&self) -> io::Result<Option<LogFile>> {
        LogFile::open(&self.fence, &self.path)
    }

    fn first_cursor(&mut self, log: u32) -> io::Result<Cursor> {
        self.held = self.open_live()?;
        let modified_ns = rotated_files(&self.path)?
            .last()
            .map_or(0, |newest| newest.modified_ns);
        let mut cursor = Cursor {
            log,
            modified_ns,
            ..Cursor::default()
        };
        if let Some(file) = self.held.as_mut().filter(|_| !self.from_beginning) {
            let start = file.size_bytes()?.saturating_sub(SOURCE_BATCH_BYTES_MAX as u64);
            let newline = file
                .read(start, SOURCE_BATCH_BYTES_MAX)?
                .iter()
                .rposition(|byte| *byte == b'\n');
            let offset = start + newline.map_or(0, |at| at as u64 + 1);
            let known = offset.min(FINGERPRINT_BYTES);
            let position = Position {
                inode: file.inode,
                offset,
                head: head_of(&file.read(0, known as usize)?),
                tail: crc32c(&file.read(offset - known, known as usize)?),
                is_skipping: newline.is_none(),
            };
            cursor.position = (offset > 0).then_some(position);
        }
        Ok(cursor)
    }

    fn advance(&mut self, cursor: &mut Cursor, lines_max: usize, batch: &mut Batch) -> io::Result<()> {
        let Some(position) = cursor.position else {
            return self.enter_next_file(cursor, lines_max, batch);
        };
        let live_inode = self.open_live()?.map(|live| live.inode);
        self.held = self.find(position)?;
        let Some(file) = &mut self.held else {
            if !std::mem::replace(&mut cursor.is_finished, true) {
                batch.loss = Some(format!(
                    "the file was truncated or removed, and no copy of it was found: any lines after byte {} are lost",
                    position.offset
                ));
            }
            return self.enter_next_file(cursor, lines_max, batch);
        };
        let modified_ns = file.modified_ns()?;
        let is_quiet = (jiff::Timestamp::now().as_nanosecond() - i128::from(modified_ns)).abs() >= QUIET_NS;
        let is_live = live_inode == Some(file.inode);
        // A late write or compression can make a rotated file newer than its successors, which are still to be read.
        let limit_ns = match is_live {
            true => i64::MAX,
            false => rotated_files(&self.path)?
                .iter()
                .find(|other| other.modified_ns > cursor.modified_ns && other.inode != file.inode)
                .map_or(i64::MAX, |next| next.modified_ns - 1),
        };
        let has_moved = take_lines(file, position, cursor, lines_max, batch)?;
        cursor.modified_ns = cursor.modified_ns.min(limit_ns);
        if has_moved || is_live || !is_quiet {
            return Ok(());
        }
        // Half a line can mean something else than the whole one, so it is never sent.
        let has_rest = position
            .read_after(file, 1)?
            .is_some_and(|bytes| bytes.len() > position.known());
        if !cursor.is_finished && (has_rest || file.is_damaged) {
            batch.loss =
                Some("the end of a rotated file is half a line or damaged, and was skipped".to_owned());
        }
        (cursor.is_finished, cursor.modified_ns) = (true, cursor.modified_ns.max(modified_ns).min(limit_ns));
        self.enter_next_file(cursor, lines_max, batch)
    }

    /// Finds the file of a position. Among files with the same content, the same inode wins.
    fn find(&mut self, position: Position) -> io::Result<Option<LogFile>> {
        if let Some(mut held) = self.held.take()
            && position.read_after(&mut held, 0)?.is_some()
        {
            return Ok(Some(held));
        }
        if self.vanished == Some(position) {
            return Ok(None);
        }
        let mut files = Vec::from_iter(self.open_live()?);
        for rotated in rotated_files(&self.path)?
            .iter()
            .rev()
            .filter(|rotated| rotated.is_readable)
        {
            files.push(rotated.open(&self.fence)?);
        }
        files.sort_by_key(|file| file.inode != position.inode);
        for mut file in files {
            if position.is_in(&mut file)? {
                return Ok(Some(file));
            }
        }
        self.vanished = Some(position);
        Ok(None)
    }

    /// Moves to the oldest newer file that has a whole line. Until there is one, the cursor stays in its file.
    fn enter_next_file(
        &mut self,
        cursor: &mut Cursor,
        lines_max: usize,
        batch: &mut Batch,
    ) -> io::Result<()> {
        // The live file is opened first, so a rotation between these two steps hides no file.
        let live = self.open_live()?;
        let after_ns = cursor.modified_ns;
        for rotated in rotated_files(&self.path)?
            .iter()
            .filter(|rotated| rotated.modified_ns > after_ns)
        {
            let mut file = rotated.open(&self.fence)?;
            let start = find_position(&mut file, &cursor.earlier)?;
            let has_more = !file.read(start.offset, 1)?.is_empty() || file.is_damaged;
            if has_more && !is_known_content(&mut file, cursor.position)? {
                if rotated.is_readable && self.enter(file, start, cursor, lines_max, batch)? {
                    return Ok(());
                }
                batch.loss = Some(format!(
                    "{} has no line that can be read, and was skipped",
                    rotated.path.display()
                ));
            }
            cursor.modified_ns = rotated.modified_ns;
        }
        let Some(mut live) = live else { return Ok(()) };
        let is_cr_only = has_only_cr_line_ends(&live.read(0, SOURCE_BATCH_BYTES_MAX)?);
        let has_moved = self.enter(live, Position::default(), cursor, lines_max, batch)?;
        // No line of such a file ever ends, so it would pass for a quiet log.
        if is_cr_only && !has_moved && batch.loss.is_none() {
            return Err(io::Error::other(
                "its lines end in CR alone: let the program write LF or CRLF",
            ));
        }
        Ok(())
    }

    fn enter(
        &mut self,
        mut file: LogFile,
        start: Position,
        cursor: &mut Cursor,
        lines_max: usize,
        batch: &mut Batch,
    ) -> io::Result<bool> {
        // Between the copy and the truncation, two files have the lines that were already sent.
        let (position, left) = match cursor.position {
            Some(position) if position.is_in(&mut file)? => (position, None),
            left => (start, left),
        };
        let has_moved = take_lines(&mut file, position, cursor, lines_max, batch)?;
        if has_moved {
            cursor.earlier.retain(|earlier| *earlier != start);
            cursor.earlier.splice(..0, left);
            cursor.earlier.truncate(EARLIER_FILES);
            (self.held, self.vanished) = (Some(file), None);
        }
        Ok(has_moved)
    }
}

fn has_only_cr_line_ends(start: &[u8]) -> bool {
    // A CR at the very end may still get its LF.
    !start.contains(&b'\n') && start.trim_ascii_end().contains(&b'\r')
}

/// The first of `positions` that is in the file, or else its beginning.
fn find_position(file: &mut LogFile, positions: &[Position]) -> io::Result<Position> {
    for position in positions {
        if position.is_in(file)? {
            return Ok(*position);
        }
    }
    Ok(Position::default())
}

/// Whether the file is a copy of the position's file that ends at the position or before it.
fn is_known_content(file: &mut LogFile, position: Option<Position>) -> io::Result<bool> {
    let Some(position) = position else {
        return Ok(false);
    };
    let is_shorter = file.read(position.offset.saturating_sub(1), 1)?.is_empty();
    let ends_there = position
        .read_after(file, 1)?
        .is_some_and(|bytes| bytes.len() == position.known());
    Ok((is_shorter || ends_there) && position.has_head_of(file)?)
}

/// Adds the whole lines after `position` to the batch. Returns whether the cursor moved.
fn take_lines(
    file: &mut LogFile,
    mut position: Position,
    cursor: &mut Cursor,
    lines_max: usize,
    batch: &mut Batch,
) -> io::Result<bool> {
    let (start, modified_ns) = (position.offset, file.modified_ns()?);
    for _ in 0..READS_MAX {
        let Some(bytes) = position.read_after(file, SOURCE_BATCH_BYTES_MAX)? else {
            break;
        };
        let used = split_lines(
            &bytes[position.known()..],
            &mut position.is_skipping,
            lines_max,
            batch,
        );
        let end = position.known() + used;
        if position.offset <= FINGERPRINT_BYTES {
            position.head = head_of(&bytes[..end]);
        }
        position.offset += used as u64;
        position.tail = crc32c(&bytes[end - position.known()..end]);
        if used == 0 || !batch.lines.is_empty() {
            break;
        }
    }
    if position.offset > start {
        let position = Some(Position {
            inode: file.inode,
            ..position
        });
        *cursor = Cursor {
            log: cursor.log,
            position,
            modified_ns,
            is_finished: false,
            earlier: std::mem::take(&mut cursor.earlier),
        };
    }
    Ok(position.offset > start)
}

/// Returns the number of bytes that were used.
fn split_lines(bytes: &[u8], is_skipping: &mut bool, lines_max: usize, batch: &mut Batch) -> usize {
    // A writer that does not append leaves a hole of zeros after a truncation.
    let mut used = bytes.iter().take_while(|byte| **byte == 0).count();
    for line in bytes[used..]
        .split_inclusive(|byte| *byte == b'\n')
        .take(lines_max)
    {
        match line.strip_suffix(b"\n") {
            Some(_) if *is_skipping => *is_skipping = false,
            Some(line) => {
                let line = String::from_utf8_lossy(line);
                let line = line.trim_start_matches(['\0', '\u{feff}']).trim_end_matches('\r');
                batch.lines.extend((!line.is_empty()).then(|| line.to_owned()));
            }
            None if *is_skipping => {}
            None if line.len() == SOURCE_BATCH_BYTES_MAX => {
                (*is_skipping, batch.loss) = (true, long_line_loss());
            }
            None => break,
        }
        used += line.len();
    }
    used
}

fn head_of(bytes: &[u8]) -> (usize, u32) {
    let start = &bytes[..bytes.len().min(FINGERPRINT_BYTES as usize)];
    let length = start
        .split_inclusive(|byte| *byte == b'\n')
        .take(2)
        .map(<[u8]>::len)
        .sum();
    (length, crc32c(&bytes[..length]))
}

impl Position {
    /// The number of bytes that `tail` covers.
    fn known(&self) -> usize {
        self.offset.min(FINGERPRINT_BYTES) as usize
    }

    /// The known bytes and up to `length` more, or None if the file has other content there. One read does both, so a
    /// truncation cannot come between the check and the lines.
    fn read_after(&self, file: &mut LogFile, length: usize) -> io::Result<Option<Vec<u8>>> {
        let bytes = file.read(self.offset - self.known() as u64, self.known() + length)?;
        Ok((bytes.get(..self.known()).map(crc32c) == Some(self.tail)).then_some(bytes))
    }

    fn has_head_of(&self, file: &mut LogFile) -> io::Result<bool> {
        Ok(head_of(&file.read(0, self.head.0.min(self.known()))?) == self.head)
    }

    fn is_in(&self, file: &mut LogFile) -> io::Result<bool> {
        Ok(self.has_head_of(file)? && self.read_after(file, 0)?.is_some())
    }
}
