//! Private keys with a passphrase: encrypted PKCS#8 (RFC 5958) with PBES2 (RFC 8018), as OpenSSL reads and writes it.

use std::path::Path;

use pkcs8::{
    EncryptedPrivateKeyInfoRef,
    der::{Encode as _, asn1::OctetStringRef},
    pkcs5::{pbes2, scrypt},
};
use zeroize::Zeroizing;

use crate::{csr::PrivateKey, files::FileError};

/// The PEM label of an encrypted key.
pub(crate) const LABEL: &str = "ENCRYPTED PRIVATE KEY";
/// scrypt's log N, r and p. They need 16 MiB, because OpenSSL refuses a key that needs 32 MiB.
const SCRYPT_COST: (u8, u32, u32) = (14, 8, 5);

/// A passphrase. It is never empty, is wiped when dropped, and has no Debug.
#[derive(Clone, PartialEq, Eq)]
pub struct Passphrase(Zeroizing<String>);

impl Passphrase {
    /// None: the text is empty.
    pub fn new(text: String) -> Option<Passphrase> {
        (!text.is_empty()).then(|| Passphrase(Zeroizing::new(text)))
    }
}

/// Gives the passphrase of a key file, or says why it cannot. It is called only for an encrypted key.
pub type Ask<'a> = &'a dyn Fn(&Path) -> Result<Passphrase, String>;

/// The [`Ask`] of a program that has no passphrase.
///
/// # Errors
/// Always.
pub fn none(_key_file: &Path) -> Result<Passphrase, String> {
    Err("this program reads only keys without one".to_owned())
}

/// Reads the DER of an encrypted key. The key keeps its passphrase, and is encrypted again when it is saved.
pub(crate) fn decrypt(der: &[u8], path: &Path, ask: Ask<'_>) -> Result<PrivateKey, FileError> {
    let encrypted = EncryptedPrivateKeyInfoRef::try_from(der).map_err(|error| {
        FileError::content(
            path,
            format!("is damaged, or not encrypted with PBES2 and AES: {error}"),
        )
    })?;
    let passphrase = ask(path).map_err(|why| FileError::content(path, format!("has a passphrase: {why}")))?;
    // The cipher cannot tell a wrong passphrase from a changed file.
    let plain = encrypted
        .decrypt(passphrase.0.as_bytes())
        .map_err(|_| FileError::content(path, "cannot be decrypted: the passphrase is wrong"))?;
    Ok(PrivateKey::from_der(plain.as_bytes().to_vec()).with_passphrase(Some(passphrase)))
}

/// Encrypts a PKCS#8 key with a new salt. None: the random source or the library failed.
pub(crate) fn encrypt(der: &[u8], passphrase: &Passphrase) -> Option<Vec<u8>> {
    let (mut salt, mut iv) = ([0; 16], [0; 16]);
    aws_lc_rs::rand::fill(&mut salt).ok()?;
    aws_lc_rs::rand::fill(&mut iv).ok()?;
    let (log_n, r, p) = SCRYPT_COST;
    let cost = scrypt::Params::new(log_n, r, p).ok()?;
    let scheme = pbes2::Parameters::generate_scrypt_aes256cbc(cost, &salt, iv).ok()?;
    let data = scheme.encrypt(passphrase.0.as_bytes(), der).ok()?;
    let encrypted = EncryptedPrivateKeyInfoRef {
        encryption_algorithm: scheme.into(),
        encrypted_data: OctetStringRef::new(&data).ok()?,
    };
    encrypted.to_der().ok()
}
