//! Tells the cluster which containers run here, so that people can name one without knowing its host.

use std::time::Duration;

use catalogue::container::REPORTED_MAX;
use host::containers::{self, Known};
use host::threads::{URGENT, blocking};
use host::{ActionError, Refusal};
use proto::v1;

use crate::status::HostStatus;

/// How often the processes are looked at where a runtime is installed, and elsewhere.
const LOOK_EVERY: Duration = Duration::from_secs(3);
const LOOK_WITHOUT_RUNTIME_EVERY: Duration = Duration::from_secs(60);
/// The problem code in the host's status.
const PROBLEM: &str = "containers_not_listed";
/// With this variable, an agent in a container takes that container for its host.
const IS_HOST_VARIABLE: &str = "CORDON_CONTAINER_IS_HOST";

/// Keeps the containers in the status up to date. Never returns.
pub(crate) async fn watch(status: HostStatus) {
    let mut all = Vec::new();
    loop {
        let earlier = std::mem::take(&mut all);
        match blocking(move || containers::survey(&earlier).map_err(not_listed)).await {
            Ok(found) => {
                all = found;
                report(&status, &all);
            }
            Err(error) => status.raise(PROBLEM, error.message),
        }
        let is_expected = !all.is_empty() || containers::has_runtime();
        tokio::time::sleep(if is_expected {
            LOOK_EVERY
        } else {
            LOOK_WITHOUT_RUNTIME_EVERY
        })
        .await;
    }
}

fn report(status: &HostStatus, all: &[Known]) {
    let mut listed = Vec::from_iter(
        all.iter()
            .filter(|known| !known.about.is_sandbox() && !known.is_own)
            .map(|known| known.summary.clone()),
    );
    match listed.len() {
        0..=REPORTED_MAX => status.clear(PROBLEM),
        _ => status.raise(PROBLEM, format!("Only {REPORTED_MAX} of this host's containers can be named without their host: use HOST --container NAME")),
    }
    // The policy must learn of the critical ones.
    listed.sort_by_key(|one| (!one.is_critical, one.name.is_empty()));
    status.set_containers(Vec::from_iter(listed.into_iter().take(REPORTED_MAX).map(|one| {
        v1::Container {
            id: one.id,
            name: one.name,
            pod: one.pod,
            owner: one.owner,
            critical: one.is_critical,
            host_network: one.has_host_network,
            privileged: one.is_privileged,
        }
    })));
}

/// The running containers, for an action that must not wait behind scans.
pub(crate) async fn survey() -> Result<Vec<Known>, ActionError> {
    URGENT.run(|| containers::survey(&[])).await?.map_err(not_listed)
}

pub(crate) fn not_listed(code: Refusal) -> ActionError {
    ActionError::new(
        code,
        format!("cannot list this host's containers ({code}): check that /proc is mounted"),
    )
}

pub(crate) fn not_found(name: &str) -> ActionError {
    let message =
        format!("no pod or container {name} runs on this host: `cordon query containers --all` lists them");
    ActionError::new("not_found", message)
}

/// An agent that sees only its own image would call that image its host, and report it as clean.
pub(crate) fn require_host() -> Result<(), String> {
    if !containers::is_confined_to_one() || std::env::var_os(IS_HOST_VARIABLE).is_some() {
        return Ok(());
    }
    Err(format!(
        "this agent runs in a container, and would check and change that container instead of its node. Use the Helm chart \
         or Cordon's image, which start it on the node (docs/guides/kubernetes.md). If the container itself is the host \
         that you mean, set {IS_HOST_VARIABLE}=1"
    ))
}
