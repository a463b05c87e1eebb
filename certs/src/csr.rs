//! Certificate requests. A request proves that its sender has a key. Everything else in it is ignored.

use std::path::Path;

use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use rcgen::{CertificateParams, DistinguishedName, PKCS_ECDSA_P256_SHA256, SubjectPublicKeyInfo};
use sha2::{Digest, Sha256};
use x509_parser::{
    certification_request::X509CertificationRequest,
    oid_registry::{OID_EC_P256, OID_KEY_TYPE_EC_PUBLIC_KEY, OID_SIG_ECDSA_WITH_SHA256},
    prelude::FromDer,
};
use zeroize::Zeroizing;

use crate::{
    files::FileError,
    passphrase::{self, Passphrase},
};

/// Longest request that is read, in bytes. Our own have about 250.
pub(crate) const CSR_LENGTH_MAX: usize = 4096;

/// A private key as PKCS#8 DER. It is wiped when dropped, and has no Debug.
#[derive(Clone)]
pub struct PrivateKey {
    der: Zeroizing<Vec<u8>>,
    /// Encrypts the key on disk.
    passphrase: Option<Passphrase>,
}

impl PrivateKey {
    pub fn from_der(der: Vec<u8>) -> PrivateKey {
        PrivateKey {
            der: Zeroizing::new(der),
            passphrase: None,
        }
    }

    /// The same key, to be saved with this passphrase or without one.
    pub fn with_passphrase(self, passphrase: Option<Passphrase>) -> PrivateKey {
        PrivateKey { passphrase, ..self }
    }

    pub fn passphrase(&self) -> Option<&Passphrase> {
        self.passphrase.as_ref()
    }

    /// The PKCS#8 DER. It is secret.
    pub fn secret_der(&self) -> &[u8] {
        &self.der
    }

    /// The contents of the key's file at `path`.
    pub(crate) fn to_pem(&self, path: &Path) -> Result<Zeroizing<String>, FileError> {
        let block = match &self.passphrase {
            None => pem::Pem::new("PRIVATE KEY", self.der.to_vec()),
            Some(secret) => passphrase::encrypt(&self.der, secret)
                .map(|der| pem::Pem::new(passphrase::LABEL, der))
                .ok_or_else(|| FileError::content(path, "was not written: the key could not be encrypted"))?,
        };
        Ok(Zeroizing::new(pem::encode(&block)))
    }
}

/// Creates an ECDSA P-256 key, and a request that proves its possession and contains nothing else.
///
/// # Errors
/// When the system's random source or the library fails.
pub fn new_key_and_csr() -> Result<(PrivateKey, Vec<u8>), CsrError> {
    let key = rcgen::KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(CsrError::Make)?;
    Ok((PrivateKey::from_der(key.serialize_der()), request(&key)?))
}

/// Creates such a request for a key that exists.
///
/// # Errors
/// When the key is not valid.
pub fn csr_for(key: &PrivateKey) -> Result<Vec<u8>, CsrError> {
    request(&rcgen::KeyPair::try_from(key.secret_der()).map_err(CsrError::Make)?)
}

fn request(key: &rcgen::KeyPair) -> Result<Vec<u8>, CsrError> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    let csr = params.serialize_request(key).map_err(CsrError::Make)?;
    Ok(csr.der().to_vec())
}

/// The SHA-256 of a request's key (its DER SubjectPublicKeyInfo), after checking the proof of possession.
///
/// # Errors
/// When the request is malformed, of another algorithm than ECDSA P-256, or its signature does not verify.
pub fn key_sha256_of_csr(csr_der: &[u8]) -> Result<[u8; 32], CsrError> {
    Ok(Sha256::digest(proven_key_der(csr_der)?).into())
}

/// Returns a request's public key, after checking the proof of possession.
pub(crate) fn proven_key(csr_der: &[u8]) -> Result<SubjectPublicKeyInfo, CsrError> {
    SubjectPublicKeyInfo::from_der(&proven_key_der(csr_der)?).map_err(|_| CsrError::Malformed)
}

fn proven_key_der(csr_der: &[u8]) -> Result<Vec<u8>, CsrError> {
    if csr_der.len() > CSR_LENGTH_MAX {
        return Err(CsrError::TooLong(csr_der.len()));
    }
    let Ok(([], request)) = X509CertificationRequest::from_der(csr_der) else {
        return Err(CsrError::Malformed);
    };
    let key = &request.certification_request_info.subject_pki;
    let curve = key
        .algorithm
        .parameters
        .as_ref()
        .and_then(|parameters| parameters.as_oid().ok());
    if key.algorithm.algorithm != OID_KEY_TYPE_EC_PUBLIC_KEY
        || curve != Some(OID_EC_P256)
        || request.signature_algorithm.algorithm != OID_SIG_ECDSA_WITH_SHA256
    {
        return Err(CsrError::Algorithm);
    }
    UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, &key.subject_public_key.data)
        .verify(
            request.certification_request_info.raw,
            &request.signature_value.data,
        )
        .map_err(|_| CsrError::Signature)?;
    Ok(key.raw.to_vec())
}

/// Why a request is refused.
#[derive(Debug, thiserror::Error)]
pub enum CsrError {
    #[error("the certificate request has {0} bytes; the limit is {CSR_LENGTH_MAX}")]
    TooLong(usize),
    #[error("the certificate request is not well-formed PKCS#10")]
    Malformed,
    #[error("the certificate request's key is not supported: expected ECDSA P-256 with SHA-256")]
    Algorithm,
    #[error("the certificate request's signature does not verify: its sender does not hold the key")]
    Signature,
    #[error("a key and its request could not be made")]
    Make(#[source] rcgen::Error),
}
