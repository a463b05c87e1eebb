//! The result of a search for connections.

use std::net::SocketAddr;

use crate::process::Process;

/// A TCP or UDP socket that has a peer.
#[derive(Debug)]
pub struct Connection {
    pub protocol: &'static str,
    pub local: SocketAddr,
    pub remote: SocketAddr,
    /// A process that holds it, and the path of its program.
    pub holder: Option<(Process, Vec<u8>)>,
}
