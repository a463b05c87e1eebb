//! Renewal of an expired certificate, proved by its key.
//!
//! The holder signs the request for the new certificate with the old key. The signature needs no nonce, because
//! whoever repeats it gets a certificate for a key that only the signer has.

use std::time::{Duration, SystemTime};

use aws_lc_rs::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_ASN1, ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, UnparsedPublicKey},
};
use rustls::server::danger::ClientCertVerifier as _;
use rustls_pki_types::{CertificateDer, UnixTime};

use crate::{
    csr::CSR_LENGTH_MAX,
    identity::Identity,
    leaf::{Leaf, LeafError, parse_x509},
    roots::Roots,
    spiffe::Role,
    tls::ClientVerifier,
};

/// A prefix of the signed bytes, so that the signature cannot be used for anything else.
const CONTEXT: &[u8] = b"cordon: renew a certificate\0";

/// Signs a certificate request with the key of the certificate that the new one replaces.
///
/// # Errors
/// When the key cannot sign.
pub fn sign(identity: &Identity, csr_der: &[u8]) -> Result<Vec<u8>, LapsedError> {
    let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_ASN1_SIGNING, identity.secret_key_der())
        .map_err(|_| LapsedError::Key)?;
    let signature = key
        .sign(&SystemRandom::new(), &signed(csr_der))
        .map_err(|_| LapsedError::Key)?;
    Ok(signature.as_ref().to_vec())
}

/// Checks renewals of expired certificates.
pub struct LapsedVerifier {
    chain: ClientVerifier,
}

impl LapsedVerifier {
    /// For holders of this role in a trust domain, with a certificate of one of these CAs.
    ///
    /// # Errors
    /// When the roots cannot be used.
    pub fn new(
        roots: &Roots,
        role: Role,
        trust_domain: &str,
    ) -> Result<LapsedVerifier, rustls::server::VerifierBuilderError> {
        let chain = ClientVerifier::new(roots, role, trust_domain.to_owned(), None)?;
        Ok(LapsedVerifier { chain })
    }

    /// Returns the old certificate, if its holder signed the request. The caller must check that its key is still the
    /// recorded one.
    ///
    /// # Errors
    /// When the certificate is not ours, ended longer than `grace` ago, or its key did not sign the request.
    pub fn verify(
        &self,
        certificate_der: &[u8],
        csr_der: &[u8],
        signature: &[u8],
        now: SystemTime,
        grace: Duration,
    ) -> Result<Leaf, LapsedError> {
        if certificate_der.len() > CSR_LENGTH_MAX || csr_der.len() > CSR_LENGTH_MAX {
            return Err(LapsedError::TooLong);
        }
        let certificate = CertificateDer::from(certificate_der);
        let leaf = Leaf::parse(&certificate)?;
        // Verify it for a time at which it was valid. The time since its end is checked below.
        let held = now.min(leaf.not_after).max(leaf.not_before);
        let held = held.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        self.chain
            .verify_client_cert(&certificate, &[], UnixTime::since_unix_epoch(held))
            .map_err(LapsedError::Chain)?;
        let key = parse_x509(&certificate)?;
        UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, &key.public_key().subject_public_key.data)
            .verify(&signed(csr_der), signature)
            .map_err(|_| LapsedError::Signature)?;
        match now.duration_since(leaf.not_after) {
            Ok(ago) if ago > grace => Err(LapsedError::TooLate {
                days: ago.as_secs() / 86_400,
                grace_days: grace.as_secs() / 86_400,
            }),
            _ => Ok(leaf),
        }
    }
}

fn signed(csr_der: &[u8]) -> Vec<u8> {
    [CONTEXT, csr_der].concat()
}

/// Why an expired certificate is not renewed.
#[derive(Debug, thiserror::Error)]
pub enum LapsedError {
    #[error("the identity's key cannot sign")]
    Key,
    #[error("the certificate or the request has more than {CSR_LENGTH_MAX} bytes")]
    TooLong,
    #[error("the old certificate is refused: {0}")]
    Leaf(#[from] LeafError),
    #[error("the old certificate is refused: {0}")]
    Chain(#[source] rustls::Error),
    #[error("the request is not signed by the key of the old certificate")]
    Signature,
    #[error(
        "the certificate expired {days} days ago, and can be renewed for {grace_days} days after its end"
    )]
    TooLate { days: u64, grace_days: u64 },
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{IssuingCa, SpiffeId, Validity, new_key_and_csr};

    const DAY: Duration = Duration::from_secs(86_400);

    /// An agent whose certificate ended this long ago.
    fn ended(ca: &IssuingCa, ago: Duration) -> Identity {
        let (key, csr) = new_key_and_csr().unwrap();
        let name = SpiffeId::new("cordon.test", Role::Agent, "web-1").unwrap();
        let not_after = SystemTime::now() - ago;
        let validity = Validity {
            not_before: not_after - DAY,
            not_after,
        };
        Identity::new(key, ca.issue_from_csr(&csr, &name, validity).unwrap()).unwrap()
    }

    fn ca() -> IssuingCa {
        let now = SystemTime::now();
        let validity = Validity {
            not_before: now - 400 * DAY,
            not_after: now + 400 * DAY,
        };
        IssuingCa::create(Role::Agent, "cordon.test", validity).unwrap()
    }

    #[test]
    fn the_old_key_vouches_for_the_new_one_within_the_grace_time() {
        let ca = ca();
        let verifier = LapsedVerifier::new(&ca.roots().unwrap(), Role::Agent, "cordon.test").unwrap();
        let (_, csr) = new_key_and_csr().unwrap();
        let check = |identity: &Identity, csr: &[u8], signature: &[u8]| {
            let certificate = identity.chain_der().next().unwrap().to_vec();
            verifier.verify(&certificate, csr, signature, SystemTime::now(), 90 * DAY)
        };
        let week = ended(&ca, 7 * DAY);
        let signature = sign(&week, &csr).unwrap();
        let leaf = check(&week, &csr, &signature).unwrap();
        assert_eq!((leaf.spiffe.id(), leaf.key_sha256), ("web-1", week.key_sha256()));

        // Another request, another signer, another CA, and too late.
        let (_, other) = new_key_and_csr().unwrap();
        assert!(matches!(
            check(&week, &other, &signature),
            Err(LapsedError::Signature)
        ));
        let thief = sign(&ended(&ca, 7 * DAY), &csr).unwrap();
        assert!(matches!(check(&week, &csr, &thief), Err(LapsedError::Signature)));
        let foreign = ended(&self::ca(), 7 * DAY);
        let signature = sign(&foreign, &csr).unwrap();
        assert!(matches!(
            check(&foreign, &csr, &signature),
            Err(LapsedError::Chain(_))
        ));
        let late = ended(&ca, 91 * DAY);
        let signature = sign(&late, &csr).unwrap();
        assert!(matches!(
            check(&late, &csr, &signature),
            Err(LapsedError::TooLate {
                days: 91,
                grace_days: 90
            })
        ));
    }
}
