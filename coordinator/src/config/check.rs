//! Validates every value of a configuration and reports all problems.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use connect::{ConfigError, Connection, Connections};
use engine::command::NodeInfo;
use engine::id::NodeId;
use toml::Spanned;

use super::{
    Agents, Approvals, Config, Evidence, Leader, Listen, Problem, Raft, RawConfig, RawEvidence, RawListen,
    RawMember,
};
use crate::actions::notify::CHANNELS;
use crate::storage::DiskLimits;

/// The upper limit for durations in a section.
const HOUR_MS: u64 = 3_600_000;

/// Collects problems. An invalid value becomes `None`, so that checking can continue.
pub(super) struct Check<'a> {
    pub(super) text: &'a str,
    pub(super) problems: Vec<Problem>,
}

impl Check<'_> {
    pub(super) fn config(&mut self, folder: PathBuf, raw: RawConfig) -> Option<Config> {
        let home = raw.home.as_ref().map(|home| folder.join(home)).unwrap_or(folder);
        let name = self.name("node.name", &raw.node.name);
        let node = self.raft_id("node.raft_id", &raw.node.raft_id);
        let cluster = self.cluster_id(&raw.cluster.id);
        let trust_domain = self.trust_domain(&raw.cluster.trust_domain);
        let admin = raw
            .cluster
            .admin
            .as_ref()
            .map(|admin| self.name("cluster.admin", admin));
        let members: Vec<_> = raw
            .cluster
            .member
            .iter()
            .map(|member| self.member(member))
            .collect();
        self.membership(&raw);
        let listen = self.listen(&raw.listen);
        let hooks = raw.hooks.and_then(|hooks| self.hooks(&home, hooks));
        let raft = self.raft(raw.raft);
        let agents = self.agents(raw.agents);
        let evidence = self.evidence(raw.evidence);
        let disk = self.disk(raw.disk);
        let leader = self.leader(raw.leader);
        let approvals = self.approvals(raw.approvals);
        let connections = self.connections(&home, raw.connections);
        Some(Config {
            data: home.join(raw.data),
            home,
            node: node?,
            name: name?,
            join: raw.node.join,
            cluster: cluster?,
            trust_domain: trust_domain?,
            admin: match admin {
                Some(checked) => Some(checked?),
                None => None,
            },
            members: members.into_iter().collect::<Option<_>>()?,
            listen: listen?,
            hooks,
            raft,
            agents,
            evidence,
            events: raw.events,
            disk,
            leader,
            approvals,
            connections,
        })
    }

    /// Reports a member list that contradicts itself or this node.
    fn membership(&mut self, raw: &RawConfig) {
        let mut ids = BTreeSet::new();
        let mut names = BTreeSet::new();
        for member in &raw.cluster.member {
            if !ids.insert(*member.raft_id.get_ref()) {
                self.add(
                    &member.raft_id,
                    "cluster.member.raft_id",
                    "two members have this raft id",
                    "give every member its own id, and never reuse one",
                );
            }
            if !names.insert(member.name.get_ref().as_str()) {
                self.add(
                    &member.name,
                    "cluster.member.name",
                    "two members have this name",
                    "give every member its own name",
                );
            }
        }
        let id = *raw.node.raft_id.get_ref();
        match raw
            .cluster
            .member
            .iter()
            .find(|member| *member.raft_id.get_ref() == id)
        {
            Some(member) if member.name.get_ref() != raw.node.name.get_ref() => {
                let what = format!(
                    "this node is {:?}, but the member with raft id {id} is {:?}",
                    raw.node.name.get_ref(),
                    member.name.get_ref()
                );
                self.add(
                    &raw.node.name,
                    "node.name",
                    what,
                    "use the same name in [node] and in [[cluster.member]]",
                );
            }
            Some(_) => {}
            None => {
                let what = format!("no [[cluster.member]] has raft_id = {id}");
                self.add(
                    &raw.node.raft_id,
                    "node.raft_id",
                    what,
                    "add this node's own [[cluster.member]]: the others reach it there",
                );
            }
        }
    }

    fn member(&mut self, raw: &RawMember) -> Option<NodeInfo> {
        let node = self.raft_id("cluster.member.raft_id", &raw.raft_id);
        let name = self.name("cluster.member.name", &raw.name);
        let peer = self.endpoint("cluster.member.peer", &raw.peer);
        let agent = self.endpoint("cluster.member.agent", &raw.agent);
        let operator = self.endpoint("cluster.member.operator", &raw.operator);
        let enroll = self.endpoint("cluster.member.enroll", &raw.enroll);
        Some(NodeInfo {
            node: node?,
            name: name?,
            peer_endpoint: peer?,
            agent_endpoint: agent?,
            operator_endpoint: operator?,
            enroll_endpoint: enroll?,
        })
    }

    fn listen(&mut self, raw: &RawListen) -> Option<Listen> {
        let operator = self.address("listen.operator", &raw.operator);
        let agent = self.address("listen.agent", &raw.agent);
        let peer = self.address("listen.peer", &raw.peer);
        let enroll = self.address("listen.enroll", &raw.enroll);
        let listen = Listen {
            operator: operator?,
            agent: agent?,
            peer: peer?,
            enroll: enroll?,
        };
        let mut seen = BTreeSet::new();
        for (key, address, raw) in [
            ("listen.operator", listen.operator, &raw.operator),
            ("listen.agent", listen.agent, &raw.agent),
            ("listen.peer", listen.peer, &raw.peer),
            ("listen.enroll", listen.enroll, &raw.enroll),
        ] {
            if address.port() != 0 && !seen.insert(address) {
                self.add(
                    raw,
                    key,
                    format!("two listeners share {address}"),
                    "give each listener its own port",
                );
            }
        }
        Some(listen)
    }

    fn raft(&mut self, raw: Option<Spanned<Raft>>) -> Raft {
        let Some(raw) = raw else { return Raft::default() };
        let raft = *raw.get_ref();
        self.within(
            &raw,
            "raft.tick_ms",
            raft.tick_ms,
            1..=1_000,
            "50 suits most networks, 10 a LAN",
        );
        if raft.heartbeat_ticks == 0
            || raft.election_ticks <= raft.heartbeat_ticks
            || raft.election_ticks > 1_000
        {
            self.add_in(
                &raw,
                "raft.election_ticks",
                format!(
                    "{} election ticks are not valid with {} heartbeat ticks",
                    raft.election_ticks, raft.heartbeat_ticks
                ),
                "heartbeat_ticks must be at least 1, and election_ticks greater than that and at most 1000; the defaults are 2 and 10",
            );
        }
        raft
    }

    fn agents(&mut self, raw: Option<Spanned<Agents>>) -> Agents {
        let Some(raw) = raw else { return Agents::default() };
        let agents = *raw.get_ref();
        let good = self.within(
            &raw,
            "agents.heartbeat_ms",
            agents.heartbeat_ms,
            100..=HOUR_MS,
            "5000 is the default",
        );
        if good && !(2 * agents.heartbeat_ms..=4 * HOUR_MS).contains(&agents.lease_ms) {
            self.add_in(
                &raw,
                "agents.lease_ms",
                format!(
                    "must be between two heartbeats and four hours, found {} ms with heartbeats of {} ms",
                    agents.lease_ms, agents.heartbeat_ms
                ),
                "use at least twice heartbeat_ms; the defaults are 10000 and 5000",
            );
        }
        self.within(
            &raw,
            "agents.leaderless_ms",
            agents.leaderless_ms,
            100..=HOUR_MS,
            "it must be longer than an election; the default is 5000",
        );
        self.within(
            &raw,
            "agents.renewal_grace_days",
            agents.renewal_grace_days,
            0..=3_650,
            "90 is the default; with 0 an agent whose certificate has expired must enroll again",
        );
        agents
    }

    fn approvals(&mut self, raw: Option<Spanned<Approvals>>) -> Approvals {
        let Some(raw) = raw else {
            return Approvals::default();
        };
        let mut seen = BTreeSet::new();
        for to in &raw.get_ref().notify {
            let (kind, address) = to.split_once(':').unwrap_or_default();
            if !CHANNELS.contains(&kind) || address.is_empty() || !seen.insert(to) {
                let help = format!(
                    "name each recipient once, as KIND:ADDRESS with one of {}",
                    CHANNELS.join(", ")
                );
                self.add_in(
                    &raw,
                    "approvals.notify",
                    format!("{to:?} is not a valid recipient, or is listed twice"),
                    &help,
                );
            }
        }
        raw.into_inner()
    }

    fn connections(&mut self, home: &Path, raw: BTreeMap<String, Spanned<toml::Table>>) -> Connections {
        let mut connections = Vec::new();
        for (name, table) in raw {
            let parsed = match engine::id::AgentId::from_str(&name) {
                Ok(_) => Connection::open(&name, home, table.get_ref().clone()),
                Err(_) => Err(ConfigError::new(
                    "",
                    "the name must have 1 to 63 characters of a-z, 0-9 and -",
                )),
            };
            match parsed {
                Ok(connection) => connections.push((name, connection)),
                Err(error) => self.add_at(
                    self.line_of_key(&table, &error.key),
                    "connections",
                    format!("{name}: {error}"),
                    "docs/guides/connections.md has the keys of each kind",
                ),
            }
        }
        connections.into_iter().collect()
    }

    fn evidence(&mut self, raw: Option<Spanned<RawEvidence>>) -> Evidence {
        let Some(raw) = raw else {
            return Evidence::default();
        };
        let evidence = Evidence::default();
        let size_bytes_max = raw.get_ref().size_bytes_max.unwrap_or(evidence.size_bytes_max);
        self.within(
            &raw,
            "evidence.size_bytes_max",
            size_bytes_max,
            1..=1 << 50,
            "16 GiB, 17179869184, is the default",
        );
        Evidence { size_bytes_max }
    }

    fn disk(&mut self, raw: Option<Spanned<DiskLimits>>) -> DiskLimits {
        let Some(raw) = raw else {
            return DiskLimits::default();
        };
        let disk = *raw.get_ref();
        for (key, percent) in [
            ("disk.evidence_free_percent_min", disk.evidence_free_percent_min),
            ("disk.runs_free_percent_min", disk.runs_free_percent_min),
        ] {
            self.within(
                &raw,
                key,
                percent,
                0..=100,
                "give a percentage; 0 never refuses (10 for evidence and 5 for runs are the defaults)",
            );
        }
        disk
    }

    fn leader(&mut self, raw: Option<Spanned<Leader>>) -> Leader {
        let Some(raw) = raw else { return Leader::default() };
        let leader = *raw.get_ref();
        self.within(
            &raw,
            "leader.grace_ms",
            leader.grace_ms,
            0..=60_000,
            "200 is the default",
        );
        self.within(
            &raw,
            "leader.node_lost_ms",
            leader.node_lost_ms,
            100..=HOUR_MS,
            "it must be longer than an election; the default is 5000",
        );
        leader
    }

    /// Whether a number of a section is in bounds.
    fn within<T>(
        &mut self,
        section: &Spanned<T>,
        key: &'static str,
        value: u64,
        bounds: RangeInclusive<u64>,
        help: &str,
    ) -> bool {
        let good = bounds.contains(&value);
        if !good {
            let what = format!(
                "must be between {} and {}, found {value}",
                bounds.start(),
                bounds.end()
            );
            self.add_in(section, key, what, help);
        }
        good
    }

    fn name(&mut self, key: &'static str, raw: &Spanned<String>) -> Option<String> {
        let name = raw.get_ref();
        // The grammar of names is one and the same for every role.
        if engine::id::AgentId::from_str(name).is_ok() {
            return Some(name.clone());
        }
        self.add(
            raw,
            key,
            format!("{name:?} is not a valid name: expected 1 to 63 characters of a-z, 0-9 and -"),
            "use the name that the node's certificate holds, such as c1",
        );
        None
    }

    fn raft_id(&mut self, key: &'static str, raw: &Spanned<u64>) -> Option<NodeId> {
        if *raw.get_ref() == 0 {
            self.add(raw, key, "0 is not a valid raft id", "count from 1");
            return None;
        }
        Some(NodeId(*raw.get_ref()))
    }

    fn cluster_id(&mut self, raw: &Spanned<String>) -> Option<uuid::Uuid> {
        match uuid::Uuid::try_parse(raw.get_ref()) {
            Ok(id) => Some(id),
            Err(error) => {
                self.add(
                    raw,
                    "cluster.id",
                    format!("{:?} is not a UUID: {error}", raw.get_ref()),
                    "copy it from another node's file, or let `cordon init` generate one",
                );
                None
            }
        }
    }

    fn trust_domain(&mut self, raw: &Spanned<String>) -> Option<String> {
        let domain = raw.get_ref();
        let valid = (1..=255).contains(&domain.len())
            && domain
                .bytes()
                .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b'-' | b'.' | b'_'));
        if valid {
            return Some(domain.clone());
        }
        self.add(
            raw,
            "cluster.trust_domain",
            format!("{domain:?} is not a valid trust domain: expected 1 to 255 characters of a-z, 0-9, '.', '-' and '_'"),
            "use the domain in the node's certificate, such as cordon.internal",
        );
        None
    }

    pub(super) fn address(&mut self, key: &'static str, raw: &Spanned<String>) -> Option<SocketAddr> {
        match raw.get_ref().parse() {
            Ok(address) => Some(address),
            Err(_) => {
                self.add(
                    raw,
                    key,
                    format!("{:?} is not a valid listen address", raw.get_ref()),
                    "give an IP address and a port, such as \"0.0.0.0:7400\" or \"[::]:7400\"",
                );
                None
            }
        }
    }

    fn endpoint(&mut self, key: &'static str, raw: &Spanned<String>) -> Option<String> {
        let text = raw.get_ref();
        let valid = text.rsplit_once(':').is_some_and(|(host, port)| {
            let host_is_plain = !host.is_empty() && !host.contains(['/', ' ', '@']);
            let port_is_one = port.parse::<u16>().is_ok_and(|port| port != 0);
            host_is_plain && port_is_one && (!host.contains(':') || host.starts_with('['))
        });
        if valid {
            return Some(text.clone());
        }
        self.add(
            raw,
            key,
            format!("{text:?} is not host:port"),
            "give an address that others can reach, such as \"10.0.0.1:7402\"",
        );
        None
    }

    pub(super) fn add<T>(&mut self, at: &Spanned<T>, key: &'static str, what: impl Into<String>, help: &str) {
        self.add_at(self.line(at.span().start), key, what, help);
    }

    /// Records a problem at the key's line, or at the section's line if the key is absent or the section is inline.
    fn add_in<T>(&mut self, section: &Spanned<T>, key: &'static str, what: impl Into<String>, help: &str) {
        let name = key.rsplit_once('.').map_or(key, |(_, name)| name);
        self.add_at(self.line_of_key(section, name), key, what, help);
    }

    fn line_of_key<T>(&self, section: &Spanned<T>, name: &str) -> usize {
        let first = self.line(section.span().start);
        let is_key = |line: &str| {
            let rest = line.trim_start().strip_prefix(name);
            rest.is_some_and(|rest| rest.trim_start().starts_with('='))
        };
        let lines = self.text.lines().enumerate().skip(first);
        let own = lines
            .take_while(|(_, line)| !line.trim_start().starts_with('['))
            .find(|(_, line)| is_key(line));
        own.map_or(first, |(at, _)| at + 1)
    }

    /// The line of a byte, from 1.
    pub(super) fn line(&self, at: usize) -> usize {
        let before = &self.text.as_bytes()[..at.min(self.text.len())];
        before.iter().filter(|byte| **byte == b'\n').count() + 1
    }

    pub(super) fn add_at(&mut self, line: usize, key: &str, what: impl Into<String>, help: &str) {
        self.problems.push(Problem {
            line,
            key: key.to_owned(),
            what: what.into(),
            help: help.to_owned(),
        });
    }
}
