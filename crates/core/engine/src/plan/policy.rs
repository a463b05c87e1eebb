//! Predicts the approvals that the cluster's policy will require, if each step acts on all its possible hosts. This is
//! only a forecast: `apply` decides when it assigns tasks.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::Impact;
use playbook::manifest::OnExpiry;

use super::containers::Named;
use super::gate::PlannedGate;
use super::left_out::HostExclusions;
use super::{ClusterView, PlannedStep, Sets, Warning};
use crate::access::{Footprint, Guards, ISOLATE, Policy, Scope, openings};
use crate::id::AgentId;
use crate::state::State;
use crate::state::people::access::{ContainerCounts, container_id, total_with};
use crate::time::Timestamp;
use crate::two_people::{has_critical_container, is_critical};

/// The policy and what it counts, copied from the state.
#[derive(Clone, Debug)]
pub(super) struct PolicyView {
    pub policy: Policy,
    fleet: usize,
    containers: ContainerCounts,
    changed: Vec<AgentId>,
    isolated: Vec<AgentId>,
    approvers: BTreeMap<String, Scope>,
}

impl PolicyView {
    /// None: roles are off.
    pub fn of(state: &State, now: Timestamp) -> Option<PolicyView> {
        let policy = state.policy()?.clone();
        let approvers = state.roles().holders(&policy.answering_roles(), None).into_iter();
        Some(PolicyView {
            fleet: state.agents.fleet(),
            containers: ContainerCounts::of(&state.agents),
            changed: state.hosts_changed(now).into_iter().cloned().collect(),
            isolated: state.hosts_isolated(now).into_iter().cloned().collect(),
            approvers: approvers
                .map(|id| (id.clone(), state.scope_of(&id).clone()))
                .collect(),
            policy,
        })
    }

    /// The approvers whose scope has all hosts of the plan, without those who may not answer.
    fn people(&self, targets: &Sets, cluster_view: &ClusterView, requester: &str) -> Vec<String> {
        let labels = || {
            targets
                .values()
                .flatten()
                .filter_map(|host| cluster_view.labels(host))
        };
        let has_all = |scope: &Scope| scope.is_whole_fleet() || labels().all(|labels| scope.covers(labels));
        let is_barred = |id: &String| {
            self.policy.approvers > 0 && (id == requester || cluster_view.publishers.contains(id))
        };
        let able = self
            .approvers
            .iter()
            .filter(|(id, scope)| !is_barred(id) && has_all(scope));
        able.map(|(id, _)| id.clone()).collect()
    }
}

/// Sets [`PlannedStep::policy_gate`].
pub(super) fn add_gates(
    steps: &mut [PlannedStep],
    targets: &Sets,
    named: &Named,
    ways: &HostExclusions<'_>,
    cluster_view: &ClusterView,
    requester: &str,
) {
    let Some(known) = &cluster_view.policy else { return };
    let mut in_run = BTreeSet::new();
    for (number, step) in (0u16..).zip(steps) {
        let Some(impact) = step.impact.filter(|impact| *impact > Impact::Collect) else {
            continue;
        };
        step.policy_below = step.starts.is_some() && known.policy.approvers > 0;
        let set = targets.get(&step.set);
        let hosts = set.map(|set| ways.may_act_on(number, set)).unwrap_or_default();
        if step.starts.is_some() || ways.is_ruled_out(number) || (set.is_some() && hosts.is_empty()) {
            continue;
        }
        let containers = named.get(&number);
        let changed = match containers.zip(hosts.first()) {
            Some((names, host)) if !names.is_empty() => {
                names.iter().map(|name| container_id(host, name)).collect()
            }
            _ => hosts.clone(),
        };
        in_run.extend(changed.iter().cloned());
        let with_these =
            |counted: &[AgentId]| total_with(&counted.iter().collect(), &changed.iter().collect());
        let breaks_glass = cluster_view.breaks_glass(step.declared_action(), impact, set.is_some());
        let mut reasons = known.policy.reasons(Footprint {
            action: &step.action,
            is_inverse: step
                .declared_action()
                .is_some_and(catalogue::Action::undoes_another),
            impact,
            breaks_glass,
            fleet: known.fleet + containers.map_or(0, |_| known.containers.running),
            in_run: set.map_or(0, |_| in_run.len()),
            in_hour: with_these(&known.changed),
            isolated: if step.action == ISOLATE {
                with_these(&known.isolated)
            } else if containers.is_some() {
                with_these(&known.isolated) + known.containers.isolated
            } else {
                0
            },
        });
        reasons.extend(guard_reasons(step, &known.policy.guards));
        let critical = match known.policy.lets_act_alone(breaks_glass) {
            true => 0,
            false => (hosts.iter().filter_map(|host| cluster_view.get(host)))
                .filter(|host| {
                    is_critical(&host.labels)
                        || match containers {
                            Some(names) if !names.is_empty() => host
                                .containers
                                .iter()
                                .any(|one| one.is_critical && names.iter().any(|name| one.is_called(name))),
                            _ => has_critical_container(&host.containers, None),
                        }
                })
                .count(),
        };
        let of = if step.each.is_none() && set.is_some() {
            Some(hosts.len())
        } else {
            step.tasks
        };
        let waits = if reasons.is_empty() { Some(critical) } else { of };
        let is_certain = step.when.is_none() && step.each.is_none();
        step.policy_gate = known
            .policy
            .explain(reasons, critical > 0)
            .map(|why| PlannedGate {
                is_question: false,
                when: None,
                waits: waits.filter(|_| is_certain),
                of,
                roles: known.policy.answering_roles(),
                quorum: known.policy.answers_needed(),
                why: Some(why),
                expires_ms: known.policy.expires_ms,
                on_expiry: OnExpiry::Reject,
                escalate_to: Vec::new(),
                not_requester: known.policy.approvers > 0,
                people: known.people(targets, cluster_view, requester),
                people_later: Vec::new(),
            });
    }
}

