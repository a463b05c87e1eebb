//! TLS for other products: versions 1.2 and 1.3, the usual key types, and an optional client certificate.

use std::sync::Arc;

use certs::tls::CertificateFiles;
use parking_lot::{RwLock, RwLockUpgradableReadGuard};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{DigitallySignedStruct, DistinguishedName, Error, ServerConfig, SignatureScheme};
use tokio_rustls::TlsAcceptor;

/// The listener's certificate. Replacing it does not affect open connections.
#[derive(Debug, Default)]
pub(crate) struct ListenerCertificate {
    /// It takes precedence over the issued one.
    configured: RwLock<Option<CertificateFiles>>,
    issued: RwLock<Option<Arc<CertifiedKey>>>,
}

impl ListenerCertificate {
    /// Sets the certificate that the configuration names.
    pub(crate) fn configure(&self, files: Option<CertificateFiles>) {
        *self.configured.write() = files;
    }

    /// Sets the certificate from the cluster's CA.
    pub(crate) fn offer(&self, identity: &certs::Identity) {
        *self.issued.write() = Some(identity.certified().clone());
    }

    /// The dates of the configured chain, as it is served now.
    pub(crate) fn configured_validity(&self) -> Option<certs::Validity> {
        let certified = self.configured.read().as_ref()?.certified.clone();
        crate::expiry::first_to_end(certified.cert.iter().map(|der| &der[..]))
    }

    /// Reads the configured files again. After an error the previous certificate stays in use.
    pub(super) fn reload(&self) -> Result<(), String> {
        let configured = self.configured.upgradable_read();
        if let Some(files) = configured.as_ref() {
            let files = files.reloaded()?;
            *RwLockUpgradableReadGuard::upgrade(configured) = Some(files);
        }
        Ok(())
    }

    pub(super) fn acceptor(self: Arc<Self>) -> TlsAcceptor {
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .expect("the default provider supports the default versions")
            .with_client_cert_verifier(Arc::new(ProofOfKey(provider().signature_verification_algorithms)))
            .with_cert_resolver(self);
        config.alpn_protocols = vec![
            certs::tls::ALPN_H2.to_vec(),
            b"http/1.1".to_vec(),
            b"http/1.0".to_vec(),
        ];
        Arc::new(config).into()
    }
}

impl ResolvesServerCert for ListenerCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let configured = self
            .configured
            .read()
            .as_ref()
            .map(|files| files.certified.clone());
        configured.or_else(|| self.issued.read().clone())
    }
}

pub(super) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

/// Checks only that a client has the key of its certificate. Whether the certificate is trusted depends on the hook,
/// so `credentials` decides that for each request.
#[derive(Debug)]
struct ProofOfKey(WebPkiSupportedAlgorithms);

impl ClientCertVerifier for ProofOfKey {
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
