//! Reads from the cluster all that the judgement needs. A viewer may make each of these calls.

use std::collections::BTreeSet;

use client::{Api, Client, Result, health::Health, view::Agent};
use proto::v1;

use crate::check::{baseline, regular};

#[derive(Default)]
pub(super) struct Observed {
    pub now_ms: u64,
    /// Of the coordinator that answered.
    pub version: String,
    pub is_stopped: bool,
    pub team_warnings: Vec<String>,
    pub unready_playbooks: Vec<String>,
    /// Without revoked ones.
    pub agents: Vec<Agent>,
    pub triage: v1::TriageSettings,
    /// A connection that failed its last test has a `problem`.
    pub connections: Vec<v1::ConfiguredConnection>,
    pub approval_recipients: Vec<String>,
    pub sources: Vec<v1::LogSource>,
    pub hooks: Vec<v1::Hook>,
    pub baseline: v1::BaselineHosts,
    /// The hosts that the next regular check would choose.
    pub regularly_checked: BTreeSet<String>,
    pub is_regular_check_disabled: bool,
}

impl Observed {
    pub(super) async fn load(client: &mut Client, health: &Health) -> Result<Observed> {
        let mut agents = crate::hosts::agents(client, false, false).await?;
        agents.retain(|agent| !agent.revoked);
        let mut listed = client
            .call(Api::list_connections, &v1::ListConnectionsRequest {})
            .await?;
        for failing in health
            .cluster
            .iter()
            .flat_map(|cluster| &cluster.failing_connections)
        {
            if let Some(connection) = listed.connections.iter_mut().find(|one| one.name == failing.name) {
                connection.problem.clone_from(&failing.error_code);
            }
        }
        let trigger = regular::trigger(client).await?;
        Ok(Observed {
            now_ms: program::now_ms(),
            version: health.status.version.clone(),
            is_stopped: health.status.stop.is_some(),
            team_warnings: health.status.team_warnings.clone(),
            unready_playbooks: health
                .unready
                .iter()
                .map(|playbook| playbook.name.clone())
                .collect(),
            triage: client.call(Api::get_triage, &v1::GetTriageRequest {}).await?,
            connections: listed.connections,
            approval_recipients: listed.approval_recipients,
            sources: client
                .call(Api::list_sources, &v1::ListSourcesRequest::default())
                .await?
                .sources,
            hooks: client
                .call(Api::list_hooks, &v1::ListHooksRequest {})
                .await?
                .hooks,
            baseline: baseline::hosts(client).await?,
            regularly_checked: match &trigger {
                Some(trigger) => regular::covered_hosts(client, trigger, &agents).await?,
                None => BTreeSet::new(),
            },
            is_regular_check_disabled: trigger.is_some_and(|trigger| !trigger.disabled_by.is_empty()),
            agents,
        })
    }
}
