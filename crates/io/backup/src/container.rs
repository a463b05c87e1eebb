//! A stream of named parts with a checksum and a seal. Neither side seeks, or knows a size beforehand.
//!
//! ```text
//! "CORDONBK" | format, u32 | frame... | SHA-256 of all bytes before it | HMAC-SHA-256 of that checksum
//! frame: kind, one byte | length, u32 | bytes
//! ```
//! Numbers are big-endian. A part is a frame with its name, frames of data, and one that keeps or discards it: the
//! writer learns only at the end of a copy of evidence that it is damaged. The last frame says that no part follows.

use std::io::{self, Read, Write};

use aws_lc_rs::hmac;
use engine::id::Digest;
use sha2::{Digest as _, Sha256};

use crate::Error;

const MAGIC: &[u8; 8] = b"CORDONBK";
const FORMAT: u32 = 1;
pub(crate) const FRAME_BYTES_MAX: usize = 1 << 20;

const NAME: u8 = b'N';
const DATA: u8 = b'D';
const KEEP: u8 = b'K';
const DISCARD: u8 = b'X';
const END: u8 = b'E';

/// The key that seals backups. Only holders of the coordinators' CA have it, so whoever stores a backup cannot add an
/// admin to it.
#[derive(Clone)]
pub struct SealKey {
    key: hmac::Key,
    pub(crate) ca_sha256: Digest,
}

impl SealKey {
    /// Derives the key from the coordinators' CA in a folder.
    ///
    /// # Errors
    /// The CA cannot be read.
    pub fn load(folder: &std::path::Path) -> Result<SealKey, certs::init::InitError> {
        SealKey::of(&certs::IssuingCa::load(folder, certs::Role::Coordinator)?)
    }

    /// Derives the key from the coordinators' CA.
    ///
    /// # Errors
    /// The CA's certificate is not usable.
    pub fn of(ca: &certs::IssuingCa) -> Result<SealKey, certs::init::InitError> {
        Ok(SealKey {
            key: hmac::Key::new(hmac::HMAC_SHA256, &ca.derive_key("cordon backup seal")),
            ca_sha256: Digest(ca.roots()?.pin()),
        })
    }
}

/// The end of a container whose checksum is right.
pub(crate) struct Seal {
    pub checksum: Digest,
    tag: [u8; 32],
}

impl Seal {
    pub fn is_by(&self, key: &SealKey) -> bool {
        hmac::verify(&key.key, &self.checksum.0, &self.tag).is_ok()
    }
}

pub(crate) struct Writer<W> {
    output: W,
    hash: Sha256,
}

impl<W: Write> Writer<W> {
    pub fn new(output: W) -> io::Result<Writer<W>> {
        let hash = Sha256::new();
        let mut writer = Writer { output, hash };
        writer.put(MAGIC)?;
        writer.put(&FORMAT.to_be_bytes())?;
        Ok(writer)
    }

    pub fn part(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.begin(name)?;
        self.data(bytes)?;
        self.end(true)
    }

    pub fn begin(&mut self, name: &str) -> io::Result<()> {
        self.frame(NAME, name.as_bytes())
    }

    pub fn data(&mut self, bytes: &[u8]) -> io::Result<()> {
        bytes
            .chunks(FRAME_BYTES_MAX)
            .try_for_each(|piece| self.frame(DATA, piece))
    }

    pub fn end(&mut self, is_kept: bool) -> io::Result<()> {
        self.frame(if is_kept { KEEP } else { DISCARD }, &[])
    }

    pub fn seal(mut self, key: &SealKey) -> io::Result<()> {
        self.frame(END, &[])?;
        let checksum = self.hash.finalize();
        self.output.write_all(&checksum)?;
        self.output.write_all(hmac::sign(&key.key, &checksum).as_ref())?;
        self.output.flush()
    }

    fn frame(&mut self, kind: u8, bytes: &[u8]) -> io::Result<()> {
        self.put(&[kind])?;
        self.put(&(bytes.len() as u32).to_be_bytes())?;
        self.put(bytes)
    }

