//! A minimal netlink(7) client for dumps, commands and notifications.

use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::net::netlink::SocketAddrNetlink;
use rustix::net::{
    AddressFamily, Protocol, RecvFlags, SendFlags, SocketFlags, SocketType, bind, recv, send, socket_with,
};

/// A request.
pub(crate) const NLM_F_REQUEST: u16 = 0x1;
/// Requests an acknowledgement, even on success.
pub(crate) const NLM_F_ACK: u16 = 0x4;
/// Requests all objects of a kind.
pub(crate) const NLM_F_DUMP: u16 = 0x300;

/// An acknowledgement, or the error that ends a dump.
pub(crate) const NLMSG_ERROR: u16 = 2;
const NLMSG_DONE: u16 = 3;

/// `struct nlmsghdr`.
const HEADER_BYTES: usize = 16;
/// `struct nlattr`.
const ATTRIBUTE_HEADER_BYTES: usize = 4;
/// The nested and byte-order flags in an attribute's type.
const ATTRIBUTE_FLAGS: u16 = 0xc000;

/// The size of the receive buffer.
const BUFFER_BYTES: usize = 64 * 1024;

/// Opens a socket in this network namespace. A `protocol` of `None` selects rtnetlink. `groups` is the bit mask of
/// multicast groups to subscribe to.
pub fn open(protocol: Option<Protocol>, groups: u32) -> rustix::io::Result<OwnedFd> {
    let flags = if groups == 0 {
        SocketFlags::CLOEXEC
    } else {
        SocketFlags::CLOEXEC | SocketFlags::NONBLOCK
    };
    let socket = socket_with(AddressFamily::NETLINK, SocketType::RAW, flags, protocol)?;
    if groups != 0 {
        bind(&socket, &SocketAddrNetlink::new(0, groups))?;
    }
    Ok(socket)
}

/// Sends a command and waits for its acknowledgement.
pub fn order(socket: &OwnedFd, kind: u16, body: &[u8]) -> rustix::io::Result<()> {
    let message = message(kind, NLM_F_REQUEST | NLM_F_ACK, body);
    send(socket, &message, SendFlags::empty())?;
    let mut buffer = [0u8; 4096];
    let (count, _) = recv(socket, &mut buffer[..], RecvFlags::empty())?;
    let answer = messages(&buffer[..count])
        .into_iter()
        .find(|(kind, _)| *kind == NLMSG_ERROR);
    answer.map_or(Err(Errno::PROTO), |(_, body)| error_of(body))
}

/// Asks for a list: `each` gets the type and the body of every message.
pub fn list(
    socket: &OwnedFd,
    kind: u16,
    body: &[u8],
    mut each: impl FnMut(u16, &[u8]),
) -> rustix::io::Result<()> {
    send(
        socket,
        &message(kind, NLM_F_REQUEST | NLM_F_DUMP, body),
        SendFlags::empty(),
    )?;
    let mut buffer = vec![0u8; BUFFER_BYTES];
    loop {
        let (count, _) = recv(socket, &mut buffer[..], RecvFlags::empty())?;
        for (kind, body) in messages(&buffer[..count]) {
            match kind {
                // It has the error of a list that failed after its start.
                NLMSG_DONE => return error_of(body),
                NLMSG_ERROR => return Err(error_of(body).err().unwrap_or(Errno::PROTO)),
                _ => each(kind, body),
            }
        }
    }
}

fn message(kind: u16, flags: u16, body: &[u8]) -> Vec<u8> {
    let mut message = Vec::with_capacity(HEADER_BYTES + body.len());
    let length = (HEADER_BYTES + body.len()) as u32;
    message.extend(length.to_ne_bytes());
    message.extend(kind.to_ne_bytes());
    message.extend(flags.to_ne_bytes());
    message.extend([0u8; 8]);
    message.extend(body);
    message
}

/// The messages of one datagram, each its type and its body.
pub fn messages(mut bytes: &[u8]) -> Vec<(u16, &[u8])> {
    let mut messages = Vec::new();
    while let Some((header, _)) = bytes.split_at_checked(HEADER_BYTES) {
        let length = u32::from_ne_bytes([header[0], header[1], header[2], header[3]]) as usize;
        let kind = u16::from_ne_bytes([header[4], header[5]]);
        let Some(body) = bytes.get(HEADER_BYTES..length) else {
            break;
        };
        messages.push((kind, body));
        bytes = bytes.get(length.next_multiple_of(4)..).unwrap_or_default();
    }
    messages
}

/// Parses attributes as type and value, stopping at the first malformed one.
pub fn attributes(mut bytes: &[u8]) -> Vec<(u16, &[u8])> {
    let mut attributes = Vec::new();
    while let Some((header, _)) = bytes.split_at_checked(ATTRIBUTE_HEADER_BYTES) {
        let length = usize::from(u16::from_ne_bytes([header[0], header[1]]));
        let kind = u16::from_ne_bytes([header[2], header[3]]) & !ATTRIBUTE_FLAGS;
        let Some(value) = bytes.get(ATTRIBUTE_HEADER_BYTES..length) else {
            break;
        };
        attributes.push((kind, value));
        bytes = bytes.get(length.next_multiple_of(4)..).unwrap_or_default();
    }
    attributes
}

/// The value of the first attribute of this type.
pub fn attribute<'a>(attributes: &[(u16, &'a [u8])], wanted: u16) -> Option<&'a [u8]> {
    attributes
        .iter()
        .find(|(kind, _)| *kind == wanted)
        .map(|(_, value)| *value)
}

/// Decodes a NUL-terminated string.
pub fn text(value: &[u8]) -> String {
    let end = value.iter().position(|byte| *byte == 0).unwrap_or(value.len());
    String::from_utf8_lossy(&value[..end]).into_owned()
}

/// `struct nlmsgerr` starts with a negative errno, or 0.
fn error_of(body: &[u8]) -> rustix::io::Result<()> {
    let code = body
        .first_chunk::<4>()
        .map_or(0, |bytes| i32::from_ne_bytes(*bytes));
    if code >= 0 {
        Ok(())
    } else {
        Err(Errno::from_raw_os_error(-code))
    }
}
