//! Publishes playbooks, and prepares alerts for the HTTPS listener.

use proto::v1;
use testbed::{HookClient, request_id};

use crate::deployment::Deployment;

pub async fn publish(deployment: &Deployment, playbook: &str) -> anyhow::Result<()> {
    let request = v1::PublishPlaybookRequest {
        playbook_yaml: playbook.to_owned(),
        ..Default::default()
    };
    deployment.api(0).await?.publish_playbook(request).await?;
    Ok(())
}

/// Creates a hook without a rate limit, and returns a client for each coordinator.
pub async fn hook(deployment: &Deployment, name: &str, mapping: &str) -> anyhow::Result<Vec<HookClient>> {
    let token = request_id();
    let request = v1::CreateHookRequest {
        name: name.to_owned(),
        mapping: mapping.to_owned(),
        secret: token.clone(),
        events_per_second: u32::MAX,
        ..Default::default()
    };
    deployment.api(0).await?.create_hook(request).await?;
    deployment
        .cluster
        .nodes
        .iter()
        .map(|node| Ok(HookClient::at(node, name, &token)?))
        .collect()
}

/// An alert about the host `web-1`.
pub fn wazuh_alert(id: &str, technique: &str) -> String {
    format!(
        concat!(
            r#"{{"timestamp":"2026-12-25T11:46:52.143+0000","id":"{id}","agent":{{"id":"004","name":"web-1"}},"#,
            r#""rule":{{"level":12,"id":"100210","description":"Suspicious activity","groups":["syslog"],"mitre":{{"id":["{technique}"]}}}},"#,
            r#""full_log":"Failed password for user-{id} from 203.0.113.9 port 46157 ssh2","location":"/var/log/auth.log","#,
            r#""data":{{"srcip":"203.0.113.9","dstuser":"user-{id}"}}}}"#,
        ),
        id = id,
        technique = technique
    )
}
