//! An alert for each of a tenth of the hosts, until each has its order to isolate, beside one run over those hosts.
//!
//! The policy is on, with its caps raised to the size of the fleet. So far below a cap it need not count hosts.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::v1;
use serde_json::{Value, json};
use testbed::{HookClient, request_id};

use crate::compare::rounds::Rounds;
use crate::deployment::{self, Deployment, Usage};
use crate::door;
use crate::fanout::ATTACH_MAX;
use crate::swarm::Swarm;

const PLAYBOOK: &str = r#"
playbook: bench-outbreak
version: 1
triggers:
  - event: detection_finding
    when: event.finding_info.attacks.exists(a, a.technique.uid == "T1486")
    dedupe: {key: "${event.finding_info.uid}", window: 4h}
inputs:
  hosts: {type: list<host>, from: "${[event.device]}", max: 10000}
limits: {lock: {each: "${inputs.hosts}", on_conflict: drop_item}}
targets:
  infected: {hosts: "${inputs.hosts}"}
steps:
  isolate: {do: host.isolate, targets: infected, with: {mode: network, ttl: 10m}}
"#;
/// How long the hosts may wait for their orders, and the runs may take to end.
const ROUND_MAX: Duration = Duration::from_secs(120);
/// Hosts that are being confirmed at once.
const CONFIRMING: usize = 16;

/// Prints the rows of `compare`.
pub async fn compare(agents: u32, count: u16) -> anyhow::Result<()> {
    let deployment = Deployment::start_with_policy().await?;
    let mut swarm = Swarm::enroll(&deployment, agents as usize).await?;
    swarm.attach(&deployment, ATTACH_MAX).await?;
    let hosts = BTreeSet::from_iter(swarm.ids().step_by(10));
    allow_isolation(&deployment, &hosts, agents).await?;
    let clients = door::hook(&deployment, "outbreak", "").await?;
    for (kind, playbook) in [
        ("without select", PLAYBOOK.to_owned()),
        ("with the selects of ransomware-response", with_selectors()?),
    ] {
        let work = format!(
            "an alert for each of {} of {agents} simulated agents, until each has its order to isolate; caps raised, {kind}",
            hosts.len()
        );
        row(&deployment, &swarm, &clients, &playbook, &hosts, &work, count).await?;
    }
    swarm.stop().await?;
    deployment.stop().await
}

/// The next version of the playbook, with the target sets that the library's playbook selects.
fn with_selectors() -> anyhow::Result<String> {
    let shipped =
        playbook::library::find("ransomware-response").context("the library lacks ransomware-response")?;
    let sets = Vec::from_iter(shipped.lines().filter(|line| line.contains("{select:")));
    ensure!(!sets.is_empty(), "ransomware-response selects no hosts");
    Ok(PLAYBOOK
        .replace("version: 1", "version: 2")
        .replace("steps:", &(sets.join("\n") + "\nsteps:")))
}

async fn row(
    deployment: &Deployment,
    swarm: &Swarm,
    clients: &[HookClient],
    playbook: &str,
    hosts: &BTreeSet<&str>,
    work: &str,
    count: u16,
) -> anyhow::Result<()> {
    door::publish(deployment, playbook).await?;
    let mut round = 0;
    Rounds::alternate(count, async |rounds| {
        round += 1;
        let (mut api, inputs) = (deployment.api(round).await?, json!({"hosts": hosts}));
        // Both rows have the same yardstick: a run without `select`.
        let start = async { deployment::start(&mut api, PLAYBOOK, &inputs).await.map(drop) };
        let one_run = measure(deployment, swarm, hosts, 1, start).await?;
        let body: String = hosts.iter().map(|host| alert(host) + "\n").collect();
        let post = async {
            let (status, answer) = clients[round % clients.len()].post(body).await?;
            ensure!(answer["accepted"] == hosts.len(), "{status}: {answer}");
            Ok(())
        };
        let outbreak = measure(deployment, swarm, hosts, hosts.len(), post).await?;
        rounds.record(
            work,
            "one run over those hosts",
            "took_us",
            &outbreak,
            &Ok(one_run),
        )
    })
    .await
}

/// Raises the caps, and confirms the ids of the hosts.
async fn allow_isolation(deployment: &Deployment, hosts: &BTreeSet<&str>, cap: u32) -> anyhow::Result<()> {
    let mut api = deployment.api(0).await?;
    let caps = v1::Policy {
        hosts_per_run: Some(cap),
        hosts_per_hour: Some(cap),
        hosts_isolated: Some(cap),
        ..Default::default()
    };
    api.set_policy(v1::SetPolicyRequest {
        change: Some(caps),
        reason: "an outbreak".to_owned(),
        request_id: request_id(),
        signed: None,
    })
    .await?;
    let confirmed = stream::iter(hosts).map(async |host| {
        let request = v1::ConfirmAgentRequest {
            id: (*host).to_owned(),
            request_id: request_id(),
        };
        api.clone().confirm_agent(request).await.map(drop)
    });
    Ok(confirmed.buffer_unordered(CONFIRMING).try_collect().await?)
}

/// The time from `cause` to the last order, and the processor time until the runs have ended. Fails unless exactly
/// these hosts were isolated, once each, by this many runs.
async fn measure(
    deployment: &Deployment,
    swarm: &Swarm,
    hosts: &BTreeSet<&str>,
    run_count: usize,
    cause: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<Value> {
    let (log, before) = (swarm.log(), Usage::of(deployment)?);
    let (earlier, began) = (log.len(), Instant::now());
    cause.await?;
    while log.len() < earlier + hosts.len() {
        ensure!(
            began.elapsed() < ROUND_MAX,
            "only {} hosts got their order",
            log.len() - earlier
        );
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    deployment.active(0, ROUND_MAX).await?;
    let used = Usage::of(deployment)?.since(before);
    let orders = log.after(earlier);
    let ordered = BTreeSet::from_iter(orders.iter().map(|order| &*order.agent));
    let runs = Vec::from_iter(BTreeSet::from_iter(
        orders.iter().map(|order| order.key.run_id.clone()),
    ));
    let tasks = log.check(&deployment.operator, &runs).await?.tasks;
    ensure!(
        ordered == *hosts && runs.len() == run_count && tasks == hosts.len() as u64,
        "{} runs reached {} hosts, and {tasks} tasks succeeded",
        runs.len(),
        ordered.len()
    );
    let last = orders.last().context("no host got an order")?;
    Ok(json!({"took_us": (last.at - began).as_micros(), "processor_us": used.processor_us}))
}

/// Like an EDR's, it names its device by a full host name and an id that the cluster does not know.
fn alert(host: &str) -> String {
    let alert = json!({
        "class_uid": 2004, "category_uid": 2, "activity_id": 1, "type_uid": 200_401, "severity_id": 5,
        "metadata": {"version": "1.6.0", "product": {"name": "bench"}},
        "device": {"hostname": format!("{host}.corp.example"), "uid": format!("edr-{host}")},
        "finding_info": {
            "uid": request_id(), "title": "Files are being encrypted",
            "attacks": [{"technique": {"uid": "T1486"}}],
        },
    });
    alert.to_string()
}
