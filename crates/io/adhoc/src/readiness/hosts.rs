//! The gaps of single hosts, and the machines that have no agent.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::readiness::Host;
use client::view::Agent;
use serde_json::Value;

use super::{Answer, Gap, Kind, Observed, Survey, WEEK_MS};

pub(super) fn gaps(observed: &Observed, survey: &Survey) -> Vec<Gap> {
    let baseline = &observed.baseline;
    let (with_baseline, edrs) = (BTreeSet::from_iter(&baseline.hosts), edrs(observed));
    let (mut by_kind, mut known) = (BTreeMap::<Kind, Vec<&str>>::new(), Known::default());
    for agent in &observed.agents {
        let facts = agent.facts.value();
        known.add(agent, &facts);
        let host = Host {
            is_online: agent.online,
            is_unconfirmed: agent.unconfirmed,
            has_problem: !agent.alarm.is_empty(),
            version: &agent.version,
            labels: &agent.labels,
            facts: &facts,
        };
        let further = [
            (!observed.regularly_checked.contains(&agent.id)).then_some(Kind::NoRegularCheck),
            (baseline.problem.is_empty() && !with_baseline.contains(&agent.id)).then_some(Kind::NoBaseline),
            gap_of_logs(observed, survey, &agent.id, &host),
        ];
        for kind in host
            .gaps(&observed.version, &edrs)
            .into_iter()
            .chain(further.into_iter().flatten())
        {
            by_kind.entry(kind).or_default().push(&agent.id);
        }
    }
    let mut gaps = Vec::from_iter(
        by_kind
            .into_iter()
            .filter_map(|(kind, hosts)| Gap::of(kind, hosts)),
    );
    let has_only_signals = (observed.regularly_checked.is_empty() || observed.is_regular_check_disabled)
        && observed.sources.is_empty()
        && observed.hooks.is_empty();
    for gap in gaps
        .iter_mut()
        .filter(|gap| gap.subjects.len() == observed.agents.len())
    {
        if gap.kind == Kind::Offline || (gap.kind == Kind::NoSignals && has_only_signals) {
            gap.answer = Answer::No;
        }
    }
    if !baseline.problem.is_empty() {
        gaps.push(Gap::new(Kind::BaselineUnknown).because(&baseline.problem));
    }
    let missing = survey.inventory.iter().flatten().filter(|name| !known.has(name));
    gaps.extend(Gap::of(Kind::NoAgent, BTreeSet::from_iter(missing)));
    let origins = survey.logs.iter().flat_map(|logs| &logs.internal_origins);
    gaps.extend(Gap::of(
        Kind::LoginWithoutAgent,
        origins.filter(|address| !known.addresses.contains(address)),
    ));
    gaps
}

fn gap_of_logs(observed: &Observed, survey: &Survey, id: &String, host: &Host<'_>) -> Option<Kind> {
    let record = host.recorder().filter(|_| host.has_reported())?;
    let has_a_week = |since_ms: i64| since_ms <= observed.now_ms.saturating_sub(WEEK_MS) as i64;
    match &survey.logs {
        None => (!record.since_ms.is_some_and(has_a_week)).then_some(Kind::LogsUnknown),
        Some(logs) if !logs.read.contains(id) => Some(Kind::LogsUnknown),
        Some(logs) => (!logs.since_ms.get(id).copied().is_some_and(has_a_week)).then_some(Kind::ShortLogs),
    }
}

/// The working connections that can isolate a host.
fn edrs(observed: &Observed) -> Vec<String> {
    let edrs = observed.connections.iter().filter(|connection| {
        connection.problem.is_empty()
            && connection
                .actions
                .iter()
                .any(|action| action == catalogue::HOST_ISOLATE.name)
    });
    edrs.map(|connection| connection.name.clone()).collect()
}

/// The names and addresses of the hosts that have an agent.
#[derive(Default)]
struct Known {
    /// Ids, host names, and host names without their domains.
    names: BTreeSet<String>,
    /// The ids and names of the hosts that report no domain.
    bare_names: BTreeSet<String>,
    addresses: BTreeSet<IpAddr>,
}

impl Known {
    fn add(&mut self, agent: &Agent, facts: &Value) {
        let hostname = facts["hostname"]
            .as_str()
            .unwrap_or(&agent.id)
            .to_ascii_lowercase();
        match hostname.split_once('.') {
            Some((bare, _)) => self.names.extend([bare.to_owned()]),
            None => self.bare_names.extend([agent.id.clone(), hostname.clone()]),
        }
        self.names.extend([agent.id.clone(), hostname]);
        let addresses = facts["addresses"].as_array().into_iter().flatten();
        self.addresses
            .extend(addresses.filter_map(|address| address.as_str()?.parse::<IpAddr>().ok()));
    }

    /// Domains count only if both sides have one.
    fn has(&self, name: &str) -> bool {
        if let Ok(address) = name.parse::<IpAddr>() {
            return self.addresses.contains(&address.to_canonical());
        }
        let name = name.trim_end_matches('.').to_ascii_lowercase();
        self.names.contains(&name)
            || name
                .split_once('.')
                .is_some_and(|(bare, _)| self.bare_names.contains(bare))
    }
}
