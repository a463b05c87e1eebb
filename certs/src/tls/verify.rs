//! The verifiers of clients and servers: webpki checks the chain, then our own rules apply to the leaf.

use std::{collections::BTreeMap, fmt, sync::Arc, time::SystemTime};

use parking_lot::RwLock;
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, PeerIncompatible,
    RootCertStore, SignatureScheme,
    client::{
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor,
    },
    crypto::{CryptoProvider, verify_tls13_signature},
    server::{
        ParsedCertificate, WebPkiClientVerifier,
        danger::{ClientCertVerified, ClientCertVerifier},
    },
};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};

use super::{provider, server::DenialHook};
use crate::{
    leaf::{Leaf, LeafError, Purpose},
    roots::{Roots, spki_sha256_of},
    spiffe::Role,
};

/// Most certificates that a peer may send besides its own: its CA, and one more during a rotation.
const INTERMEDIATES_MAX: usize = 2;

/// All our keys are ECDSA P-256.
const SCHEMES: [SignatureScheme; 1] = [SignatureScheme::ECDSA_NISTP256_SHA256];

/// Which of our rules a verified chain breaks.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RefusedPeer {
    #[error(transparent)]
    Leaf(#[from] LeafError),
    #[error("the certificate is for the role `{found}`, and this connection is for `{expected}`")]
    Role { expected: Role, found: Role },
    #[error("the certificate has the trust domain `{found}`, expected `{expected}`")]
    TrustDomain { expected: String, found: String },
    #[error("the peer sent {0} certificates besides its own; at most {INTERMEDIATES_MAX} are allowed")]
    ChainLength(usize),
    #[error(
        "none of the certificates that the server sent has the pinned CA key: this is another cluster, or a man in the middle"
    )]
    Pin,
}

/// Verifies an operator's, an agent's or a peer's certificate on the listener of that role.
pub(crate) struct ClientVerifier {
    role: Role,
    /// The CAs of `role`, and of further roles of the listener. The CAs of one role never vouch for another.
    chains: RwLock<BTreeMap<Role, Arc<dyn ClientCertVerifier>>>,
    trust_domain: String,
    provider: Arc<CryptoProvider>,
    denies: Option<DenialHook>,
}

impl ClientVerifier {
    pub(crate) fn new(
        roots: &Roots,
        role: Role,
        trust_domain: String,
        denies: Option<DenialHook>,
    ) -> Result<ClientVerifier, rustls::server::VerifierBuilderError> {
        Ok(ClientVerifier {
            role,
            chains: RwLock::new(BTreeMap::from([(role, chain_verifier(roots)?)])),
            trust_domain,
            provider: provider(),
            denies,
        })
    }

    /// Accepts this role from these CAs, and no longer from others.
    pub(super) fn trust(
        &self,
        role: Role,
        roots: &Roots,
    ) -> Result<(), rustls::server::VerifierBuilderError> {
        let chain = chain_verifier(roots)?;
        self.chains.write().insert(role, chain);
        Ok(())
    }

    /// The role that a certificate must have, and the CAs for it. The unverified name only chooses among them.
    fn expected_for(&self, certificate: &CertificateDer<'_>) -> (Role, Arc<dyn ClientCertVerifier>) {
        let chains = self.chains.read();
        let claimed = (chains.len() > 1)
            .then(|| Leaf::parse(certificate).ok())
            .flatten();
        let claimed = claimed.map(|leaf| leaf.spiffe.role());
        let role = claimed
            .filter(|role| chains.contains_key(role))
            .unwrap_or(self.role);
        (role, chains[&role].clone())
    }
}

fn chain_verifier(
    roots: &Roots,
) -> Result<Arc<dyn ClientCertVerifier>, rustls::server::VerifierBuilderError> {
    WebPkiClientVerifier::builder_with_provider(Arc::new(roots.store()), provider()).build()
}

impl ClientCertVerifier for ClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // Our clients have one identity, so a hint would only make handshakes longer.
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        check_length(intermediates)?;
        let (role, chain) = self.expected_for(end_entity);
        // The CAs on coordinators issue directly. Through an intermediate, the thief of an old CA could make a
        // certificate that names the new CA as its issuer, and keep its connection beyond a rotation.
        let intermediates = if role == Role::Operator {
            intermediates
        } else {
            &[]
        };
        chain.verify_client_cert(end_entity, intermediates, now)?;
        let leaf = check_leaf(end_entity, Purpose::Client, role, Some(&self.trust_domain))?;
        if self.denies.as_ref().is_some_and(|denies| denies(&leaf)) {
            return Err(CertificateError::Revoked.into());
        }
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        SCHEMES.to_vec()
    }
}

