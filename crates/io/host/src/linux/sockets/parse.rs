//! The lines of the tables in `/proc/PID/net` (proc_net(5)).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use super::{Socket, tcp_state};

/// `__SO_ACCEPTCON` in the flags of a Unix socket.
const ACCEPTS: u64 = 0x1_0000;
/// `SOCK_DGRAM`.
const DATAGRAM: u64 = 2;
/// `SS_CONNECTED`.
const CONNECTED: u64 = 3;

/// Parses a line of the table of this protocol.
pub(super) fn line(protocol: &'static str, line: &[u8]) -> Option<Socket> {
    let mut fields = Fields(line);
    let socket = match protocol {
        "unix" => unix(&mut fields)?,
        "packet" => packet(&mut fields)?,
        _ => internet(protocol, &mut fields)?,
    };
    Some(Socket { protocol, ..socket })
}

/// `sl local_address rem_address st tx_queue:rx_queue tr:when retrnsmt uid timeout inode ...`
fn internet(protocol: &str, fields: &mut Fields<'_>) -> Option<Socket> {
    let (mut local, remote) = (address(fields.nth(1)?)?, address(fields.next()?)?);
    let state = u8::try_from(number(fields.next()?, 16)?).ok()?;
    let remote = Some(remote).filter(|remote| !remote.ip().is_unspecified());
    let protocol_number = (protocol == "raw").then(|| local.port());
    if protocol_number.is_some() {
        local.set_port(0);
    }
    Some(Socket {
        state: match (protocol, remote) {
            ("tcp", _) => tcp_state(state),
            (_, Some(_)) => "established",
            (_, None) => "listen",
        },
        local: Some(local),
        remote,
        protocol_number,
        inode: number(fields.nth(5)?, 10)?,
        ..Socket::default()
    })
}

/// `sk RefCnt Type Proto Iface R Rmem User Inode`
fn packet(fields: &mut Fields<'_>) -> Option<Socket> {
    let ether_type = u16::try_from(number(fields.nth(3)?, 16)?).ok()?;
    Some(Socket {
        // With the type 0 it only sends.
        state: if ether_type == 0 { "unconnected" } else { "listen" },
        protocol_number: Some(ether_type),
        inode: number(fields.nth(4)?, 10)?,
        ..Socket::default()
    })
}

/// `Num RefCount Protocol Flags Type St Inode Path`
fn unix(fields: &mut Fields<'_>) -> Option<Socket> {
    let flags = number(fields.nth(3)?, 16)?;
    let (kind, state) = (number(fields.next()?, 16)?, number(fields.next()?, 16)?);
    let inode = number(fields.next()?, 10)?;
    let path = fields.0.get(1..).unwrap_or_default();
    Some(Socket {
        // The kernel calls a named datagram socket connected as soon as a client connects to it.
        state: if flags & ACCEPTS != 0 || (kind == DATAGRAM && !path.is_empty()) {
            "listen"
        } else if state == CONNECTED {
            "established"
        } else {
            "unconnected"
        },
        path: path.to_vec(),
        inode,
        ..Socket::default()
    })
}

/// `0100007F:0016`. The address consists of words of 32 bits, each printed in the host's byte order.
fn address(field: &[u8]) -> Option<SocketAddr> {
    let (words, port) = field.split_at_checked(field.len().checked_sub(5)?)?;
    let mut bytes = [0; 16];
    for (bytes, word) in bytes.chunks_mut(4).zip(words.chunks(8)) {
        bytes.copy_from_slice(&u32::try_from(number(word, 16)?).ok()?.to_ne_bytes());
    }
    let address = match words.len() {
        8 => IpAddr::V4(Ipv4Addr::from(*bytes.first_chunk::<4>()?)),
        32 => Ipv6Addr::from(bytes).to_canonical(),
        _ => return None,
    };
    let port = u16::try_from(number(port.strip_prefix(b":")?, 16)?).ok()?;
    Some(SocketAddr::new(address, port))
}

fn number(field: &[u8], radix: u32) -> Option<u64> {
    u64::from_str_radix(std::str::from_utf8(field).ok()?, radix).ok()
}

/// The fields between spaces. It holds the rest of the line, because a path may have spaces.
struct Fields<'a>(&'a [u8]);

impl<'a> Iterator for Fields<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        let rest = self.0.trim_ascii_start();
        let (field, rest) = rest.split_at(rest.iter().position(|byte| *byte == b' ').unwrap_or(rest.len()));
        self.0 = rest;
        Some(field).filter(|field| !field.is_empty())
    }
}

#[cfg(all(test, target_endian = "little"))]
mod tests {
    use super::*;

    fn shown(protocol: &'static str, text: &str) -> String {
        let socket = line(protocol, text.as_bytes()).expect("a socket");
        let path = String::from_utf8_lossy(&socket.path);
        let Socket {
            state,
            local,
            remote,
            protocol_number,
            inode,
            ..
        } = socket;
        format!("{state} {local:?} {remote:?} {protocol_number:?} {inode} {path}")
    }

    #[test]
    fn socket_lines_of_each_table_are_parsed() {
        let rest = "00000000:00000000 00:00000000 00000000  1000        0 4711 1 0000000000000000 100";
        for (protocol, text, expected) in [
            (
                "tcp",
                format!("   0: 0100007F:0016 00000000:0000 0A {rest}"),
                "listen Some(127.0.0.1:22) None None 4711 ",
            ),
            (
                "tcp",
                format!(
                    "1234: B80D0120000000000000000001000000:01BB 0000000000000000FFFF0000097100CB:C000 08 {rest}"
                ),
                "close_wait Some([2001:db8::1]:443) Some(203.0.113.9:49152) None 4711 ",
            ),
            (
                "raw",
                format!("   1: 00000000:0001 00000000:0000 07 {rest}"),
                "listen Some(0.0.0.0:0) None Some(1) 4711 ",
            ),
            (
                "packet",
                "0000000000000000 3      3    0003   2     1 0      0      99".to_owned(),
                "listen None None Some(3) 99 ",
            ),
            (
                "unix",
                "0000000000000000: 00000002 00000000 00010000 0001 01   812 /run/a  b ".to_owned(),
                "listen None None None 812 /run/a  b ",
            ),
            (
                "unix",
                "0000000000000000: 00000003 00000000 00000000 0001 03 20812".to_owned(),
                "established None None None 20812 ",
            ),
        ] {
            assert_eq!(shown(protocol, &text), expected);
        }
        for protocol in ["tcp", "packet", "unix"] {
            assert_eq!(line(protocol, b"0: 0100007F:0016 x"), None);
        }
    }
}
