//! Names the pods that a plan affects, and says what Kubernetes will do to them.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::container::{PARAMETER, Summary};
use catalogue::{HostAction, Impact};
use expr::eval::Scope;
use playbook::manifest::{FanOut, Kind, Manifest};
use serde_json::Value;

use super::cluster_view::AgentView;
use super::left_out::HostExclusions;
use super::{ClusterView, PlannedStep, Sets, Warning, active, name_some};
use crate::plan_hash::set_of;

/// For each step that changes single containers: their names, as far as they are known before the run.
pub(super) type Named = BTreeMap<u16, Vec<String>>;

pub(super) fn named(manifest: &Manifest, steps: &[PlannedStep], scope: &Scope<'_>) -> Named {
    let of_step = |(number, planned): (u16, &PlannedStep)| {
        let step = manifest.step(number)?;
        let Kind::Do { action, with } = &step.kind else {
            return None;
        };
        let template = with.get(PARAMETER)?;
        let render = |scope: &Scope<'_>| Some(scope.render(template).ok()?.as_str()?.to_owned());
        let names = match (&step.over, &planned.each) {
            (FanOut::ForEach { name, .. }, Some(each)) => {
                let of_item = |item: &Value| {
                    let mut scope = scope.child();
                    scope.bind(name, item);
                    render(&scope)
                };
                each.list
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(of_item)
                    .collect()
            }
            _ => Vec::from_iter(render(scope)),
        };
        catalogue::find(action)?
            .changes_one_container()
            .then_some((number, names))
    };
    (0..).zip(steps).filter_map(of_step).collect()
}

/// Whether a step on this set, or its undo, changes more than one container.
pub(super) fn changes_hosts(manifest: &Manifest, set: &str) -> bool {
    let changes = |action: &str| {
        catalogue::find(action)
            .is_none_or(|action| action.impact > Impact::Collect && !action.changes_one_container())
    };
    let mut on_set = (manifest.steps.iter().chain(&manifest.finally))
        .filter(|step| set_of(step).is_some_and(|own| own == set));
    on_set.any(|step| {
        matches!(&step.kind, Kind::Do { action, .. } if changes(action))
            || step.compensate.as_ref().is_some_and(|undo| changes(&undo.action))
    })
}

pub(super) fn warnings(
    steps: &[PlannedStep],
    targets: &Sets,
    named: &Named,
    ways: &HostExclusions<'_>,
    cluster_view: &ClusterView,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (number, step) in active(steps).filter(|(_, step)| step.is_grave()) {
        let hosts = targets
            .get(&step.set)
            .into_iter()
            .flatten()
            .filter_map(|host| cluster_view.get(host));
        let hosts = hosts.filter(|host| !host.containers.is_empty() && !ways.passes_by(number, &host.id));
        let is_meant = |one: &&Summary| {
            named
                .get(&number)
                .is_none_or(|names| names.iter().any(|name| one.is_called(name)))
        };
        let affected = Vec::from_iter(hosts.flat_map(|host| host.containers.iter()).filter(is_meant));
        for (applies, text) in consequences(step) {
            let names = BTreeSet::from_iter(
                affected
                    .iter()
                    .filter(|one| applies(one))
                    .map(|one| one.pod_or_name()),
            );
            if !names.is_empty() {
                let names = name_some(&Vec::from_iter(names.iter().map(String::as_str)));
                let text = format!("step {} {}", step.name, text.replace("{}", &names));
                warnings.push(Warning::of_step(&step.name, text));
            }
        }
        if HostAction::named(&step.action) == Some(HostAction::ContainerIsolate) {
            let sentences = remaining_replicas(&affected, &cluster_view.container_hosts());
            warnings.extend(
                sentences.map(|text| Warning::of_step(&step.name, format!("step {} {text}", step.name))),
            );
        }
    }
    warnings
}

