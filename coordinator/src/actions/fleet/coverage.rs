//! The gaps of readiness that the leader knows by itself. `cordon status` finds further ones.

use std::collections::BTreeMap;

use catalogue::findings::REGULAR_CHECK;
use catalogue::readiness::{Gap, Host, Kind};
use engine::{State, Timestamp};
use serde_json::Value;

use crate::actions::{Context, check};

pub(super) async fn lines(context: &Context, state: &State, since: Timestamp) -> Vec<String> {
    let mut gaps = of_cluster(state, since);
    gaps.extend(of_hosts(context, state).await);
    gaps.sort_by_key(|gap| (gap.answer, gap.kind));
    let mut lines = Vec::from_iter(gaps.iter().map(|gap| format!("- {}", gap.in_words())));
    let failing = Vec::from_iter(context.connection_tests.failing().into_iter().map(|one| one.name));
    lines.extend(
        (!failing.is_empty())
            .then(|| format!("- Connections that fail their test: {}", values::named(&failing))),
    );
    let heading = match lines.is_empty() {
        true => "NOT COVERED: The settings and the agents' reports show no gap.",
        false => "NOT COVERED:",
    };
    lines.insert(0, heading.to_owned());
    lines.push("`cordon status --ask-hosts` has the fixes. It also examines what this summary does not: the hosts' logs, log sources, approvers, and which hosts are checked regularly.".to_owned());
    lines
}

fn of_cluster(state: &State, since: Timestamp) -> Vec<Gap> {
    let settings = &state.triage().settings;
    let is_checked = (state.triggers().armed()).any(|trigger| trigger.id.playbook == REGULAR_CHECK);
    let conditions = [
        (Kind::NoHosts, state.agents().all(|agent| agent.revoked.is_some())),
        (Kind::TriageOff, !settings.is_on),
        (Kind::NoticingOff, !settings.notices.is_on),
        (Kind::RegularCheckOff, !is_checked),
    ];
    let gaps = conditions.into_iter().filter(|(_, holds)| *holds);
    let silent = (state.hooks().iter()).filter(|(_, hook)| hook.last_event_at.is_none_or(|at| at < since));
    gaps.map(|(kind, _)| Gap::new(kind))
        .chain(Gap::of(Kind::SilentHook, silent.map(|(name, _)| name)))
        .collect()
}

async fn of_hosts(context: &Context, state: &State) -> Vec<Gap> {
    let baseline = check::read_baseline(context, state).await;
    let edrs = context.connections().providing(engine::access::ISOLATE);
    let mut by_kind = BTreeMap::<Kind, Vec<&str>>::new();
    for agent in state.agents().filter(|agent| agent.revoked.is_none()) {
        // A host that has never attached has no facts.
        let facts: Value = serde_json::from_str(&agent.facts).unwrap_or_default();
        let host = Host {
            is_online: agent.is_online(),
            is_unconfirmed: agent.unconfirmed,
            has_problem: !agent.observed.problems.is_empty() || !agent.alarms(state.now()).is_empty(),
            version: &agent.version,
            labels: &agent.labels,
            facts: &facts,
        };
        let lacks_baseline = (baseline.as_ref()).is_ok_and(|baseline| !baseline.has_host(agent.id.as_str()));
        for kind in (host.gaps(program::version(), &edrs).into_iter())
            .chain(lacks_baseline.then_some(Kind::NoBaseline))
        {
            by_kind.entry(kind).or_default().push(agent.id.as_str());
        }
    }
    let gaps = by_kind
        .into_iter()
        .filter_map(|(kind, hosts)| Gap::of(kind, hosts));
    gaps.chain((baseline.err()).map(|error| Gap::new(Kind::BaselineUnknown).because(&error.message)))
        .collect()
}
