//! The caller of a request, for handlers.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use certs::Leaf;
use certs::tls::Peer;
use engine::id::{AgentId, Digest};

use crate::error::ApiError;

/// The caller's identity. It comes from the verified certificate, never from the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caller {
    /// A person or a program.
    Operator {
        /// The id in the certificate.
        id: String,
    },
    /// An endpoint.
    Agent {
        /// The id in the certificate.
        id: AgentId,
        /// SHA-256 of the certificate's key.
        key: Digest,
    },
    /// A coordinator.
    Coordinator {
        /// The node's name in the certificate.
        name: String,
    },
    /// No certificate.
    Nobody {
        /// The source address.
        addr: SocketAddr,
    },
}

impl Caller {
    pub(super) fn of(peer: &Peer) -> Option<Caller> {
        let Some(spiffe) = &peer.spiffe else {
            return Some(Caller::Nobody { addr: peer.addr });
        };
        let id = spiffe.id().to_owned();
        Some(match spiffe.role() {
            certs::Role::Operator | certs::Role::Login | certs::Role::Program => Caller::Operator { id },
            certs::Role::Coordinator => Caller::Coordinator { name: id },
            certs::Role::Agent => Caller::Agent {
                id: id.parse().ok()?,
                key: Digest(peer.key_sha256?),
            },
        })
    }
}

/// Returns the caller that the authorization layer recorded. A request without one is denied.
pub fn caller<T>(request: &tonic::Request<T>) -> Result<Caller, ApiError> {
    request
        .extensions()
        .get::<Caller>()
        .cloned()
        .ok_or(ApiError::NotAllowed)
}

/// The operator of a request.
pub fn operator<T>(request: &tonic::Request<T>) -> Result<String, ApiError> {
    match caller(request)? {
        Caller::Operator { id } => Ok(id),
        _ => Err(ApiError::NotAllowed),
    }
}

/// The agent of a request, with the key that its certificate holds.
pub fn agent<T>(request: &tonic::Request<T>) -> Result<(AgentId, Digest), ApiError> {
    match caller(request)? {
        Caller::Agent { id, key } => Ok((id, key)),
        _ => Err(ApiError::NotAllowed),
    }
}

/// The certificate of a request's caller.
pub fn certificate<T>(request: &tonic::Request<T>) -> Result<Arc<Leaf>, ApiError> {
    let peer = request.extensions().get::<Peer>();
    peer.and_then(|peer| peer.leaf.clone())
        .ok_or(ApiError::NotAllowed)
}

/// The address from which a request has come.
pub fn address<T>(request: &tonic::Request<T>) -> Result<IpAddr, ApiError> {
    let peer = request.extensions().get::<Peer>();
    peer.map(|peer| peer.addr.ip()).ok_or(ApiError::NotAllowed)
}
