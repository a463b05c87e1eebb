//! The gaps of single hosts, and the machines that have no agent.

use std::collections::BTreeMap;

use catalogue::readiness::{Answer, Gap, Host, Kind};

use super::inventory::{Known, Remembered, Server};
use super::observed::ObservedHost;
use super::{Observed, Survey, WEEK_MS};

pub(super) fn gaps(observed: &Observed, survey: &Survey) -> Vec<Gap> {
    let (mut by_kind, known) = (BTreeMap::<Kind, Vec<&str>>::new(), Known::new(&observed.hosts));
    for host in &observed.hosts {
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
    gaps.extend(gap_of_inventory(observed, survey, &known));
    let origins = survey.logs.iter().flat_map(|logs| &logs.internal_origins);
    gaps.extend(Gap::of(
        Kind::LoginWithoutAgent,
        origins.filter(|address| !known.has_address(address)),
    ));
    gaps
}

fn gap_of_inventory(observed: &Observed, survey: &Survey, known: &Known<'_>) -> Option<Gap> {
    match (&survey.inventory, &observed.inventory) {
        (Some(names), _) => {
            let server = |name: &String| Server {
                name: name.clone(),
                aliases: Vec::new(),
            };
            Gap::of(
                Kind::NoAgent,
                known.missing(&Vec::from_iter(names.iter().map(server))),
            )
        }
        (None, Remembered::Servers { servers, .. }) => Some(Gap {
            advice: "If a server is gone, give the current inventory to `cordon status --inventory FILE`."
                .to_owned(),
            ..Gap::of(Kind::NoAgent, known.missing(servers))?
        }),
        (None, Remembered::Nothing | Remembered::Hidden) => None,
    }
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
