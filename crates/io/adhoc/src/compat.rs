//! What only older clusters need.

use client::view::{Run, Step};
use client::{Api, Client, ErrorKind, Result};
use proto::v1::WhoAmIRequest;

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

pub(crate) async fn feature_level(client: &mut Client) -> Result<u32> {
    match client.call(Api::who_am_i, &WhoAmIRequest {}).await {
        Ok(reply) => Ok(reply.feature_level),
        // The first release does not know the call.
        Err(error) if error.kind == ErrorKind::Internal => Ok(0),
        Err(error) => Err(error),
    }
}
