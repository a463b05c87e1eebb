//! One task on every agent of a swarm, from the request to the end of the run: all results are committed. Also what a
//! coordinator needs for that swarm.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::compare::rows;
use crate::deployment::{self, Deployment, Usage};
use crate::swarm::Swarm;
use crate::{memory, percentile};

/// For how long an idle fleet is watched.
const IDLE: Duration = Duration::from_secs(15);

pub const PLAYBOOK: &str = "
playbook: bench-fanout
version: 1
targets:
  all: {select: agent.online}
steps:
  noop: {do: host.info, targets: all}
";

/// Prints one line for each swarm size.
pub async fn run(agents: &[usize], rounds: usize) -> anyhow::Result<()> {
    for &agents in agents {
        let deployment = Deployment::start().await?;
        let mut swarm = Swarm::enroll(&deployment, agents).await?;
        swarm.attach(&deployment).await?;
        let mut runs = Vec::new();
        let mut took_us = Vec::new();
        let before = Usage::of(&deployment)?;
        for round in 0..rounds {
            let mut api = deployment.api(round).await?;
            let began = Instant::now();
            let run = deployment::start(&mut api, PLAYBOOK, &json!({})).await?;
            let ended = deployment::succeeded(&mut api, &run).await?;
            took_us.push(began.elapsed().as_micros() as u64);
            let done = ended
                .steps
                .first()
                .and_then(|step| step.tasks)
                .unwrap_or_default();
            anyhow::ensure!(
                done.succeeded as usize == agents,
                "{} of {agents} tasks succeeded",
                done.succeeded
            );
            runs.push(run);
        }
        let used = Usage::of(&deployment)?.since(before);
        let verdict = swarm.log().check(&deployment.operator, &runs).await?;
        let needs = needs(&deployment, agents).await?;
        swarm.stop().await?;
        deployment.stop().await?;
        took_us.sort_unstable();
        let p50_us = percentile(&took_us, 50);
        let line = json!({
            "bench": "fanout",
            "agents": agents,
            "p50_ms": p50_us / 1_000,
            "max_ms": took_us.last().copied().unwrap_or(0) / 1_000,
            "tasks_per_s": (agents as f64 / (p50_us as f64 / 1e6)).round(),
            "processor_us": used.processor_us / verdict.tasks.max(1),
            "coordinators_us": used.coordinators_us / verdict.tasks.max(1),
            "each_coordinator": needs,
            "n": rounds,
            "tasks_checked": verdict.tasks,
            "duplicates": verdict.duplicates,
            "lost": verdict.lost,
        });
        println!("{line}");
    }
    Ok(())
}

/// What a coordinator uses while the fleet is idle, and for a grouped query. Memory is the largest; the rest are means.
async fn needs(deployment: &Deployment, agents: usize) -> anyhow::Result<Value> {
    let nodes = &deployment.cluster.nodes;
    let peak_mib = || {
        nodes.iter().try_fold(0, |peak, node| {
            anyhow::Ok(
                memory::status_of(node.pid())?
                    .vmhwm
                    .map_or(peak, |kib| peak.max(kib / 1024)),
            )
        })
    };
    let (count, before) = (nodes.len() as u64, Usage::of(deployment)?);
    tokio::time::sleep(IDLE).await;
    let idle = Usage::of(deployment)?;
    let (memory_mib, disk_bytes) = (peak_mib()?, rows::stored_bytes(deployment)?);
    rows::grouped(deployment, agents).await?;
    Ok(json!({
        "idle_millicores": idle.since(before).coordinators_us / count / IDLE.as_millis() as u64,
        "query_processor_ms": Usage::of(deployment)?.since(idle).coordinators_us / count / 1_000,
        "memory_mib": memory_mib, "memory_after_query_mib": peak_mib()?,
        "disk_bytes": disk_bytes / count, "disk_after_query_bytes": rows::stored_bytes(deployment)? / count,
    }))
}
