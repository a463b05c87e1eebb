//! Unpacks gzip, xz and zstd, which are told by their first bytes.

use std::io::{self, BufRead, Read};

use flate2::bufread::MultiGzDecoder;
use lzma_rust2::XzReader;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

/// The most memory for xz. `xz -9` needs 65 MiB.
const XZ_KIB_MAX: u32 = 80 << 10;
const EMPTY_ZSTD_FRAME: &[u8] = b"\x28\xb5\x2f\xfd\x20\0\x01\0\0";

/// How bytes are packed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Packing {
    Gzip,
    Xz,
    Zstd,
    /// bzip2, lz4 or zip, which are not unpacked.
    Other,
}

impl Packing {
    /// None: bytes that begin like this are not packed.
    pub fn of(start: &[u8]) -> Option<Packing> {
        match start {
            [0x1f, 0x8b, ..] => Some(Packing::Gzip),
            [0xfd, b'7', b'z', b'X', b'Z', ..] => Some(Packing::Xz),
            // pzstd begins with a skippable frame.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Some(Packing::Zstd),
            [b'B', b'Z', b'h', ..] | [0x04, 0x22, 0x4d, 0x18, ..] | [b'P', b'K', 3, 4, ..] => {
                Some(Packing::Other)
            }
            _ => None,
        }
    }
}

/// The content of all streams that follow each other in `packed`. The caller limits how much of it is read.
///
/// # Errors
/// A read failed, or `Unsupported`: the bytes are not packed in one of the three ways.
pub fn unpack<'a>(mut packed: impl BufRead + Send + 'a) -> io::Result<Box<dyn Read + Send + 'a>> {
    Ok(match Packing::of(packed.fill_buf()?) {
        Some(Packing::Gzip) => Box::new(MultiGzDecoder::new(packed)),
        Some(Packing::Xz) => Box::new(XzReader::new_mem_limit(packed, true, XZ_KIB_MAX)),
        Some(Packing::Zstd) => {
            // The decoder limits its memory only from its second frame on.
            let mut frame = FrameDecoder::new();
            frame
                .decode_all(EMPTY_ZSTD_FRAME, &mut [])
                .expect("a valid frame");
            Box::new(Zstd { packed, frame })
        }
        Some(Packing::Other) | None => return Err(io::ErrorKind::Unsupported.into()),
    })
}

/// ruzstd's own reader ends after the first frame.
struct Zstd<R> {
    packed: R,
    frame: FrameDecoder,
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if !self.frame.is_finished() {
                let decoded = self
                    .frame
                    .decode_blocks(&mut self.packed, BlockDecodingStrategy::UptoBlocks(1));
                decoded.map_err(io::Error::other)?;
                continue;
            }
            if self.packed.fill_buf()?.is_empty() {
                return Ok(0);
            }
            match self.frame.reset(&mut self.packed) {
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    if io::copy(&mut (&mut self.packed).take(length.into()), &mut io::sink())?
                        < u64::from(length)
                    {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                }
                begun => begun.map_err(io::Error::other)?,
            }
        }
        self.frame.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unpack_reads_every_stream_and_fails_at_a_cut() {
        // `echo line`, through gzip, xz, zstd and pzstd.
        for stream in [
            "1f8b0800000000000003cbc9cc4be502000e45d86605000000",
            "fd377a585a000004e6d6b4460200210116000000742fe5a30100046c696e650a00000000cfea6cfe\
             aeb31e8c00011d05b82d80af1fb6f37d010000000004595a",
            "28b52ffd04582900006c696e650ac9d5a782",
            "502a4d18040000001200000028b52ffd04582900006c696e650ac9d5a782",
        ] {
            let packed = hex::decode(stream).unwrap().repeat(2);
            let read = |bytes| unpack(bytes).and_then(io::read_to_string);
            assert_eq!(read(&packed[..]).unwrap(), "line\nline\n");
            read(&packed[..packed.len() - 6]).unwrap_err();
        }
    }
}
