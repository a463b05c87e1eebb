//! A ZIP archive of one file with the password `infected`, as analysts and sandboxes exchange malware.
//!
//! ZIP's traditional cipher keeps no secret. It keeps a double click and a virus scanner away from the file, and every
//! archive program reads it.

use std::io::{self, Write};
use std::sync::mpsc::{Receiver, Sender, channel};

use zip::unstable::write::FileOptionsExt;
use zip::write::{SimpleFileOptions, StreamWriter};
use zip::{CompressionMethod, ZipWriter};

use super::{Error, Result};

/// The password of every such archive.
pub const PASSWORD: &str = "infected";
/// Sizes have 32 bits without ZIP64, which some archive programs do not read.
const ZIP_BYTES_MAX: usize = 4_000_000_000;

/// Returns the archive piece by piece. A `ZipWriter` completes its archive when it is dropped, so it must not hold the
/// destination: a broken download would look whole.
pub struct Zip {
    writer: ZipWriter<StreamWriter<Pieces>>,
    pieces: Receiver<Vec<u8>>,
    size_bytes: usize,
}

impl Zip {
    /// An archive for a file of this name.
    pub fn begin(name: &str) -> Result<Zip> {
        let options = SimpleFileOptions::DEFAULT
            .compression_method(CompressionMethod::Stored)
            .unix_permissions(0o600)
            .with_deprecated_encryption(PASSWORD.as_bytes())
            .map_err(failed)?;
        let (sender, pieces) = channel();
        let mut writer = ZipWriter::new_stream(Pieces(sender));
        writer.start_file(name, options).map_err(failed)?;
        Ok(Zip {
            writer,
            pieces,
            size_bytes: 0,
        })
    }

    /// The archive's bytes up to the end of this piece of the file.
    pub fn add(&mut self, data: &[u8]) -> Result<Vec<u8>> {
        self.size_bytes += data.len();
        if self.size_bytes > ZIP_BYTES_MAX {
            let what = format!("an archive holds at most {ZIP_BYTES_MAX} bytes");
            let hint = "end the quarantine with `artifact.release`, and leave out --zip";
            return Err(crate::invalid(what, hint).into());
        }
        self.writer.write_all(data).map_err(failed)?;
        Ok(Vec::from_iter(self.pieces.try_iter()).concat())
    }

    /// The archive's last bytes.
    pub fn end(self) -> Result<Vec<u8>> {
        self.writer.finish().map_err(failed)?;
        Ok(Vec::from_iter(self.pieces.try_iter()).concat())
    }
}

struct Pieces(Sender<Vec<u8>>);

impl Write for Pieces {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        self.0.send(data.to_vec()).map_err(io::Error::other)?;
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::Failed(format!("cannot write the archive: {error}"))
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, read_to_string};

    use super::{PASSWORD, Zip};

    #[test]
    fn archive_opens_only_with_its_password() {
        let mut zip = Zip::begin("sample").unwrap();
        let pieces = [zip.add(b"mal"), zip.add(b"ware"), zip.end()].map(Result::unwrap);
        let mut archive = zip::ZipArchive::new(Cursor::new(pieces.concat())).unwrap();
        assert!(archive.by_name("sample").is_err());
        let file = archive.by_name_decrypt("sample", PASSWORD.as_bytes()).unwrap();
        assert_eq!(read_to_string(file).unwrap(), "malware");
    }
}
