//! Unpacks gzip and ZIP in memory.

use std::borrow::Cow;
use std::io::Read;

use flate2::Crc;
use flate2::bufread::{DeflateDecoder, MultiGzDecoder};

use super::Part;
use crate::{ReadError, UNPACKED_BYTES_MAX};

const DAMAGED: ReadError = ReadError::Format(
    "a damaged ZIP archive or Office file",
    "unpack it, or save it as CSV",
);
const STORED: usize = 0;
const DEFLATED: usize = 8;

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
        result.map_err(|error| ReadError::Unpack(error.to_string()))?;
        Ok(content)
    }
}

pub(super) fn gunzip(content: &[u8], budget: &mut Budget) -> Result<Vec<u8>, ReadError> {
    budget.read(MultiGzDecoder::new(content))
}

/// The files that the central directory lists. The offsets of its fields are those of PKWARE's APPNOTE.
pub(super) fn unzip(zip: &[u8], budget: &mut Budget) -> Result<Vec<Part>, ReadError> {
    let bytes = |at: usize, length: usize| zip.get(at..).and_then(|rest| rest.get(..length)).ok_or(DAMAGED);
    let number = |at, length| {
        bytes(at, length).map(|bytes| bytes.iter().rfold(0, |sum, byte| sum << 8 | usize::from(*byte)))
    };
    let end = zip
        .windows(4)
        .rposition(|magic| magic == b"PK\x05\x06")
        .ok_or(DAMAGED)?;
    let mut entry = number(end + 16, 4)?;
    let mut files = Vec::new();
    while bytes(entry, 4)? == b"PK\x01\x02" {
        let (is_encrypted, method) = (number(entry + 8, 2)? & 1 == 1, number(entry + 10, 2)?);
        let (checksum, packed_bytes) = (number(entry + 16, 4)?, number(entry + 20, 4)?);
        let name = bytes(entry + 46, number(entry + 28, 2)?)?;
        let header = number(entry + 42, 4)?;
        let packed = bytes(
            header + 30 + number(header + 26, 2)? + number(header + 28, 2)?,
            packed_bytes,
        )?;
        let content = match method {
            _ if is_encrypted => return Err(ReadError::Format("a ZIP archive with a password", "unpack it")),
            STORED => budget.read(packed)?,
            DEFLATED => budget.read(DeflateDecoder::new(packed))?,
            _ => {
                return Err(ReadError::Format(
                    "a ZIP archive with a rare compression",
                    "unpack it",
                ));
            }
        };
        let mut crc = Crc::new();
        crc.update(&content);
        if crc.sum() as usize != checksum {
            return Err(DAMAGED);
        }
        files.push((String::from_utf8_lossy(name).into_owned(), content));
        entry += 46 + name.len() + number(entry + 30, 2)? + number(entry + 32, 2)?;
    }
    if files.len() < number(end + 10, 2)? {
        return Err(DAMAGED);
    }
    Ok(files)
}

/// The text of a file of an archive. Empty if there is no such file.
pub(super) fn text_of<'a>(files: &'a [Part], wanted: &str) -> Cow<'a, str> {
    let file = files.iter().find(|(name, _)| name == wanted);
    file.map(|(_, content)| values::text::decode_lossy(content))
        .unwrap_or_default()
}
