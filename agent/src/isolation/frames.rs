//! The link guard filters frames that bypass the host's IP rules: those of raw sockets, macvlan and its children,
//! bridges and virtual machines. Pure: no IO.

use std::collections::BTreeSet;

use host::firewall::document::{Builder, NETDEV, any_of};

use super::ruleset::{Direction, Frames, Spec, Subject, accept_remote, address_sets};

/// Ethernet's header and ARP's 28 bytes: an ARP frame that carries nothing else.
const ARP_FRAME_BYTES: u16 = 42;

/// Ethernet's header, and the longest message of a spanning tree with its padding.
const SPANNING_TREE_BYTES_MAX: u16 = 60;

/// The rate limit for ARP and spanning tree frames. A higher rate would allow exfiltration.
const PER_SECOND_MAX: u32 = 50;

/// EAPOL, which authenticates the host to an 802.1X port or an access point.
const EAPOL: LinkControl = LinkControl {
    protocol: "0x888e",
    addresses: "{ 01:80:c2:00:00:03, 01:80:c2:00:00:0e }",
    // It carries certificates.
    bytes_max: 1514,
    per_second: 10,
};

/// A control protocol between a host and its switch. Bridges do not forward these frames unless configured to (Linux:
/// `group_fwd_mask`). The address 01:80:c2:00:00:00 is excluded, because a Linux bridge forwards it when spanning tree
/// is off, which is the default.
struct LinkControl {
    protocol: &'static str,
    addresses: &'static str,
    /// With Ethernet's header.
    bytes_max: u16,
    per_second: u32,
}

const LINK_CONTROL: [LinkControl; 3] = [
    // LACP and the other IEEE slow protocols, limited to their standard length.
    LinkControl {
        protocol: "0x8809",
        addresses: "01:80:c2:00:00:02",
        bytes_max: 124,
        per_second: 50,
    },
    EAPOL,
    // LLDP, by which switches give a port its VLAN and its power.
    LinkControl {
        protocol: "0x88cc",
        addresses: "{ 01:80:c2:00:00:03, 01:80:c2:00:00:0e }",
        bytes_max: 512,
        per_second: 10,
    },
];

/// The guard of all links of `spec`; None: there is nothing to guard, or this kernel cannot.
pub fn guard(spec: &Spec, lease_s: u64) -> Option<Builder> {
    if spec.guarded.is_empty() || spec.frames == Frames::Neither {
        return None;
    }
    let mut builder = Builder::new(NETDEV);
    builder.lease("mark", &["0"], lease_s);
    address_sets(&mut builder, spec);
    let both = [
        ("received", "in", "ingress", Direction::In),
        ("sent", "out", "egress", Direction::Out),
    ];
    let judged = if spec.frames == Frames::Both {
        &both[..]
    } else {
        &both[..1]
    };
    for &(chain, short, hook, direction) in judged {
        builder.chain(chain);
        // This family has no key that is the same for all packets, so one is made: any mark, masked to 0.
        builder.rule(chain, "meta mark & 0 != @lease accept");
        if spec.subject == Subject::Host {
            accept_link_control(&mut builder, chain, direction);
        }
        accept_arp(&mut builder, chain, direction);
        accept_remote(&mut builder, chain, direction, spec);
        if direction == Direction::In {
            accept_fragments(&mut builder, chain, spec);
        }
        if spec.subject == Subject::Pod {
            super::pod_rules::pass_frames(&mut builder, chain, direction, spec);
        }
        builder.rule(chain, "drop");
        for link in spec.guarded.iter().filter(|link| link.can_be_guarded()) {
            // By the link's number: its name may change.
            let of_link = format!("{short}{}", link.index);
            builder.base_chain(&of_link, hook, Some(&link.name));
            if link.wireless {
                // EAPOL goes to the access point's own address. The access point disconnects a host that does not
                // answer a rekey.
                let keys = format!("meta protocol {}", EAPOL.protocol);
                let few = rate_limit_rule(direction, EAPOL.bytes_max, EAPOL.per_second);
                builder.rule(&of_link, &format!("{keys} {few} accept"));
            }
            builder.rule(&of_link, &format!("jump {chain}"));
        }
    }
    Some(builder)
}

fn accept_link_control(builder: &mut Builder, chain: &str, direction: Direction) {
    for control in LINK_CONTROL {
        let to_switch = format!(
            "meta protocol {} ether daddr {}",
            control.protocol, control.addresses
        );
        let few = rate_limit_rule(direction, control.bytes_max, control.per_second);
        builder.rule(chain, &format!("{to_switch} {few} accept"));
    }
    // A bridging host needs spanning tree to avoid loops. These frames have a length instead of an EtherType, and are
    // identified by their LLC header (42 42 03).
    let spanning_tree = "ether daddr 01:80:c2:00:00:00 ether type <= 1500 @ll,112,24 0x424203";
    let few = rate_limit_rule(direction, SPANNING_TREE_BYTES_MAX, PER_SECOND_MAX);
    builder.rule(chain, &format!("{spanning_tree} {few} accept"));
}

/// Accepts ARP. Outgoing frames must be IPv4 requests or replies without trailing data.
fn accept_arp(builder: &mut Builder, chain: &str, direction: Direction) {
    match direction {
        Direction::In => builder.rule(chain, "meta protocol arp accept"),
        Direction::Out => {
            let bare = format!("meta protocol arp meta length {ARP_FRAME_BYTES}");
            let about_ipv4 = "arp htype 1 arp ptype ip arp operation { request, reply }";
            builder.rule(
                chain,
                &format!("{bare} {about_ipv4} {} accept", limit(PER_SECOND_MAX)),
            );
        }
    }
}

/// Accepts IPv4 fragments from coordinators and resolvers. This hook runs before reassembly, and only the first
/// fragment has ports.
fn accept_fragments(builder: &mut Builder, chain: &str, spec: &Spec) {
    let known = spec.coordinators.iter().map(|address| address.ip());
    let known = known.chain(spec.resolvers.iter().copied());
    let known: BTreeSet<_> = known.filter(|address| address.is_ipv4()).collect();
    if known.is_empty() {
        return;
    }
    let known: Vec<String> = known.iter().map(ToString::to_string).collect();
    let from_known = format!("ip saddr {}", any_of(&known));
    builder.rule(chain, &format!("{from_known} ip frag-off & 0x1fff != 0 accept"));
}

/// Rate and size limits that keep these frames from being used for exfiltration.
fn rate_limit_rule(direction: Direction, bytes_max: u16, per_second: u32) -> String {
    match direction {
        Direction::In => limit(per_second),
        Direction::Out => format!("meta length <= {bytes_max} {}", limit(per_second)),
    }
}

fn limit(per_second: u32) -> String {
    format!("limit rate {per_second}/second burst {} packets", 2 * per_second)
}
