//! Hosts that a step never reaches, because a step that it needs did not end there as required.

use std::collections::BTreeMap;

use playbook::manifest::{FanOut, NeedState};

use crate::id::AgentId;
use crate::state::Run;
use crate::state::runs::tasks::TaskStatus;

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
    let hosts = run
        .targets
        .get(set)
        .filter(|_| !run.trimmed && run.followed(step).next().is_some());
    let Some(hosts) = hosts else { return Vec::new() };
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
    all.map(|(reason, hosts)| LeftOut { reason, hosts }).collect()
}

/// Why a step will never reach a host: the first earlier step that did not end there as required.
fn why(run: &Run, step: u16, host: u32) -> Option<String> {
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
