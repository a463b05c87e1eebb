//! A cluster with a long history, beside an empty one that has the same agents.
//!
//! The history is made in this process, by the engine and the archive's store, from the state of a stopped cluster. The
//! coordinators then start from it as they do after a restore. All that is measured happens in real coordinators.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use coordinator::storage::Owner;
use engine::command::ArchiveCommand;
use engine::{Actor, Command, State};
use proto::v1;
use serde_json::{Value, json};
use testbed::{Cluster, Node, request_id};

use crate::deployment::Deployment;
use crate::fanout::ATTACH_MAX;
use crate::fleet::{Fleet, NODE};
use crate::memory::resident_kib;
use crate::percentile;
use crate::runner::Runner;
use crate::swarm::Swarm;

const PLAYBOOK: &str = r#"
playbook: bench-aged
version: 1
inputs:
  host: {type: host}
targets:
  named: {hosts: ["${inputs.host}"]}
steps:
  look: {do: host.info, targets: named}
"#;

/// Changes of a constant make up what the runs leave of this.
const AUDIT_RECORDS_PER_RUN: u64 = 10;
/// Runs that are active together while the history is made.
const RUNS_AT_ONCE: usize = 500;
/// Clients that commit at once, each one command after another.
const CLIENTS: usize = 4;
/// Starts of which the median counts.
const STARTS: usize = 3;
/// The figures that are also printed as a ratio to the empty cluster's.
const COMPARED: [&str; 3] = ["commit_p99_us", "memory_kib", "ready_ms"];

/// Prints one line for the empty cluster, and one for each number of finished runs.
pub async fn run(runs: &[usize], agents: usize, duration: Duration) -> anyhow::Result<()> {
    let empty = measure(0, agents, duration).await?;
    println!("{empty}");
    for &runs in runs {
        let mut line = measure(runs, agents, duration).await?;
        for name in COMPARED {
            let ratio = line[name]
                .as_f64()
                .zip(empty[name].as_f64())
                .map(|(aged, empty)| aged / empty);
            line["ratios"][name] = json!(ratio.map(|ratio| (ratio * 100.0).round() / 100.0));
        }
        println!("{line}");
    }
    Ok(())
}

async fn measure(runs: usize, agents: usize, duration: Duration) -> anyhow::Result<Value> {
    let deployment = Deployment::start().await?;
    let cluster = &deployment.cluster;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    stop(cluster).await?;
    let (audit_records, archive_bytes) = tokio::task::block_in_place(|| age(cluster, runs))?;

    // The first start only takes the new state over.
    cluster.launch().await?;
    let mut ready_us = Vec::new();
    for _ in 0..STARTS {
        stop(cluster).await?;
        let began = Instant::now();
        futures::future::try_join_all(cluster.nodes.iter().map(Node::start)).await?;
        futures::future::try_join_all(cluster.nodes.iter().map(Node::ready)).await?;
        ready_us.push(began.elapsed().as_micros() as u64);
        cluster.leader(None).await?;
    }
    ready_us.sort_unstable();

    swarm.attach(&deployment, ATTACH_MAX).await?;
    let term = deployment.operator.status().await?.term;
    let clients = (0..CLIENTS).map(|client| commit(&deployment, format!("client{client}"), duration));
    let mut commit_us = futures::future::try_join_all(clients).await?.concat();
    commit_us.sort_unstable();
    let elections = deployment.operator.status().await?.term - term;
    let mut memory_kib = 0;
    for node in &cluster.nodes {
        memory_kib = memory_kib.max(resident_kib(node.pid())?.0);
    }
    let line = json!({
        "bench": "aged",
        "runs": runs,
        "agents": agents,
        "audit_records": audit_records,
        "archive_bytes": archive_bytes,
        "commits": commit_us.len(),
        "commit_p50_us": percentile(&commit_us, 50),
        "commit_p99_us": percentile(&commit_us, 99),
        "elections": elections,
        "memory_kib": memory_kib,
        "ready_ms": percentile(&ready_us, 50) / 1_000,
        "reads_us": if runs > 0 { read_history(&deployment).await? } else { Value::Null },
    });
    swarm.stop().await?;
    deployment.stop().await?;
    Ok(line)
}

async fn stop(cluster: &Cluster) -> anyhow::Result<()> {
    futures::future::try_join_all(cluster.nodes.iter().map(Node::stop)).await?;
    Ok(())
}

