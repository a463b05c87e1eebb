//! Names the hosts whose operating system lacks the action of a step.
//!
//! They keep their tasks, which their agents refuse. A host reports its system itself, so it must not get out of a step
//! by that, nor count as clean.

use std::collections::BTreeMap;

use catalogue::RunsOn;

use super::cluster_view::ClusterView;
use super::left_out::HostExclusions;
use super::{PlannedStep, Sets, Warning, active, name_some};
use crate::state::fleet::agents::reported_os;

/// One warning for each step and system.
pub(super) fn warnings(
    steps: &[PlannedStep],
    targets: &Sets,
    ways: &HostExclusions<'_>,
    cluster_view: &ClusterView,
) -> Vec<Warning> {
    let (mut warnings, mut systems) = (Vec::new(), BTreeMap::new());
    for (number, step) in active(steps).filter(|(_, step)| step.runs_on == Some(RunsOn::Agent)) {
        let Some((action, hosts)) = catalogue::find(&step.action).zip(targets.get(&step.set)) else {
            continue;
        };
        // Most fleets have one system, so the hosts are grouped once for all steps.
        let by_system = systems.entry(&step.set).or_insert_with(|| {
            let mut grouped = BTreeMap::<&str, Vec<_>>::new();
            for known in hosts.iter().filter_map(|host| cluster_view.get(host)) {
                if let Some(os) = system_of(&known.facts) {
                    grouped.entry(os).or_default().push(&known.id);
                }
            }
            grouped
        });
        let is_routed =
            |host: &crate::id::AgentId| step.routes.binary_search_by(|one| one.host.cmp(host)).is_ok();
        for (os, hosts) in by_system.iter().filter(|(os, _)| !action.runs_on_platform(os)) {
            let unable = Vec::from_iter(
                hosts
                    .iter()
                    .filter(|host| !ways.passes_by(number, host) && !is_routed(host))
                    .map(|host| host.as_str()),
            );
            if unable.is_empty() {
                continue;
            }
            let named = name_some(&unable);
            let text = format!(
                "step {} will fail on {named}, because {}",
                step.name,
                action.missing_on(os)
            );
            warnings.push(Warning::of_step(&step.name, text));
        }
    }
    warnings
}

/// None: the host has not reported a system for which there are agents.
fn system_of(facts: &str) -> Option<&str> {
    reported_os(facts).filter(|os| catalogue::PLATFORMS.contains(os))
}
