//! Why a node does not start, or stops by itself.

use std::net::SocketAddr;

use crate::identity::CredentialsError;

/// An error that prevents a node from starting or stops it.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// An address cannot be listened on.
    #[error(
        "cannot listen for {party}s on {addr}: {source}\n  help: stop what uses the port (`ss -ltnp` shows it), or change {key} in coordinator.toml"
    )]
    Port {
        /// The kind of client that the listener serves.
        party: &'static str,
        /// The key that names the address.
        key: &'static str,
        /// The listen address.
        addr: SocketAddr,
        /// The underlying error.
        source: std::io::Error,
    },
    /// The node's credentials are unusable.
    #[error(transparent)]
    Identity(#[from] CredentialsError),
    /// The data folder is refused.
    #[error("{0}")]
    Data(String),
    /// Anything else.
    #[error("{0}")]
    Internal(String),
}

impl StartError {
    pub(super) fn data(error: impl ToString) -> StartError {
        StartError::Data(error.to_string())
    }

    pub(super) fn internal(error: impl ToString) -> StartError {
        StartError::Internal(error.to_string())
    }

    /// The process's exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            StartError::Port { .. } => crate::cli::EXIT_PORT,
            StartError::Identity(_) => crate::cli::EXIT_IDENTITY,
            StartError::Data(_) => crate::cli::EXIT_DATA,
            StartError::Internal(_) => crate::cli::EXIT_INTERNAL,
        }
    }
}
