//! Why a node does not start, or stops by itself.

use std::net::SocketAddr;

use connect::ConnectionError;

use crate::identity::CredentialsError;

/// An error that prevents a node from starting or stops it.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// An address cannot be listened on.
    #[error(
        "cannot listen for {party}s on {addr}: {source}\n  mend: stop what uses the port (`ss -ltnp` shows it), or change {} in coordinator.toml",
        listen_key(party)
    )]
    Port {
        /// The kind of client that the listener serves.
        party: &'static str,
        /// The listen address.
        addr: SocketAddr,
        /// The underlying error.
        source: std::io::Error,
    },
    /// The node's credentials are unusable.
    #[error(transparent)]
    Identity(#[from] CredentialsError),
    /// A connection to another system cannot be used.
    #[error("{0}\n  mend: correct [connections] in coordinator.toml, or the file that it names")]
    Connection(#[from] ConnectionError),
    /// The data folder is refused.
    #[error("{0}")]
    Data(String),
    /// Anything else.
    #[error("{0}")]
    Internal(String),
}

fn listen_key(party: &str) -> String {
    match party {
        "hook" => "hooks.listen".to_owned(),
        party => format!("listen.{party}"),
    }
}

impl StartError {
    /// The process's exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            StartError::Port { .. } => crate::cli::EXIT_PORT,
            StartError::Identity(_) => crate::cli::EXIT_IDENTITY,
            StartError::Connection(_) => crate::cli::EXIT_USAGE,
            StartError::Data(_) => crate::cli::EXIT_DATA,
            StartError::Internal(_) => crate::cli::EXIT_INTERNAL,
        }
    }
}
