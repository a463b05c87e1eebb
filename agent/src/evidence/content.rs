//! The bytes of a file that become evidence.
//!
//! They are fixed when the file is opened. So a growing log ends at its size at that time, and a resumed upload
//! continues the same stream.
//!
//! A sparse file such as `lastlog` can seem to have hundreds of GiB and have a few KiB. It travels as a tar archive in
//! GNU's sparse format, from which `tar -xf` restores it with its holes.

use std::fs::{File, Metadata};
use std::io::{self, BufReader, Read, Write};
use std::ops::Range;

use host::files::extents;
use host::path::path_of;
use os::FileExt;
use tar::{EntryType, GnuExtSparseHeader, GnuSparseHeader, Header};

use super::CHUNK_BYTES;

/// Fewer bytes of holes are sent as zeros if they fit, so that the evidence has the hash of the file.
const HOLE_BYTES_MIN: u64 = 1 << 20;

/// The parts of a file that are sent.
#[derive(Debug)]
pub struct Content {
    length: u64,
    /// The ranges with data, in order. None: the file is sent as it is.
    extents: Option<Vec<Range<u64>>>,
}

impl Content {
    /// Finds the data in the first `length` bytes of a file. None: there is more data than `bytes_max`.
    pub fn measure(file: &File, length: u64, bytes_max: u64) -> Option<Content> {
        let extents = extents(file, length);
        let data_bytes = total_bytes(&extents);
        let is_archive = length - data_bytes >= HOLE_BYTES_MIN || length > bytes_max;
        (data_bytes <= bytes_max).then(|| Content {
            length,
            extents: is_archive.then_some(extents),
        })
    }

    /// Whether a tar archive is sent in place of the file.
    pub fn is_archive(&self) -> bool {
        self.extents.is_some()
    }

    /// Writes the evidence called `path`, which ends in `.tar` for an archive. Returns false if the file has shrunk.
    ///
    /// # Errors
    /// The file cannot be read, or `to` cannot be written.
    pub fn write(
        &self,
        file: &File,
        metadata: &Metadata,
        path: &[u8],
        to: &mut impl Write,
    ) -> io::Result<bool> {
        let Some(extents) = &self.extents else {
            let all = 0..self.length;
            let reader = ExtentReader::new(file, std::slice::from_ref(&all));
            return Ok(io::copy(&mut BufReader::with_capacity(CHUNK_BYTES, reader), to)? == self.length);
        };
        let path = path.strip_suffix(b".tar").unwrap_or(path);
        let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or(path);
        let (mut header, more_headers) = sparse_headers(metadata, extents, self.length);
        let mut reader = ExtentReader::new(file, extents);
        // The header states the size, so zeros replace what a shrinking file has lost.
        let data = reader.by_ref().chain(io::repeat(0)).take(total_bytes(extents));
        let entry = BufReader::with_capacity(CHUNK_BYTES, more_headers.as_slice().chain(data));
        let mut archive = tar::Builder::new(to);
        archive.append_data(&mut header, path_of(name), entry)?;
        archive.finish()?;
        Ok(reader.extents.is_empty())
    }
}

fn total_bytes(extents: &[Range<u64>]) -> u64 {
    extents.iter().map(|extent| extent.end - extent.start).sum()
}

/// The header of a sparse entry, and the blocks that continue its list of extents.
fn sparse_headers(metadata: &Metadata, extents: &[Range<u64>], length: u64) -> (Header, Vec<u8>) {
    // An empty extent marks the end of a file that ends with a hole.
    let end = extents
        .last()
        .is_none_or(|last| last.end < length)
        .then_some(length..length);
    let mut remaining = extents.iter().chain(&end).peekable();
    let mut fill = |slots: &mut [GnuSparseHeader]| {
        for (slot, extent) in slots.iter_mut().zip(&mut remaining) {
            slot.set_offset(extent.start);
            slot.set_length(extent.end - extent.start);
        }
        remaining.peek().is_some()
    };
    let mut header = Header::new_gnu();
    header.set_metadata(metadata);
    header.set_entry_type(EntryType::GNUSparse);
    header.set_size(total_bytes(extents));
    let gnu = header.as_gnu_mut().expect("it was made as a GNU header");
    gnu.set_real_size(length);
    let mut has_more = fill(&mut gnu.sparse);
    gnu.set_is_extended(has_more);
    let mut blocks = Vec::new();
    while has_more {
        let mut block = GnuExtSparseHeader::new();
        has_more = fill(block.sparse_mut());
        block.set_is_extended(has_more);
        blocks.extend_from_slice(block.as_bytes());
    }
    (header, blocks)
}

/// Reads extents one after another. It does not use the file's position, which all tries of an upload share.
struct ExtentReader<'a> {
    file: &'a File,
    /// The extents that are not read to their end.
    extents: &'a [Range<u64>],
    at: u64,
}

impl<'a> ExtentReader<'a> {
    fn new(file: &'a File, extents: &'a [Range<u64>]) -> Self {
        ExtentReader { file, extents, at: 0 }
    }
}

impl Read for ExtentReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some((extent, later)) = self.extents.split_first() else {
            return Ok(0);
        };
        self.at = self.at.max(extent.start);
        let wanted = (extent.end - self.at).min(buffer.len() as u64) as usize;
        let count = self.file.read_at(&mut buffer[..wanted], self.at)?;
        self.at += count as u64;
        if self.at == extent.end {
            self.extents = later;
        }
        Ok(count)
    }
}
