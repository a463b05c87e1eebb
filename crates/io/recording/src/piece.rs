//! The file of one piece.
//!
//! An open piece is [`OPEN`] and [`frame`]s of [items](crate::items). A finished piece is [`FINISHED`], a frame with its
//! [`Summary`], a frame with its index, and frames of deflated items. It replaces the open piece under the same name, so
//! a reader always finds exactly one of the two.

use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::ops::ControlFlow;

use flate2::Compression;
use flate2::bufread::{DeflateDecoder, DeflateEncoder};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::folder::Folder;
use crate::frame::{self, invalid};
use crate::gap::GAPS_MAX;
use crate::items::Decoder;
use crate::lanes::Lane;
use crate::{Gap, filter};

/// The last character is the version of the format.
pub(crate) const OPEN: &[u8; 8] = b"CORDONo1";
const FINISHED: &[u8; 8] = b"CORDONf1";
/// The limit on a piece's items, and on its file. The writer finishes a piece at half of this.
pub(crate) const BYTES_MAX: u64 = 32 << 20;
/// About so many bytes of items are deflated together.
const BLOCK_BYTES: usize = 256 << 10;
/// A new file has this name until it is whole.
pub(crate) const TEMPORARY: &str = "temporary";

/// A file of the record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// The file's name. No other piece ever has it.
    pub name: String,
    /// The time of its first event.
    pub from_ms: i64,
    /// The time of its last event. For a damaged piece, this is an upper bound.
    pub to_ms: i64,
    pub size_bytes: u64,
    /// The file's ctime.
    pub changed_ms: i64,
    /// Whether the writer will never change it again.
    pub is_finished: bool,
}

/// As text, `FROM_MS-LANE-RANDOM.piece`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Name {
    pub from_ms: i64,
    pub lane: Lane,
    random: u32,
}

/// The period and the size of a piece.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Extent {
    pub name: Name,
    pub from_ms: i64,
    pub to_ms: i64,
    pub size_bytes: u64,
}

/// The head of a finished piece.
#[derive(Serialize, Deserialize)]
pub(crate) struct Summary {
    pub from_ms: i64,
    pub to_ms: i64,
    /// Before compression. It reveals a file that was cut between two frames.
    pub items_bytes: u64,
    /// The record's gaps since the previous piece was finished. Here the piece's hash protects them.
    pub gaps: Vec<Gap>,
}

impl Name {
    pub fn new(from_ms: i64, lane: Lane) -> Name {
        Name {
            from_ms: from_ms.max(0),
            lane,
            random: RandomState::new().hash_one(from_ms) as u32,
        }
    }

    pub fn parse(text: &str) -> Option<Name> {
        let (from_ms, rest) = text.strip_suffix(".piece")?.split_once('-')?;
        let (code, random) = rest.split_once('-')?;
        let name = Name {
            from_ms: from_ms.parse().ok()?,
            lane: Lane::ALL.into_iter().find(|lane| lane.code() == code)?,
            random: u32::from_str_radix(random, 16).ok()?,
        };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            to,
            "{:013}-{}-{:08x}.piece",
            self.from_ms,
            self.lane.code(),
            self.random
        )
    }
}

/// Reads a piece from its start to its end.
pub(crate) struct Cursor {
    input: BufReader<File>,
    /// None: the piece is open.
    pub summary: Option<Summary>,
    /// In an open piece, the offset after the last whole frame.
    pub offset: u64,
    items_bytes: u64,
}

impl Cursor {
    pub fn open(folder: &Folder, name: &str) -> io::Result<Cursor> {
        let mut input = BufReader::new(folder.read(name)?);
        let mut magic = [0; 8];
        input.read_exact(&mut magic)?;
        let summary: Option<Summary> = match &magic {
            OPEN => None,
            FINISHED => Some(frame::read_value(&mut (&mut input).take(4096))?),
            _ => return Err(invalid("the file is not a piece of a known version")),
        };
        if summary
            .as_ref()
            .is_some_and(|summary| summary.gaps.len() > GAPS_MAX)
        {
            return Err(invalid("a piece has too many gaps"));
        }
        Ok(Cursor {
            input,
            summary,
            offset: OPEN.len() as u64,
            items_bytes: 0,
        })
    }

    /// Call this once before [`Cursor::read_items`]. None: the piece is open.
    pub fn read_index(&mut self) -> io::Result<Option<Vec<u8>>> {
        self.summary
            .is_some()
            .then(|| frame::read(&mut self.input))
            .transpose()
    }

