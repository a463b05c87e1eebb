//! Raw frames of one namespace (packet(7)).

use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rustix::net::sockopt::{Timeout, set_socket_timeout};
use rustix::net::{AddressFamily, Protocol, RecvFlags, SocketFlags, SocketType, recv, socket_with};

use super::Namespace;

const ETH_P_ALL: u16 = 3;
const IPV4: u16 = 0x0800;
const IPV6: u16 = 0x86dd;
const HEADER_BYTES: usize = 14;
/// Kept, at most.
const FRAMES_MAX: usize = 100_000;

type Seen = Arc<Mutex<VecDeque<([u8; 6], u16, bool)>>>;

/// Sends frames, and keeps what arrives: to whom, which protocol, and whether a neighbour was looked for.
pub struct Frames {
    socket: Arc<OwnedFd>,
    seen: Seen,
}

impl Frames {
    pub fn listen(namespace: &Namespace) -> Frames {
        namespace.run(|_| {
            let protocol = Protocol::from_raw(NonZeroU32::new(ETH_P_ALL.to_be().into()).expect("not 0"));
            let socket = socket_with(
                AddressFamily::PACKET,
                SocketType::RAW,
                SocketFlags::CLOEXEC,
                Some(protocol),
            );
            let socket = Arc::new(socket.expect("a packet socket"));
            // So that the reader ends with the listener.
            set_socket_timeout(&*socket, Timeout::Recv, Some(Duration::from_millis(100))).expect("set");
            let seen = Seen::default();
            let (from, to) = (Arc::downgrade(&socket), seen.clone());
            std::thread::spawn(move || {
                let mut frame = [0u8; 2048];
                while let Some(socket) = from.upgrade() {
                    // The link may be down for a moment.
                    let Ok((count, _)) = recv(&*socket, &mut frame[..], RecvFlags::empty()) else {
                        continue;
                    };
                    if count < HEADER_BYTES {
                        continue;
                    }
                    let protocol = u16::from_be_bytes([frame[12], frame[13]]);
                    let destination = *frame.first_chunk::<6>().expect("a header");
                    let mut seen = to.lock().expect("not poisoned");
                    if seen.len() < FRAMES_MAX {
                        // ICMPv6 finds neighbours and routers; a datagram is UDP or TCP.
                        let is_neighbours = protocol == IPV6 && frame[20] != 17 && frame[20] != 6;
                        seen.push_back((destination, protocol, is_neighbours));
                    }
                }
            });
            Frames { socket, seen }
        })
    }

    pub fn clear(&self) {
        self.seen.lock().expect("not poisoned").clear();
    }

    pub fn count(&self, protocol: u16) -> usize {
        self.count_of(|_, seen, _| seen == protocol)
    }

    pub fn count_to(&self, destination: [u8; 6], protocol: u16) -> usize {
        self.count_of(|to, seen, _| to == destination && seen == protocol)
    }

    /// Packets, but for those by which neighbours are found.
    pub fn count_ip(&self) -> usize {
        self.count_of(|_, seen, is_neighbours| [IPV4, IPV6].contains(&seen) && !is_neighbours)
    }

    fn count_of(&self, counts: impl Fn([u8; 6], u16, bool) -> bool) -> usize {
        let seen = self.seen.lock().expect("not poisoned");
        seen.iter()
            .filter(|(to, protocol, neighbours)| counts(*to, *protocol, *neighbours))
            .count()
    }

    /// Sends one from the link of that name.
    #[expect(unsafe_code, reason = "no library has the addresses of packet sockets")]
    pub fn send(&self, link: &str, destination: [u8; 6], protocol: u16, body: &[u8]) {
        let name = std::ffi::CString::new(link).expect("a name");
        // SAFETY: all zeros is a valid sockaddr_ll, and the kernel reads only it and the frame, whose sizes it is told.
        unsafe {
            let mut request: libc::ifreq = std::mem::zeroed();
            for (to, from) in request.ifr_name.iter_mut().zip(name.as_bytes()) {
                *to = *from as libc::c_char;
            }
            let socket = self.socket.as_raw_fd();
            assert_eq!(
                libc::ioctl(socket, libc::SIOCGIFINDEX, &raw mut request),
                0,
                "{link}"
            );
            let mut address: libc::sockaddr_ll = std::mem::zeroed();
            address.sll_family = libc::AF_PACKET as u16;
            address.sll_ifindex = request.ifr_ifru.ifru_ifindex;
            let mut frame = Vec::from(destination);
            frame.extend([2, 0, 0, 0, 0, 9]);
            frame.extend(protocol.to_be_bytes());
            frame.extend(body);
            // A frame that the firewall drops is an error here, or none.
            libc::sendto(
                socket,
                frame.as_ptr().cast(),
                frame.len(),
                0,
                (&raw const address).cast(),
                std::mem::size_of::<libc::sockaddr_ll>() as libc::socklen_t,
            );
        }
    }
}
