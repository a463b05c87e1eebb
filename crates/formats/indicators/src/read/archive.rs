//! Unpacks gzip and ZIP in memory.

use std::io::{Cursor, Read};

use flate2::bufread::MultiGzDecoder;
use zip::result::ZipError;
use zip::{CompressionMethod, ZipArchive};

use super::Part;
use crate::collector::Collector;
use crate::{ReadError, UNPACKED_BYTES_MAX};

/// The bytes that may still be unpacked from a file.
pub(super) struct Budget(usize);

impl Budget {
    pub(super) fn new() -> Budget {
        Budget(UNPACKED_BYTES_MAX)
    }

    pub(super) fn spend(&mut self, bytes: usize) -> Result<(), ReadError> {
        self.0 = self.0.checked_sub(bytes).ok_or(ReadError::UnpacksTooLarge)?;
        Ok(())
    }

    fn read(&mut self, reader: impl Read) -> Result<Vec<u8>, ReadError> {
        let mut content = Vec::new();
        let result = reader.take(self.0 as u64 + 1).read_to_end(&mut content);
        self.spend(content.len())?;
        result.map_err(|error| damaged(&error))?;
        Ok(content)
    }
}

pub(super) fn gunzip(content: &[u8], budget: &mut Budget) -> Result<Vec<u8>, ReadError> {
    budget.read(MultiGzDecoder::new(content))
}

/// The files that the central directory lists. The sizes that it states are not trusted.
pub(super) fn unzip(
    zip: &[u8],
    budget: &mut Budget,
    out: &mut Collector<'_>,
) -> Result<Vec<Part>, ReadError> {
    let mut archive = ZipArchive::new(Cursor::new(zip)).map_err(|error| damaged(&error))?;
    // In an archive that is cut off, the directory of an inner archive may be the last one.
    if archive.offset() > 0 {
        return Err(damaged(&"it is cut off, or joined to another"));
    }
    let directory = zip
        .get(archive.central_directory_start() as usize..)
        .unwrap_or_default();
    let entries = directory
        .windows(4)
        .filter(|bytes| bytes == b"PK\x01\x02")
        .count();
    if archive.has_duplicate_names() {
        let reason = "only the last file of each name is read; unpack the archive";
        out.mark_unread(&"", "files with the same name", reason);
    } else if entries > archive.len() {
        return Err(damaged(&"it has more files than it says"));
    }
    let count = archive.len();
    let read = |index| {
        let method = archive
            .by_index_raw(index)
            .map_err(|error| damaged(&error))?
            .compression();
        if ![CompressionMethod::STORE, CompressionMethod::DEFLATE].contains(&method) {
            return Err(ReadError::Format(
                "a ZIP archive with an unsupported compression",
                "unpack it",
            ));
        }
        let file = archive.by_index(index).map_err(|error| match error {
            ZipError::UnsupportedArchive(ZipError::PASSWORD_REQUIRED) => {
                ReadError::Format("a ZIP archive with a password", "unpack it")
            }
            error => damaged(&error),
        })?;
        let name = String::from_utf8_lossy(file.name_raw()).into_owned();
        Ok((name, budget.read(file)?))
    };
    (0..count).map(read).collect()
}

fn damaged(cause: &dyn ToString) -> ReadError {
    ReadError::Damaged("archive", cause.to_string())
}
