//! An operator's key, which never leaves that person's machine.
//!
//! [`request`] makes the key, [`crate::init::sign_operator`] answers where the CA is, and [`install`] joins the key and
//! the answer. Until then the new key waits beside the identity in use, so a renewal interrupts nothing.
//! Programs get their certificates in the same way, but from a coordinator.

mod message;

use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair};
use zeroize::Zeroizing;

pub(crate) use self::message::is_signed_by;
pub use self::message::{Request, Signed};
use crate::{
    CsrError, FileError, Identity, IdentityError, Leaf, LeafError, PrivateKey, Roots, RootsError, csr, files,
    identity::{CHAIN_FILE, KEY_FILE, private_key_from_pem},
    passphrase::{self, Ask, Passphrase},
    roots::certificates_from_pem,
};

/// The key that waits for its certificate, in an identity folder.
pub(crate) const REQUESTED_KEY_FILE: &str = "requested-key.pem";
/// Held while a program renews its certificate, in an identity folder.
const RENEWAL_LOCK_FILE: &str = "renewal.lock";

/// Makes a key in an identity folder, and its request. A key that waits already is used again, so that the answer to
/// an earlier request still fits. The key gets `passphrase`, or else that of the key in use.
///
/// # Errors
/// When the folder is loose, or the key cannot be read or written.
pub fn request(folder: &Path, passphrase: Option<Passphrase>, ask: Ask<'_>) -> Result<Request, PersonError> {
    files::make_private_folder(folder)?;
    let path = folder.join(REQUESTED_KEY_FILE);
    let key = match (key_if_there(&path, ask)?, passphrase) {
        (Some(waiting), None) => return Request::from_der(csr::csr_for(&waiting)?),
        (Some(waiting), passphrase) => waiting.with_passphrase(passphrase),
        (None, None) => csr::new_key_and_csr()?
            .0
            .with_passphrase(passphrase_in_use(folder, ask)?),
        (None, passphrase) => csr::new_key_and_csr()?.0.with_passphrase(passphrase),
    };
    save_key(&key, &path)?;
    Request::from_der(csr::csr_for(&key)?)
}

/// Makes a signed certificate the identity in `folder`, and writes the roots unless that file exists. The key is
/// `key`, or else the requested one, or the one in use.
///
/// # Errors
/// When the certificate has expired, or is for another key, person or cluster. Nothing is changed then.
pub fn install(
    signed: &Signed,
    folder: &Path,
    roots: &Path,
    key: Option<PrivateKey>,
    ask: Ask<'_>,
) -> Result<Identity, PersonError> {
    if signed.leaf.not_after <= SystemTime::now() {
        return Err(PersonError::Expired);
    }
    if roots.exists() && !Roots::load(roots)?.contains_key(&signed.roots.pin()) {
        return Err(PersonError::OtherCluster {
            roots: roots.to_owned(),
        });
    }
    refuse_other_person(signed, folder)?;
    let requested = folder.join(REQUESTED_KEY_FILE);
    let join = |key| Identity::new(key, vec![signed.certificate.to_vec()]).ok();
    let (identity, was_requested, place) = match key {
        Some(key) => (join(key), false, "the given key file".to_owned()),
        None => {
            let place = folder.display().to_string();
            match key_if_there(&requested, ask)?.and_then(join) {
                Some(identity) => (Some(identity), true, place),
                None => (
                    key_if_there(&folder.join(KEY_FILE), ask)?.and_then(join),
                    false,
                    place,
                ),
            }
        }
    };
    let identity = identity.ok_or_else(|| PersonError::OtherKey {
        key_sha256: hex::encode(signed.leaf.key_sha256),
        place,
    })?;

    if !roots.exists() {
        if let Some(parent) = roots.parent() {
            fs::create_dir_all(parent).map_err(|source| FileError::io("make the folder", parent, source))?;
        }
        signed.roots.save(roots)?;
    }
    identity.save(folder)?;
    if was_requested {
        fs::remove_file(&requested).map_err(|source| FileError::io("remove", &requested, source))?;
    }
    Ok(identity)
}

/// The certificate in an identity folder, if there is one. It needs no passphrase.
///
/// # Errors
/// When the file is damaged.
pub fn certificate(folder: &Path) -> Result<Option<Leaf>, PersonError> {
    let path = folder.join(CHAIN_FILE);
    if !path.exists() {
        return Ok(None);
    }
    let chain = certificates_from_pem(&files::read_public(&path)?, &path)?;
    Ok(Some(Leaf::parse(
        chain.first().ok_or(IdentityError::NoCertificate)?,
    )?))
}

/// Whether the key in use is encrypted. A missing or damaged key is not.
pub fn has_passphrase(folder: &Path) -> bool {
    files::read_secret(&folder.join(KEY_FILE))
        .is_ok_and(|file| crate::text::pem_text(&file).contains(passphrase::LABEL))
}

