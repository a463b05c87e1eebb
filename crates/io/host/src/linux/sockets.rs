//! The sockets of this network namespace.

use std::net::IpAddr;

/// The remote address of each established TCP connection.
pub fn tcp_peers() -> impl Iterator<Item = IpAddr> {
    [procfs::net::tcp(), procfs::net::tcp6()]
        .into_iter()
        // Without IPv6 there is no such table.
        .flatten()
        .flatten()
        .filter(|entry| entry.state == procfs::net::TcpState::Established)
        .map(|entry| entry.remote_address.ip().to_canonical())
}
