//! The two files that travel between a person and the signer. Both are PEM and hold no secret. People send them by
//! mail and chat, so the readers ignore text around the blocks, quotation marks before lines, and line endings.

use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use pem::{EncodeConfig, LineEnding, Pem};
use rustls_pki_types::CertificateDer;
use sha2::{Digest as _, Sha256};

use super::PersonError;
use crate::{Leaf, Roots, csr, leaf::parse_x509, passkey};

const REQUEST: &str = "CERTIFICATE REQUEST";
const PASSKEY: &str = "CORDON PASSKEY";
const PASSKEY_ORIGIN: &str = "CORDON PASSKEY ORIGIN";
const CERTIFICATE: &str = "CERTIFICATE";
const ISSUER: &str = "CORDON OPERATOR CA";
const ROOT: &str = "CORDON COORDINATOR CA";
const ENDPOINTS: &str = "CORDON ENDPOINTS";
const ENROLL_ENDPOINTS: &str = "CORDON ENROLL ENDPOINTS";

/// A signing request (PKCS#10) whose proof of possession was checked, or the public key of a passkey.
pub struct Request {
    der: Vec<u8>,
    /// Set for a passkey: the origin of its console.
    pub passkey_origin: Option<String>,
    /// The fingerprint that the person and the signer compare.
    pub key_sha256: [u8; 32],
}

impl Request {
    /// Reads PEM or DER.
    ///
    /// # Errors
    /// Unless the file has exactly one valid request, and no private key.
    pub fn parse(file: &[u8]) -> Result<Request, PersonError> {
        match file {
            // A DER sequence with a long length. No text begins like this.
            [0x30, 0x81 | 0x82, ..] => Request::from_der(crate::text::der(file).unwrap_or(file).to_vec()),
            _ => Request::from_blocks(&blocks(file)?),
        }
    }

    /// The request for a passkey with this DER SubjectPublicKeyInfo.
    ///
    /// # Errors
    /// No passkey can have this key or this origin.
    pub fn of_passkey(key_der: Vec<u8>, origin: String) -> Result<Request, PersonError> {
        passkey::check_key(&key_der)
            .and(passkey::check_origin(&origin))
            .map_err(|error| PersonError::Damaged(error.to_string()))?;
        Ok(Request {
            key_sha256: Sha256::digest(&key_der).into(),
            der: key_der,
            passkey_origin: Some(origin),
        })
    }

    fn from_blocks(blocks: &[Pem]) -> Result<Request, PersonError> {
        if all(blocks, PASSKEY).is_empty() {
            return Request::from_der(only(blocks, REQUEST)?);
        }
        let origin = String::from_utf8_lossy(&only(blocks, PASSKEY_ORIGIN)?).into_owned();
        Request::of_passkey(only(blocks, PASSKEY)?, origin)
    }

    pub fn to_pem(&self) -> String {
        match &self.passkey_origin {
            Some(origin) => encode(PASSKEY, &self.der) + &encode(PASSKEY_ORIGIN, origin.as_bytes()),
            None => encode(REQUEST, &self.der),
        }
    }

    pub fn der(&self) -> &[u8] {
        &self.der
    }

    pub(super) fn from_der(der: Vec<u8>) -> Result<Request, PersonError> {
        let key_sha256 = csr::key_sha256_of_csr(&der)?;
        Ok(Request {
            der,
            passkey_origin: None,
            key_sha256,
        })
    }
}

/// The signer's answer: an operator's certificate, and how to reach and recognise the cluster.
pub struct Signed {
    pub leaf: Leaf,
    /// The CAs of the coordinators.
    pub roots: Roots,
    /// `host:port` of the operators' listeners; at least one.
    pub endpoints: Vec<String>,
    /// `host:port` of the enrolment listeners, for logins and renewals. Empty if the signer does not say.
    pub enroll_endpoints: Vec<String>,
    pub certificate: CertificateDer<'static>,
    /// Only used to notice a damaged certificate before it replaces a working one.
    issuer: Roots,
}

