//! An identity: a private key, its certificate chain, and the contents of the leaf certificate.

use std::{path::Path, sync::Arc, time::SystemTime};

use rustls::{crypto::CryptoProvider, sign::CertifiedKey};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};

use crate::{
    csr::PrivateKey,
    files::{self, FileError},
    leaf::{Leaf, LeafError, Serial},
    passphrase::{self, Ask, Passphrase},
    roots::{self, certificates_from_pem},
    spiffe::SpiffeId,
    tls::provider,
};

/// The private key's file in an identity folder.
pub(crate) const KEY_FILE: &str = "key.pem";
/// The chain's file in an identity folder, leaf first.
pub(crate) const CHAIN_FILE: &str = "chain.pem";

/// A key and its chain, which belong together. Cloning is cheap. `Debug` does not show the key.
#[derive(Clone)]
pub struct Identity {
    inner: Arc<Inner>,
}

struct Inner {
    key: PrivateKey,
    leaf: Leaf,
    certified: Arc<CertifiedKey>,
}

impl Identity {
    /// Joins a key with the chain issued for it: DER certificates, leaf first.
    ///
    /// # Errors
    /// When the chain is empty, the leaf breaks a rule, or the key does not belong to it.
    pub fn new(key: PrivateKey, chain_der: Vec<Vec<u8>>) -> Result<Identity, IdentityError> {
        let chain: Vec<CertificateDer<'static>> = chain_der.into_iter().map(CertificateDer::from).collect();
        let leaf = Leaf::parse(chain.first().ok_or(IdentityError::NoCertificate)?)?;
        let private = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(key.secret_der().to_vec()));
        let provider: &CryptoProvider = &provider();
        let certified = CertifiedKey::from_der(chain, private, provider).map_err(IdentityError::Key)?;
        Ok(Identity {
            inner: Arc::new(Inner {
                key,
                leaf,
                certified: Arc::new(certified),
            }),
        })
    }

    /// Reads `key.pem` and `chain.pem` of a folder that only its owner can read, and finishes a renewal
    /// that a crash interrupted.
    ///
    /// # Errors
    /// When a file is missing, loose or malformed, or the two do not belong together.
    pub fn load(folder: &Path) -> Result<Identity, IdentityError> {
        Identity::unlock(folder, &passphrase::none)
    }

    /// As [`Identity::load`], for a key that may have a passphrase.
    ///
    /// # Errors
    /// As there, and when the passphrase is missing or wrong.
    pub fn unlock(folder: &Path, ask: Ask<'_>) -> Result<Identity, IdentityError> {
        // A renewal in progress looks like one that was interrupted, so only a reader with the lock may finish it.
        Identity::read(folder, &folder.join(KEY_FILE), ask).or_else(|refusal| {
            match files::lock_folder(folder) {
                Ok(_lock) => Identity::recover(folder, ask),
                Err(_) => Err(refusal),
            }
        })
    }

    fn read(folder: &Path, key_path: &Path, ask: Ask<'_>) -> Result<Identity, IdentityError> {
        let chain_path = folder.join(CHAIN_FILE);
        let chain = certificates_from_pem(&files::read_public(&chain_path)?, &chain_path)?;
        let key = private_key_from_pem(&files::read_secret(key_path)?, key_path, ask)?;
        Identity::new(key, chain.into_iter().map(|der| der.to_vec()).collect())
    }

    /// `save` replaces the chain before the key. If the chain belongs to the key that still waits beside the old one,
    /// a renewal was interrupted.
    fn recover(folder: &Path, ask: Ask<'_>) -> Result<Identity, IdentityError> {
        let key_path = folder.join(KEY_FILE);
        Identity::read(folder, &key_path, ask).or_else(|refusal| {
            let identity =
                Identity::read(folder, &files::temporary_path(&key_path), ask).map_err(|_| refusal)?;
            files::move_aside_into_place(&key_path)?;
            Ok(identity)
        })
    }

    /// Replaces both files. After a crash at any point, [`Identity::load`] returns the old identity or the new one,
    /// because the new key waits beside the old one while the chain changes.
    ///
    /// # Errors
    /// When the folder is loose or a file cannot be written.
    pub fn save(&self, folder: &Path) -> Result<(), FileError> {
        files::make_private_folder(folder)?;
        let _lock = files::lock_folder(folder)?;
        let key_path = folder.join(KEY_FILE);
        files::write_aside(
            &key_path,
            self.inner.key.to_pem(&key_path)?.as_bytes(),
            files::SECRET_MODE,
        )?;
        let chain = roots::to_pem(&self.inner.certified.cert);
        files::replace(&folder.join(CHAIN_FILE), chain.as_bytes(), files::PUBLIC_MODE)?;
        files::move_aside_into_place(&key_path)
    }

    /// The passphrase with which the key is saved.
    pub fn passphrase(&self) -> Option<&Passphrase> {
        self.inner.key.passphrase()
    }

    /// The same identity, to be saved with this passphrase or without one.
    pub fn with_passphrase(&self, passphrase: Option<Passphrase>) -> Identity {
        Identity {
            inner: Arc::new(Inner {
                key: self.inner.key.clone().with_passphrase(passphrase),
                leaf: self.inner.leaf.clone(),
                certified: self.inner.certified.clone(),
            }),
        }
    }

    /// The contents of its certificate.
    pub fn leaf(&self) -> &Leaf {
        &self.inner.leaf
    }

    pub fn spiffe(&self) -> &SpiffeId {
        &self.inner.leaf.spiffe
    }

    /// SHA-256 of the key's DER SubjectPublicKeyInfo.
    pub fn key_sha256(&self) -> [u8; 32] {
        self.inner.leaf.key_sha256
    }

    pub fn serial(&self) -> Serial {
        self.inner.leaf.serial
    }

    pub fn not_before(&self) -> SystemTime {
        self.inner.leaf.not_before
    }

    pub fn not_after(&self) -> SystemTime {
        self.inner.leaf.not_after
    }

    /// The chain as DER, leaf first.
    pub fn chain_der(&self) -> impl Iterator<Item = &[u8]> {
        self.inner.certified.cert.iter().map(AsRef::as_ref)
    }

    /// The private key's PKCS#8 DER, for signatures outside of TLS. It is secret.
    pub fn secret_key_der(&self) -> &[u8] {
        self.inner.key.secret_der()
    }

    pub fn certified(&self) -> &Arc<CertifiedKey> {
        &self.inner.certified
    }
}

