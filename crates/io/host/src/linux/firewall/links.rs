//! The links of this network namespace, and the programs on them that may carry packets past the firewall.

use std::collections::BTreeSet;
use std::os::fd::OwnedFd;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::error::ActionError;
use crate::linux::netlink::{attribute, attributes, list, open, text};

/// rtnetlink(7): linux/rtnetlink.h.
const RTM_GETLINK: u16 = 18;
const RTM_GETTFILTER: u16 = 46;
/// `struct ifinfomsg`.
const LINK_BYTES: usize = 16;
/// `struct tcmsg`.
const FILTER_BYTES: usize = 20;
const IFF_LOOPBACK: u32 = 0x8;
const IFLA_IFNAME: u16 = 3;
const IFLA_XDP: u16 = 43;
const IFLA_XDP_ATTACHED: u16 = 2;
const TCA_KIND: u16 = 1;
const TCA_OPTIONS: u16 = 2;
/// The parent handle of ingress filters, for both the `clsact` and `ingress` qdiscs.
const INGRESS: u32 = 0xffff_fff2;

/// A link other than loopback.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Link {
    /// The kernel's number, never given to another link of the same boot.
    pub index: u32,
    /// Its name now.
    pub name: String,
    /// Whether this is a wireless link.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub wireless: bool,
}

impl Link {
    /// nft has no way to write a name with a quotation mark.
    pub fn can_be_guarded(&self) -> bool {
        !self.name.contains('"')
    }
}

/// Every link but loopback.
///
/// # Errors
/// `io`.
pub fn links() -> Result<BTreeSet<Link>, ActionError> {
    let links =
        list_links().map_err(|error| ActionError::io("listing the network's links", &error.into()))?;
    Ok(links.into_iter().map(|(link, _)| link).collect())
}

/// Lists programs that may redirect packets before the firewall sees them, as `LINK: KIND`. Traffic from the host's own
/// stack is always filtered. Such a program can let traffic from pods, containers and virtual machines bypass the
/// rules.
///
/// # Errors
/// `io`: nothing was found, and not everything could be looked at.
pub fn programs() -> Result<Vec<String>, ActionError> {
    let failed = |error: rustix::io::Errno| ActionError::io("looking for programs on links", &error.into());
    let socket = open(None, 0).map_err(failed)?;
    let (mut found, mut unseen) = (Vec::new(), None);
    for (link, has_xdp) in list_links().map_err(failed)? {
        if has_xdp {
            found.push(format!("{}: XDP", link.name));
        }
        if has_redirecting_filter(&socket, link.index).map_err(failed)? {
            found.push(format!("{}: tc", link.name));
        }
        match super::bpf::attached(link.index) {
            Ok(kinds) => found.extend(kinds.iter().map(|kind| format!("{}: {kind}", link.name))),
            Err(error) => unseen = Some(error),
        }
    }
    match unseen {
        Some(error) if found.is_empty() => Err(failed(error)),
        _ => Ok(found),
    }
}

fn list_links() -> rustix::io::Result<Vec<(Link, bool)>> {
    let socket = open(None, 0)?;
    let mut found = Vec::new();
    list(&socket, RTM_GETLINK, &[0; LINK_BYTES], |_, body| {
        found.extend(parse(body));
    })?;
    Ok(found)
}

/// A link, and whether it has an XDP program.
fn parse(body: &[u8]) -> Option<(Link, bool)> {
    let word = |at: usize| Some(u32::from_ne_bytes(*body.get(at..)?.first_chunk::<4>()?));
    let (index, flags) = (word(4)?, word(8)?);
    if flags & IFF_LOOPBACK != 0 {
        return None;
    }
    let attributes_of_link = attributes(body.get(LINK_BYTES..)?);
    let name = text(attribute(&attributes_of_link, IFLA_IFNAME)?);
    let xdp = attribute(&attributes_of_link, IFLA_XDP).map(attributes);
    let attached = xdp.and_then(|xdp| attribute(&xdp, IFLA_XDP_ATTACHED)?.first().copied());
    let link = Link {
        index,
        wireless: Path::new("/sys/class/net").join(&name).join("phy80211").exists(),
        name,
    };
    Some((link, attached.is_some_and(|mode| mode != 0)))
}

/// A filter of incoming packets is a BPF program, or has an action that redirects.
fn has_redirecting_filter(socket: &OwnedFd, index: u32) -> rustix::io::Result<bool> {
    let mut request = [0u8; FILTER_BYTES];
    request[4..8].copy_from_slice(&index.to_ne_bytes());
    request[12..16].copy_from_slice(&INGRESS.to_ne_bytes());
    let mut found = false;
    let listed = list(socket, RTM_GETTFILTER, &request, |_, body| {
        let filter = attributes(body.get(FILTER_BYTES..).unwrap_or_default());
        let kind = attribute(&filter, TCA_KIND).map(text);
        // Actions are nested differently in each kind of filter; their names are not.
        let options = attribute(&filter, TCA_OPTIONS).unwrap_or_default();
        let redirects = options.windows(7).any(|bytes| bytes == b"mirred\0");
        found |= kind.as_deref() == Some("bpf") || redirects;
    });
    match listed {
        Ok(()) => Ok(found),
        // A kernel without traffic control, or a link that has just gone.
        Err(rustix::io::Errno::OPNOTSUPP | rustix::io::Errno::INVAL | rustix::io::Errno::NODEV) => Ok(false),
        Err(error) => Err(error),
    }
}
