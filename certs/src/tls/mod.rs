//! TLS 1.3 with one verified SPIFFE name on each side that has a certificate.
//!
//! Every connection has TLS 1.3, ALPN `h2` and ECDSA P-256 signatures. There are no tickets, no session store and no
//! early data, so every connection's certificate is verified again. No server name is sent. A listener trusts each CA
//! for exactly one role.
//!
//! | file | noun |
//! |---|---|
//! | `server` | [`ServerTls`]: a listener's identity, and the clients that it trusts |
//! | `incoming` | the accept loop and its limits |
//! | `client` | [`ClientTls`]: a client's identity, and the servers that it trusts |
//! | `connect` | one HTTP/2 connection as a tonic channel |
//! | `proxy` | [`Proxy`]: a tunnel through an HTTP proxy, below TLS |
//! | `stream` | a client's stream, which remembers why it ended |
//! | `verify` | the two certificate verifiers |
//! | `foreign` | [`CertificateFiles`]: for listeners that serve other products, with TLS settings of their own |
//! | `explain` | explains failed handshakes to people |

mod client;
mod connect;
mod explain;
mod foreign;
mod incoming;
mod proxy;
mod server;
mod stream;
mod verify;

use std::sync::{Arc, LazyLock};

use parking_lot::RwLock;
use rustls::{
    SignatureScheme,
    client::ResolvesClientCert,
    crypto::{CryptoProvider, aws_lc_rs},
    sign::CertifiedKey,
};

pub(crate) use self::verify::ClientVerifier;
pub use self::{
    client::ClientTls,
    connect::{ConnectError, ConnectOptions, Handshakes, connect, dial},
    explain::{CertificateFault, explain},
    foreign::{CertificateFiles, certificates},
    incoming::{Incoming, Limits, Peer, TlsStream, incoming, incoming_with, listen},
    proxy::{InvalidProxy, Proxy},
    server::{DenialHook, ServerTls},
    stream::ClientStream,
    verify::CertificateClock,
};

/// The only protocol within TLS.
pub const ALPN_H2: &[u8] = b"h2";

/// The only allowed algorithms: the TLS 1.3 suites and two curves of aws-lc-rs.
pub(crate) fn provider() -> Arc<CryptoProvider> {
    static PROVIDER: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| {
        Arc::new(CryptoProvider {
            cipher_suites: vec![
                aws_lc_rs::cipher_suite::TLS13_AES_128_GCM_SHA256,
                aws_lc_rs::cipher_suite::TLS13_AES_256_GCM_SHA384,
                aws_lc_rs::cipher_suite::TLS13_CHACHA20_POLY1305_SHA256,
            ],
            kx_groups: vec![aws_lc_rs::kx_group::X25519, aws_lc_rs::kx_group::SECP256R1],
            ..aws_lc_rs::default_provider()
        })
    });
    PROVIDER.clone()
}

/// The identity for the next handshake. Replacing it does not affect open connections.
#[derive(Debug)]
struct CertificateCell(RwLock<Option<Arc<CertifiedKey>>>);

impl CertificateCell {
    fn new(certified: Option<Arc<CertifiedKey>>) -> Arc<CertificateCell> {
        Arc::new(CertificateCell(RwLock::new(certified)))
    }

    fn replace(&self, certified: Arc<CertifiedKey>) {
        *self.0.write() = Some(certified);
    }

    fn get(&self) -> Option<Arc<CertifiedKey>> {
        self.0.read().clone()
    }
}

impl ResolvesClientCert for CertificateCell {
    fn resolve(&self, _roots: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.get()
            .filter(|certified| certified.key.choose_scheme(schemes).is_some())
    }

    fn has_certs(&self) -> bool {
        self.0.read().is_some()
    }
}
