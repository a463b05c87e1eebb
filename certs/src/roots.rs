//! Sets of CA certificates that a listener or a client trusts.

use std::{path::Path, sync::Arc};

use rustls::RootCertStore;
use rustls_pki_types::CertificateDer;
use sha2::{Digest, Sha256};

use crate::{
    files::{self, FileError},
    issue::IssuingCa,
    leaf::{Leaf, parse_x509},
};

/// Most certificates in one set. A rotation needs two.
pub(crate) const ROOTS_MAX: usize = 16;

/// At least one certificate, each of a CA.
#[derive(Clone)]
pub struct Roots {
    certificates: Arc<[CertificateDer<'static>]>,
    /// SHA-256 of each one's DER name.
    names: Arc<[[u8; 32]]>,
}

impl Roots {
    /// Reads a PEM file of one or more CA certificates.
    ///
    /// # Errors
    /// When it cannot be read, or contains anything else.
    pub fn load(path: &Path) -> Result<Roots, FileError> {
        let certificates = certificates_from_pem(&files::read_public(path)?, path)?;
        Roots::from_certificates(certificates).map_err(|error| FileError::content(path, error.to_string()))
    }

    /// Takes DER certificates, as in the answer to an enrolment.
    ///
    /// # Errors
    /// When there is none, too many, or one is not a CA's.
    pub fn from_der(der: Vec<Vec<u8>>) -> Result<Roots, RootsError> {
        Roots::from_certificates(der.into_iter().map(CertificateDer::from).collect())
    }

    /// The certificates of these CAs, in this order.
    ///
    /// # Errors
    /// When there is none, or too many.
    pub fn of<'a>(cas: impl IntoIterator<Item = &'a IssuingCa>) -> Result<Roots, RootsError> {
        Roots::from_certificates(cas.into_iter().map(|ca| ca.certificate.clone()).collect())
    }

    fn from_certificates(certificates: Vec<CertificateDer<'static>>) -> Result<Roots, RootsError> {
        if !(1..=ROOTS_MAX).contains(&certificates.len()) {
            return Err(RootsError::Count(certificates.len()));
        }
        let mut names = Vec::new();
        for der in &certificates {
            let certificate = parse_x509(der).map_err(|_| RootsError::Malformed)?;
            let basic = certificate
                .basic_constraints()
                .map_err(|_| RootsError::Malformed)?;
            if !basic.is_some_and(|basic| basic.value.ca) {
                return Err(RootsError::NotAuthority);
            }
            names.push(Sha256::digest(certificate.subject().as_raw()).into());
        }
        Ok(Roots {
            certificates: certificates.into(),
            names: names.into(),
        })
    }

    /// Writes the set as PEM. It replaces an existing file in one step.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn save(&self, path: &Path) -> Result<(), FileError> {
        files::replace(path, self.to_pem().as_bytes(), files::PUBLIC_MODE)
    }

    /// The set as PEM.
    pub fn to_pem(&self) -> String {
        to_pem(&self.certificates)
    }

    /// The certificates as DER.
    pub fn der(&self) -> impl Iterator<Item = &[u8]> {
        self.certificates.iter().map(AsRef::as_ref)
    }

    /// Whether one of them has the pinned key (SHA-256 of its DER SubjectPublicKeyInfo).
    pub fn contains_key(&self, spki_sha256: &[u8; 32]) -> bool {
        self.certificates
            .iter()
            .any(|der| spki_sha256_of(der).as_ref() == Some(spki_sha256))
    }

    /// The SHA-256 of the first certificate's key, for `--ca-sha256`.
    pub fn pin(&self) -> [u8; 32] {
        spki_sha256_of(&self.certificates[0]).unwrap_or_default()
    }

    /// The SHA-256 of each certificate's key.
    pub fn pins(&self) -> Vec<[u8; 32]> {
        self.certificates.iter().filter_map(spki_sha256_of).collect()
    }

    /// Whether one of them is the issuer of a certificate that was verified without intermediates. It checks no signature.
    pub fn has_issued(&self, verified: &Leaf) -> bool {
        self.names.contains(&verified.issuer)
    }

    pub(crate) fn store(&self) -> RootCertStore {
        let mut store = RootCertStore::empty();
        // Each certificate was parsed before, so an error here is a difference between two parsers. Leaving such a
        // certificate out only reduces trust.
        store.add_parsable_certificates(self.certificates.iter().cloned());
        store
    }
}

/// The SHA-256 of a certificate's DER SubjectPublicKeyInfo.
pub(crate) fn spki_sha256_of(der: &CertificateDer<'_>) -> Option<[u8; 32]> {
    let certificate = parse_x509(der).ok()?;
    Some(Sha256::digest(certificate.public_key().raw).into())
}

pub(crate) fn certificates_from_pem(
    text: &[u8],
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, FileError> {
    let blocks = pem::parse_many(crate::text::pem_text(text).as_bytes())
        .map_err(|error| FileError::content(path, format!("is not PEM: {error}")))?;
    if blocks.is_empty() {
        return Err(FileError::content(path, "holds no certificate in PEM"));
    }
    blocks
        .into_iter()
        .map(|block| {
            if block.tag() == "CERTIFICATE" {
                Ok(CertificateDer::from(block.into_contents()))
            } else {
                let problem = format!(
                    "holds a `{}` among the certificates",
                    block.tag().escape_default()
                );
                Err(FileError::content(path, problem))
            }
        })
        .collect()
}

pub(crate) fn to_pem(certificates: &[CertificateDer<'_>]) -> String {
    certificates
        .iter()
        .map(|der| pem::encode(&pem::Pem::new("CERTIFICATE", der.as_ref())))
        .collect()
}

/// Why certificates cannot be used as roots.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RootsError {
    #[error("{0} CA certificates were given; 1 to {ROOTS_MAX} are allowed")]
    Count(usize),
    #[error("a CA certificate is not well-formed X.509")]
    Malformed,
    #[error("one of the root certificates is not a CA certificate")]
    NotAuthority,
}
