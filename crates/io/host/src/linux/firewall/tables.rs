//! Asks the kernel which tables of nftables exist. That takes microseconds, and running `nft` takes milliseconds.

use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::net::netlink::NETFILTER;
use tokio::sync::oneshot;

use super::document::{INET, NETDEV};
use crate::linux::netlink::{attribute, attributes, list, open, text};

/// linux/netfilter/nf_tables.h: `NFNL_SUBSYS_NFTABLES`, `NFT_MSG_GETTABLE`.
const GET_TABLE: u16 = 10 << 8 | 1;
const NFTA_TABLE_NAME: u16 = 1;
/// linux/netfilter.h: `NFPROTO_INET` and `NFPROTO_NETDEV`.
const FAMILIES: [(&str, u8); 2] = [(INET, 1), (NETDEV, 5)];

/// After this many lists that differ, the last one counts. Failing would let changes to other tables stop an isolation.
const LISTS_MAX: usize = 20;

/// The names of the tables of a family.
pub(super) async fn names(family: &str) -> rustix::io::Result<Vec<String>> {
    let known = FAMILIES.iter().find(|(name, _)| *name == family);
    let (_, family) = *known.ok_or(Errno::AFNOSUPPORT)?;
    let socket = open(Some(NETFILTER), 0)?;
    let (answer, answered) = oneshot::channel();
    // Closing the socket waits until the kernel has cleaned up after the last change, so the answer goes first.
    tokio::task::spawn_blocking(move || answer.send(settled_names(&socket, family)));
    answered.await.map_err(|_| Errno::CANCELED)?
}

/// A long list comes in pieces, and a change between two pieces can hide a table. So two lists must agree.
fn settled_names(socket: &OwnedFd, family: u8) -> rustix::io::Result<Vec<String>> {
    // `struct nfgenmsg`, which also starts each answer.
    let header = [family, 0, 0, 0];
    let mut before = None;
    for _ in 0..LISTS_MAX {
        let mut names = Vec::new();
        list(socket, GET_TABLE, &header, |_, body| {
            let attributes = attributes(body.get(header.len()..).unwrap_or_default());
            names.extend(attribute(&attributes, NFTA_TABLE_NAME).map(text));
        })?;
        if before.as_ref() == Some(&names) {
            break;
        }
        before = Some(names);
    }
    Ok(before.unwrap_or_default())
}
