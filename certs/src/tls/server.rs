//! A listener's identity, and the clients that it trusts.

use std::sync::Arc;

use rustls::{
    ServerConfig,
    server::{ClientHello, NoServerSessionStorage, ResolvesServerCert},
    sign::CertifiedKey,
    version::TLS13,
};

use super::{ALPN_H2, CertificateCell, provider, verify::ClientVerifier};
use crate::{identity::Identity, leaf::Leaf, roots::Roots, spiffe::Role};

/// Called in each handshake after the client's chain was verified. True refuses the client with the alert
/// `certificate_revoked`. It must answer at once, because new connections wait for it.
pub type DenialHook = Arc<dyn Fn(&Leaf) -> bool + Send + Sync>;

/// The TLS configuration of a listener. Clones share everything, also a replaced identity.
#[derive(Clone)]
pub struct ServerTls {
    pub(super) config: Arc<ServerConfig>,
    certificates: Arc<ServerCertificates>,
    /// None: clients need no certificate.
    clients: Option<Arc<ClientVerifier>>,
}

/// The certificates that a listener shows.
#[derive(Debug)]
struct ServerCertificates {
    /// With the SPIFFE name only.
    plain: Arc<CertificateCell>,
    /// With DNS names and addresses too, for other clients.
    with_hosts: Arc<CertificateCell>,
}

impl ResolvesServerCert for ServerCertificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let with_hosts = self.with_hosts.get();
        with_hosts
            .filter(|_| !crate::compat::may_refuse_host_names(&hello))
            .or_else(|| self.plain.get())
    }
}

impl ServerTls {
    /// With `client_roots` and `role`, it accepts only clients with a certificate from one of these CAs, for this
    /// role in `trust_domain`. Without both, clients need no certificate, which is for enrolment only.
    ///
    /// # Errors
    /// When only one of the two is given, or the configuration is not valid.
    pub fn new(
        identity: Identity,
        client_roots: Option<Roots>,
        role: Option<Role>,
        trust_domain: &str,
    ) -> Result<ServerTls, ServerTlsError> {
        ServerTls::with_denial(identity, client_roots, role, trust_domain, None)
    }

    /// As [`ServerTls::new`], with a hook that refuses revoked clients.
    ///
    /// # Errors
    /// As for [`ServerTls::new`].
    pub fn with_denial(
        identity: Identity,
        client_roots: Option<Roots>,
        role: Option<Role>,
        trust_domain: &str,
        denies: Option<DenialHook>,
    ) -> Result<ServerTls, ServerTlsError> {
        let clients = match (client_roots, role) {
            (Some(roots), Some(role)) => vec![(role, roots)],
            (None, None) => Vec::new(),
            _ => return Err(ServerTlsError::HalfTrust),
        };
        ServerTls::build(&identity, &clients, trust_domain, denies)
    }

    /// As [`ServerTls::with_denial`], for a listener of several roles. Each role has its own CAs.
    ///
    /// # Errors
    /// When no role is given, or the configuration is not valid.
    pub fn for_roles(
        identity: &Identity,
        clients: &[(Role, Roots)],
        trust_domain: &str,
        denies: DenialHook,
    ) -> Result<ServerTls, ServerTlsError> {
        match clients {
            [] => Err(ServerTlsError::HalfTrust),
            _ => ServerTls::build(identity, clients, trust_domain, Some(denies)),
        }
    }

    fn build(
        identity: &Identity,
        clients: &[(Role, Roots)],
        trust_domain: &str,
        denies: Option<DenialHook>,
    ) -> Result<ServerTls, ServerTlsError> {
        let builder = ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13])?;
        let (builder, clients) = match clients {
            [] => (builder.with_no_client_auth(), None),
            [(role, roots), further @ ..] => {
                let verifier = Arc::new(ClientVerifier::new(
                    roots,
                    *role,
                    trust_domain.to_owned(),
                    denies,
                )?);
                for (role, roots) in further {
                    verifier.trust(*role, roots)?;
                }
                (
                    builder.with_client_cert_verifier(verifier.clone()),
                    Some(verifier),
                )
            }
        };
        let certificates = Arc::new(ServerCertificates {
            plain: CertificateCell::new(Some(identity.certified().clone())),
            with_hosts: CertificateCell::new(None),
        });
        let mut config = builder.with_cert_resolver(certificates.clone());
        config.alpn_protocols = vec![ALPN_H2.to_vec()];
        // A resumed session would skip the verifier, and so the check for revoked clients.
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        config.max_tls13_tickets = 0;
        config.max_early_data_size = 0;
        Ok(ServerTls {
            config: Arc::new(config),
            certificates,
            clients,
        })
    }

    /// Accepts a role from these CAs from the next handshake on, and from no others.
    ///
    /// # Errors
    /// When the listener asks for no certificates, or the roots cannot be used.
    pub fn trust(&self, role: Role, roots: &Roots) -> Result<(), ServerTlsError> {
        let clients = self.clients.as_ref().ok_or(ServerTlsError::HalfTrust)?;
        Ok(clients.trust(role, roots)?)
    }

    /// Uses another identity from the next handshake on. Open connections keep the old one.
    pub fn replace(&self, identity: &Identity) {
        self.certificates.plain.replace(identity.certified().clone());
    }

    /// Sets the identity for clients that check DNS names and addresses.
    pub fn replace_with_hosts(&self, identity: &Identity) {
        self.certificates.with_hosts.replace(identity.certified().clone());
    }
}

/// Why a listener's configuration is not valid.
#[derive(Debug, thiserror::Error)]
pub enum ServerTlsError {
    #[error("client roots and a role must be set together")]
    HalfTrust,
    #[error("the client verifier could not be created: {0}")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
    #[error("the TLS configuration is not valid: {0}")]
    Config(#[from] rustls::Error),
}
