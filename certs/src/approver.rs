//! Approvers: people whose signatures count on hosts.
//!
//! The roles in the cluster belong to whoever holds a coordinator. So the offline CA marks an approver in the
//! certificate, with the extended key usage for signing documents (RFC 9336).

use std::{path::Path, time::Duration};

use aws_lc_rs::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_ASN1, ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, UnparsedPublicKey},
};
use rustls::server::danger::ClientCertVerifier as _;
use rustls_pki_types::{CertificateDer, UnixTime};

use crate::{
    files,
    identity::{CHAIN_FILE, Identity},
    leaf::{Leaf, LeafError, parse_x509},
    passkey::{self, PasskeyError},
    roots::{Roots, certificates_from_pem},
    spiffe::Role,
    tls::ClientVerifier,
};

/// `id-kp-documentSigning`.
pub(crate) const MARK: [u64; 9] = [1, 3, 6, 1, 5, 5, 7, 3, 36];

/// The longest certificate of a signer. Ours have about 500 bytes.
const CERTIFICATE_BYTES_MAX: usize = 4 << 10;

/// Signs bytes with an identity's key.
///
/// # Errors
/// When the key cannot sign.
pub fn sign(identity: &Identity, message: &[u8]) -> Result<Vec<u8>, ApproverError> {
    let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_ASN1_SIGNING, identity.secret_key_der())
        .map_err(|_| ApproverError::Key)?;
    let signature = key
        .sign(&SystemRandom::new(), message)
        .map_err(|_| ApproverError::Key)?;
    Ok(signature.as_ref().to_vec())
}

/// Whether this CA has signed the identity's certificate. That proves a root which came from somebody else.
pub fn is_issuer(ca_der: &[u8], identity: &Identity) -> bool {
    let own = identity.chain_der().next();
    own.is_some_and(|own| crate::person::is_signed_by(&own.into(), &ca_der.into()))
}

/// Whether an identity folder has a marked certificate. Its key is not read.
pub(crate) fn is_marked_in(folder: &Path) -> bool {
    let path = folder.join(CHAIN_FILE);
    let chain = files::read_public(&path).and_then(|text| certificates_from_pem(&text, &path));
    let leaf = chain.ok().and_then(|chain| Leaf::parse(chain.first()?).ok());
    leaf.is_some_and(|leaf| leaf.is_approver)
}

/// Verifies the signatures of one cluster's approvers.
#[derive(Debug)]
pub struct Verifier {
    chain: ClientVerifier,
}

impl Verifier {
    /// For approvers of a trust domain whom one of these CAs has marked.
    ///
    /// # Errors
    /// When the roots cannot be used.
    pub fn new(roots: &Roots, trust_domain: &str) -> Result<Verifier, ApproverError> {
        let chain = ClientVerifier::new(roots, Role::Operator, trust_domain.to_owned(), None)?;
        Ok(Verifier { chain })
    }

    /// Returns the signer's certificate, if it is an approver's at `at_ms` and its key signed the message. The caller
    /// decides whether [a passkey](Leaf::passkey_origin) counts.
    ///
    /// # Errors
    /// The first of these conditions that does not hold.
    pub fn verify(
        &self,
        certificate_der: &[u8],
        message: &[u8],
        signature: &[u8],
        at_ms: u64,
    ) -> Result<Leaf, ApproverError> {
        let leaf = self.verify_certificate(certificate_der, at_ms)?;
        let certificate = CertificateDer::from(certificate_der);
        if !leaf.is_approver {
            return Err(ApproverError::Unmarked(leaf.spiffe.id().to_owned()));
        }
        let parsed = parse_x509(&certificate)?;
        if let Some(origin) = &leaf.passkey_origin {
            passkey::Signature::verify(signature, origin, parsed.public_key().raw, message)?;
            return Ok(leaf);
        }
        UnparsedPublicKey::new(
            &ECDSA_P256_SHA256_ASN1,
            &parsed.public_key().subject_public_key.data,
        )
        .verify(message, signature)
        .map_err(|_| ApproverError::Signature)?;
        Ok(leaf)
    }

    /// Returns a person's certificate, marked or not, if one of the CAs has issued it and it is valid at `at_ms`.
    ///
    /// # Errors
    /// Why it is not.
    pub fn verify_certificate(&self, certificate_der: &[u8], at_ms: u64) -> Result<Leaf, ApproverError> {
        if certificate_der.len() > CERTIFICATE_BYTES_MAX {
            return Err(LeafError::Malformed.into());
        }
        let certificate = CertificateDer::from(certificate_der);
        let at = UnixTime::since_unix_epoch(Duration::from_millis(at_ms));
        // Without intermediates, only the root itself can mark.
        self.chain
            .verify_client_cert(&certificate, &[], at)
            .map_err(ApproverError::Chain)?;
        Ok(Leaf::parse(&certificate)?)
    }
}

