//! The firewall rules of an isolation. Pure: no IO.
//!
//! Everything lives in tables of our own, so nothing of the host's firewall is read or changed. A table's
//! `accept` never overrides another table's `drop`, so our chains can only narrow what the host allows,
//! and nothing that the host allows can widen ours.
//!
//! The lease is a set whose elements have a timeout. The first rule of each chain accepts everything
//! that is *not* in that set: when the kernel drops the elements, the isolation is over, agent or not.
//!
//! There is no `ct state established`: each packet is judged by its addresses and ports alone, so a
//! connection that was open before is cut unless it is one to a coordinator, and the rules need no
//! connection tracking.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use certs::tls::Proxy;
use host::firewall::document::{Builder, INET, NftTransaction, any_of};
use host::firewall::links::Link;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{frames, pod_rules};
use crate::peer::{Peer, PeerPort};

/// The longest payload of an IPv6 packet that finds neighbours: a solicitation with two options has 40 bytes.
const NEIGHBOUR_BYTES_MAX: u16 = 64;

/// Matches a packet that opens a TCP connection.
pub(super) const OPENS: &str = "tcp flags & (fin | syn | rst | ack) == syn";

/// Matches any other TCP packet.
pub(super) const OPENS_NOT: &str = "tcp flags & (fin | syn | rst | ack) != syn";

/// The traffic that an isolation allows, and the links that it covers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Spec {
    /// The coordinators' listeners for agents and for enrolment.
    pub coordinators: BTreeSet<SocketAddr>,
    /// Those addresses are a proxy's. It leads anywhere, so only the agent's own connections may use it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_through_proxy: bool,
    /// Resolvers that may be asked; empty: no DNS.
    pub resolvers: BTreeSet<IpAddr>,
    /// Additional peers that the playbook allows.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub peers: BTreeSet<Peer>,
    /// Links whose frames are also filtered.
    #[serde(default)]
    pub guarded: BTreeSet<Link>,
    /// The directions in which this kernel can filter frames.
    #[serde(default)]
    pub frames: Frames,
    /// Whether programs on the links that may bypass the firewall are tolerated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub programs: bool,
    /// What is isolated.
    #[serde(default, skip_serializing_if = "Subject::is_host")]
    pub subject: Subject,
    /// The address of the node and of a pod, for each way on which the probes of Kubernetes pass.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub probes: BTreeSet<(IpAddr, IpAddr)>,
    /// Of a pod: the hops with which its node sends, for IPv4 and IPv6. None: Linux's default.
    #[serde(default)]
    pub node_hops: [Option<u8>; 2],
}

/// Whose network namespace the rules are for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Subject {
    #[default]
    Host,
    Pod,
    /// It has neither probes nor a Service.
    Container,
}

impl Subject {
    fn is_host(&self) -> bool {
        *self == Subject::Host
    }
}

/// The directions in which link frames are filtered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Frames {
    /// Incoming and outgoing frames.
    #[default]
    Both,
    /// Only those that come in: Linux before 5.16, nft before 1.0.1.
    Received,
    /// No frames.
    Neither,
}

/// Which end of a packet is the remote one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// It comes to this host.
    In,
    /// It leaves this host.
    Out,
}

/// Builds a transaction that replaces any existing isolation with this one, for `lease_s` seconds.
pub fn isolation(spec: &Spec, lease_s: u64) -> NftTransaction {
    let mut builder = Builder::new(INET);
    builder.lease("nf_proto", &["ipv4", "ipv6"], lease_s);
    address_sets(&mut builder, spec);

    builder.base_chain("input", "input", None);
    builder.rule("input", "meta nfproto != @lease accept");
    builder.rule("input", "iif lo accept");
    accept_remote(&mut builder, "input", Direction::In, spec);
    if spec.subject == Subject::Pod {
        pod_rules::note_callers(&mut builder, spec);
        pod_rules::answer_callers(&mut builder, "input", Direction::In, spec);
    }
    builder.rule("input", "drop");

    builder.base_chain("output", "output", None);
    builder.rule("output", "meta nfproto != @lease accept");
    builder.rule("output", "oif lo accept");
    if spec.is_through_proxy {
        for to_proxy in [
            "ip daddr . tcp dport @coordinators4",
            "ip6 daddr . tcp dport @coordinators6",
        ] {
            builder.rule(
                "output",
                &format!("{to_proxy} meta mark != {} drop", Proxy::PACKET_MARK),
            );
        }
    }
    accept_remote(&mut builder, "output", Direction::Out, spec);
    // Reject, so that local programs fail at once instead of timing out. The rejections never leave the host.
    builder.rule("output", &format!("{OPENS} reject with tcp reset"));
    builder.rule(
        "output",
        "meta l4proto udp reject with icmpx type admin-prohibited",
    );
    if spec.subject == Subject::Pod {
        pod_rules::answer_callers(&mut builder, "output", Direction::Out, spec);
    }
    builder.rule("output", "drop");

    builder.base_chain("forward", "forward", None);
    builder.rule("forward", "meta nfproto != @lease accept");
    builder.rule("forward", "drop");
    builder.finish(frames::guard(spec, lease_s))
}