impl Signed {
    /// Reads what [`Signed::to_pem`] wrote.
    ///
    /// # Errors
    /// When a part is missing or damaged.
    pub fn parse(file: &[u8]) -> Result<Signed, PersonError> {
        let blocks = blocks(file)?;
        let certificate = only(&blocks, CERTIFICATE)?.into();
        let lines = |block: &[u8]| {
            String::from_utf8_lossy(block)
                .lines()
                .map(str::to_owned)
                .collect()
        };
        let endpoints = lines(&only(&blocks, ENDPOINTS)?);
        let enroll = all(&blocks, ENROLL_ENDPOINTS).pop().unwrap_or_default();
        Signed::new(
            certificate,
            Roots::from_der(all(&blocks, ISSUER))?,
            Roots::from_der(all(&blocks, ROOT))?,
            endpoints,
            lines(&enroll),
        )
    }

    pub fn to_pem(&self) -> String {
        let mut text = encode(CERTIFICATE, &self.certificate);
        text.extend(self.issuer.der().map(|der| encode(ISSUER, der)));
        text.extend(self.roots.der().map(|der| encode(ROOT, der)));
        text += &encode(ENDPOINTS, self.endpoints.join("\n").as_bytes());
        if !self.enroll_endpoints.is_empty() {
            text += &encode(ENROLL_ENDPOINTS, self.enroll_endpoints.join("\n").as_bytes());
        }
        text
    }

    /// Puts an answer together.
    ///
    /// # Errors
    /// When `issuer` did not sign the certificate, or an endpoint is not `host:port`.
    pub fn new(
        certificate: CertificateDer<'static>,
        issuer: Roots,
        roots: Roots,
        endpoints: Vec<String>,
        enroll_endpoints: Vec<String>,
    ) -> Result<Signed, PersonError> {
        let leaf = Leaf::parse(&certificate)?;
        if !leaf.spiffe.role().calls_as_operator()
            || !issuer.der().any(|ca| is_signed_by(&certificate, &ca.into()))
        {
            return Err(PersonError::Damaged(
                "the operators' CA did not sign this certificate".to_owned(),
            ));
        }
        if endpoints.is_empty()
            || !endpoints
                .iter()
                .chain(&enroll_endpoints)
                .all(|endpoint| is_endpoint(endpoint))
        {
            return Err(PersonError::Damaged(
                "its endpoints are not `host:port`".to_owned(),
            ));
        }
        Ok(Signed {
            leaf,
            roots,
            endpoints,
            enroll_endpoints,
            certificate,
            issuer,
        })
    }
}

pub(crate) fn is_signed_by(certificate: &CertificateDer<'_>, ca: &CertificateDer<'_>) -> bool {
    let (Ok(certificate), Ok(ca)) = (parse_x509(certificate), parse_x509(ca)) else {
        return false;
    };
    UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, &ca.public_key().subject_public_key.data)
        .verify(
            certificate.tbs_certificate.as_ref(),
            &certificate.signature_value.data,
        )
        .is_ok()
}

fn is_endpoint(text: &str) -> bool {
    text.bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte))
        && text
            .rsplit_once(':')
            .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
}

fn encode(tag: &str, contents: &[u8]) -> String {
    pem::encode_config(
        &Pem::new(tag, contents),
        EncodeConfig::new().set_line_ending(LineEnding::LF),
    )
}

fn blocks(file: &[u8]) -> Result<Vec<Pem>, PersonError> {
    let text = crate::text::pem_text(file);
    if text.contains("PRIVATE KEY-----") {
        return Err(PersonError::PrivateKey);
    }
    let lines = text
        .split(['\r', '\n'])
        .map(|line| line.trim_matches(['>', ' ', '\t']));
    // The frame of a signed mail looks like PEM, and is not.
    let lines: Vec<&str> = lines
        .filter(|line| !line.is_empty() && !line.contains(" PGP "))
        .collect();
    pem::parse_many(lines.join("\n")).map_err(|error| PersonError::Damaged(error.to_string()))
}

/// The different blocks with this tag. A reply may quote a block again, and some programs write `NEW` before the tag.
fn all(blocks: &[Pem], tag: &str) -> Vec<Vec<u8>> {
    let tagged = blocks
        .iter()
        .filter(|block| block.tag().trim_start_matches("NEW ") == tag);
    let mut found: Vec<Vec<u8>> = tagged.map(|block| block.contents().to_vec()).collect();
    found.dedup();
    found
}

fn only(blocks: &[Pem], tag: &'static str) -> Result<Vec<u8>, PersonError> {
    match <[Vec<u8>; 1]>::try_from(all(blocks, tag)) {
        Ok([one]) => Ok(one),
        Err(found) => Err(PersonError::Blocks {
            tag,
            found: found.len(),
        }),
    }
}
