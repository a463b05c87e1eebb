//! Events through the HTTPS listener until they are committed: in batches, and one at a time.

use std::time::{Duration, Instant};

use anyhow::ensure;
use proto::v1;
use serde_json::json;
use testbed::{HookClient, request_id};

use crate::deployment::Deployment;
use crate::percentile;

/// Every event is tested against this trigger, and none matches.
const PLAYBOOK: &str = r#"
playbook: bench-door
version: 1
triggers:
  - event: detection_finding
    when: event.severity_id >= 3 && event.finding_info.attacks.exists(a, a.technique.uid == "T1486")
steps:
  tell: {notify: {to: ["log:soc"], text: ransomware}}
"#;
/// Senders of batches, spread over the coordinators.
pub const BATCH_SENDERS: usize = 6;
/// The limits of a request to a hook.
const LARGEST_EVENTS: usize = 10_000;
const LARGEST_BYTES: usize = 4 << 20;

/// Writes the event with this id.
type Sample = fn(&str) -> String;

/// Prints one line for each format and each length of a request.
pub async fn run(batch: usize, seconds: u64) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    publish(&deployment, PLAYBOOK).await?;
    let wazuh: Sample = |id| wazuh_alert(id, "T1110");
    for (format, mapping, sample) in [("ocsf", "", ocsf_event as Sample), ("wazuh", "wazuh", wazuh)] {
        for (senders, batch) in [(1, 1), (BATCH_SENDERS, batch)] {
            let name = format!("{format}-{senders}");
            let clients = hook(&deployment, &name, mapping).await?;
            let began = Instant::now();
            let until = began + Duration::from_secs(seconds);
            let sending = (0..senders).map(|sender| send(&clients, sender, sample, batch, until));
            let mut took_us = futures::future::try_join_all(sending).await?.concat();
            let (events, lasted) = (took_us.len() * batch, began.elapsed());
            let hooks = deployment
                .api(0)
                .await?
                .list_hooks(v1::ListHooksRequest {})
                .await?
                .into_inner()
                .hooks;
            let committed = hooks
                .iter()
                .find(|hook| hook.name == name)
                .map_or(0, |hook| hook.events);
            ensure!(
                committed == events as u64,
                "{events} events were acknowledged, and {committed} committed"
            );
            took_us.sort_unstable();
            let line = json!({
                "bench": "door", "format": format, "bytes": sample("0").len(), "batch": batch, "senders": senders,
                "per_s": (events as f64 / lasted.as_secs_f64()).round(),
                "p50_us": percentile(&took_us, 50), "p99_us": percentile(&took_us, 99), "n": events,
            });
            println!("{line}");
        }
        send_largest(&deployment, format, mapping, sample).await?;
    }
    deployment.stop().await
}

/// Prints the time of one request that is just under a hook's limits.
async fn send_largest(
    deployment: &Deployment,
    format: &str,
    mapping: &str,
    sample: Sample,
) -> anyhow::Result<()> {
    let events = LARGEST_EVENTS.min(LARGEST_BYTES / (sample("00000").len() + 1));
    let body: String = (0..events)
        .map(|number| sample(&format!("{number:05}")) + "\n")
        .collect();
    let (bytes, clients) = (
        body.len(),
        hook(deployment, &format!("{format}-largest"), mapping).await?,
    );
    let began = Instant::now();
    let (status, answer) = clients[0].post(body).await?;
    ensure!(
        status == 200 && answer["accepted"] == events,
        "{status}: {answer}"
    );
    let took_ms = began.elapsed().as_millis();
    println!(
        "{}",
        json!({"bench": "door", "format": format, "bytes": bytes, "batch": events, "took_ms": took_ms})
    );
    Ok(())
}

/// Posts to the coordinators in turn, and returns the time of each request.
pub async fn send(
    clients: &[HookClient],
    sender: usize,
    sample: Sample,
    batch: usize,
    until: Instant,
) -> anyhow::Result<Vec<u64>> {
    let mut took_us = Vec::new();
    while Instant::now() < until {
        let request = took_us.len();
        let body: String = (0..batch)
            .map(|number| sample(&format!("{sender}.{request}.{number}")) + "\n")
            .collect();
        let began = Instant::now();
        let (status, answer) = clients[(sender + request) % clients.len()].post(body).await?;
        took_us.push(began.elapsed().as_micros() as u64);
        ensure!(
            status == 200 && answer["accepted"] == batch && answer["notes"] == json!([]),
            "{status}: {answer}"
        );
    }
    Ok(took_us)
}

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

pub fn ocsf_event(id: &str) -> String {
    format!(
        concat!(
            r#"{{"class_uid":2004,"category_uid":2,"activity_id":1,"type_uid":200401,"severity_id":4,"time":1798199212143,"#,
            r#""metadata":{{"version":"1.6.0","product":{{"name":"bench"}}}},"device":{{"hostname":"web-1","ip":"192.0.2.7"}},"#,
            r#""finding_info":{{"uid":"{id}","title":"Many failed logins","attacks":[{{"technique":{{"uid":"T1110"}}}}]}},"#,
            r#""evidences":[{{"user":{{"name":"user-{id}"}},"src_endpoint":{{"ip":"203.0.113.9","port":46157}}}}]}}"#,
        ),
        id = id
    )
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
