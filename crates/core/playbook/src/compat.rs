//! The older formats of manifests.
//!
//! The format's number is in the manifest's hash, by which runs and published playbooks name it. To keep that hash
//! stable, a playbook compiles to the lowest format that has all of its features.

use crate::manifest::{FORMAT, FanOut, Kind, Manifest, Step};

/// The format for playbooks without a `notify` over items.
pub(crate) const FORMAT_COUNTED: u32 = 5;
/// The format for playbooks that also have no `retry`, no task groups with a per-task condition, and no step that waits
/// for all hosts of another step on the same set.
pub(crate) const FORMAT_PROBED: u32 = 4;
/// The format for playbooks that also have no probe.
pub(crate) const FORMAT_FOLLOWED: u32 = 3;
/// The format for playbooks that also have no step that follows another host by host.
pub(crate) const FORMAT_WHOLE: u32 = 2;

impl Manifest {
    /// Whether tasks are counted by their result: a skipped task takes no place in a canary or a wave, and a failed task stays
    /// failed when its retry is cancelled. Older formats keep their rules, so that their logs replay to the same state.
    pub fn counts_tasks_by_result(&self) -> bool {
        self.format > FORMAT_PROBED
    }
}

/// The oldest format that can express all of these steps.
pub(crate) fn lowest_format<'a>(steps: impl Iterator<Item = &'a Step>) -> u32 {
    steps.map(format_of).max().unwrap_or(FORMAT_WHOLE)
}

fn format_of(step: &Step) -> u32 {
    let strategy = &step.strategy;
    let in_groups = strategy.has_groups();
    match step.kind {
        Kind::Notify { .. } if step.over != FanOut::Once => FORMAT,
        _ if step.follows_together() || step.retry.is_some() || (in_groups && step.when_per_task) => {
            FORMAT_COUNTED
        }
        _ if step.probe.is_some() => FORMAT_PROBED,
        _ if step.follows() => FORMAT_FOLLOWED,
        _ => FORMAT_WHOLE,
    }
}
