//! Dependent steps of `host.info` on real agents: long chains one at a time, and a short one on each agent at once.

use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use proto::v1;
use serde_json::{Value, json};
use testbed::{AgentProcess, Api, Launch, Node, all_online};
use tokio::task::JoinSet;

use crate::deployment::{self, Deployment};
use crate::{door, processor, python_client};

/// The steps of each of many runs.
pub const STEPS: usize = 5;
/// Long chains of one measurement. Chance decides whether a chain is served by the leader, which saves a hop.
pub const CHAINS: usize = 5;
/// Clients per connection. This stays below a node's limit on streams per connection.
const CLIENTS_PER_CONNECTION: usize = 20;
/// Agents that are being started at once.
const STARTING: usize = 8;

/// The work of one measurement.
#[derive(Clone, Copy)]
pub struct Load<'a> {
    /// The steps of a long chain.
    pub chain: usize,
    /// Short runs at once.
    pub runs: usize,
    /// For how long they are repeated.
    pub lasting: Duration,
    /// The interpreter of a Python client that repeats the work.
    pub python: Option<&'a Path>,
}

struct Fleet {
    deployment: Deployment,
    agents: Vec<AgentProcess>,
}

/// Builds a playbook with a chain of `steps` dependent steps over the input hosts.
pub fn playbook(steps: usize) -> String {
    let mut text = "
playbook: bench-steps
version: 1
inputs:
  hosts: {type: list<host>}
targets:
  hosts: {hosts: \"${inputs.hosts}\"}
steps:
  s1: {do: host.info, targets: hosts, timeout: {queue: 10m, attempt: 10m}}
"
    .to_owned();
    for step in 2..=steps {
        // Writing to a String does not fail.
        let _ = writeln!(
            text,
            "  s{step}: {{do: host.info, targets: hosts, needs: [s{}]}}",
            step - 1
        );
    }
    text
}

/// Returns a line for long chains and one for many runs, and then the same two of the Python client.
/// `programs` is a folder; by default this program plays all parts.
pub async fn measure(programs: Option<&Path>, load: Load<'_>) -> anyhow::Result<Vec<Value>> {
    let fleet = Fleet::start(programs, load.runs).await?;
    let mut lines = vec![fleet.chains(load.chain).await?, fleet.many(load.lasting).await?];
    if let Some(python) = load.python {
        lines.extend(python_client::measure(python, load, fleet.describe(load.chain)).await?);
    }
    try_join_all(fleet.agents.into_iter().map(AgentProcess::shut_down)).await?;
    fleet.deployment.stop().await?;
    Ok(lines)
}

impl Fleet {
    async fn start(programs: Option<&Path>, hosts: usize) -> anyhow::Result<Fleet> {
        let find = |name: &str| {
            let path = programs.map(|folder| folder.join(name));
            let path = path.map(|path| path.canonicalize().with_context(|| path.display().to_string()));
            path.transpose().map(|path| {
                move |own: Launch| match &path {
                    // The first argument tells this program which part to play.
                    Some(path) => Launch::program(path, &own.args[1..]),
                    None => own,
                }
            })
        };
        let (as_coordinator, as_agent) = (find("cordon-coordinator")?, find("cordon-agent")?);
        let mut deployment = Deployment::start_as(as_coordinator).await?;
        let mut agents = Vec::new();
        for number in 0..hosts {
            let id = format!("host-{number}");
            agents.push(AgentProcess::prepare(&mut deployment.world, &deployment.cluster, &id, "").await?);
        }
        for some in agents.chunks(STARTING) {
            try_join_all(some.iter().map(async |agent| {
                agent.enroll(&deployment.cluster, &deployment.operator).await?;
                agent.start_with(&as_agent).await
            }))
            .await?;
        }
        all_online(&deployment.operator, &agents).await?;
        Ok(Fleet { deployment, agents })
    }

    /// What the Python client needs to know.
    fn describe(&self, chain: usize) -> Value {
        let cluster = &self.deployment.cluster;
        json!({
            "server": "cordon",
            "protos": python_client::PROTOS,
            "operator_home": cluster.operator_home(),
            "endpoints": Vec::from_iter(cluster.nodes.iter().map(Node::operator_endpoint)),
            "hosts": Vec::from_iter(self.agents.iter().map(AgentProcess::id)),
            "playbooks": {chain.to_string(): playbook(chain), STEPS.to_string(): playbook(STEPS)},
        })
    }

    /// The mean time from the end of one step to the end of the next.
    async fn chains(&self, steps: usize) -> anyhow::Result<Value> {
        let (text, mut api) = (playbook(steps), self.deployment.api(0).await?);
        let before_us = self.processor_us()?;
        let mut runs = Vec::new();
        for agent in self.agents.iter().cycle().take(CHAINS) {
            runs.push((agent, run_on(&mut api, &text, agent.id(), steps).await?));
        }
        let processor_us = self.processor_us()? - before_us;
        let mut took_ms = 0;
        for (agent, run) in &runs {
            let journal = agent.journal().await?;
            for kind in ["intent", "outcome"] {
                let written = journal
                    .iter()
                    .filter(|line| line.run_id == run.id && line.record == kind)
                    .count();
                ensure!(
                    written == steps,
                    "the journal has {written} records of the kind {kind}, expected {steps}"
                );
            }
            let mut ends = Vec::from_iter(self.checked_tasks(run).await?.iter().map(|task| task.ended_at_ms));
            ends.sort_unstable();
            took_ms += ends[steps - 1] - ends[0];
        }
        Ok(json!({
            "step_us": 1_000 * took_ms / (CHAINS * (steps - 1)) as u64,
            "processor_us": processor_us / (CHAINS * steps) as u64,
        }))
    }

    /// Steps a second, while a client for each agent starts one run after another.
    async fn many(&self, lasting: Duration) -> anyhow::Result<Value> {
        door::publish(&self.deployment, &playbook(STEPS)).await?;
        let connections = 0..self.agents.len().div_ceil(CLIENTS_PER_CONNECTION);
        let apis = try_join_all(connections.map(|number| self.deployment.api(number))).await?;
        // One run on each agent warms it up. The peer is warmed up too.
        self.repeat(&apis, Duration::ZERO).await?;
        let (before_us, began) = (self.processor_us()?, Instant::now());
        let before = deployment::Usage::of(&self.deployment)?;
        let clients = self.repeat(&apis, lasting).await?;
        let servers_us = deployment::Usage::of(&self.deployment)?
            .since(before)
            .coordinators_us;
        let (lasted, processor_us) = (began.elapsed(), self.processor_us()? - before_us);
        let mut steps = 0;
        for (runs, last) in &clients {
            self.checked_tasks(last).await?;
            steps += runs * STEPS;
        }
        Ok(json!({
            "per_s": (steps as f64 / lasted.as_secs_f64()).round(),
            "processor_us": processor_us / steps as u64,
            "servers_us": servers_us / steps as u64,
        }))
    }

    /// Returns the number of runs on each agent, and the last of them.
    async fn repeat(&self, apis: &[Api], lasting: Duration) -> anyhow::Result<Vec<(usize, v1::Run)>> {
        let until = Instant::now() + lasting;
        let mut clients = JoinSet::new();
        for (agent, api) in self.agents.iter().zip(apis.iter().cycle()) {
            let (mut api, text, host) = (api.clone(), playbook(STEPS), agent.id().to_owned());
            clients.spawn(async move {
                let mut runs = 0;
                loop {
                    let run = run_on(&mut api, &text, &host, STEPS).await?;
                    runs += 1;
                    if Instant::now() >= until {
                        return anyhow::Ok((runs, run));
                    }
                }
            });
        }
        clients.join_all().await.into_iter().collect()
    }

    /// The tasks of a run, each of which must have read this computer at its first attempt.
    async fn checked_tasks(&self, run: &v1::Run) -> anyhow::Result<Vec<v1::Task>> {
        let tasks = self.deployment.operator.tasks(run).await?;
        for task in &tasks {
            ensure!(
                task.attempts == 1,
                "{} took {} attempts",
                task.step,
                task.attempts
            );
            check_info(&serde_json::from_str(&task.output_json)?)?;
        }
        Ok(tasks)
    }

    fn processor_us(&self) -> anyhow::Result<u64> {
        let nodes = self.deployment.cluster.nodes.iter().map(Node::pid);
        processor::used_us(nodes.chain(self.agents.iter().map(AgentProcess::pid)))
    }
}

/// Fails unless this is the output of `host.info` on this computer.
pub fn check_info(output: &Value) -> anyhow::Result<()> {
    let problems = catalogue::find("host.info")
        .context("no such action")?
        .check_output(output);
    ensure!(problems.is_empty(), "{output}: {}", problems.join("; "));
    ensure!(
        output["boot_id"] == host::boot::boot_id()?,
        "{output} is not of this computer"
    );
    Ok(())
}

async fn run_on(api: &mut Api, playbook: &str, host: &str, steps: usize) -> anyhow::Result<v1::Run> {
    let id = deployment::start(api, playbook, &json!({ "hosts": [host] })).await?;
    let run = deployment::succeeded(api, &id).await?;
    let counts = run.steps.iter().filter_map(|step| step.tasks);
    let done: usize = counts.map(|tasks| tasks.succeeded as usize).sum();
    ensure!(done == steps, "run {id}: {done} of {steps} tasks succeeded");
    Ok(run)
}
