//! Encryption with a passphrase, in the format of age, version 1 (<https://c2sp.org/age>). The `age` command reads and
//! writes the same files.

use std::io::{self, BufRead, Read, Write};
use std::path::Path;

use age::secrecy::SecretString;
use age::stream::StreamWriter;
use age::{DecryptError, Decryptor, Encryptor, scrypt};
use zeroize::Zeroizing;

use crate::Error;

/// The first line of an encrypted file.
pub(crate) const INTRO: &str = "age-encryption.org/v1\n";
/// scrypt's cost for new files: 256 MiB and about a second. It is fixed, so that a slower machine can restore them.
const LOG_N: u8 = if cfg!(test) { 4 } else { 18 };
/// A file that asks for more than 1 GiB is refused.
const LOG_N_MAX: u8 = 20;
/// The header with its nonce. For a passphrase it has 166 bytes.
const HEADER_BYTES_MAX: u64 = 512;
const PASSPHRASE_BYTES_MAX: usize = 1_024;

/// A passphrase. It is never empty, and is wiped when dropped.
pub struct Passphrase(SecretString);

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
        Passphrase::from_first_line(&bytes).ok_or_else(|| Error::Passphrase(path.to_owned()))
    }

    /// Takes the first line of a file's content. None: that line is empty, too long or not UTF-8.
    pub fn from_first_line(bytes: &[u8]) -> Option<Passphrase> {
        let line = bytes
            .split(|byte| b"\r\n".contains(byte))
            .next()
            .unwrap_or_default();
        let text = str::from_utf8(line).ok().map(values::text::skip_bom);
        let text = text.filter(|text| (1..=PASSPHRASE_BYTES_MAX).contains(&text.len()));
        Some(Passphrase(text?.into()))
    }
}

/// Encrypts what is written to the result. The output is valid only after [`StreamWriter::finish`].
pub(crate) fn encrypt<W: Write>(output: W, passphrase: &Passphrase) -> io::Result<StreamWriter<W>> {
    let mut recipient = scrypt::Recipient::new(passphrase.0.clone());
    recipient.set_work_factor(LOG_N);
    Encryptor::with_recipients(std::iter::once(&recipient as _))
        .map_err(io::Error::other)?
        .wrap_output(output)
}

/// Gives only bytes that are authentic. Reading a changed or cut file fails with `InvalidData` or `UnexpectedEof`.
pub(crate) fn decrypt<R: BufRead>(
    mut input: R,
    passphrase: &Passphrase,
) -> Result<impl Read + use<R>, Error> {
    let mut head = Vec::new();
    input
        .by_ref()
        .take(HEADER_BYTES_MAX)
        .read_to_end(&mut head)
        .map_err(Error::reading)?;
    let stanza = head.iter().skip(INTRO.len());
    if stanza
        .zip(b"-> scrypt ")
        .any(|(found, expected)| found != expected)
    {
        return Err(Error::ForKey);
    }
    // `age` would read a header of any length into memory.
    if head.len() as u64 == HEADER_BYTES_MAX && Decryptor::new_buffered(&head[..]).is_err() {
        return Err(explain(DecryptError::InvalidHeader));
    }
    let mut identity = scrypt::Identity::new(passphrase.0.clone());
    identity.set_max_work_factor(LOG_N_MAX);
    Decryptor::new_buffered(io::Cursor::new(head).chain(input))
        .and_then(|decryptor| decryptor.decrypt(std::iter::once(&identity as _)))
        .map_err(explain)
}

fn explain(error: DecryptError) -> Error {
    match error {
        DecryptError::DecryptionFailed => Error::WrongPassphrase,
        DecryptError::Io(error) => Error::reading(error),
        _ => Error::damaged("the header of its encryption is not valid"),
    }
}
