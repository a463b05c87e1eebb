//! What only older clusters need.

use catalogue::coverage;
use client::view::{Run, Step};
use client::{Api, Client, ErrorKind, Result};
use proto::v1::WhoAmIRequest;

/// What to tell the person if [`fit_to_cluster`] changed the text.
pub const OLDER_CLUSTER: &str = "until all coordinators are upgraded (feature level 3), no search of this playbook counts \
    as complete: it calls no host clean, and releases none that it had to search";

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

/// Lets a playbook of the library start while the cluster is being upgraded: see [`playbook::without_coverage`].
/// Returns whether the text was changed.
///
/// # Errors
/// A call failed.
pub async fn fit_to_cluster(client: &mut Client, yaml: &mut String) -> Result<bool> {
    let Some(older) = playbook::without_coverage(yaml) else {
        return Ok(false);
    };
    let is_old = feature_level(client).await? < coverage::LEVEL;
    if is_old {
        *yaml = older;
    }
    Ok(is_old)
}

pub(crate) async fn feature_level(client: &mut Client) -> Result<u32> {
    match client.call(Api::who_am_i, &WhoAmIRequest {}).await {
        Ok(reply) => Ok(reply.feature_level),
        // The first release does not know the call.
        Err(error) if error.kind == ErrorKind::Internal => Ok(0),
        Err(error) => Err(error),
    }
}
