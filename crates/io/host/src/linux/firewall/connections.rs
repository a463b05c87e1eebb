//! Ending live TCP connections that the isolation has cut, so that the host's own programs learn of it
//! (sock_diag(7), `SOCK_DESTROY`).
//!
//! Their peers learn nothing: even the reset would be a packet that leaves an isolated host.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::net::{AddressFamily, netlink as protocol};

use crate::linux::netlink;
use crate::sockets::{Socket, tcp_state};

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const SOCK_DESTROY: u16 = 21;

/// `struct inet_diag_sockid`: ports, addresses, interface, cookie.
const ID_BYTES: usize = 48;
/// `struct inet_diag_msg` up to and with its socket id.
const MESSAGE_BYTES: usize = 4 + ID_BYTES;
/// The place of `idiag_inode` in it.
const INODE_AT: usize = MESSAGE_BYTES + 16;

const TCP: u8 = 6;
/// Every state but TIME_WAIT (6), CLOSE (7) and LISTEN (10): tcp_states.h.
const LIVE_STATES: u32 = 0xfff & !(1 << 6 | 1 << 7 | 1 << 10 | 1);

/// Connections looked at, at most.
const CONNECTIONS_MAX: usize = 200_000;

/// A live TCP connection.
#[derive(Debug)]
pub struct Connection {
    family: u8,
    id: [u8; ID_BYTES],
    /// Its addresses, state and inode.
    pub socket: Socket,
}

/// The live TCP connections of this network namespace to other hosts that `is_cut` selects by local port and peer.
///
/// # Errors
/// The kernel lists no connections.
pub fn select(is_cut: impl Fn(u16, &SocketAddr) -> bool) -> std::io::Result<Vec<Connection>> {
    let socket = netlink::open(Some(protocol::SOCK_DIAG), 0)?;
    let mut connections = Vec::new();
    for family in [AddressFamily::INET, AddressFamily::INET6] {
        let family = u8::try_from(family.as_raw()).map_err(|_| Errno::AFNOSUPPORT)?;
        connections.extend(list(&socket, family)?);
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
    let socket = netlink::open(Some(protocol::SOCK_DIAG), 0)?;
    // `NOENT`: it ended by itself meanwhile.
    let is_left =
        |connection: &&Connection| !matches!(destroy(&socket, connection), Ok(()) | Err(Errno::NOENT));
    Ok(connections.iter().filter(is_left).count())
}

fn list(socket: &OwnedFd, family: u8) -> rustix::io::Result<Vec<Connection>> {
    let mut connections = Vec::new();
    let request = request(family, &[0; ID_BYTES]);
    netlink::list(socket, SOCK_DIAG_BY_FAMILY, &request, |_, body| {
        if connections.len() < CONNECTIONS_MAX {
            connections.extend(parse(body));
        }
    })?;
    Ok(connections)
}

fn destroy(socket: &OwnedFd, connection: &Connection) -> rustix::io::Result<()> {
    netlink::order(socket, SOCK_DESTROY, &request(connection.family, &connection.id))
}

/// `struct inet_diag_req_v2`.
fn request(family: u8, id: &[u8; ID_BYTES]) -> Vec<u8> {
    let mut request = Vec::with_capacity(8 + ID_BYTES);
    request.extend([family, TCP, 0, 0]);
    request.extend(LIVE_STATES.to_ne_bytes());
    request.extend(id);
    request
}

/// `struct inet_diag_msg`.
fn parse(body: &[u8]) -> Option<Connection> {
    let id: [u8; ID_BYTES] = body.get(4..MESSAGE_BYTES)?.try_into().ok()?;
    let family = body[0];
    let address = |bytes: &[u8]| -> Option<IpAddr> {
        if i32::from(family) == i32::from(AddressFamily::INET.as_raw()) {
            Some(Ipv4Addr::from(*bytes.first_chunk::<4>()?).into())
        } else {
            Some(IpAddr::V6(Ipv6Addr::from(*bytes.first_chunk::<16>()?)).to_canonical())
        }
    };
    let port = |at: usize| u16::from_be_bytes([id[at], id[at + 1]]);
    let (local, peer) = (address(&id[4..20])?, address(&id[20..36])?);
    Some(Connection {
        family,
        id,
        socket: Socket {
            protocol: "tcp",
            state: tcp_state(body[1]),
            local: Some(SocketAddr::new(local, port(0))),
            remote: Some(SocketAddr::new(peer, port(2))),
            inode: u32::from_ne_bytes(*body.get(INODE_AT..)?.first_chunk::<4>()?).into(),
            ..Socket::default()
        },
    })
}
