//! Which clusters this program works with (docs/reference/versions.md).

use std::time::Duration;

use proto::v1::{WhoAmIReply, WhoAmIRequest};
use tokio::time::{Instant, sleep};
use tonic::{Code, Status};

use crate::Api;

/// The feature level of 0.4.0. An older cluster would ignore parts of a request, and still report success.
const FEATURE_LEVEL_MIN: u32 = 5;
/// A new cluster raises its level right after its first election. This is how long to wait for that.
const RISE_WITHIN: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);
/// The code of the refusal to make a call that a coordinator does not have.
const OLD_COORDINATOR: &str = "old_coordinator";

/// What a call demands of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    /// It works with every version, and some such calls work without a leader.
    Nothing,
    /// The cluster must have finished its upgrade to 0.4.0.
    SupportedCluster,
    /// The coordinator must also have the calls that were added since.
    CurrentApi,
}

/// Checks the versions, before a call to this coordinator. `greeting` remembers the answer for the connection.
pub(crate) async fn check(
    api: &mut Api,
    greeting: &mut Option<WhoAmIReply>,
    needs: Needs,
) -> Result<(), Status> {
    if needs == Needs::Nothing {
        return Ok(());
    }
    let known = match greeting {
        Some(known) => known.api_version,
        None => greeting.insert(ask(api).await?).api_version,
    };
    if needs == Needs::CurrentApi && known < proto::API_VERSION {
        return Err(refusal(
            OLD_COORDINATOR,
            "this coordinator is older than this `cordon`, and does not have the call yet",
            "upgrade the coordinators; until then, use the `cordon` of their version for this",
        ));
    }
    Ok(())
}

/// Whether another coordinator may have the call that this one lacks.
pub(crate) fn is_old_coordinator(status: &Status) -> bool {
    status
        .metadata()
        .get("cordon-code")
        .is_some_and(|code| code == OLD_COORDINATOR)
}

/// What the coordinator says about itself, if its cluster is supported.
async fn ask(api: &mut Api) -> Result<WhoAmIReply, Status> {
    let give_up = Instant::now() + RISE_WITHIN;
    loop {
        let reply = match api.who_am_i(WhoAmIRequest {}).await {
            Ok(reply) => reply.into_inner(),
            // The first release does not know the call.
            Err(status) if status.code() == Code::Unimplemented => return Err(old_cluster()),
            Err(status) => return Err(status),
        };
        if reply.feature_level >= FEATURE_LEVEL_MIN {
            return Ok(reply);
        }
        if Instant::now() >= give_up {
            return Err(old_cluster());
        }
        sleep(PAUSE).await;
    }
}

fn old_cluster() -> Status {
    refusal(
        "feature_level",
        "this `cordon` needs a cluster of version 0.4.0 or later, and this cluster has not finished its upgrade",
        "finish the upgrade first: `cordon cluster status` shows the coordinators that hold it back. Until then, use the \
         `cordon` of the older version",
    )
}

/// In the form of a coordinator's refusal, so that callers treat both alike.
fn refusal(code: &'static str, message: &str, hint: &'static str) -> Status {
    let mut status = Status::failed_precondition(message);
    for (key, value) in [("cordon-code", code), ("cordon-hint", hint)] {
        status
            .metadata_mut()
            .insert(key, tonic::metadata::MetadataValue::from_static(value));
    }
    status
}