/// Says for each workload of these containers how many of its pods go on serving.
pub(super) fn remaining_replicas(
    cut_off: &[&Summary],
    hosts: &[AgentView],
) -> impl Iterator<Item = String> + use<> {
    let workload = |container: &Summary| match container.owner.as_str() {
        "" => container.pod.clone(),
        owner => format!("{}/{owner}", container.namespace()),
    };
    let pods = cut_off
        .iter()
        .filter(|container| !container.pod.is_empty() && !container.has_host_network);
    let mut serving = BTreeMap::from_iter(pods.map(|container| (workload(container), BTreeSet::new())));
    for host in hosts.iter().filter(|host| host.is_online() && !host.isolated) {
        let isolated = host.containers.iter().filter(|container| {
            host.isolated_containers
                .iter()
                .any(|name| container.is_called(name))
        });
        let silent = BTreeSet::from_iter(
            isolated
                .chain(cut_off.iter().copied())
                .map(|container| &container.pod),
        );
        for container in host
            .containers
            .iter()
            .filter(|container| !silent.contains(&container.pod))
        {
            if let Some(pods) = serving.get_mut(&workload(container)) {
                pods.insert(container.pod.clone());
            }
        }
    }
    serving.into_iter().map(|(workload, pods)| match pods.len() {
0 => format!("leaves no known replica of {workload} in service, so its clients get no answer. To keep it up, start \
             another replica first"),
count => format!("leaves {count} of the replicas of {workload} running. Connections through a Service move there, some \
             after a second or more"),
})
}

/// A sentence, and the containers whose names take the place of its `{}`.
type Consequence = (fn(&Summary) -> bool, &'static str);

fn consequences(step: &PlannedStep) -> Vec<Consequence> {
    let is_pod: fn(&Summary) -> bool = |one| !one.pod.is_empty();
    match HostAction::named(&step.action) {
        Some(HostAction::HostIsolate) => vec![
            (
                is_pod,
                "cuts off the pods {}. Probes from their node keep passing, unless a pod needs the network to answer them, \
                 or `allow` has `programs`. After about six minutes Kubernetes starts replacements on other nodes, and it \
                 deletes these pods as soon as the isolation ends. Cordon keeps their writable layers, new programs and logs \
                 as evidence. To cut off one pod alone: cordon isolate NAMESPACE/POD",
            ),
            (|one| one.pod.is_empty(), "cuts off the containers {} too"),
        ],
        Some(HostAction::HostRelease) => vec![(
            is_pod,
            "lets Kubernetes delete those of the pods {} that it has evicted during the isolation. Cordon first keeps their \
             writable layers, new programs and logs as evidence, but not their memory",
        )],
        Some(HostAction::ProcessPause) => vec![(
            is_pod,
            "may pause a process in one of the pods {}. If a liveness probe then fails, Kubernetes restarts that container, \
             which ends the pause. Cordon keeps its writable layer, programs and logs as evidence",
        )],
        Some(HostAction::ProcessKill) => vec![(
            is_pod,
            "may end a process in one of the pods {}. If its container then restarts, Kubernetes deletes what that container \
             has written. `cordon isolate NAMESPACE/POD` or the action container.collect keeps that as evidence first",
        )],
        Some(HostAction::ContainerIsolate) => vec![
            (
                |one| one.has_host_network,
                "will fail for {}, which uses the network of its host: isolate that host",
            ),
            (
                |one| !one.pod.is_empty() && !one.has_host_network,
                if step.parameters["probes"] == false {
                    "cuts off the pods {}, also from their probes. Kubernetes then takes them out of their Services, or \
                     restarts their containers, which stay isolated. Cordon keeps their writable layers, programs and logs \
                     as evidence"
                } else {
                    "cuts off the pods {}. Programs on the node can still connect to them, so probes pass, and Kubernetes \
                     neither restarts nor replaces them. The agent warns if probes fail. Cordon keeps their writable \
                     layers, programs and logs as evidence"
                },
            ),
            (
                |one| one.is_privileged && !one.has_host_network,
                "may not hold {}: its privileges or its mounts let it change its network, or leave for its host. If it \
                 may have done so, isolate the host",
            ),
        ],
        _ => Vec::new(),
    }
}
