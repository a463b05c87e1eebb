//! Addresses and ports exempted from isolation besides the coordinators, as written in playbooks and the local policy.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
pub use values::peer::PeerPort;

/// The shortest IPv4 and IPv6 prefixes allowed without a local policy. Wider exemptions would defeat the isolation.
const PREFIX_BITS_MIN: (u8, u8) = (16, 48);

/// An address or prefix, with or without a port: `10.0.0.5`, `10.0.0.0/24:22`, `[fd00::5]:443`, `10.0.0.5:123/udp`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Peer {
    /// The address or prefix.
    pub net: IpNet,
    /// None: every port and protocol.
    pub port: Option<PeerPort>,
}

impl Peer {
    /// Whether this peer allows all traffic that `other` allows.
    pub fn covers(&self, other: &Peer) -> bool {
        self.net.contains(&other.net) && (self.port.is_none() || self.port == other.port)
    }

    /// Whether the peer's prefix contains `address`.
    pub fn contains(&self, address: &IpAddr) -> bool {
        self.net.contains(address)
    }

    /// Returns the reason to refuse this exemption under the host's `policy`, or `None` if it is allowed.
    pub fn refusal(&self, policy: Option<&[Peer]>) -> Option<String> {
        match policy {
            Some(allowed) if allowed.iter().any(|allowed| allowed.covers(self)) => None,
            Some([]) => Some(format!(
                "this host's policy lets nothing but the coordinators and DNS through an isolation, not {self}: \
                 see `[isolation] allow` in its agent.toml"
            )),
            Some(allowed) => {
                let allowed: Vec<String> = allowed.iter().map(Peer::to_string).collect();
                Some(format!(
                    "this host's policy lets only {} through an isolation, not {self}: see `[isolation] allow` in \
                     its agent.toml",
                    allowed.join(", ")
                ))
            }
            None => {
                let bits_min = if self.net.addr().is_ipv4() {
                    PREFIX_BITS_MIN.0
                } else {
                    PREFIX_BITS_MIN.1
                };
                (self.net.prefix_len() < bits_min).then(|| {
                    format!(
                        "{self} is too large a network to allow during an isolation: name a prefix of at least /{bits_min}, \
                         or allow it in `[isolation] allow` of this host's agent.toml"
                    )
                })
            }
        }
    }
}

impl FromStr for Peer {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        values::peer::parse(text).map(|(net, port)| Peer { net, port })
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let net = if self.net.prefix_len() == self.net.max_prefix_len() {
            self.net.addr().to_string()
        } else {
            self.net.to_string()
        };
        let Some(PeerPort { number, udp }) = self.port else {
            return f.write_str(&net);
        };
        let protocol = if udp { "/udp" } else { "" };
        if self.net.addr().is_ipv6() {
            write!(f, "[{net}]:{number}{protocol}")
        } else {
            write!(f, "{net}:{number}{protocol}")
        }
    }
}

impl TryFrom<String> for Peer {
    type Error = String;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Peer> for String {
    fn from(peer: Peer) -> Self {
        peer.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(text: &str) -> Peer {
        text.parse().unwrap()
    }

    #[test]
    fn what_people_write_is_understood_and_written_back() {
        for (text, canonical) in [
            ("10.0.0.5", "10.0.0.5"),
            ("10.0.0.5/32", "10.0.0.5"),
            ("10.0.0.7/24", "10.0.0.0/24"),
            ("10.0.0.5:22", "10.0.0.5:22"),
            ("10.0.0.0/24:22/tcp", "10.0.0.0/24:22"),
            ("10.0.0.5:123/udp", "10.0.0.5:123/udp"),
            ("fd00::5", "fd00::5"),
            ("[fd00::]:443", "[fd00::]:443"),
            ("[fd00::/64]:443", "[fd00::/64]:443"),
        ] {
            assert_eq!(peer(text).to_string(), canonical);
            assert_eq!(peer(canonical), peer(text));
        }
        for text in [
            "",
            "web-1",
            "10.0.0.5:0",
            "10.0.0.5:70000",
            "10.0.0.0/33",
            "10.0.0.5/udp",
            "fd00::5]:1",
            "[10.0.0.5]:1",
        ] {
            assert!(text.parse::<Peer>().is_err(), "{text}");
        }
    }

    #[test]
    fn the_host_sets_the_bounds() {
        let policy = [peer("10.0.0.0/8:22"), peer("192.0.2.7")];
        for (text, allowed) in [
            ("10.1.2.3:22", true),
            ("10.1.0.0/16:22", true),
            ("10.1.2.3:22/udp", false),
            ("10.1.2.3", false),
            ("10.0.0.0/7:22", false),
            ("192.0.2.7:443", true),
            ("192.0.2.8:443", false),
        ] {
            assert_eq!(peer(text).refusal(Some(&policy)).is_none(), allowed, "{text}");
        }
        assert!(peer("10.1.2.3").refusal(Some(&[])).is_some());
        assert!(peer("10.1.2.3").refusal(None).is_none());
        assert!(peer("0.0.0.0/0:443").refusal(None).is_some());
    }
}
