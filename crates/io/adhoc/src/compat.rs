//! What only older clusters need.

use catalogue::format_duration;
use client::view::{Run, Step};
use client::{Api, Client, ErrorKind, Result};
use proto::v1::WhoAmIRequest;

/// What commands send below feature level 4, where the library's frozen playbook does not fit them.
pub(crate) const ISOLATE: &str = include_str!("../../../../library/compat/commands/isolate.yaml");
pub(crate) const CHECK_OWN: &str = include_str!("../../../../library/compat/commands/check-own.yaml");

/// The warning for a cluster below feature level 4, which waits for offline hosts as long as the playbook says.
pub(crate) fn fixed_wait_warning(fixed_ms: u64, asked_ms: u64) -> String {
    format!(
        "this run waits {} for offline hosts instead of {}, because not all coordinators are upgraded (feature level 4). \
         Repeat it for hosts that return later",
        format_duration(fixed_ms),
        format_duration(asked_ms)
    )
}

/// Whether a step only adds information to a released playbook. The run's results and their exit code leave it out,
/// because it can fail where the playbook worked before, as on older agents. `cordon results --step` shows it.
pub(crate) fn is_extra(run: &Run, step: &Step) -> bool {
    matches!(
        (run.playbook.as_str(), step.name.as_str()),
        (
            "cryptominer" | "hunt" | "ioc-sweep" | "ransomware-contain" | "suspicious-process" | "webshell",
            "check"
        ) | ("isolate", "processes")
            | ("login-response", "changes")
            | ("un-isolate", "inspect")
    )
}

/// The cluster's feature level.
///
/// # Errors
/// The call failed.
pub async fn feature_level(client: &mut Client) -> Result<u32> {
    match client.call(Api::who_am_i, &WhoAmIRequest {}).await {
        Ok(reply) => Ok(reply.feature_level),
        // The first release does not know the call.
        Err(error) if error.kind == ErrorKind::Internal => Ok(0),
        Err(error) => Err(error),
    }
}
