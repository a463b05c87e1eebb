//! The unit of all files: a length, the CRC-32C of the content, and the content. Both numbers are little-endian `u32`.

use std::io::{self, ErrorKind, Read};

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) const HEAD_BYTES: u64 = 8;
pub(crate) const CONTENT_BYTES_MAX: u64 = 16 << 20;

/// Puts a frame around content, which must not be empty.
pub(crate) fn wrap(content: &[u8]) -> Vec<u8> {
    let (length, checksum) = (content.len() as u32, crc32c::crc32c(content));
    [&length.to_le_bytes(), &checksum.to_le_bytes(), content].concat()
}

pub(crate) fn wrap_value(value: &impl Serialize) -> Vec<u8> {
    wrap(&postcard::to_allocvec(value).expect("plain data can be encoded"))
}

/// Returns the content of the next frame.
pub(crate) fn read(input: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut head = [[0; 4]; 2];
    input.read_exact(head.as_flattened_mut())?;
    let [length, checksum] = head.map(u32::from_le_bytes);
    // A power cut can leave zeros, which would pass as empty frames.
    if !(1..=CONTENT_BYTES_MAX).contains(&length.into()) {
        return Err(invalid("a frame has an invalid length"));
    }
    let mut content = vec![0; length as usize];
    input.read_exact(&mut content)?;
    if crc32c::crc32c(&content) != checksum {
        return Err(invalid("a frame has a wrong checksum"));
    }
    Ok(content)
}

pub(crate) fn read_value<T: DeserializeOwned>(input: &mut impl Read) -> io::Result<T> {
    postcard::from_bytes(&read(input)?).map_err(invalid)
}

pub(crate) fn invalid(reason: impl ToString) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason.to_string())
}
