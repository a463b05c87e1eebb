//! Finds the hosts of pods, workloads and containers by their names.

use std::collections::BTreeSet;

use catalogue::container::Summary;
use client::{Api, Client, Result};
use proto::v1::{AgentSearch, ListAgentsRequest};
use serde::Serialize;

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

/// The containers with this name on the hosts in the caller's scope.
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
        // An older coordinator ignores the search, and would list the whole fleet.
        if page.next_after_id.is_empty() || all.is_empty() {
            return Ok(all);
        }
        request.after_id = page.next_after_id;
    }
}
