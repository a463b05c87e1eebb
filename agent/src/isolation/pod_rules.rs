//! The rules that keep Kubernetes from making an isolation worse. Pure: no IO.
//!
//! **Probes.** The kubelet restarts a container whose probe fails, which destroys evidence. So TCP from a node to its own
//! pods passes. What leaves an isolated node or pod for that purpose has one hop to live, so no router carries it on.
//!
//! **Services.** A pod whose probes pass stays in its Service. It answers the Service's clients with a reset whose
//! acknowledgement number is zero. Connection tracking on their way accepts that, and forgets which replica it had chosen.
//! The client ignores such a reset (RFC 9293, 3.10.7.3) and repeats its SYN, for which a replica is chosen anew.

use host::firewall::document::Builder;

use super::ruleset::{Direction, OPENS, OPENS_NOT, Spec};

/// The names of the sets that packets fill begin with this.
pub(super) const SEEN: &str = "seen_";
/// The longest that a probe may take, in seconds.
const PROBE_S: u64 = 60;
/// The hops with which Linux sends by default. Amazon Linux uses 127.
const HOPS_DEFAULT: u8 = 64;
/// Only the kernel's own packets have no owner.
const DROP_OWNED: &str = "meta skuid <= 4294967294 drop";

/// For IPv4 and IPv6: the protocol, the number in the names of sets, and the field with the hops.
const FAMILIES: [(&str, u8, &str); 2] = [("ip", 4, "ip ttl"), ("ip6", 6, "ip6 hoplimit")];

/// The sets with the address of the node and of the pod, for each way that probes take.
pub(super) fn probe_sets(builder: &mut Builder, spec: &Spec) {
    for (_, version, _) in FAMILIES.into_iter().filter(|_| !spec.probes.is_empty()) {
        let pairs = spec
            .probes
            .iter()
            .filter(|(_, pod)| pod.is_ipv4() == (version == 4));
        let pairs = Vec::from_iter(pairs.map(|(node, pod)| format!("{node} . {pod}")));
        builder.set(
            &format!("probes{version}"),
            &format!("ipv{version}_addr . ipv{version}_addr"),
            &pairs,
        );
    }
}

/// On an isolated node: accepts its connections to its pods.
pub(super) fn accept_probes_of_node(builder: &mut Builder, chain: &str, direction: Direction, spec: &Spec) {
    for (ip, version, hops) in FAMILIES.into_iter().filter(|_| !spec.probes.is_empty()) {
        let rule = match direction {
            Direction::In => format!("{ip} daddr . {ip} saddr @probes{version} {OPENS_NOT} accept"),
            Direction::Out => {
                format!("{ip} saddr . {ip} daddr @probes{version} meta l4proto tcp {hops} set 1 accept")
            }
        };
        builder.rule(chain, &rule);
    }
}

/// In an isolated pod: notes who connects. This has a hook of its own, so that the second copy of the rules sees it too.
pub(super) fn note_callers(builder: &mut Builder, spec: &Spec) {
    builder.base_chain("callers", "prerouting", None);
    builder.rule("callers", "iif lo accept");
    for (ip, version, hops) in FAMILIES {
        let from_node = hops_from_node(spec, version);
        let caller = format!("{{ {ip} saddr . tcp sport }}");
        for (name, seconds) in [("probes", PROBE_S), ("clients", 1)] {
            builder.dynamic_set(
                &format!("{SEEN}{name}{version}"),
                &format!("ipv{version}_addr . inet_service"),
                seconds,
            );
        }
        if !spec.probes.is_empty() {
            let probe = format!("{ip} saddr . {ip} daddr @probes{version} {hops} {from_node} {OPENS}");
            builder.rule(
                "callers",
                &format!("{probe} update @{SEEN}probes{version} {caller} accept"),
            );
        }
        builder.rule(
            "callers",
            &format!("meta nfproto ipv{version} {OPENS} update @{SEEN}clients{version} {caller}"),
        );
    }
}

/// In an isolated pod: the last rules of `input` or `output`. They answer probes, and turn clients away.
pub(super) fn answer_callers(builder: &mut Builder, chain: &str, direction: Direction, spec: &Spec) {
    for (ip, version, hops) in FAMILIES {
        let from_node = hops_from_node(spec, version);
        let rule = match direction {
            Direction::In => {
                format!("{ip} saddr . tcp sport @{SEEN}probes{version} {hops} {from_node} accept")
            }
            Direction::Out => format!("{ip} daddr . tcp dport @{SEEN}probes{version} {hops} set 1 accept"),
        };
        builder.rule(chain, &rule);
    }
    if direction == Direction::In {
        return builder.rule(chain, &format!("{OPENS} reject with tcp reset"));
    }
    builder.rule(chain, DROP_OWNED);
    for (ip, version, _) in FAMILIES {
        let reset = format!("tcp flags & rst == rst {ip} daddr . tcp dport @{SEEN}clients{version}");
        builder.rule(chain, &format!("{reset} tcp ackseq set 0 accept"));
    }
}

/// In an isolated pod: the last rules for frames. They pass those of [`answer_callers`].
pub(super) fn pass_frames(builder: &mut Builder, chain: &str, direction: Direction, spec: &Spec) {
    if direction == Direction::In {
        return builder.rule(chain, "meta l4proto tcp accept");
    }
    for (ip, version, hops) in FAMILIES.into_iter().filter(|_| !spec.probes.is_empty()) {
        builder.rule(
            chain,
            &format!("{ip} daddr . {ip} saddr @probes{version} {hops} 1 {OPENS_NOT} accept"),
        );
    }
    builder.rule(chain, DROP_OWNED);
    builder.rule(chain, "tcp flags & rst == rst tcp ackseq 0 accept");
}

/// The hops of a packet that the node itself has sent: its own setting, or one if the node is isolated too. A client whose
/// address the node has replaced with its own has lost a hop.
fn hops_from_node(spec: &Spec, version: u8) -> String {
    match spec.node_hops[usize::from(version == 6)].unwrap_or(HOPS_DEFAULT) {
        1 => "1".to_owned(),
        hops => format!("{{ 1, {hops} }}"),
    }
}
