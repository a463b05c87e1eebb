//! Finds the hosts of pods, workloads and containers by their names.

use std::collections::BTreeSet;

use catalogue::container::Summary;
use client::{Api, Client, Result};
use proto::v1::{AgentSearch, ListAgentsRequest};
use serde::Serialize;

use crate::results::Answer;

/// The input of a run that lists its [`Target`]s.
pub const INPUT: &str = "containers";

/// A pod or a container that a task is for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Target {
    pub host: String,
    pub name: String,
}

/// A container, with the host that reports it.
#[derive(Clone, Debug)]
pub struct Located {
    pub host: String,
    pub is_online: bool,
    pub container: Summary,
}

/// The hosts of these targets, each once.
pub fn hosts_of(targets: &[Target]) -> Vec<String> {
    BTreeSet::from_iter(targets.iter().map(|target| target.host.clone()))
        .into_iter()
        .collect()
}

/// The containers with this name on the hosts in the caller's scope. A pod that runs on a host that is online has
/// replaced the pod of that name which an offline host last reported.
///
/// # Errors
/// A call failed.
pub async fn locate(client: &mut Client, name: &str) -> Result<Vec<Located>> {
    let search = AgentSearch {
        container: name.to_owned(),
        ..AgentSearch::default()
    };
    let (mut request, mut all) = (
        ListAgentsRequest {
            search: Some(search),
            ..ListAgentsRequest::default()
        },
        Vec::new(),
    );
    loop {
        let page = client.call(Api::list_agents, &request).await?;
        for agent in page.agents {
            all.extend(agent.containers.into_iter().map(|one| Located {
                host: agent.id.clone(),
                is_online: agent.online,
                container: Summary {
                    id: one.id,
                    name: one.name,
                    pod: one.pod,
                    owner: one.owner,
                    is_critical: one.critical,
                    has_host_network: one.host_network,
                    is_privileged: one.privileged,
                },
            }));
        }
        if page.next_after_id.is_empty() {
            let running = all
                .iter()
                .filter(|found| found.is_online && !found.container.pod.is_empty());
            let running = BTreeSet::from_iter(running.map(|found| found.container.pod.clone()));
            all.retain(|found| found.is_online || !running.contains(&found.container.pod));
            return Ok(all);
        }
        request.after_id = page.next_after_id;
    }
}

/// The plan has said that probes pass, so the agent's code for their failure gets a sentence.
pub(crate) fn warn_of_probes(answers: &[Answer]) -> Option<String> {
    let mut codes = answers
        .iter()
        .filter_map(|answer| answer.output["warnings"].as_array())
        .flatten();
    codes.any(|code| code == "probes_cut").then(|| {
"the isolation also cuts the node's probes, so Kubernetes may soon restart containers that have a liveness probe. If you \
         need the memory of a process, run `process.dump` now".to_owned()
})
}
