//! One open file of a log, plain or compressed.

use std::fs::File;
use std::io::{self, BufReader, Read, Seek};

use host::formats::packed::unpack;
use host::metadata::{links, modified_ns};
use os::FileExt;

/// The bytes at a file's beginning that can identify it.
pub(super) const START_BYTES: usize = 4 << 10;

pub(super) struct LogFile {
    /// Decompression failed. The file then counts as ending there, so that it cannot hold back newer files.
    pub is_damaged: bool,
    file: File,
    is_compressed: bool,
    window: Option<Window>,
    /// The beginning of a compressed file. Reading it again would rewind the decoder.
    start: Option<Vec<u8>>,
}

/// The last decompressed range of a file. Reading on from there does not start over.
struct Window {
    decoder: Box<dyn Read + Send>,
    start: u64,
    bytes: Vec<u8>,
}

impl LogFile {
    pub fn new(file: File, is_compressed: bool) -> LogFile {
        LogFile {
            is_damaged: false,
            file,
            is_compressed,
            window: None,
            start: None,
        }
    }

    pub fn size_bytes(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    pub fn is_deleted(&self) -> io::Result<bool> {
        Ok(links(&self.file.metadata()?) == 0)
    }

    pub fn modified_ns(&self) -> io::Result<i64> {
        Ok(modified_ns(&self.file.metadata()?))
    }

    /// The first [`START_BYTES`], or fewer.
    pub fn start(&mut self) -> io::Result<Vec<u8>> {
        if let Some(start) = &self.start {
            return Ok(start.clone());
        }
        let start = self.read(0, START_BYTES)?;
        self.start = self.is_compressed.then(|| start.clone());
        Ok(start)
    }

    /// Whether `other` begins with the whole of this plain file, judging by its two ends.
    pub fn is_prefix_of(&mut self, other: &mut LogFile) -> io::Result<bool> {
        for offset in [0, self.size_bytes()?.saturating_sub(START_BYTES as u64)] {
            let own = self.read(offset, START_BYTES)?;
            if other.read(offset, own.len())? != own {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Reads `length` bytes, or fewer at the end.
    pub fn read(&mut self, offset: u64, length: usize) -> io::Result<Vec<u8>> {
        if self.is_compressed {
            return self.decompress(offset, length);
        }
        let mut bytes = vec![0; self.size_bytes()?.saturating_sub(offset).min(length as u64) as usize];
        let read = self.file.read_at(&mut bytes, offset)?;
        bytes.truncate(read);
        Ok(bytes)
    }

    fn decompress(&mut self, offset: u64, length: usize) -> io::Result<Vec<u8>> {
        let mut window = match self.window.take().filter(|window| window.start <= offset) {
            Some(window) => window,
            None => {
                self.file.rewind()?;
                let decoder = match unpack(BufReader::new(self.file.try_clone()?)) {
                    Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                        self.is_damaged = true;
                        return Ok(Vec::new());
                    }
                    decoder => decoder?,
                };
                Window {
                    decoder,
                    start: 0,
                    bytes: Vec::new(),
                }
            }
        };
        let ahead = offset - window.start;
        let buffered = ahead.min(window.bytes.len() as u64);
        window.bytes.drain(..buffered as usize);
        window.start = offset;
        let missing = length.saturating_sub(window.bytes.len()) as u64;
        let decoder = &mut window.decoder;
        let skipped = io::copy(&mut decoder.take(ahead - buffered), &mut io::sink());
        match skipped.and_then(|_| decoder.take(missing).read_to_end(&mut window.bytes)) {
            Err(error) if error.raw_os_error().is_some() => return Err(error),
            read => self.is_damaged |= read.is_err(),
        }
        let bytes = window.bytes[..length.min(window.bytes.len())].to_vec();
        self.window = Some(window);
        Ok(bytes)
    }
}
