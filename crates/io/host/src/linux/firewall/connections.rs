//! Ending live TCP connections that the isolation has cut, so that the host's own programs learn of it
//! (sock_diag(7), `SOCK_DESTROY`).
//!
//! Their peers learn nothing: even the reset would be a packet that leaves an isolated host.

use std::net::SocketAddr;

use rustix::io::Errno;

use crate::sockets::Socket;
use crate::sockets::diag::{ALL_STATES, Diag, IPV4, IPV6, Id};

/// Every state but TIME_WAIT (6), CLOSE (7) and LISTEN (10): tcp_states.h.
const LIVE_STATES: u32 = ALL_STATES & !(1 << 6 | 1 << 7 | 1 << 10);

/// Connections looked at, at most.
const CONNECTIONS_MAX: usize = 200_000;

/// A live TCP connection.
#[derive(Debug)]
pub struct Connection {
    id: Id,
    /// Its addresses, state and inode.
    pub socket: Socket,
}

/// The live TCP connections of this network namespace to other hosts that `is_cut` selects by local port and peer.
///
/// # Errors
/// The kernel lists no connections.
pub fn select(is_cut: impl Fn(u16, &SocketAddr) -> bool) -> std::io::Result<Vec<Connection>> {
    let (diag, mut connections) = (Diag::open()?, Vec::new());
    for family in [IPV4, IPV6] {
        let room = connections.len() + CONNECTIONS_MAX;
        diag.list(family, LIVE_STATES, |found| {
            let found = found.filter(|_| connections.len() < room);
            connections.extend(found.map(|(id, socket)| Connection { id, socket }));
        })?;
    }
    connections.retain(|connection| {
        let ends = connection.socket.local.zip(connection.socket.remote);
        ends.is_some_and(|(local, peer)| {
            !peer.ip().is_loopback() && peer.ip() != local.ip() && is_cut(local.port(), &peer)
        })
    });
    Ok(connections)
}

/// Ends these connections. Returns how many could not be ended: the rules stop their packets all the same.
///
/// # Errors
/// The kernel cannot be asked.
pub fn end(connections: &[Connection]) -> std::io::Result<usize> {
    let diag = Diag::open()?;
    // `NOENT`: it ended by itself meanwhile.
    let is_left =
        |connection: &&Connection| !matches!(diag.destroy(&connection.id), Ok(()) | Err(Errno::NOENT));
    Ok(connections.iter().filter(is_left).count())
}