/// Why a signature was not made, or does not count.
#[derive(Debug, thiserror::Error)]
pub enum ApproverError {
    #[error("the identity's key cannot sign")]
    Key,
    #[error("the operators' root cannot be used: {0}")]
    Roots(#[from] rustls::server::VerifierBuilderError),
    #[error(transparent)]
    Leaf(#[from] LeafError),
    #[error("the signer's certificate is not from the operators' root, or ends before the signature: {0}")]
    Chain(#[source] rustls::Error),
    #[error("the certificate of {0} is not marked as an approver's")]
    Unmarked(String),
    #[error("the key of its certificate did not make it")]
    Signature,
    #[error(transparent)]
    Passkey(#[from] PasskeyError),
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;
    use crate::{IssuingCa, SpiffeId, new_key_and_csr};

    const DAY: Duration = Duration::from_secs(86_400);

    fn person(ca: &IssuingCa, is_approver: bool) -> Identity {
        let (key, csr) = new_key_and_csr().unwrap();
        let name = SpiffeId::new("cordon.test", ca.role(), "ann").unwrap();
        Identity::new(key, ca.issue_to_person(&csr, &name, DAY, is_approver).unwrap()).unwrap()
    }

    #[test]
    fn approver_signature_needs_the_root_the_mark_the_key_and_the_time() {
        let new_ca = || IssuingCa::create(Role::Operator, "cordon.test", 9 * DAY).unwrap();
        let ca = new_ca();
        let roots = ca.roots().unwrap();
        let verifier = Verifier::new(&roots, "cordon.test").unwrap();
        let verify = |signer: &Identity, signed: &[u8], later: Duration| {
            let at = (SystemTime::now() + later).duration_since(SystemTime::UNIX_EPOCH);
            let (certificate, signature) =
                (signer.chain_der().next().unwrap(), sign(signer, signed).unwrap());
            verifier.verify(certificate, b"kill", &signature, at.unwrap().as_millis() as u64)
        };
        let (ann, now) = (person(&ca, true), Duration::ZERO);
        assert_eq!(&verify(&ann, b"kill", now).unwrap(), ann.leaf());
        assert!(matches!(
            verify(&ann, b"look", now),
            Err(ApproverError::Signature)
        ));
        assert!(matches!(
            verify(&ann, b"kill", 2 * DAY),
            Err(ApproverError::Chain(_))
        ));
        let unmarked = person(&ca, false);
        assert!(matches!(
            verify(&unmarked, b"kill", now),
            Err(ApproverError::Unmarked(_))
        ));
        let foreign = person(&new_ca(), true);
        assert!(matches!(
            verify(&foreign, b"kill", now),
            Err(ApproverError::Chain(_))
        ));

        let root = roots.der().next().unwrap();
        assert!(is_issuer(root, &unmarked) && !is_issuer(root, &foreign));
    }

    #[test]
    fn passkey_signs_only_its_statements_and_only_with_the_offline_cas_mark() {
        use passkey::tests::{Authenticator, ORIGIN, VERIFIED};
        let new_ca = || IssuingCa::create(Role::Operator, "cordon.test", 9 * DAY).unwrap();
        let (ca, phone) = (new_ca(), Authenticator::new());
        let name = SpiffeId::new("cordon.test", Role::Operator, "ann").unwrap();
        let certify = |ca: &IssuingCa, origin, is_approver| {
            ca.issue_to_passkey(&phone.key_der(), origin, &name, DAY, is_approver)
                .unwrap()
                .remove(0)
        };
        let digests = vec![passkey::digest(b"kill"), passkey::digest(b"quarantine")];
        let mut signature = passkey::Signature {
            credential_json: phone.answer(ORIGIN, &passkey::challenge_to_sign(&digests), VERIFIED),
            digests,
        };
        let verifier = Verifier::new(&ca.roots().unwrap(), "cordon.test").unwrap();
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
        let verify = |certificate: &[u8], message: &[u8], signature: &passkey::Signature| {
            verifier.verify(
                certificate,
                message,
                &signature.to_bytes(),
                now.as_millis() as u64,
            )
        };
        let marked = certify(&ca, ORIGIN, true);
        for message in [&b"kill"[..], b"quarantine"] {
            let signer = verify(&marked, message, &signature).unwrap();
            assert_eq!(signer.passkey_origin.as_deref(), Some(ORIGIN));
        }
        for certificate in [
            certify(&ca, ORIGIN, false),
            certify(&new_ca(), ORIGIN, true),
            certify(&ca, "https://other.example.org", true),
        ] {
            assert!(verify(&certificate, b"kill", &signature).is_err());
        }
        assert!(verify(&marked, b"restore", &signature).is_err());
        signature.digests.push(passkey::digest(b"restore"));
        assert!(verify(&marked, b"restore", &signature).is_err());
    }
}