impl Spec {
    /// The SHA-256 (hex) of the rules, whatever the length of the lease.
    pub fn sha256(&self) -> String {
        hex::encode(Sha256::digest(isolation(self, 0).text()))
    }

    /// Describes the allowed traffic.
    pub fn allowed(&self) -> Vec<String> {
        let mut allowed = vec!["loopback".to_owned(), "neighbour discovery".to_owned()];
        allowed.extend(self.subject.is_host().then(|| "dhcp (link-local)".to_owned()));
        allowed.extend(
            self.probes
                .first()
                .map(|_| "tcp from the node to its pods, for probes".to_owned()),
        );
        let only = if self.is_through_proxy {
            " (the proxy, for the agent alone)"
        } else {
            ""
        };
        allowed.extend(
            self.coordinators
                .iter()
                .map(|address| format!("tcp {address}{only}")),
        );
        allowed.extend(self.resolvers.iter().map(|address| format!("dns {address}")));
        allowed.extend(self.peers.iter().map(Peer::to_string));
        allowed
    }

    /// Whether the isolation allows this TCP connection.
    pub(crate) fn allows_tcp(&self, local_port: u16, remote: &SocketAddr) -> bool {
        let by_peer = |peer: &Peer| {
            let port = peer
                .port
                .is_none_or(|port| !port.udp && [local_port, remote.port()].contains(&port.number));
            port && peer.contains(&remote.ip())
        };
        self.coordinators.contains(remote)
            || (remote.port() == 53 && self.resolvers.contains(&remote.ip()))
            || self.peers.iter().any(by_peer)
    }

    /// The IPv6 destinations to which neighbour discovery may be sent.
    fn neighbours(&self) -> Vec<String> {
        let coordinators = self.coordinators.iter().map(SocketAddr::ip);
        let probing = self.probes.iter().flat_map(|(node, pod)| [*node, *pod]);
        let single = coordinators.chain(self.resolvers.iter().copied()).chain(probing);
        let single: BTreeSet<IpAddr> = single.filter(IpAddr::is_ipv6).collect();
        let peers = self.peers.iter().map(|peer| peer.net);
        let peers: BTreeSet<_> = peers
            .filter(|net| net.addr().is_ipv6() && !single.contains(&net.addr()))
            .collect();
        // Overlapping prefixes are an error in a set.
        let peers = ipnet::IpNet::aggregate(&peers.into_iter().collect());
        let covered = |address: &IpAddr| peers.iter().any(|net| net.contains(address));
        let single = single
            .iter()
            .filter(|address| !covered(address))
            .map(IpAddr::to_string);
        ["fe80::/10", "ff02::/16"]
            .map(str::to_owned)
            .into_iter()
            .chain(single)
            .chain(peers.iter().map(|net| network(*net)))
            .collect()
    }
}

/// The sets that [`accept_remote`] looks addresses up in.
pub(crate) fn address_sets(builder: &mut Builder, spec: &Spec) {
    pod_rules::probe_sets(builder, spec);
    for (version, kind, is_v4) in [("4", "ipv4_addr", true), ("6", "ipv6_addr", false)] {
        let coordinators = spec.coordinators.iter();
        let endpoints: Vec<String> = coordinators
            .filter(|address| address.is_ipv4() == is_v4)
            .map(|address| format!("{} . {}", address.ip(), address.port()))
            .collect();
        let kind_of_endpoints = format!("{kind} . inet_service");
        builder.set(&format!("coordinators{version}"), &kind_of_endpoints, &endpoints);
        if !spec.resolvers.is_empty() {
            let resolvers = spec.resolvers.iter();
            let resolvers: Vec<String> = resolvers
                .filter(|address| address.is_ipv4() == is_v4)
                .map(IpAddr::to_string)
                .collect();
            builder.set(&format!("resolvers{version}"), kind, &resolvers);
        }
    }
}

