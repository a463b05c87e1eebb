//! TCP sockets by sock_diag(7). It takes a quarter of the time of `/proc/net/tcp`, and can end a connection.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;

use rustix::net::netlink::SOCK_DIAG;

use super::{Socket, tcp_state};
use crate::linux::netlink;

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const SOCK_DESTROY: u16 = 21;
const TCP: u8 = 6;

pub(crate) const IPV4: u8 = libc::AF_INET as u8;
pub(crate) const IPV6: u8 = libc::AF_INET6 as u8;
/// A bit for each state of tcp_states.h.
pub(crate) const ALL_STATES: u32 = 0xffe;

/// `struct inet_diag_sockid`: ports, addresses, interface, cookie.
const ID_BYTES: usize = 48;
/// The place of `idiag_inode` in `struct inet_diag_msg`.
const INODE_AT: usize = 4 + ID_BYTES + 16;

/// The kernel's name of a socket.
#[derive(Debug)]
pub(crate) struct Id {
    family: u8,
    id: [u8; ID_BYTES],
}

/// A line to the kernel. It stays in the network namespace in which it was opened.
#[derive(Debug)]
pub(crate) struct Diag(OwnedFd);

impl Diag {
    pub(crate) fn open() -> rustix::io::Result<Diag> {
        netlink::open(Some(SOCK_DIAG), 0).map(Diag)
    }

    /// Passes each socket in one of these states to `visit`. None stands for a malformed message.
    pub(crate) fn list(
        &self,
        family: u8,
        states: u32,
        mut visit: impl FnMut(Option<(Id, Socket)>),
    ) -> rustix::io::Result<()> {
        let request = request(family, states, &[0; ID_BYTES]);
        netlink::list(&self.0, SOCK_DIAG_BY_FAMILY, &request, |_, body| {
            visit(parse(body));
        })
    }

    pub(crate) fn destroy(&self, id: &Id) -> rustix::io::Result<()> {
        netlink::order(&self.0, SOCK_DESTROY, &request(id.family, ALL_STATES, &id.id))
    }
}

/// `struct inet_diag_req_v2`.
fn request(family: u8, states: u32, id: &[u8; ID_BYTES]) -> Vec<u8> {
    [&[family, TCP, 0, 0][..], &states.to_ne_bytes(), id].concat()
}

/// `struct inet_diag_msg`.
fn parse(body: &[u8]) -> Option<(Id, Socket)> {
    let id = *body.get(4..)?.first_chunk::<ID_BYTES>()?;
    let family = body[0];
    let end = |address_at: usize, port_at: usize| {
        let address: IpAddr = match family {
            IPV4 => Ipv4Addr::from(*id[address_at..].first_chunk::<4>()?).into(),
            _ => Ipv6Addr::from(*id[address_at..].first_chunk::<16>()?).to_canonical(),
        };
        Some(SocketAddr::new(
            address,
            u16::from_be_bytes([id[port_at], id[port_at + 1]]),
        ))
    };
    let socket = Socket {
        protocol: "tcp",
        state: tcp_state(body[1]),
        local: end(4, 0),
        remote: end(20, 2).filter(|remote| !remote.ip().is_unspecified()),
        inode: u32::from_ne_bytes(*body.get(INODE_AT..)?.first_chunk::<4>()?).into(),
        ..Socket::default()
    };
    Some((Id { family, id }, socket))
}