pub(crate) fn private_key_from_pem(text: &[u8], path: &Path, ask: Ask<'_>) -> Result<PrivateKey, FileError> {
    let block = pem::parse(crate::text::pem_text(text).as_bytes()).map_err(|error| match error {
        pem::PemError::MalformedFraming => FileError::content(
            path,
            "is not PEM: it has no block between `-----BEGIN` and `-----END` lines",
        ),
        error => FileError::content(path, format!("is not PEM: {error}")),
    })?;
    if block.tag() == passphrase::LABEL {
        return passphrase::decrypt(block.contents(), path, ask);
    }
    if block.tag() != "PRIVATE KEY" {
        let problem = format!(
            "holds a `{}`, not a PKCS#8 `PRIVATE KEY`",
            block.tag().escape_default()
        );
        return Err(FileError::content(path, problem));
    }
    Ok(PrivateKey::from_der(block.into_contents()))
}

/// Why a key and a chain do not form an identity.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("the identity has no certificate")]
    NoCertificate,
    #[error(transparent)]
    File(#[from] FileError),
    #[error("the identity's certificate is refused: {0}")]
    Leaf(#[from] LeafError),
    #[error("the identity's key cannot be used with its certificate: {0}; issue or enrol it again")]
    Key(#[source] rustls::Error),
}