/// Accepts the allowed traffic, plus the protocols that keep the host's address and routes working.
pub(crate) fn accept_remote(builder: &mut Builder, chain: &str, direction: Direction, spec: &Spec) {
    accept_endpoints(builder, chain, direction, !spec.resolvers.is_empty());
    for peer in &spec.peers {
        accept_peer(builder, chain, direction, peer);
    }
    if direction == Direction::In {
        // A path may have a smaller packet size than the link, also the one to a coordinator.
        builder.rule(chain, "icmp type destination-unreachable icmp code 4 accept");
        builder.rule(chain, "icmpv6 type packet-too-big accept");
    }
    accept_neighbours(builder, chain, direction, spec);
    if spec.subject.is_host() {
        accept_dhcp(builder, chain, direction);
        pod_rules::accept_probes_of_node(builder, chain, direction, spec);
    }
}

/// Accepts traffic with coordinators and resolvers. They may not open TCP connections to this host.
fn accept_endpoints(builder: &mut Builder, chain: &str, direction: Direction, dns: bool) {
    let (address, port) = direction.remote();
    let tcp = match direction {
        Direction::In => format!("{OPENS_NOT} accept"),
        Direction::Out => "accept".to_owned(),
    };
    for (protocol, version) in [("ip", 4), ("ip6", 6)] {
        let endpoint = format!("{protocol} {address} . tcp {port} @coordinators{version}");
        builder.rule(chain, &format!("{endpoint} {tcp}"));
        if dns {
            let resolver = format!("{protocol} {address} @resolvers{version}");
            builder.rule(chain, &format!("{resolver} udp {port} 53 accept"));
            builder.rule(chain, &format!("{resolver} tcp {port} 53 {tcp}"));
        }
    }
}

/// Accepts traffic with a peer. Either end may connect: a responder from a jump host, or this host to a patch server.
fn accept_peer(builder: &mut Builder, chain: &str, direction: Direction, peer: &Peer) {
    let (address, port) = direction.remote();
    let own_port = if port == "dport" { "sport" } else { "dport" };
    let protocol = if peer.net.addr().is_ipv4() { "ip" } else { "ip6" };
    let from_peer = format!("{protocol} {address} {}", network(peer.net));
    let Some(PeerPort { number, udp }) = peer.port else {
        builder.rule(chain, &format!("{from_peer} accept"));
        return;
    };
    let transport = if udp { "udp" } else { "tcp" };
    // The end with the listed port is the server, and may not open connections from that port.
    for (of, asked_end_speaks) in [
        (port, direction == Direction::In),
        (own_port, direction == Direction::Out),
    ] {
        let with_port = format!("{from_peer} {transport} {of} {number}");
        if asked_end_speaks && !udp {
            builder.rule(chain, &format!("{with_port} {OPENS_NOT} accept"));
        } else {
            builder.rule(chain, &format!("{with_port} accept"));
        }
    }
}

/// IPv6 finds its neighbours and routers over IP itself (RFC 4861: hop limit 255), and switches learn
/// who listens (RFC 3810: hop limit 1). Without them there is no way to a coordinator.
fn accept_neighbours(builder: &mut Builder, chain: &str, direction: Direction, spec: &Spec) {
    match direction {
        Direction::In => {
            let discovery = "icmpv6 type { nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert }";
            builder.rule(chain, &format!("{discovery} ip6 hoplimit 255 accept"));
            builder.rule(chain, "icmpv6 type mld-listener-query ip6 hoplimit 1 accept");
        }
        Direction::Out => {
            // Routers forward a packet whatever its ICMP type, so allow only short ones to known destinations.
            let discovery = "icmpv6 type { nd-router-solicit, nd-neighbor-solicit, nd-neighbor-advert }";
            let neighbours = any_of(&spec.neighbours());
            let short = format!("ip6 hoplimit 255 ip6 length <= {NEIGHBOUR_BYTES_MAX}");
            builder.rule(
                chain,
                &format!("{discovery} {short} ip6 daddr {neighbours} accept"),
            );
            let listening = "icmpv6 type { mld-listener-report, mld2-listener-report }";
            builder.rule(chain, &format!("{listening} ip6 hoplimit 1 accept"));
        }
    }
}