    fn put(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.hash.update(bytes);
        self.output.write_all(bytes)
    }
}

/// Nothing that it returns can be trusted before [`Reader::finish`] has succeeded.
pub(crate) struct Reader<R> {
    input: R,
    hash: Sha256,
    /// The bytes of the last frame.
    frame: Vec<u8>,
    has_ended: bool,
}

impl<R: Read> Reader<R> {
    pub fn new(mut input: R) -> Result<Reader<R>, Error> {
        let mut head = Vec::new();
        input
            .by_ref()
            .take(12)
            .read_to_end(&mut head)
            .map_err(Error::reading)?;
        if !MAGIC.starts_with(&head[..head.len().min(MAGIC.len())]) {
            return Err(Error::NotABackup);
        }
        let format = head.get(MAGIC.len()..).and_then(|bytes| bytes.try_into().ok());
        let format = u32::from_be_bytes(format.ok_or(Error::Cut)?);
        if format != FORMAT {
            return Err(Error::Newer(format!(
                "it has format {format}, unless it is damaged"
            )));
        }
        Ok(Reader {
            input,
            hash: Sha256::new_with_prefix(head),
            frame: Vec::new(),
            has_ended: false,
        })
    }

    /// The name of the next part, if there is one.
    pub fn next_part(&mut self) -> Result<Option<String>, Error> {
        match self.next_frame()? {
            NAME => Ok(Some(String::from_utf8_lossy(&self.frame).into_owned())),
            END => Ok(None),
            _ => Err(Error::damaged("a part has no name")),
        }
    }

    /// Hands the part's data to `take`, piece by piece. Returns whether the writer kept the part.
    pub fn data(&mut self, mut take: impl FnMut(&[u8]) -> Result<(), Error>) -> Result<bool, Error> {
        loop {
            match self.next_frame()? {
                DATA => take(&self.frame)?,
                KEEP => return Ok(true),
                DISCARD => return Ok(false),
                _ => return Err(Error::damaged("a part has no end")),
            }
        }
    }

    /// The part's data, in memory.
    pub fn bytes(&mut self) -> Result<Vec<u8>, Error> {
        let mut bytes = Vec::new();
        let is_kept = self.data(|piece| {
            bytes.extend_from_slice(piece);
            Ok(())
        })?;
        is_kept
            .then_some(bytes)
            .ok_or_else(|| Error::damaged("a part is discarded"))
    }

    /// Skips what is left, and compares the checksum.
    pub fn finish(mut self) -> Result<Seal, Error> {
        while !self.has_ended {
            self.next_frame()?;
        }
        let (mut checksum, mut tag) = ([0; 32], [0; 32]);
        self.input.read_exact(&mut checksum).map_err(Error::reading)?;
        self.input.read_exact(&mut tag).map_err(Error::reading)?;
        if self.hash.finalize()[..] != checksum {
            return Err(Error::damaged("its checksum is wrong"));
        }
        if self.input.read(&mut [0]).map_err(Error::reading)? != 0 {
            return Err(Error::damaged("bytes follow its end"));
        }
        let checksum = Digest(checksum);
        Ok(Seal { checksum, tag })
    }

    fn next_frame(&mut self) -> Result<u8, Error> {
        let mut head = [0; 5];
        self.input.read_exact(&mut head).map_err(Error::reading)?;
        let [kind, length @ ..] = head;
        let length = u32::from_be_bytes(length) as usize;
        if length > FRAME_BYTES_MAX || ![NAME, DATA, KEEP, DISCARD, END].contains(&kind) {
            return Err(Error::damaged("a frame is not valid"));
        }
        self.frame.resize(length, 0);
        self.input.read_exact(&mut self.frame).map_err(Error::reading)?;
        self.hash.update(head);
        self.hash.update(&self.frame);
        self.has_ended = kind == END;
        Ok(kind)
    }
}
