//! The pieces of all formats: variable-length numbers, byte strings, and compression with a checksum.

use crate::Error;

/// No part is larger when it is unpacked. This limits what a wrong length can allocate.
const UNPACKED_BYTES_MAX: u64 = 128 << 20;

/// Appends a number as LEB128.
pub(crate) fn put_number(to: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        to.push(number as u8 | 0x80);
        number >>= 7;
    }
    to.push(number as u8);
}

pub(crate) fn put_bytes(to: &mut Vec<u8>, bytes: &[u8]) {
    put_number(to, bytes.len() as u64);
    to.extend_from_slice(bytes);
}

/// Appends `length | LZ4 block | CRC-32C of both`.
pub(crate) fn put_packed(to: &mut Vec<u8>, plain: &[u8]) {
    let start = to.len();
    put_number(to, plain.len() as u64);
    to.extend_from_slice(&lz4_flex::compress(plain));
    let checksum = crc32c::crc32c(&to[start..]);
    to.extend_from_slice(&checksum.to_le_bytes());
}

/// Reverses [`put_packed`].
pub(crate) fn unpack(packed: &[u8]) -> Result<Vec<u8>, Error> {
    let (body, checksum) = packed.split_last_chunk().ok_or(Error::Damaged)?;
    let mut reader = Reader(body);
    let length = reader.number()?;
    if crc32c::crc32c(body) != u32::from_le_bytes(*checksum) || length > UNPACKED_BYTES_MAX {
        return Err(Error::Damaged);
    }
    lz4_flex::decompress(reader.0, length as usize).map_err(|_| Error::Damaged)
}

/// The bytes that are not read yet.
pub(crate) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    #[inline]
    pub fn number(&mut self) -> Result<u64, Error> {
        let mut number = 0;
        for (at, byte) in self.0.iter().take(10).enumerate() {
            number |= u64::from(byte & 0x7f) << (7 * at);
            if *byte < 0x80 {
                self.0 = &self.0[at + 1..];
                return Ok(number);
            }
        }
        Err(Error::Damaged)
    }

    #[inline]
    pub fn bytes(&mut self) -> Result<&'a [u8], Error> {
        let length = self.number()? as usize;
        self.0.split_off(..length).ok_or(Error::Damaged)
    }

    pub fn text(&mut self) -> Result<&'a str, Error> {
        str::from_utf8(self.bytes()?).map_err(|_| Error::Damaged)
    }

    /// Reads items up to the end.
    pub fn all<T>(mut self, mut item: impl FnMut(&mut Self) -> Result<T, Error>) -> Result<Vec<T>, Error> {
        let mut items = Vec::new();
        while !self.0.is_empty() {
            items.push(item(&mut self)?);
        }
        Ok(items)
    }
}
