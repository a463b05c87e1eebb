//! Members and their addresses.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    str::FromStr,
};

use serde::{Deserialize, Serialize};

use super::{InitError, MEMBERS_MAX};
use crate::spiffe::check_id;

/// A coordinator with the addresses at which others reach it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    pub raft_id: u64,
    pub name: String,
    /// A name or an address, without brackets.
    pub host: String,
    pub operator_port: u16,
    pub agent_port: u16,
    pub peer_port: u16,
    pub enroll_port: u16,
    /// Where it listens. By default on every address or, if `host` is a loopback address, only there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listen: Option<IpAddr>,
}

impl Member {
    /// The ports for operators, agents, peers and enrolment.
    pub fn ports(&self) -> [u16; 4] {
        [
            self.operator_port,
            self.agent_port,
            self.peer_port,
            self.enroll_port,
        ]
    }

    /// `host:port` of one of its listeners.
    pub fn endpoint(&self, port: u16) -> String {
        host_and_port(&self.host, port)
    }

    /// The address and port to listen on.
    pub fn listen_address(&self, port: u16) -> String {
        let address = self.listen.unwrap_or(match self.host.parse() {
            Ok(own) if IpAddr::is_loopback(&own) => own,
            Ok(IpAddr::V6(_)) => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
            _ => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        });
        host_and_port(&address.to_string(), port)
    }
}

/// `NAME=HOST`, `NAME=HOST:PORT` (four ports from there on: operator, agent, peer, enroll), or
/// `NAME=HOST,operator=P,agent=P,peer=P,enroll=P,listen=ADDRESS` with any of them. `raft_id` is 0 until it joins a cluster.
impl FromStr for Member {
    type Err = InitError;

    fn from_str(text: &str) -> Result<Member, InitError> {
        let problem = |problem: &str| InitError::Member {
            text: text.to_owned(),
            problem: problem.to_owned(),
        };
        let (name, rest) = text.split_once('=').ok_or_else(|| problem("there is no `=`"))?;
        check_id(name)?;
        let mut parts = rest.split(',');
        let (host, base) = split_host(parts.next().unwrap_or_default());
        let base = match base {
            None => 7400,
            Some(base) => base
                .parse::<u16>()
                .ok()
                .filter(|base| (1..=65532).contains(base))
                .ok_or_else(|| problem("the port must be 1 to 65532"))?,
        };
        if host.is_empty()
            || !host
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b".-:".contains(&byte))
        {
            return Err(problem("the host must be a name or an address"));
        }
        let mut member = Member {
            raft_id: 0,
            name: name.to_owned(),
            host: host.to_owned(),
            operator_port: base,
            agent_port: base + 1,
            peer_port: base + 2,
            enroll_port: base + 3,
            listen: None,
        };
        for part in parts {
            let (key, value) = part
                .split_once('=')
                .ok_or_else(|| problem("after a comma comes `key=value`"))?;
            let port = || {
                value
                    .parse::<u16>()
                    .ok()
                    .filter(|port| *port != 0)
                    .ok_or_else(|| problem("a port must be 1 to 65535"))
            };
            match key {
                "operator" => member.operator_port = port()?,
                "agent" => member.agent_port = port()?,
                "peer" => member.peer_port = port()?,
                "enroll" => member.enroll_port = port()?,
                "listen" => {
                    member.listen = Some(
                        value
                            .parse()
                            .map_err(|_| problem("`listen` must be an IP address"))?,
                    );
                }
                _ => return Err(problem("the keys are operator, agent, peer, enroll and listen")),
            }
        }
        Ok(member)
    }
}

pub(super) fn check_members(members: &[Member]) -> Result<(), InitError> {
    if !(1..=MEMBERS_MAX).contains(&members.len()) {
        return Err(InitError::MemberCount(members.len()));
    }
    for (at, member) in members.iter().enumerate() {
        check_id(&member.name)?;
        let others = &members[..at];
        if others.iter().any(|other| other.name == member.name) {
            return Err(InitError::Twice {
                what: "name",
                value: member.name.clone(),
            });
        }
        let ports = member.ports();
        for (at, port) in ports.into_iter().enumerate() {
            let endpoint = member.endpoint(port);
            let taken_by_other = others.iter().any(|other| {
                other
                    .ports()
                    .into_iter()
                    .any(|port| other.endpoint(port) == endpoint)
            });
            if taken_by_other || ports[..at].contains(&port) {
                return Err(InitError::Twice {
                    what: "address",
                    value: endpoint,
                });
            }
        }
    }
    Ok(())
}

/// `host`, `host:port`, `[v6]`, `[v6]:port` or a bare v6 address.
fn split_host(text: &str) -> (&str, Option<&str>) {
    if let Some(rest) = text.strip_prefix('[') {
        let (host, after) = rest.split_once(']').unwrap_or((rest, ""));
        return (host, after.strip_prefix(':'));
    }
    match text.split_once(':') {
        Some((host, port)) if !port.contains(':') => (host, Some(port)),
        _ => (text, None),
    }
}

fn host_and_port(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}
