//! Encryption with a passphrase, in the format of age, version 1 (<https://c2sp.org/age>). The `age` command reads and
//! writes the same files.
//!
//! ```text
//! age-encryption.org/v1
//! -> scrypt SALT LOG_N
//! WRAPPED_FILE_KEY
//! --- HEADER_MAC
//! nonce, 16 bytes | chunks of 64 KiB, each sealed with ChaCha20-Poly1305
//! ```

use std::io::{self, BufRead, Read, Write};
use std::path::Path;

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::{hkdf, hmac};
use base64::prelude::{BASE64_STANDARD_NO_PAD as BASE64, Engine as _};
use zeroize::Zeroizing;

use crate::Error;

/// The first line of an encrypted file.
pub(crate) const INTRO: &str = "age-encryption.org/v1\n";
const SALT_LABEL: &[u8] = b"age-encryption.org/v1/scrypt";
/// scrypt's cost for new files, as age chooses it: 256 MiB and about a second.
const LOG_N: u8 = if cfg!(test) { 4 } else { 18 };
/// A file that asks for more than 1 GiB is refused.
const LOG_N_MAX: u8 = 20;
const CHUNK_BYTES: usize = 64 << 10;
const TAG_BYTES: usize = 16;
const LINE_BYTES_MAX: u64 = 128;
const PASSPHRASE_BYTES_MAX: usize = 1_024;

/// A passphrase. It is never empty, and is wiped when dropped.
pub struct Passphrase(Zeroizing<String>);

impl Passphrase {
    /// Reads the first line of a file.
    ///
    /// # Errors
    /// The file cannot be read, or that line is empty, too long or not UTF-8.
    pub fn read(path: &Path) -> Result<Passphrase, Error> {
        let mut bytes = Zeroizing::new(Vec::with_capacity(2 * PASSPHRASE_BYTES_MAX));
        let file = std::fs::File::open(path).map_err(Error::file("open", path))?;
        file.take(2 * PASSPHRASE_BYTES_MAX as u64)
            .read_to_end(&mut bytes)
            .map_err(Error::file("read", path))?;
        let line = bytes
            .split(|byte| b"\r\n".contains(byte))
            .next()
            .unwrap_or_default();
        let text = str::from_utf8(line).ok().map(values::text::skip_bom);
        let text = text.filter(|text| (1..=PASSPHRASE_BYTES_MAX).contains(&text.len()));
        let text = text.ok_or_else(|| Error::Passphrase(path.to_owned()))?;
        Ok(Passphrase(Zeroizing::new(text.to_owned())))
    }

    fn wrapping_key(&self, salt: &[u8], log_n: u8) -> LessSafeKey {
        let cost = scrypt::Params::new(log_n, 8, 1).expect("the cost is within its limit");
        let mut key = Zeroizing::new([0; 32]);
        scrypt::scrypt(self.0.as_bytes(), &[SALT_LABEL, salt].concat(), &cost, &mut *key)
            .expect("scrypt gives 32 bytes");
        cipher(&key)
    }
}

/// Encrypts what is written to it. The output is valid only after [`Encryptor::finish`].
pub(crate) struct Encryptor<W> {
    output: W,
    key: LessSafeKey,
    chunks: u64,
    chunk: Vec<u8>,
}

impl<W: Write> Encryptor<W> {
    pub fn new(mut output: W, passphrase: &Passphrase) -> io::Result<Encryptor<W>> {
        let (file_key, salt, nonce) = (random()?, random()?, random()?);
        let mut wrapped = file_key.to_vec();
        passphrase
            .wrapping_key(&*salt, LOG_N)
            .seal_in_place_append_tag(nonce_of(0, false), Aad::empty(), &mut wrapped)
            .map_err(io::Error::other)?;
        let (salt, wrapped) = (BASE64.encode(*salt), BASE64.encode(wrapped));
        let header = format!("{INTRO}-> scrypt {salt} {LOG_N}\n{wrapped}\n---");
        let mac = hmac::sign(&header_key(&*file_key), header.as_bytes());
        writeln!(output, "{header} {}", BASE64.encode(mac))?;
        output.write_all(&*nonce)?;
        Ok(Encryptor {
            output,
            key: cipher(&derive(&*file_key, &*nonce, b"payload")),
            chunks: 0,
            chunk: Vec::with_capacity(CHUNK_BYTES + TAG_BYTES),
        })
    }

    pub fn write_all(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            // A full chunk waits for further bytes, because the last one is sealed differently.
            if self.chunk.len() == CHUNK_BYTES {
                self.seal(false)?;
            }
            let (fitting, rest) = bytes.split_at(bytes.len().min(CHUNK_BYTES - self.chunk.len()));
            self.chunk.extend_from_slice(fitting);
            bytes = rest;
        }
        Ok(())
    }

    pub fn finish(mut self) -> io::Result<W> {
        self.seal(true)?;
        Ok(self.output)
    }

    fn seal(&mut self, is_last: bool) -> io::Result<()> {
        self.key
            .seal_in_place_append_tag(nonce_of(self.chunks, is_last), Aad::empty(), &mut self.chunk)
            .map_err(io::Error::other)?;
        self.output.write_all(&self.chunk)?;
        self.chunk.clear();
        self.chunks += 1;
        Ok(())
    }
}

