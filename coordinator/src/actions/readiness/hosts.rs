//! The gaps of single hosts, and the machines that have no agent.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::readiness::{Answer, Gap, Host, Kind};

use super::observed::ObservedHost;
use super::{Observed, Survey, WEEK_MS};

pub(super) fn gaps(observed: &Observed, survey: &Survey) -> Vec<Gap> {
    let (mut by_kind, mut known) = (BTreeMap::<Kind, Vec<&str>>::new(), Known::default());
    for host in &observed.hosts {
        known.add(host);
        for kind in gaps_of_host(observed, survey, host) {
            by_kind.entry(kind).or_default().push(&host.id);
        }
    }
    let of_hosts = by_kind
        .into_iter()
        .filter_map(|(kind, hosts)| Gap::of(kind, hosts));
    let mut gaps = Vec::from_iter(of_hosts);
    let is_checked =
        !observed.is_regular_check_disabled && observed.hosts.iter().any(|host| host.is_checked_regularly);
    let has_only_signals = !is_checked && !observed.has_feeds;
    for gap in &mut gaps {
        let would_blind = gap.kind == Kind::Offline || (gap.kind == Kind::NoSignals && has_only_signals);
        if would_blind && gap.subjects.len() == observed.hosts.len() {
            gap.answer = Answer::No;
        }
    }
    if let Some(problem) = &observed.baseline_problem {
        gaps.push(Gap::new(Kind::BaselineUnknown).because(problem));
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

fn gaps_of_host(observed: &Observed, survey: &Survey, host: &ObservedHost) -> Vec<Kind> {
    let reported = Host {
        is_online: host.is_online,
        is_unconfirmed: host.is_unconfirmed,
        has_problem: host.has_problem,
        version: &host.version,
        labels: &host.labels,
        facts: &host.facts,
    };
    let mut kinds = reported.gaps(&observed.version, &observed.edrs);
    if !host.is_checked_regularly {
        kinds.push(Kind::NoRegularCheck);
    }
    if host.lacks_baseline {
        kinds.push(Kind::NoBaseline);
    }
    kinds.extend(gap_of_logs(observed, survey, &host.id, &reported));
    kinds
}

fn gap_of_logs(observed: &Observed, survey: &Survey, id: &str, host: &Host<'_>) -> Option<Kind> {
    if !host.has_reported() {
        return None;
    }
    let record = host.recorder()?;
    let has_a_week = |since_ms: i64| since_ms <= observed.now_ms.saturating_sub(WEEK_MS) as i64;
    let Some(logs) = &survey.logs else {
        return (!record.since_ms.is_some_and(has_a_week)).then_some(Kind::LogsUnknown);
    };
    match logs.logins_since_ms.get(id) {
        None => Some(Kind::LogsUnknown),
        Some(since_ms) => (!since_ms.is_some_and(has_a_week)).then_some(Kind::ShortLogs),
    }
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
    fn add(&mut self, host: &ObservedHost) {
        let hostname = host.facts["hostname"]
            .as_str()
            .unwrap_or(&host.id)
            .to_ascii_lowercase();
        match hostname.split_once('.') {
            Some((bare, _)) => self.names.extend([bare.to_owned()]),
            None => self.bare_names.extend([host.id.clone(), hostname.clone()]),
        }
        self.names.extend([host.id.clone(), hostname]);
        let addresses = host.facts["addresses"].as_array().into_iter().flatten();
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