/// The passphrase of the key in use, for the key that replaces it.
///
/// # Errors
/// When the passphrase is missing or wrong.
pub fn passphrase_in_use(folder: &Path, ask: Ask<'_>) -> Result<Option<Passphrase>, PersonError> {
    if !has_passphrase(folder) {
        return Ok(None);
    }
    Ok(key_if_there(&folder.join(KEY_FILE), ask)?.and_then(|key| key.passphrase().cloned()))
}

/// Sets or removes the passphrase of the key in use, and of a key that waits for its certificate.
///
/// # Errors
/// When a key cannot be read or written.
pub fn set_passphrase(
    folder: &Path,
    passphrase: Option<&Passphrase>,
    ask: Ask<'_>,
) -> Result<(), PersonError> {
    let _lock = files::lock_folder(folder)?;
    let mut keys = Vec::new();
    for path in [KEY_FILE, REQUESTED_KEY_FILE].map(|name| folder.join(name)) {
        keys.extend(key_if_there(&path, ask)?.map(|key| (key, path)));
    }
    for (key, path) in keys {
        save_key(&key.with_passphrase(passphrase.cloned()), &path)?;
    }
    Ok(())
}

/// Waits until no other process renews this identity, and keeps others waiting until the result is dropped.
///
/// # Errors
/// When the folder cannot be written.
pub fn lock_renewal(folder: &Path) -> Result<fs::File, PersonError> {
    let path = folder.join(RENEWAL_LOCK_FILE);
    let file = fs::File::create(&path).map_err(|source| FileError::io("make", &path, source))?;
    file.lock()
        .map_err(|source| FileError::io("lock", &path, source))?;
    Ok(file)
}

/// Reads a key in a form that openssl writes: PKCS#8, also encrypted, or SEC 1. It is only copied, so it may be in any
/// folder.
///
/// # Errors
/// When the file holds no such key, or its passphrase is missing or wrong.
pub fn foreign_key(path: &Path, ask: Ask<'_>) -> Result<PrivateKey, PersonError> {
    let text = Zeroizing::new(files::read_public(path)?);
    let unusable = || {
        FileError::content(
            path,
            "holds no ECDSA P-256 key in PEM; a key with a passphrase must be PKCS#8",
        )
    };
    let blocks = pem::parse_many(crate::text::pem_text(&text).as_bytes()).map_err(|_| unusable())?;
    let block = blocks
        .into_iter()
        .find(|block| block.tag().ends_with("PRIVATE KEY"))
        .ok_or_else(unusable)?;
    let read = match block.tag() {
        passphrase::LABEL => passphrase::decrypt(block.contents(), path, ask)?,
        _ => PrivateKey::from_der(block.into_contents()),
    };
    let key = EcdsaKeyPair::from_private_key_der(&ECDSA_P256_SHA256_ASN1_SIGNING, read.secret_der())
        .map_err(|_| unusable())?;
    let pkcs8 = key.to_pkcs8v1().map_err(|_| unusable())?;
    Ok(PrivateKey::from_der(pkcs8.as_ref().to_vec()).with_passphrase(read.passphrase().cloned()))
}

/// The role may differ: a person changes between logins and certificates of the offline CA.
fn refuse_other_person(signed: &Signed, folder: &Path) -> Result<(), PersonError> {
    let name = &signed.leaf.spiffe;
    match certificate(folder)?.map(|leaf| leaf.spiffe) {
        Some(owner) if (owner.trust_domain(), owner.id()) != (name.trust_domain(), name.id()) => {
            Err(PersonError::OtherPerson {
                folder: folder.to_owned(),
                owner: owner.id().to_owned(),
                signed: name.id().to_owned(),
            })
        }
        _ => Ok(()),
    }
}

fn key_if_there(path: &Path, ask: Ask<'_>) -> Result<Option<PrivateKey>, FileError> {
    path.exists()
        .then(|| private_key_from_pem(&files::read_secret(path)?, path, ask))
        .transpose()
}

fn save_key(key: &PrivateKey, path: &Path) -> Result<(), FileError> {
    files::replace(path, key.to_pem(path)?.as_bytes(), files::SECRET_MODE)
}

/// Why a request or its answer was not made, read or installed.
#[derive(Debug, thiserror::Error)]
pub enum PersonError {
    #[error(
        "the file needs exactly one `{tag}` block, and has {found}: check that it is the right file, whole, and saved as plain text"
    )]
    Blocks { tag: &'static str, found: usize },
    #[error("the file was damaged on its way ({0}): send it again as an attachment")]
    Damaged(String),
    #[error("the file contains a private key, which must never leave its owner's machine: make a new key")]
    PrivateKey,
    #[error("the certificate has expired")]
    Expired,
    #[error("the certificate is for the key {key_sha256}, which is not in {place}")]
    OtherKey { key_sha256: String, place: String },
    #[error("the certificate is for {signed}, and {folder} belongs to {owner}")]
    OtherPerson {
        folder: PathBuf,
        owner: String,
        signed: String,
    },
    #[error("the certificate is for another cluster than the one in {roots}")]
    OtherCluster { roots: PathBuf },
    #[error(transparent)]
    Csr(#[from] CsrError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Leaf(#[from] LeafError),
    #[error(transparent)]
    Roots(#[from] RootsError),
}
