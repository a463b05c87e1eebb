//! Hosts that a step never reaches, because it failed first, or a step that it needs did not end there as required.

use std::collections::BTreeMap;

use playbook::manifest::{FanOut, NeedState};

use crate::id::AgentId;
use crate::state::runs::tasks::TaskStatus;
use crate::state::{Run, StepStatus};
use crate::stored_reasons::NO_HOSTS;

/// Hosts that a step leaves out for the same reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftOut {
    /// Why: `keep was skipped there`.
    pub reason: String,
    /// In the order of their ids.
    pub hosts: Vec<AgentId>,
}

/// The hosts that a step currently leaves out. Empty if the step has not begun or its tasks were dropped.
///
/// # Panics
/// If the run has no such step.
pub fn left_out(run: &Run, step: u16) -> Vec<LeftOut> {
    let FanOut::Targets(set) = &run.declared(step).over else {
        return Vec::new();
    };
    let state = &run.steps[usize::from(step)];
    let outside = state.chosen().filter(|chosen| !chosen.outside.is_empty());
    let outside = outside.map(|chosen| LeftOut {
        reason: format!("not in the target set {set}, which the plan froze"),
        hosts: chosen.outside.clone(),
    });
    let hosts = run
        .targets
        .get(set)
        .filter(|_| !run.trimmed && (run.followed(step).next().is_some() || has_failed(run, step)));
    let Some(hosts) = hosts else {
        return Vec::from_iter(outside);
    };
    let hosts = hosts.to_slice();
    let mut by_reason: BTreeMap<String, Vec<AgentId>> = BTreeMap::new();
    for host in run.hosts_without_item(step, hosts.len()) {
        if let Some(reason) = why(run, step, host) {
            by_reason
                .entry(reason)
                .or_default()
                .push(hosts[host as usize].clone());
        }
    }
    let all = by_reason.into_iter();
    all.map(|(reason, hosts)| LeftOut { reason, hosts })
        .chain(outside)
        .collect()
}

fn has_failed(run: &Run, step: u16) -> bool {
    let state = &run.steps[usize::from(step)];
    state.status == StepStatus::Failed && !state.tasks.is_empty()
}

/// Why a step will never reach a host on which it has no task.
fn why(run: &Run, step: u16, host: u32) -> Option<String> {
    let state = &run.steps[usize::from(step)];
    if state
        .chosen()
        .map_or(state.reason == NO_HOSTS, |chosen| !chosen.contains(host))
    {
        // The playbook did not mean this host.
        return None;
    }
    let too_late = || format!("{} failed before it began there", run.declared(step).name);
    unmet_need(run, step, host).or_else(|| has_failed(run, step).then(too_late))
}

/// The first earlier step that did not end on this host as required.
fn unmet_need(run: &Run, step: u16, host: u32) -> Option<String> {
    run.followed(step).find_map(|need| {
        let name = &run.declared(need.step).name;
        let Some(item) = run.item_on(need.step, host) else {
            // The needed step also left the host out.
            return why(run, need.step, host).filter(|_| need.state != NeedState::Done);
        };
        let how = match (need.state, run.task(need.step, item).status) {
            (NeedState::Done, _) | (NeedState::Succeeded, TaskStatus::Succeeded) => return None,
            (NeedState::Failed, TaskStatus::Failed | TaskStatus::Expired) => return None,
            (_, status) if !status.is_end() => return None,
            (_, TaskStatus::Skipped) => "was skipped there",
            (_, TaskStatus::Cancelled) => "was cancelled there",
            (_, TaskStatus::Expired) => "expired there",
            (_, TaskStatus::Unknown) => "has an unknown outcome there",
            (_, TaskStatus::Succeeded) => "did not fail there",
            (_, _) => "failed there",
        };
        Some(format!("{name} {how}"))
    })
}
