//! Measures failover under load: from SIGKILL of the leader until a task requested afterwards completes.

use std::time::{Duration, Instant};

use anyhow::Context;
use serde_json::json;
use testbed::{OperatorClient, run_summary_line};
use tokio_util::sync::CancellationToken;

use crate::deployment::Deployment;
use crate::percentile;
use crate::steps::playbook;
use crate::swarm::Swarm;

/// Steps of each run: a leader may die between them too.
const STEPS: usize = 2;
/// How long the load runs before the next leader is killed.
const BETWEEN: Duration = Duration::from_secs(2);

/// Prints one line that summarises all rounds.
pub async fn run(agents: usize, rounds: usize) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    swarm.attach(&deployment).await?;
    let ids: Vec<String> = swarm.ids().map(str::to_owned).collect();
    let (busy, probing) = (deployment.cluster.operator()?, deployment.cluster.operator()?);
    let stop = CancellationToken::new();
    let kill = async {
        let (mut took_us, mut runs) = (Vec::new(), Vec::new());
        for _ in 0..rounds {
            tokio::time::sleep(BETWEEN).await;
            let leader = deployment.cluster.leader(None).await?;
            let killed = Instant::now();
            leader.kill().await?;
            runs.push(one_run(&probing, &ids[..1]).await?);
            took_us.push(killed.elapsed().as_micros() as u64);
            leader.start().await?;
            leader.ready().await?;
            deployment.online(agents).await?;
        }
        stop.cancel();
        anyhow::Ok((took_us, runs))
    };
    let ((mut took_us, mut runs), loaded) = tokio::try_join!(kill, load(&busy, &ids, &stop))?;
    runs.extend(loaded);
    let verdict = swarm.log().check(&deployment.operator, &runs).await?;
    swarm.stop().await?;
    deployment.stop().await?;
    took_us.sort_unstable();
    let line = json!({
        "bench": "failover",
        "agents": agents,
        "p50_ms": percentile(&took_us, 50) / 1_000,
        "max_ms": took_us.last().copied().unwrap_or(0) / 1_000,
        "n": rounds,
        "runs_checked": runs.len(),
        "tasks_checked": verdict.tasks,
        "duplicates": verdict.duplicates,
        "lost": verdict.lost,
    });
    println!("{line}");
    Ok(())
}

/// Run after run over the whole swarm.
async fn load(
    operator: &OperatorClient,
    hosts: &[String],
    stop: &CancellationToken,
) -> anyhow::Result<Vec<String>> {
    let mut runs = Vec::new();
    while !stop.is_cancelled() {
        runs.push(one_run(operator, hosts).await?);
    }
    Ok(runs)
}

async fn one_run(operator: &OperatorClient, hosts: &[String]) -> anyhow::Result<String> {
    let started = operator
        .start_run(&playbook(STEPS), &json!({ "hosts": hosts }))
        .await;
    let id = started.context("the run does not start")?.run_id;
    let run = operator.ended(&id).await?;
    anyhow::ensure!(run.status == "succeeded", "run {id}: {}", run_summary_line(&run));
    Ok(id)
}
