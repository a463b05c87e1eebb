//! Kernel notifications of firewall changes and of added, removed or renamed links.

use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::net::{RecvFlags, netlink as protocol, recv};
use tokio::io::unix::AsyncFd;

use crate::linux::netlink::{attribute, attributes, messages, open, text};

/// linux/netfilter/nfnetlink.h: `NFNLGRP_NFTABLES` (7), as a bit.
const FIREWALL: u32 = 1 << 6;
/// linux/rtnetlink.h: `RTNLGRP_LINK` (1) and `RTNLGRP_TC` (4), as bits.
const LINKS: u32 = 1 | 1 << 3;

/// The end of each change of the firewall: `NFNL_SUBSYS_NFTABLES`, `NFT_MSG_NEWGEN`.
const NEW_GENERATION: u16 = 10 << 8 | 15;
/// `struct nfgenmsg`.
const GENERATION_BYTES: usize = 4;
const NFTA_GEN_PROC_PID: u16 = 2;
const NFTA_GEN_PROC_NAME: u16 = 3;

/// Changes in this network namespace.
pub struct Changes {
    firewall: AsyncFd<OwnedFd>,
    links: AsyncFd<OwnedFd>,
    /// A description of the process that last changed the firewall.
    by: Option<String>,
}

impl Changes {
    /// Subscribes to changes. Needs a tokio runtime.
    pub fn listen() -> std::io::Result<Self> {
        Ok(Changes {
            firewall: register(open(Some(protocol::NETFILTER), FIREWALL)?)?,
            links: register(open(None, LINKS)?)?,
            by: None,
        })
    }

    /// Waits for a change. Pending notifications are coalesced.
    pub async fn next(&mut self) -> std::io::Result<()> {
        tokio::select! {
            ready = self.firewall.readable() => {
                let mut ready = ready?;
                let by = drain(ready.get_inner())?;
                ready.clear_ready();
                drop(ready);
                self.by = by.or(self.by.take());
            }
            ready = self.links.readable() => {
                let mut ready = ready?;
                drain(ready.get_inner())?;
                ready.clear_ready();
            }
        }
        Ok(())
    }

    /// Returns the process that last changed the firewall, if any did since the previous call.
    pub fn by(&mut self) -> Option<String> {
        // Newer notifications may still be in the socket.
        if let Ok(Some(by)) = drain(self.firewall.get_ref()) {
            self.by = Some(by);
        }
        self.by.take()
    }
}

#[expect(unsafe_code, reason = "tokio asks for a promise about the descriptor")]
fn register(socket: OwnedFd) -> std::io::Result<AsyncFd<OwnedFd>> {
    // SAFETY: an OwnedFd is the same open descriptor for as long as it lives.
    Ok(unsafe { AsyncFd::register(socket) }?)
}

/// Reads all pending notifications. Returns the process that last changed the firewall.
fn drain(socket: &OwnedFd) -> std::io::Result<Option<String>> {
    let mut by = None;
    let mut buffer = vec![0u8; 64 * 1024];
    loop {
        match recv(socket, &mut buffer[..], RecvFlags::empty()) {
            Ok((count, _)) => {
                let generations = messages(&buffer[..count])
                    .into_iter()
                    .filter(|(kind, _)| *kind == NEW_GENERATION);
                by = generations
                    .filter_map(|(_, body)| process(body))
                    .next_back()
                    .or(by);
            }
            // An overflow is harmless: it is enough to know that something changed.
            Err(Errno::NOBUFS | Errno::INTR) => {}
            Err(Errno::AGAIN) => return Ok(by),
            Err(error) => return Err(error.into()),
        }
    }
}

fn process(body: &[u8]) -> Option<String> {
    let attributes = attributes(body.get(GENERATION_BYTES..)?);
    let pid = u32::from_be_bytes(*attribute(&attributes, NFTA_GEN_PROC_PID)?.first_chunk::<4>()?);
    let name = text(attribute(&attributes, NFTA_GEN_PROC_NAME)?);
    Some(format!("`{name}` (process {pid})"))
}