/// What the guards ask for, as far as the plan knows the connection and the number of items.
fn guard_reasons(step: &PlannedStep, guards: &Guards) -> Vec<String> {
    let asset = step.declared_action().and_then(catalogue::Action::restricts);
    let items = step.each.as_ref().and_then(|each| each.list.as_array());
    let count = items.map(Vec::len).or(step.tasks.filter(|_| step.set.is_empty()));
    let caps = asset
        .zip(count)
        .map(|(asset, count)| guards.cap_reasons(asset, count as u64, 0));
    let connection = step.parameters[catalogue::CONNECTION].as_str();
    let routes = step.routes.iter().filter_map(|one| one.call.as_ref().ok());
    let connections = BTreeSet::from_iter(
        routes
            .map(|(route, _)| route.connection.as_str())
            .chain(connection),
    );
    let connections = connections
        .into_iter()
        .filter_map(|name| guards.connection_reason(name));
    caps.into_iter().flatten().chain(connections).collect()
}

/// Warns of each step that changes something, and for which the glass cannot be broken.
pub(super) fn not_covered_by_glass(
    steps: &[PlannedStep],
    targets: &Sets,
    cluster_view: &ClusterView,
) -> Vec<Warning> {
    let is_isolated = |host: &AgentId| {
        let known = cluster_view.policy.as_ref();
        known.is_some_and(|known| known.policy.approvers > 0 && known.isolated.binary_search(host).is_ok())
    };
    let warning = |step: &PlannedStep| {
        cluster_view.break_glass.as_ref()?;
        let impact = step.impact.filter(|impact| *impact > Impact::Collect)?;
        let (name, action, hosts) = (&step.name, &step.action, targets.get(&step.set));
        if !cluster_view.breaks_glass(step.declared_action(), impact, hosts.is_some()) {
            return Some(format!(
                "step {name}: --break-glass only contains, and ends no process, so {action} is approved as usual"
            ));
        }
        let opens = action == ISOLATE && openings(&step.parameters).next().is_some();
        let host = hosts.filter(|_| opens)?.iter().find(|host| is_isolated(host))?;
        Some(format!(
            "step {name}: {host} is isolated already, and --break-glass only tightens, so a wider `allow` waits for approvers"
        ))
    };
    super::active(steps)
        .filter_map(|(_, step)| Some(Warning::of_step(&step.name, warning(step)?)))
        .collect()
}

/// The warning that too few people can approve, if so.
pub(super) fn warning(gate: &PlannedGate, step: &str) -> Option<String> {
    let who = match gate.people.as_slice() {
        [] => "nobody".to_owned(),
        [one] if gate.quorum > 1 => format!("only {one}"),
        _ => return None,
    };
    let people = if gate.quorum > 1 {
        "two people"
    } else {
        "one person"
    };
    let needs = if gate.waits.is_some() { "needs" } else { "may need" };
    Some(format!(
        "step {step} {needs} {people} with the role {} besides the requester, and {who} can answer: \
         `cordon user grant` gives a role",
        gate.roles.join(" or ")
    ))
}
