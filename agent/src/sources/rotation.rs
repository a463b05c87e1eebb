//! The files of a rotated log: `auth.log`, `auth.log.1`, `auth.log-20260131.gz`.

use std::fs::File;
use std::io::{self, Read, Seek};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;
use host::confined::Fence;

/// Only this many of the newest rotated files are considered.
const ROTATED_FILES_MAX: usize = 64;

/// One file of a log, plain or compressed.
pub(super) struct LogFile {
    pub inode: u64,
    /// Decompression failed. The file then counts as ending there, so that it cannot hold back newer files.
    pub is_damaged: bool,
    file: File,
    is_compressed: bool,
    window: Option<Window>,
}

/// The last decompressed range of a file. Reading on from there does not start over.
struct Window {
    decoder: MultiGzDecoder<File>,
    start: u64,
    bytes: Vec<u8>,
}

impl LogFile {
    /// None: there is no such file.
    pub fn open(fence: &Fence, path: &Path) -> io::Result<Option<LogFile>> {
        let file = match fence.open_file(path) {
            Ok(opened) => opened.file,
            Err("not_found") => return Ok(None),
            Err("symlink") => {
                return Err(io::Error::other(
                    "the path has a symbolic link; name the real file",
                ));
            }
            Err("outside_policy") => {
                return Err(io::Error::other("it is outside `policy.roots` in agent.toml"));
            }
            Err(code) => return Err(io::Error::other(code.replace('_', " "))),
        };
        Ok(Some(LogFile {
            inode: file.metadata()?.ino(),
            is_damaged: false,
            file,
            is_compressed: path.extension().is_some_and(|extension| extension == "gz"),
            window: None,
        }))
    }

    pub fn size_bytes(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    pub(crate) fn modified_ns(&self) -> io::Result<i64> {
        Ok(modified_ns(&self.file.metadata()?))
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
                Window {
                    decoder: MultiGzDecoder::new(self.file.try_clone()?),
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

/// A rotated file beside the log.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rotated {
    pub modified_ns: i64,
    pub path: PathBuf,
    pub inode: u64,
    /// False for compression other than gzip.
    pub is_readable: bool,
}

/// The rotated files that are not empty, the oldest first.
///
/// The policy names only the log itself, so nothing but a number or a date may follow its name.
pub(super) fn rotated_files(log: &Path) -> io::Result<Vec<Rotated>> {
    let (Some(folder), Some(name)) = (log.parent(), log.file_name().and_then(|name| name.to_str())) else {
        return Ok(Vec::new());
    };
    let mut files = Vec::new();
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(files),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        let Some(suffix) = path.file_name().and_then(|own| own.to_str()?.strip_prefix(name)) else {
            continue;
        };
        let (number, compression) = suffix
            .rsplit_once('.')
            .filter(|(_, extension)| ["gz", "xz", "zst", "bz2"].contains(extension))
            .unwrap_or((suffix, ""));
        let is_rotated = number.starts_with(['.', '-', '_'])
            && number.chars().all(|c| c.is_ascii_digit() || ".-_".contains(c));
        // A compressed file is incomplete while its original exists.
        if !is_rotated || (!compression.is_empty() && path.with_extension("").exists()) {
            continue;
        }
        let is_readable = matches!(compression, "" | "gz");
        let metadata = path.symlink_metadata()?;
        if metadata.is_file() && metadata.len() > 0 {
            files.push(Rotated {
                modified_ns: modified_ns(&metadata),
                path,
                inode: metadata.ino(),
                is_readable,
            });
        }
    }
    files.sort();
    Ok(files.split_off(files.len().saturating_sub(ROTATED_FILES_MAX)))
}

impl Rotated {
    /// Fails if the file was renamed or written since it was listed, because the order may then be another.
    pub fn open(&self, fence: &Fence) -> io::Result<LogFile> {
        match LogFile::open(fence, &self.path)? {
            Some(file) if file.modified_ns()? == self.modified_ns => Ok(file),
            _ => Err(io::Error::other("it is being rotated")),
        }
    }
}

fn modified_ns(metadata: &std::fs::Metadata) -> i64 {
    metadata
        .mtime()
        .saturating_mul(1_000_000_000)
        .saturating_add(metadata.mtime_nsec())
}
