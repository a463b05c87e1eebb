//! A whole fleet connects at once, while the coordinators and the simulated agents share one core.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use proto::v1;
use serde_json::json;
use testbed::level;
use tokio::runtime::Runtime;

use crate::compare::rounds::Rounds;
use crate::deployment::Deployment;
use crate::swarm::Swarm;

/// The time in which all should be online.
const BUDGET: Duration = Duration::from_secs(120);
/// By then the queues are full.
const ISOLATE_AFTER: Duration = Duration::from_secs(15);

pub async fn round(agents: u32, rounds: &mut Rounds) -> anyhow::Result<()> {
    // On one runtime, the operator's calls would queue behind the simulated agents before they even left this process.
    let hosts = Runtime::new()?;
    let measured = Box::pin(measure(agents, &hosts, rounds)).await;
    hosts.shutdown_background();
    measured
}

async fn measure(agents: u32, hosts: &Runtime, rounds: &mut Rounds) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, agents as usize).await?;
    let allowed = procfs::process::Process::myself()?.status()?.cpus_allowed_list;
    let allowed = allowed.context("the kernel does not say which cores may be used")?;
    pin(
        &deployment,
        &allowed.first().context("no core may be used")?.0.to_string(),
    )?;
    let began = Instant::now();
    let entered = hosts.enter();
    swarm.start();
    drop(entered);
    tokio::time::sleep(ISOLATE_AFTER).await;
    let first = first_online(&deployment).await?;
    let waited = crate::outbreak::isolate(&deployment, &swarm, &BTreeSet::from([first.as_str()])).await?;
    deployment.online(swarm.len()).await?;
    let all = json!({"took_ms": began.elapsed().as_millis()});
    pin(
        &deployment,
        &Vec::from_iter(allowed.iter().map(|(first, last)| format!("{first}-{last}"))).join(","),
    )?;

    let work = format!("{agents} simulated agents connect at once, with one core for everything");
    rounds.record(
        &work,
        "its budget",
        "took_ms",
        &all,
        &Ok(json!({"took_ms": BUDGET.as_millis()})),
    )?;
    let isolation = json!({"took_ms": waited.as_millis().max(1)});
    rounds.record(
        "the order to isolate one of the first, meanwhile",
        "until all are online",
        "took_ms",
        &isolation,
        &Ok(all),
    )?;
    swarm.stop().await?;
    deployment.stop().await
}

async fn first_online(deployment: &Deployment) -> anyhow::Result<String> {
    let found = level("the first agent", async || {
        let list = async |mut api: testbed::Api| api.list_agents(v1::ListAgentsRequest::default()).await;
        let mut page = deployment
            .operator
            .call("ListAgents", list)
            .await?
            .agents
            .into_iter();
        Ok(page
            .find(|agent| agent.online)
            .ok_or_else(|| "none is online".to_owned()))
    });
    Ok(found.await?.id)
}

/// Binds all threads of the coordinators and of this process to these cores.
fn pin(deployment: &Deployment, cores: &str) -> anyhow::Result<()> {
    for pid in deployment
        .cluster
        .nodes
        .iter()
        .map(testbed::Node::pid)
        .chain([Some(std::process::id())])
    {
        let pid = pid.context("a coordinator has ended")?.to_string();
        let said = std::process::Command::new("taskset")
            .args(["--all-tasks", "--cpu-list", "--pid", cores, &pid])
            .output();
        let said = said.context("cannot run taskset, which is a part of util-linux")?;
        ensure!(
            said.status.success(),
            "taskset: {}",
            String::from_utf8_lossy(&said.stderr)
        );
    }
    Ok(())
}
