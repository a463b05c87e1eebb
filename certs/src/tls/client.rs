//! The client's identity, and the servers that it trusts.

use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use rustls::{ClientConfig, client::Resumption, version::TLS13};

use super::{
    ALPN_H2, CertificateCell,
    explain::CertificateFault,
    provider,
    stream::Refusal,
    verify::{CertificateClock, ServerVerifier, Trust},
};
use crate::{identity::Identity, roots::Roots};

/// The TLS configuration of a client. Clones share everything, so thousands of connections need one configuration for
/// each identity. There is no `Debug`, because it contains a key.
#[derive(Clone)]
pub struct ClientTls {
    pub(super) config: Arc<ClientConfig>,
    certificate: Arc<CertificateCell>,
    trust: Arc<RwLock<Trust>>,
    pub(super) refusal: Arc<Mutex<Option<Refusal>>>,
}

impl ClientTls {
    /// Trusts servers of the trust domain, with a certificate from one of `server_roots`.
    ///
    /// # Errors
    /// When the configuration is not valid.
    pub fn new(
        identity: Option<Identity>,
        server_roots: &Roots,
        trust_domain: &str,
    ) -> Result<ClientTls, rustls::Error> {
        ClientTls::with_trust(identity, Trust::of(server_roots, trust_domain), None)
    }

    /// As [`ClientTls::new`], but with this clock for the dates of certificates.
    ///
    /// # Errors
    /// When the configuration is not valid.
    pub fn with_clock(
        identity: Option<Identity>,
        server_roots: &Roots,
        trust_domain: &str,
        clock: Arc<dyn CertificateClock>,
    ) -> Result<ClientTls, rustls::Error> {
        ClientTls::with_trust(identity, Trust::of(server_roots, trust_domain), Some(clock))
    }

    /// For enrolment: trusts only a server whose chain ends in the CA with this key (SHA-256 of its DER
    /// SubjectPublicKeyInfo). Nobody can connect without knowing it.
    ///
    /// # Errors
    /// When the configuration is not valid.
    pub fn pinned(ca_spki_sha256: [u8; 32]) -> Result<ClientTls, rustls::Error> {
        ClientTls::with_trust(None, Trust::Pin(ca_spki_sha256), None)
    }

    /// As [`ClientTls::pinned`], but with this clock for the dates of certificates.
    ///
    /// # Errors
    /// When the configuration is not valid.
    pub fn pinned_with_clock(
        ca_spki_sha256: [u8; 32],
        clock: Arc<dyn CertificateClock>,
    ) -> Result<ClientTls, rustls::Error> {
        ClientTls::with_trust(None, Trust::Pin(ca_spki_sha256), Some(clock))
    }

    fn with_trust(
        identity: Option<Identity>,
        trust: Trust,
        clock: Option<Arc<dyn CertificateClock>>,
    ) -> Result<ClientTls, rustls::Error> {
        let (provider, trust) = (provider(), Arc::new(RwLock::new(trust)));
        let certificate = CertificateCell::new(identity.map(|identity| identity.certified().clone()));
        let mut config = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(ServerVerifier {
                trust: trust.clone(),
                clock,
                provider,
            }))
            .with_client_cert_resolver(certificate.clone());
        config.alpn_protocols = vec![ALPN_H2.to_vec()];
        config.resumption = Resumption::disabled();
        // The expected role is passed in place of a DNS name, and must not be sent.
        config.enable_sni = false;
        Ok(ClientTls {
            config: Arc::new(config),
            certificate,
            trust,
            refusal: Arc::default(),
        })
    }

    /// Uses another identity from the next handshake on.
    pub fn replace(&self, identity: &Identity) {
        self.certificate.replace(identity.certified().clone());
    }

    /// Trusts these CAs from the next handshake on, and no others. A pin stays as it is.
    pub fn trust(&self, server_roots: &Roots) {
        if let Trust::Roots { store, pins, .. } = &mut *self.trust.write() {
            (*store, *pins) = (server_roots.store(), server_roots.pins());
        }
    }

    /// The SHA-256 of the key of each CA that it trusts.
    pub fn trusted_pins(&self) -> Vec<[u8; 32]> {
        match &*self.trust.read() {
            Trust::Roots { pins, .. } => pins.clone(),
            Trust::Pin(pin) => vec![*pin],
        }
    }

    /// Why the server ended the latest connection, if TLS says so. None after a new connection was begun.
    ///
    /// In TLS 1.3 a server checks the client's certificate after the client has finished, and its alert reaches the
    /// connection's own task. The failing call may only learn that the connection is closed. With several connections
    /// at once, this may be the reason of any of them.
    pub fn refusal(&self) -> Option<String> {
        self.refusal.lock().as_ref().map(|refusal| refusal.words.clone())
    }

    /// Whether the reason was that our certificate has expired or is not valid yet, by the server's clock.
    pub fn is_certificate_out_of_date(&self) -> bool {
        self.certificate_fault() == Some(CertificateFault::OursOutOfDate)
    }

    /// The kind of that reason, if callers tell it apart.
    pub fn certificate_fault(&self) -> Option<CertificateFault> {
        self.refusal.lock().as_ref()?.fault
    }
}