impl fmt::Debug for ClientVerifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClientVerifier({}, {})", self.role, self.trust_domain)
    }
}

/// Which servers a client trusts.
pub(super) enum Trust {
    /// Servers of this trust domain, with a certificate from these CAs.
    Roots {
        store: RootCertStore,
        pins: Vec<[u8; 32]>,
        trust_domain: String,
    },
    /// Servers whose chain contains a CA with a key of this SHA-256. The trust domain is not known before the
    /// enrolment.
    Pin([u8; 32]),
}

impl Trust {
    pub(super) fn of(roots: &Roots, trust_domain: &str) -> Trust {
        Trust::Roots {
            store: roots.store(),
            pins: roots.pins(),
            trust_domain: trust_domain.to_owned(),
        }
    }
}

/// The clock for the dates of a server's certificate, because the machine's clock may be wrong.
pub trait CertificateClock: Send + Sync {
    /// Returns the time for a certificate with these dates. A time outside of them refuses the certificate.
    fn validation_time(&self, not_before: SystemTime, not_after: SystemTime) -> SystemTime;
}

/// Verifies a server by its role. Its DNS name or address is not checked.
pub(super) struct ServerVerifier {
    pub(super) trust: Arc<RwLock<Trust>>,
    /// None: the machine's clock.
    pub(super) clock: Option<Arc<dyn CertificateClock>>,
    pub(super) provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        // `dial` passes the expected role in place of a DNS name. It is never sent.
        let role: Role = server_name
            .to_str()
            .parse()
            .map_err(|_| Error::General("the expected role of the server is missing".into()))?;
        check_length(intermediates)?;
        let now = match &self.clock {
            None => now,
            Some(clock) => {
                let leaf = Leaf::parse(end_entity).map_err(|error| refused(error.into()))?;
                let at = clock.validation_time(leaf.not_before, leaf.not_after);
                UnixTime::since_unix_epoch(at.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default())
            }
        };
        let trust = self.trust.read();
        let pinned;
        let (store, trust_domain) = match &*trust {
            Trust::Roots {
                store, trust_domain, ..
            } => (store, Some(trust_domain.as_str())),
            Trust::Pin(pin) => {
                pinned = pinned_store(intermediates, pin)?;
                (&pinned, None)
            }
        };
        verify_server_cert_signed_by_trust_anchor(
            &ParsedCertificate::try_from(end_entity)?,
            store,
            intermediates,
            now,
            self.provider.signature_verification_algorithms.all,
        )?;
        check_leaf(end_entity, Purpose::Server, role, trust_domain)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        SCHEMES.to_vec()
    }
}

impl fmt::Debug for ServerVerifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.trust.read() {
            Trust::Roots { trust_domain, .. } => write!(f, "ServerVerifier({trust_domain})"),
            Trust::Pin(pin) => write!(f, "ServerVerifier(pinned to {})", hex::encode(pin)),
        }
    }
}

fn pinned_store(sent: &[CertificateDer<'_>], pin: &[u8; 32]) -> Result<RootCertStore, Error> {
    let authority = sent
        .iter()
        .find(|der| spki_sha256_of(der).as_ref() == Some(pin))
        .ok_or_else(|| refused(RefusedPeer::Pin))?;
    let mut store = RootCertStore::empty();
    store.add(authority.clone().into_owned())?;
    Ok(store)
}

fn check_length(intermediates: &[CertificateDer<'_>]) -> Result<(), Error> {
    if intermediates.len() > INTERMEDIATES_MAX {
        return Err(refused(RefusedPeer::ChainLength(intermediates.len())));
    }
    Ok(())
}

fn check_leaf(
    der: &CertificateDer<'_>,
    purpose: Purpose,
    role: Role,
    trust_domain: Option<&str>,
) -> Result<Leaf, Error> {
    let leaf = Leaf::parse(der).map_err(|error| refused(error.into()))?;
    leaf.check_purpose(purpose)
        .map_err(|error| refused(error.into()))?;
    if leaf.spiffe.role() != role {
        return Err(refused(RefusedPeer::Role {
            expected: role,
            found: leaf.spiffe.role(),
        }));
    }
    match trust_domain {
        Some(expected) if leaf.spiffe.trust_domain() != expected => Err(refused(RefusedPeer::TrustDomain {
            expected: expected.to_owned(),
            found: leaf.spiffe.trust_domain().to_owned(),
        })),
        _ => Ok(leaf),
    }
}

fn refused(why: RefusedPeer) -> Error {
    CertificateError::Other(OtherError(Arc::new(why))).into()
}