/// A host that cannot renew its address loses it, and with it the coordinators. Only broadcasts and
/// link-local multicasts may leave for that, which no router carries on.
fn accept_dhcp(builder: &mut Builder, chain: &str, direction: Direction) {
    let rules = match direction {
        Direction::In => [
            "meta protocol ip udp sport 67 udp dport 68 accept",
            "ip6 saddr fe80::/10 udp sport 547 udp dport 546 accept",
        ],
        Direction::Out => [
            "ip daddr 255.255.255.255 udp sport 68 udp dport 67 accept",
            "ip6 daddr ff02::1:2 udp sport 546 udp dport 547 accept",
        ],
    };
    for rule in rules {
        builder.rule(chain, rule);
    }
}

impl Direction {
    fn remote(self) -> (&'static str, &'static str) {
        match self {
            Direction::In => ("saddr", "sport"),
            Direction::Out => ("daddr", "dport"),
        }
    }
}

/// As nft writes it: without a length where it is one address.
fn network(net: ipnet::IpNet) -> String {
    if net.prefix_len() == net.max_prefix_len() {
        net.addr().to_string()
    } else {
        net.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec() -> Spec {
        Spec {
            is_through_proxy: false,
            probes: Default::default(),
            node_hops: Default::default(),
            subject: Default::default(),
            coordinators: ["10.0.0.1:7401", "[fd00::1]:7401"]
                .iter()
                .map(|text| text.parse().expect("an address"))
                .collect(),
            resolvers: BTreeSet::from(["10.0.0.53".parse().expect("an address")]),
            peers: ["10.0.9.0/24:22", "fd00:9::/64", "10.0.0.9:123/udp"]
                .iter()
                .map(|text| text.parse().expect("a peer"))
                .collect(),
            guarded: BTreeSet::from([Link {
                index: 2,
                name: "eth0".to_owned(),
                wireless: false,
            }]),
            frames: Frames::Both,
            programs: false,
        }
    }

    #[test]
    fn proxy_is_closed_to_other_programs_before_it_is_opened() {
        let is_through_proxy = true;
        let rules = isolation(
            &Spec {
                is_through_proxy,
                ..spec()
            },
            30,
        );
        let text = rules.text();
        let verdicts = text
            .lines()
            .filter_map(|line| line.split_once("output ip daddr . tcp dport @coordinators4 "));
        assert_eq!(
            Vec::from_iter(verdicts.map(|(_, verdict)| verdict)),
            ["meta mark != 44 drop", "accept"]
        );
    }

    #[test]
    fn the_rules_are_as_they_were_reviewed() {
        insta::assert_snapshot!(isolation(&spec(), 30).text());
    }

    #[test]
    fn a_name_that_nft_cannot_read_does_not_free_the_other_links() {
        let mut spec = spec();
        spec.guarded.insert(Link {
            index: 3,
            name: "a\"b".to_owned(),
            wireless: false,
        });
        let text = isolation(&spec, 30).text();
        assert!(text.contains("device \"eth0\"") && !text.contains("a\"b"));
    }

    #[test]
    fn the_digest_names_the_rules_and_not_the_lease() {
        let mut other = spec();
        assert_eq!(spec().sha256(), other.sha256());
        other.resolvers.clear();
        assert_ne!(spec().sha256(), other.sha256());
    }

    #[test]
    fn connections_go_on_where_packets_pass() {
        for (local_port, remote, allowed) in [
            (50_000, "10.0.0.1:7401", true),
            (50_000, "10.0.0.1:7402", false),
            (50_000, "10.0.0.53:53", true),
            (22, "10.0.9.4:50000", true),
            (50_000, "10.0.9.4:22", true),
            (23, "10.0.9.4:50000", false),
            (123, "10.0.0.9:123", false),
            (80, "[fd00:9::7]:50000", true),
        ] {
            let remote = remote.parse().expect("an address");
            assert_eq!(spec().allows_tcp(local_port, &remote), allowed, "{remote}");
        }
    }
}