/// Gives a stopped cluster a history. Returns the number of audit records, and the size of the archive.
fn age(cluster: &Cluster, runs: usize) -> anyhow::Result<(u64, u64)> {
    let folders = Vec::from_iter(cluster.nodes.iter().map(|node| node.home().join("data/raft")));
    let owner = Owner {
        cluster: cluster.info().id.parse()?,
        node: NODE.0,
    };
    let salvaged = coordinator::raft::salvage(&folders[0], owner)?;
    let state = make_history(salvaged.state.clone(), &salvaged.archive, runs)?;
    drop(salvaged);

    let archive = cluster.init_folder().join(archive::FILE_NAME);
    fs::rename(folders[0].join(archive::FILE_NAME), &archive)?;
    for folder in &folders {
        install(folder, &state, &archive).with_context(|| format!("cannot fill {}", folder.display()))?;
    }
    for node in &cluster.nodes {
        // A member may start without a log only with this file.
        fs::write(node.home().join(certs::init::FIRST_START_FILE), "")?;
    }
    let size_bytes = fs::metadata(&archive)?.len();
    fs::remove_file(archive)?;
    Ok((state.audit_sequence(), size_bytes))
}

fn install(folder: &Path, state: &State, archive: &Path) -> std::io::Result<()> {
    fs::remove_dir_all(folder)?;
    fs::create_dir(folder)?;
    fs::write(folder.join(backup::FIRST_STATE_FILE), state.encode())?;
    fs::copy(archive, folder.join(archive::FILE_NAME))?;
    // Otherwise the measurement would wait for this copy to reach the disk.
    fs::File::open(folder.join(archive::FILE_NAME))?.sync_all()
}

fn make_history(state: State, store: &archive::Store, runs: usize) -> anyhow::Result<State> {
    let manifest = playbook::compile(PLAYBOOK)?.manifest;
    let mut runner = Runner::new(Fleet::attached(state)?);
    let hosts = runner.fleet.agents.clone();
    let mut hosts = hosts.iter().cycle();
    let mut done = 0;
    while done < runs {
        let mut effects = Vec::new();
        for host in hosts.by_ref().take(RUNS_AT_ONCE.min(runs - done)) {
            effects.extend(runner.start(manifest.clone(), &json!({ "host": host }))?);
        }
        let finished = runner.work(effects)?;
        ensure!(finished > 0, "the runs have no tasks");
        done += finished;

        let fleet = &mut runner.fleet;
        let lacking = (done as u64 * AUDIT_RECORDS_PER_RUN).saturating_sub(fleet.state.audit_sequence());
        for number in 0..lacking {
            let command = Command::SetConstant {
                name: "filler".to_owned(),
                value: Some(format!("[{done},{number}]").into()),
            };
            fleet.apply(Actor::Operator("ada".into()), command)?;
        }
        while let Some(selection) = engine::archive::select(&fleet.state, fleet.state.now()) {
            let command = Command::Archive(Box::new(ArchiveCommand::Move(selection)));
            let batch = fleet.apply(Actor::Leader, command)?.archived;
            store.append(batch.context("nothing has left the state")?.into());
        }
        store.flush()?;
    }
    runner.fleet.detached()
}

/// Changes a constant again and again. Returns the time of each commit.
async fn commit(deployment: &Deployment, name: String, duration: Duration) -> anyhow::Result<Vec<u64>> {
    let leader = deployment.cluster.leader(None).await?;
    let operator = deployment.cluster.another_operator(&name, leader)?;
    let mut api = operator.api().await.map_err(anyhow::Error::msg)?;
    let (mut took_us, until) = (Vec::new(), Instant::now() + duration);
    while Instant::now() < until {
        let request = v1::SetConstantRequest {
            name: name.clone(),
            value_json: took_us.len().to_string(),
            request_id: request_id(),
        };
        let began = Instant::now();
        api.set_constant(request).await?;
        took_us.push(began.elapsed().as_micros() as u64);
    }
    Ok(took_us)
}

/// Times what people ask of the history. It also shows that the first run and the first records are still there.
async fn read_history(deployment: &Deployment) -> anyhow::Result<Value> {
    let mut api = deployment.api(0).await?;
    let mut began = Instant::now();
    let mut lap_us = || {
        std::mem::replace(&mut began, Instant::now())
            .elapsed()
            .as_micros() as u64
    };

    let newest = api
        .list_runs(v1::ListRunsRequest::default())
        .await?
        .into_inner()
        .runs;
    let newest_runs = lap_us();
    let newest: uuid::Uuid = newest.first().context("no run is listed")?.id.parse()?;
    let first = uuid::Uuid::from_u128(newest.as_u128() >> 80 << 80 | 1).to_string();
    let run = deployment.operator.run(&first).await?;
    let oldest_run = lap_us();
    ensure!(run.status == "succeeded", "the first run is {}", run.status);
    let records = deployment.operator.audit(&first, 0).await?;
    let audit_of_oldest_run = lap_us();
    ensure!(!records.is_empty(), "the audit lacks the first run");
    let failed = v1::ListRunsRequest {
        statuses: vec!["failed".to_owned()],
        ..Default::default()
    };
    ensure!(
        api.list_runs(failed).await?.into_inner().runs.is_empty(),
        "a run has failed"
    );
    Ok(json!({
        "newest_runs": newest_runs,
        "oldest_run": oldest_run,
        "audit_of_oldest_run": audit_of_oldest_run,
        "search_of_all_runs": lap_us(),
    }))
}
