//! A server's certificate that no CA has signed, for a console whose team has brought none yet.
//!
//! The cluster's CA does not sign it. People would then be tempted to make their browsers trust that CA, whose key is on
//! every coordinator.

use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyPair, PKCS_ECDSA_P256_SHA256};
use rustls_pki_types::CertificateDer;
use zeroize::Zeroizing;

use crate::{CA_VALIDITY, IssueError, Validity};

/// A certificate and its key, as PEM.
pub struct SelfSigned {
    pub certificate: String,
    pub key: Zeroizing<String>,
}

/// Makes a key, and a certificate for this name or address. It lasts as long as a CA, because nothing renews it.
///
/// # Errors
/// When the host is not ASCII, or the certificate cannot be created.
pub fn create(host: &str) -> Result<SelfSigned, IssueError> {
    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(IssueError::Make)?;
    let mut params = CertificateParams::new([host.to_owned()]).map_err(IssueError::Make)?;
    let validity = Validity::lasting(CA_VALIDITY);
    params.not_before = validity.not_before.into();
    params.not_after = validity.not_after.into();
    params
        .distinguished_name
        .push(DnType::CommonName, "Cordon console");
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    Ok(SelfSigned {
        certificate: params.self_signed(&key).map_err(IssueError::Make)?.pem(),
        key: Zeroizing::new(key.serialize_pem()),
    })
}

/// Whether a certificate names itself as its issuer.
pub fn is_self_signed(der: &CertificateDer<'_>) -> bool {
    crate::leaf::parse_x509(der).is_ok_and(|certificate| certificate.issuer() == certificate.subject())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn self_signed_certificate_fits_its_key() {
        let folder = tempfile::tempdir().unwrap();
        let (chain, key) = (folder.path().join("chain.pem"), folder.path().join("key.pem"));
        let made = create("192.0.2.7").unwrap();
        std::fs::write(&chain, made.certificate).unwrap();
        std::fs::write(&key, made.key.as_bytes()).unwrap();
        let loaded = crate::tls::CertificateFiles::load(chain, key).unwrap();
        assert!(is_self_signed(&loaded.certified.cert[0]));
    }
}