/// Gives only bytes that are authentic. A file that was changed or cut is an error of the kind `InvalidData`.
pub(crate) struct Decryptor<R> {
    input: R,
    key: LessSafeKey,
    chunks: u64,
    chunk: io::Cursor<Vec<u8>>,
    has_ended: bool,
}

impl<R: BufRead> Decryptor<R> {
    pub fn new(mut input: R, passphrase: &Passphrase) -> Result<Decryptor<R>, Error> {
        let (intro, stanza) = (line(&mut input)?, line(&mut input)?);
        let arguments = stanza.strip_prefix("-> scrypt ").ok_or(Error::ForKey)?;
        let (wrapped, footer) = (line(&mut input)?, line(&mut input)?);
        let parse = || {
            let (salt, log_n) = arguments.split_once(' ')?;
            let log_n = log_n
                .parse()
                .ok()
                .filter(|log_n| (1..=LOG_N_MAX).contains(log_n))?;
            let decode = |text: &str, length| BASE64.decode(text).ok().filter(|bytes| bytes.len() == length);
            let mac = decode(footer.strip_prefix("--- ")?, 32)?;
            Some((
                decode(salt, 16)?,
                log_n,
                Zeroizing::new(decode(&wrapped, 32)?),
                mac,
            ))
        };
        let bad_header = || Error::damaged("the header of its encryption is not valid");
        let (salt, log_n, mut sealed, mac) = parse().ok_or_else(bad_header)?;
        let file_key = passphrase
            .wrapping_key(&salt, log_n)
            .open_in_place(nonce_of(0, false), Aad::empty(), &mut sealed)
            .map_err(|_| Error::WrongPassphrase)?;
        let header = format!("{intro}\n{stanza}\n{wrapped}\n---");
        hmac::verify(&header_key(file_key), header.as_bytes(), &mac).map_err(|_| bad_header())?;
        let mut nonce = [0; 16];
        input.read_exact(&mut nonce).map_err(Error::reading)?;
        Ok(Decryptor {
            input,
            key: cipher(&derive(file_key, &nonce, b"payload")),
            chunks: 0,
            chunk: io::Cursor::default(),
            has_ended: false,
        })
    }

    fn open_chunk(&mut self) -> io::Result<()> {
        let mut chunk = std::mem::take(&mut self.chunk).into_inner();
        chunk.clear();
        let sealed_bytes = (CHUNK_BYTES + TAG_BYTES) as u64;
        self.input.by_ref().take(sealed_bytes).read_to_end(&mut chunk)?;
        let is_last = self.input.fill_buf()?.is_empty();
        let opened = self
            .key
            .open_in_place(nonce_of(self.chunks, is_last), Aad::empty(), &mut chunk);
        let length = opened.map(|plain| plain.len()).map_err(|_| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                "an encrypted piece is changed or cut short",
            )
        })?;
        chunk.truncate(length);
        (self.chunk, self.has_ended) = (io::Cursor::new(chunk), is_last);
        self.chunks += 1;
        Ok(())
    }
}

impl<R: BufRead> Read for Decryptor<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.chunk.fill_buf()?.is_empty() && !self.has_ended {
            self.open_chunk()?;
        }
        self.chunk.read(into)
    }
}

/// A line of the header, without its end.
fn line(input: &mut impl BufRead) -> Result<String, Error> {
    let mut line = Vec::new();
    let mut input = input.take(LINE_BYTES_MAX);
    input.read_until(b'\n', &mut line).map_err(Error::reading)?;
    if line.pop_if(|byte| *byte == b'\n').is_none() && input.limit() > 0 {
        return Err(Error::Cut);
    }
    Ok(String::from_utf8_lossy(&line).into_owned())
}

fn random() -> io::Result<Zeroizing<[u8; 16]>> {
    let mut bytes = Zeroizing::new([0; 16]);
    aws_lc_rs::rand::fill(&mut *bytes).map_err(io::Error::other)?;
    Ok(bytes)
}

fn derive(file_key: &[u8], salt: &[u8], purpose: &[u8]) -> Zeroizing<[u8; 32]> {
    let mut key = Zeroizing::new([0; 32]);
    hkdf::Salt::new(hkdf::HKDF_SHA256, salt)
        .extract(file_key)
        .expand(&[purpose], hkdf::HKDF_SHA256)
        .and_then(|derived| derived.fill(&mut *key))
        .expect("HKDF gives 32 bytes");
    key
}

fn header_key(file_key: &[u8]) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, &*derive(file_key, &[], b"header"))
}

fn cipher(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).expect("the key has 256 bits"))
}

/// The number of a chunk in 11 bytes, and whether it is the last. No key seals two things under one number.
fn nonce_of(chunk: u64, is_last: bool) -> Nonce {
    let mut nonce = [0; 12];
    nonce[3..11].copy_from_slice(&chunk.to_be_bytes());
    nonce[11] = u8::from(is_last);
    Nonce::assume_unique_for_key(nonce)
}