    /// Returns the items of the next frame, or None at the end.
    pub fn read_items(&mut self) -> io::Result<Option<Vec<u8>>> {
        if self.input.fill_buf()?.is_empty() {
            return match &self.summary {
                Some(summary) if summary.items_bytes != self.items_bytes => {
                    Err(invalid("a piece is incomplete"))
                }
                _ => Ok(None),
            };
        }
        let mut items = frame::read(&mut self.input)?;
        self.offset += frame::HEAD_BYTES + items.len() as u64;
        if self.summary.is_some() {
            let deflated = std::mem::take(&mut items);
            DeflateDecoder::new(&deflated[..])
                .take(frame::CONTENT_BYTES_MAX)
                .read_to_end(&mut items)?;
        }
        self.items_bytes += items.len() as u64;
        if self.items_bytes.max(self.offset) > BYTES_MAX {
            return Err(invalid("a piece is too large"));
        }
        Ok(Some(items))
    }
}

/// The part of an open piece before any damage.
pub(crate) struct Intact {
    pub extent: Extent,
    items_bytes: u64,
    index: BTreeSet<filter::Key>,
}

impl Intact {
    /// None: the file is not an open piece with an event.
    pub fn scan(folder: &Folder, name: Name) -> Option<Intact> {
        let mut cursor = Cursor::open(folder, &name.to_string())
            .ok()
            .filter(|cursor| cursor.summary.is_none())?;
        let mut extent = Extent {
            name,
            from_ms: i64::MAX,
            to_ms: i64::MIN,
            size_bytes: 0,
        };
        let (mut decoder, mut index, mut items_bytes) = (Decoder::default(), BTreeSet::new(), 0);
        while let Ok(Some(items)) = cursor.read_items() {
            let decoded = decoder.decode(&items, &mut |event| {
                extent.from_ms = extent.from_ms.min(event.time_ms);
                extent.to_ms = extent.to_ms.max(event.time_ms);
                index.extend(filter::keys(event));
                ControlFlow::Continue(())
            });
            if decoded.is_err() {
                break;
            }
            (extent.size_bytes, items_bytes) = (cursor.offset, cursor.items_bytes);
        }
        (items_bytes > 0 && !index.is_empty()).then_some(Intact {
            extent,
            items_bytes,
            index,
        })
    }

    /// Replaces the open piece by a finished one, and returns that with its SHA-256.
    pub fn finish(&self, folder: &Folder, gaps: Vec<Gap>) -> io::Result<(Extent, [u8; 32])> {
        folder.remove(TEMPORARY)?;
        let finished = self.compress(folder, gaps);
        match finished {
            Ok(_) => folder.rename(TEMPORARY, &self.extent.name.to_string())?,
            Err(_) => folder.remove(TEMPORARY)?,
        }
        finished
    }

    fn compress(&self, folder: &Folder, gaps: Vec<Gap>) -> io::Result<(Extent, [u8; 32])> {
        let Extent {
            name, from_ms, to_ms, ..
        } = self.extent;
        let (mut file, mut hash, mut size_bytes) = (folder.write(TEMPORARY)?, Sha256::new(), 0);
        let mut write = |bytes: &[u8]| {
            hash.update(bytes);
            size_bytes += bytes.len() as u64;
            file.write_all(bytes)
        };
        write(FINISHED)?;
        write(&frame::wrap_value(&Summary {
            from_ms,
            to_ms,
            items_bytes: self.items_bytes,
            gaps,
        }))?;
        write(&frame::wrap(&Vec::from_iter(
            self.index.iter().flatten().copied(),
        )))?;

        let (mut cursor, mut block) = (Cursor::open(folder, &name.to_string())?, Vec::new());
        while cursor.items_bytes < self.items_bytes {
            block.extend(
                cursor
                    .read_items()?
                    .ok_or_else(|| invalid("an open piece has shrunk"))?,
            );
            if block.len() >= BLOCK_BYTES || cursor.items_bytes >= self.items_bytes {
                let mut deflated = Vec::new();
                DeflateEncoder::new(&block[..], Compression::new(4)).read_to_end(&mut deflated)?;
                write(&frame::wrap(&deflated))?;
                block.clear();
            }
        }
        file.sync_all()?;
        Ok((
            Extent {
                size_bytes,
                ..self.extent
            },
            hash.finalize().into(),
        ))
    }
}
