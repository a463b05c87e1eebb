//! The reasons of runs and steps that code tells apart.
//!
//! The log, snapshots and the archive have a reason only as text, and a replay compares it. So these texts are a stored
//! format: never reword them, and match a reason only with what this module offers.

use crate::state::StepStatus;

/// Why a step is skipped whose `when` is false.
pub const RULED_OUT: &str = "its condition was false";
/// Why a step is skipped whose `when` is false for each of its tasks.
pub const ALL_RULED_OUT: &str = "every task's condition was false";
/// The reason of a step with `dedupe` whose tasks were all skipped.
pub(crate) const DONE_BY_OTHERS: &str = "other runs have done it";
/// Why a step is skipped whose narrowed target set has no hosts.
pub(crate) const NO_HOSTS: &str = "its target set has no hosts";
/// Why a step fails that waited for an event.
pub const WAIT_EXPIRED: &str = "expired: no event came in time";
/// The failure reason of a step that was running when its run timed out.
pub(crate) const OUT_OF_TIME: &str = "timeout: the run took longer than its limit";
/// The cancellation reason of a run that timed out.
pub(crate) const RUN_TIMED_OUT: &str = "it took longer than its limit";
/// The reason of a run that was active in the backup.
pub(crate) const INTERRUPTED: &str =
    "the cluster was restored from a backup, and what this run did after the backup is not known";

const UNMET_NEEDS: &str = "it needs ";

/// Why a step is skipped whose needs can no longer be met. `needs` names those steps, and how they ended.
pub(crate) fn unmet_needs(needs: &str) -> String {
    format!("{UNMET_NEEDS}{needs}")
}

/// Whether a step's reason comes from [`unmet_needs`].
pub(crate) fn is_unmet_needs(reason: &str) -> bool {
    reason.starts_with(UNMET_NEEDS)
}

/// Formats the failure reason of a run from the step that failed it.
pub(crate) fn failure_of(step: &str, status: StepStatus, reason: &str) -> String {
    match reason {
        "" => format!("step {step}: {}", status.as_str()),
        reason => format!("step {step}: {}: {reason}", status.as_str()),
    }
}

/// Whether a run's reason says that this step failed the run.
pub fn is_failure_of(step: &str, run_reason: &str) -> bool {
    run_reason.starts_with(&format!("step {step}:"))
}
