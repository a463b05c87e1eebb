//! From an alert at the HTTPS listener until its host is cut off, and until the report of that is committed.
//!
//! A real agent applies real nftables rules in a network namespace, so this needs root.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use proto::v1;
use serde_json::json;
use testbed::{AgentProcess, IsolationSupport, all_online, namespace};

use crate::deployment::{self, Deployment};
use crate::{door, percentile};

const ISOLATE: &str = r#"
playbook: bench-alert
version: 1
triggers:
  - event: detection_finding
    when: event.finding_info.attacks.exists(a, a.technique.uid == "T1486")
inputs:
  hosts: {type: list<host>, from: "${[event.device]}"}
targets:
  infected: {hosts: "${inputs.hosts}"}
steps:
  isolate: {do: host.isolate, targets: infected, with: {mode: network, ttl: 10m}}
"#;
const RELEASE: &str = "
playbook: bench-release
version: 1
targets:
  infected: {hosts: [web-1]}
steps:
  release: {do: host.release, targets: infected, with: {reason: the next round}}
";

/// The pause between the connections by which the moment of the cut is found.
const PROBE_EVERY: Duration = Duration::from_millis(4);
/// How long a host may stay connected.
const ROUND_MAX: Duration = Duration::from_secs(30);

/// Prints one line.
pub fn run(rounds: usize) -> anyhow::Result<()> {
    let support = namespace::survey_with(&std::env::current_exe()?, false);
    if let IsolationSupport::Loopback { why, .. } = support {
        bail!("isolation needs root, namespaces and nft: {why}");
    }
    // Only threads that start after this are in the new network.
    let measuring = std::thread::spawn(move || {
        namespace::enter_network()?;
        tokio::runtime::Runtime::new()?.block_on(Box::pin(measure(support, rounds)))
    });
    measuring
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

async fn measure(support: IsolationSupport, rounds: usize) -> anyhow::Result<()> {
    namespace::loopback_up().await?;
    let mut deployment = Deployment::start_in(support).await?;
    let agent = AgentProcess::prepare(&mut deployment.world, &deployment.cluster, "web-1", "").await?;
    agent.enroll(&deployment.cluster, &deployment.operator).await?;
    agent.start().await?;
    all_online(&deployment.operator, std::slice::from_ref(&agent)).await?;
    door::publish(&deployment, ISOLATE).await?;
    let clients = door::hook(&deployment, "wazuh", "wazuh").await?;
    // An isolated host reaches only the agents' port.
    let node = &deployment.cluster.nodes[0];
    let outside = SocketAddr::new(node.machine.address(), node.member.operator_port);
    let mut api = deployment.api(0).await?;
    let (mut answered_us, mut isolated_us, mut reported_us) = (Vec::new(), Vec::new(), Vec::new());
    for round in 0..rounds {
        ensure!(
            agent.machine.probe(outside).await?.reachable,
            "the host is isolated before the alert"
        );
        let began = Instant::now();
        let respond = async {
            let (status, answer) = clients[round % clients.len()]
                .post(door::wazuh_alert(&round.to_string(), "T1486"))
                .await?;
            answered_us.push(began.elapsed().as_micros() as u64);
            let newest = api
                .list_runs(v1::ListRunsRequest {
                    limit: 1,
                    ..Default::default()
                })
                .await?
                .into_inner()
                .runs
                .pop();
            let run = newest
                .filter(|run| run.playbook == "bench-alert")
                .with_context(|| format!("no run has started: {status} {answer}"))?;
            deployment::succeeded(&mut api, &run.id).await?;
            anyhow::Ok(began.elapsed())
        };
        let (reported, isolated) = tokio::try_join!(respond, cut_off(&agent, outside, began))?;
        reported_us.push(reported.as_micros() as u64);
        isolated_us.push(isolated.as_micros() as u64);
        ensure!(
            !agent.machine.probe(outside).await?.reachable,
            "the host is not isolated"
        );
        let release = deployment::start(&mut api, RELEASE, &json!({})).await?;
        deployment::succeeded(&mut api, &release).await?;
    }
    answered_us.sort_unstable();
    isolated_us.sort_unstable();
    reported_us.sort_unstable();
    let line = json!({
        "bench": "alert", "answered_p50_us": percentile(&answered_us, 50), "reported_p50_us": percentile(&reported_us, 50),
        "p50_us": percentile(&isolated_us, 50), "p99_us": percentile(&isolated_us, 99), "n": rounds,
    });
    println!("{line}");
    agent.shut_down().await?;
    deployment.stop().await
}

/// The time until the start of the first connection that fails.
async fn cut_off(agent: &AgentProcess, outside: SocketAddr, began: Instant) -> anyhow::Result<Duration> {
    loop {
        let elapsed = began.elapsed();
        if !agent.machine.probe(outside).await?.reachable {
            return Ok(elapsed);
        }
        ensure!(elapsed < ROUND_MAX, "the host stays connected");
        tokio::time::sleep(PROBE_EVERY).await;
    }
}
