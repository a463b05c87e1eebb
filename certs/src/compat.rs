//! What only older versions need.

use rustls::{SignatureScheme, server::ClientHello};

/// Whether the client may be Cordon 0.1.0, which refuses a certificate with DNS names or addresses.
///
/// Cordon's own clients send no server name and offer one signature scheme. Both of a server's certificates prove the
/// same identity, so a client gains nothing by posing as the other kind.
pub(crate) fn may_refuse_host_names(hello: &ClientHello<'_>) -> bool {
    hello.server_name().is_none() && hello.signature_schemes() == [SignatureScheme::ECDSA_NISTP256_SHA256]
}
