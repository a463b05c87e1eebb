//! Probes the host's firewall without changing it.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use host::firewall::links::Link;
use host::firewall::nft::{Nft, NftError};

use super::ruleset::{self, Spec};

/// The firewall's abilities. An error names the obstacle.
#[derive(Clone, Debug)]
pub struct Firewall {
    /// The version of `nft`.
    pub nft: Option<String>,
    /// The host can be cut off.
    pub isolate: Result<(), String>,
    /// Frames that pass the host's own firewall, as those of raw sockets and macvlan, are stopped too.
    pub guard_links: Result<(), String>,
}

/// Has the kernel check the isolation rules without applying them.
pub async fn probe() -> Firewall {
    let nft = match Nft::find() {
        Ok(nft) => nft,
        Err(error) => {
            return Firewall {
                nft: None,
                isolate: Err(error.to_string()),
                guard_links: Err(error.to_string()),
            };
        }
    };
    // An address for documentation (RFC 5737): no rule of this is ever applied.
    let example = SocketAddr::from(([192, 0, 2, 1], 7401));
    let guarded = |name: &str| Link {
        index: 1,
        name: name.to_owned(),
        wireless: false,
    };
    let rules = |links: &[&str]| {
        let spec = Spec {
            coordinators: BTreeSet::from([example]),
            guarded: links.iter().map(|link| guarded(link)).collect(),
            ..Spec::default()
        };
        ruleset::isolation(&spec, 1)
    };
    let in_words = |error: NftError| error.to_string();
    Firewall {
        nft: nft.version().await.ok(),
        isolate: nft.check(&rules(&[])).await.map_err(in_words),
        guard_links: nft.check(&rules(&["lo"])).await.map_err(|error| match error {
            NftError::Refused(why) => {
                format!("this needs nftables 1.0.1, and Linux 5.16 with CONFIG_NETFILTER_EGRESS: {why}")
            }
            error => error.to_string(),
        }),
    }
}
